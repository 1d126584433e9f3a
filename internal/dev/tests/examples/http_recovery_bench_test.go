//go:build bench && linux

package examples

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/dev/devstack"
	"github.com/seckill/reconciler/internal/dev/devstack/benchpage"
	"github.com/seckill/reconciler/internal/dev/devstack/plainshop"
	"github.com/seckill/reconciler/internal/dev/devstack/saletest"
	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
	"github.com/seckill/reconciler/reservation"
)

// The shop rejects 5% of the winners. Another 5%, none of whom it rejects, lose their message.
const rejectsEvery = 20

func losesMessage(userID string) bool { return must(strconv.Atoi(userID))%rejectsEvery == 15 }

// recoveryTimes are the rows of the result, with their bounds for the P99 in seconds.
var recoveryTimes = []struct {
	name, row        string
	target, required float64
	of               func(crowdResult) []time.Duration
}{
	{"released", "from a rejection until its unit is on sale", 3, 3, func(r crowdResult) []time.Duration { return r.untilReleased }},
	{"marked", "from an order's commit until Redis shows it", 3, 3, func(r crowdResult) []time.Duration { return r.untilMarked }},
	{"resent", "from a lost message to its order", 3, 5, func(r crowdResult) []time.Duration { return r.untilRecovered }},
}

// recovery has an entry for each rejection, order and lost message.
type recovery struct {
	untilReleased, untilMarked, untilRecovered []time.Duration
}

func TestBenchServiceRecovery(t *testing.T) {
	host := benchpage.Host()
	stack := durableStack(t)

	valid, all := sizeHTTPSale(t, crowdResults.haveEnoughRecoveries, func(t *testing.T, buyers int) crowdResult {
		t.Helper()
		return sellWithFaults(t, stack, buyers)
	})

	publishRecovery(t, host, valid) // first, because a failed test publishes nothing
	all.wantAllAnswered(t)

	for _, times := range recoveryTimes {
		if took := benchpage.Percentile(valid.samples(times.of), 99).Seconds(); took > times.required {
			t.Errorf("%s: %.1f s (P99), want at most %v s", times.row, took, times.required)
		}
	}
}

// samples joins those of all runs, because one run has too few rejections and lost messages for a P99.
func (runs crowdResults) samples(of func(crowdResult) []time.Duration) (all []time.Duration) {
	for _, r := range runs {
		all = append(all, of(r)...)
	}

	return all
}

func (runs crowdResults) haveEnoughRecoveries() bool {
	for _, times := range recoveryTimes {
		if len(runs.samples(times.of)) < benchpage.SamplesFor(99) {
			return false
		}
	}

	return runs.areAllRuns()
}

func sellWithFaults(t *testing.T, stack *devstack.Stack, buyers int) crowdResult {
	t.Helper()

	s := openCrowdedShop(t, stack, plainshop.Options{Consumer: plainshop.BuiltIn}, rushGateways, buyers/buyersPerUnit)
	s.RejectEvery(rejectsEvery)

	s.crowd.lossy = &httpPool{addr: s.StartLossyGateway().Addr}
	t.Cleanup(s.crowd.lossy.close)

	visits := s.crowd.run(buyers)
	scope := reservation.Scope{ActivityID: plainshop.Activity, SKUID: plainshop.SKU, Version: 1}

	stacktest.Await(t, "every reservation is decided", func() bool {
		return must(s.Redis.ZCard(t.Context(), s.Keys.Index(scope, reservation.ReservationExpiry)).Result()) == 0
	})
	s.AwaitBalance(plainshop.SKU)

	r := s.sumUp(visits)

	for _, v := range visits {
		if id := v.Last().ReservationID; id != "" {
			hash := must(s.Redis.HGetAll(t.Context(), s.Keys.Reservation(scope, id)).Result())
			r.addWinner(reservation.NewMember(scope, id, hash).Reservation, s.decidedAt(id))
		}
	}

	if len(r.untilReleased) == 0 || len(r.untilRecovered) == 0 {
		t.Fatalf("%d rejections and %d lost messages, want some of each", len(r.untilReleased), len(r.untilRecovered))
	}

	return r
}

// decidedAt is the commit of the reservation's order, or else the moment just before the commit of its rejection.
func (s *crowdedShop) decidedAt(reservationID string) time.Time {
	if committed := s.Consumer.CommittedAt(reservationID); !committed.IsZero() {
		return committed
	}

	return saletest.Value[time.Time](s.t, s.DB, `SELECT claimed_at FROM seckill.reservation_claim WHERE reservation_id = $1`, reservationID)
}

// addWinner takes a decided reservation. Redis and the consumer share this host's clock.
func (r *recovery) addWinner(decided reservation.Reservation, committed time.Time) {
	delay := max(time.UnixMilli(decided.UpdatedAtMS).Sub(committed), 0)

	if decided.Status == reservation.StatusReleased {
		r.untilReleased = append(r.untilReleased, delay)
	} else {
		r.untilMarked = append(r.untilMarked, delay)
	}

	if losesMessage(decided.UserID) {
		r.untilRecovered = append(r.untilRecovered, committed.Sub(time.UnixMilli(decided.ReservedAtMS)))
	}
}

// soldAgain is the percentage of rejected buyers' units that another buyer of the rush has reserved. With 2,000 units, 105 rejections
// and 2,100 reservations, it is 100 of 105.
func soldAgain(r crowdResult) float64 {
	reservations := len(r.untilReleased) + len(r.untilMarked)

	return 100 * float64(reservations-r.units) / float64(len(r.untilReleased))
}

func publishRecovery(t *testing.T, host string, runs crowdResults) {
	t.Helper()

	var rows strings.Builder

	for _, times := range recoveryTimes {
		samples := runs.samples(times.of)
		median := benchpage.Percentile(samples, 50).Seconds()
		p99 := benchpage.Percentile(samples, 99).Seconds()
		aim := target(fmt.Sprint(times.target, " s"), p99 <= times.target)

		benchpage.Headline(t, "recovery "+times.name+" P99", fmt.Sprintf("%.2f", p99))
		fmt.Fprintf(&rows, "| %s | %s | %.2f s | %.2f s | %s | %v s |\n", times.row, benchpage.Number(len(samples)), median, p99, aim, times.required)
	}

	benchpage.Publish(t, "http-recovery", fmt.Sprintf(`%s buyers and %s units, on %s. The samples are those of all %d runs.

| | samples | median | P99 | target for the P99 | required |
|---|---|---|---|---|---|
%s
In the median run, %.0f%% of the rejected buyers' units were sold again within the rush.
`, benchpage.Number(runs[0].buyers), benchpage.Number(runs[0].units), host, len(runs), &rows, benchpage.Median(runs, soldAgain)))
}
