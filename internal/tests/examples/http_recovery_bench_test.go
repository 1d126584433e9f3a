//go:build bench && linux

package examples

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/devstack"
	"github.com/seckill/reconciler/internal/devstack/benchpage"
	"github.com/seckill/reconciler/internal/devstack/plainshop"
	"github.com/seckill/reconciler/internal/devstack/stacktest"
	"github.com/seckill/reconciler/reservation"
)

// The last release whose early recovery had no hints.
const (
	slowRecoveryVersion = "0.9.0"
	slowRecoveryCommit  = "c62036cf"
)

func isRefused(userID string) bool    { return must(strconv.Atoi(userID))%20 == 10 }
func losesMessage(userID string) bool { return must(strconv.Atoi(userID))%100 == 55 }

// recoveryTimes are the rows of the result, with their targets for the P99.
var recoveryTimes = []struct {
	name, row string
	target    time.Duration
	of        func(crowdResult) []time.Duration
}{
	{"released", "from a refusal's commit until its unit is on sale", 3 * time.Second, func(r crowdResult) []time.Duration { return r.untilReleased }},
	{"marked", "from an order's commit until Redis shows it", 3 * time.Second, func(r crowdResult) []time.Duration { return r.untilMarked }},
	{"resent", "from a lost message to its order", reservation.DefaultPolicy().Settle + 4*time.Second, func(r crowdResult) []time.Duration { return r.untilRecovered }},
}

// recovery has an entry for each refusal, order and lost message.
type recovery struct {
	untilReleased, untilMarked, untilRecovered []time.Duration
}

func TestBenchServiceRecovery(t *testing.T) {
	host := benchpage.Host()
	_, released := stacktest.CheckOut(t, slowRecoveryCommit)
	stack := durableStack(t)

	current, all := sizeHTTPSale(t, func(t *testing.T, buyers int) crowdResult {
		t.Helper()
		return sellWithFaults(t, stack, stacktest.Program(t), buyers)
	})

	var baseline crowdResults

	for range current {
		if !t.Run(slowRecoveryVersion, func(t *testing.T) { baseline = append(baseline, sellWithFaults(t, stack, released, current[0].buyers)) }) {
			t.FailNow()
		}
	}

	all.wantAllAnswered(t)
	publishRecovery(t, host, current, baseline)

	for _, times := range recoveryTimes {
		if took := current.seconds(99, times.of); took > times.target.Seconds() {
			t.Errorf("%s: %.1f s (P99), want at most %s", times.row, took, times.target)
		}
	}
}

func sellWithFaults(t *testing.T, stack *devstack.Stack, daemon string, buyers int) crowdResult {
	t.Helper()

	s := openCrowdedShop(t, stack, plainshop.Options{DaemonProgram: daemon}, rushGateways, buyers/buyersPerUnit)
	s.RefuseBuyers(isRefused)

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
			r.addWinner(reservation.NewMember(scope, id, hash).Reservation, s.Consumer.CommittedAt(id))
		}
	}

	if len(r.untilReleased) == 0 || len(r.untilRecovered) == 0 {
		t.Fatalf("%d refusals and %d lost messages, want some of each", len(r.untilReleased), len(r.untilRecovered))
	}

	return r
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

// soldAgain is the percentage of refused units that another buyer of the rush has reserved. With 2,000 units, 105 refusals
// and 2,100 reservations, it is 100 of 105.
func soldAgain(r crowdResult) float64 {
	reservations := len(r.untilReleased) + len(r.untilMarked)

	return 100 * float64(reservations-r.units) / float64(len(r.untilReleased))
}

func publishRecovery(t *testing.T, host string, current, baseline crowdResults) {
	t.Helper()

	var rows strings.Builder

	for _, times := range recoveryTimes {
		p99 := fmt.Sprintf("%.1f", current.seconds(99, times.of))
		benchpage.Headline(t, "recovery "+times.name+" P99", p99)
		fmt.Fprintf(&rows, "| %s, P99 | %s s | %.1f s | %.0f s |\n", times.row, p99, baseline.seconds(99, times.of), times.target.Seconds())
	}

	share := fmt.Sprintf("%.0f", benchpage.Median(current, soldAgain))
	benchpage.Headline(t, "recovery sold again", share)

	benchpage.Publish(t, "http-recovery", fmt.Sprintf(`%s buyers and %s units, on %s. Runs per daemon: %d. Figures are their medians.

| | this version | %s | target |
|---|---|---|---|
%s| refused units that were sold again within the rush | %s%% | %.0f%% | |
`, benchpage.Number(current[0].buyers), benchpage.Number(current[0].units), host, len(current),
		slowRecoveryVersion, &rows, share, benchpage.Median(baseline, soldAgain)))
}
