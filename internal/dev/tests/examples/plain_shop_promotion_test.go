//go:build slow

package examples

import (
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/seckill/reconciler/client"
	"github.com/seckill/reconciler/internal/dev/devstack"
	"github.com/seckill/reconciler/internal/dev/devstack/plainshop"
	"github.com/seckill/reconciler/internal/dev/devstack/saletest"
	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
	"github.com/seckill/reconciler/reservation"
)

// promotedShop is a plain shop with an asynchronous standby, and a sale of five units.
type promotedShop struct {
	*plainshop.Shop

	t      *testing.T
	stack  *devstack.Stack
	daemon *stacktest.Server
}

// orderHeld stands for SK010 among the results of place_order.
const orderHeld = "held"

func openPromotedShop(t *testing.T) *promotedShop {
	t.Helper()

	s := &promotedShop{t: t, stack: stacktest.PartlyOwn(t, devstack.Options{Postgres: true})}
	s.Shop = plainshop.Open(t, s.stack, plainshop.Options{Consumer: plainshop.BuiltIn, Settings: plainshop.Patient()})
	s.CreateSale(plainshop.SKU, 5, 1)
	s.StartGateway()
	s.daemon = s.StartDaemon()

	_, err := s.stack.StartStandby(t.Context())
	s.must(err)
	s.awaitSQL(`SELECT acted_at IS NOT NULL FROM seckill.server_identity`)

	return s
}

func (s *promotedShop) must(err error) {
	s.t.Helper()

	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *promotedShop) awaitSQL(condition string) {
	s.t.Helper()

	stacktest.Await(s.t, condition, func() (holds bool) {
		return s.DB.QueryRow(s.t.Context(), condition).Scan(&holds) == nil && holds
	})
}

func (s *promotedShop) lag() { s.must(s.stack.StopReplication(s.t.Context())) }

func (s *promotedShop) failOver() {
	s.must(s.stack.FailOver(s.t.Context()))
	s.DB.Reset()
}

func (s *promotedShop) awaitRefenced() {
	s.t.Helper()
	s.awaitSQL(`SELECT bool_and(state = 'resolved') FROM seckill.manual_task WHERE kind = 'postgres_changed'`)
}

// click returns the buyer's message. It clicks again while the sale is sold out.
func (s *promotedShop) click(sku string, user int) reservation.OrderMessage {
	s.t.Helper()

	var id string

	clicks := 0
	stacktest.Await(s.t, "a reservation", func() bool {
		clicks++
		request := client.Request{ActivityID: plainshop.Activity, SKUID: sku, UserID: strconv.Itoa(user), RequestID: fmt.Sprint("click-", user, "-", clicks)}
		id = s.Buy(s.t.Context(), request).ReservationID

		return id != ""
	})

	scope := reservation.Scope{ActivityID: plainshop.Activity, SKUID: sku, Version: 1}
	made, err := reservation.Parse(scope, id, s.Redis.HGetAll(s.t.Context(), s.Keys.Reservation(scope, id)).Val())
	s.must(err)

	return reservation.NewOrderMessage(made)
}

func (s *promotedShop) awaitAnswer(m reservation.OrderMessage, want client.State) {
	s.t.Helper()

	stacktest.Eventually(s.t, func() error {
		got := s.Poll(s.t.Context(), client.Query{ActivityID: m.ActivityID, SKUID: m.SKUID, UserID: m.UserID, ReservationID: m.ReservationID})
		if got.Code != string(want) {
			return fmt.Errorf("buyer %s hears %s, want %s", m.UserID, got.Code, want)
		}

		return nil
	})
}

// serve lets some buyers click, and waits for their answers.
func (s *promotedShop) serve(want client.State, users ...int) (messages []reservation.OrderMessage) {
	s.t.Helper()

	for _, user := range users {
		messages = append(messages, s.click(plainshop.SKU, user))
	}

	for _, m := range messages {
		s.awaitAnswer(m, want)
	}

	return messages
}

// deliver does what a consumer does whose offsets were lost.
func (s *promotedShop) deliver(m reservation.OrderMessage) (result string) {
	s.t.Helper()

	body, err := json.Marshal(m)
	s.must(err)

	err = s.DB.QueryRow(s.t.Context(), `SELECT seckill.place_order($1, 'create_order')`, body).Scan(&result)
	if refusal, is := errors.AsType[*pgconn.PgError](err); is && refusal.Code == "SK010" {
		return orderHeld
	}

	s.must(err)

	return result
}

func (s *promotedShop) wantDelivery(want string, messages ...reservation.OrderMessage) {
	s.t.Helper()

	for _, m := range messages {
		if got := s.deliver(m); got != want {
			s.t.Errorf("the message of buyer %s: %s, want %s", m.UserID, got, want)
		}
	}
}

func (s *promotedShop) supply(units string) {
	s.t.Helper()
	s.Run("sale", "supply", "--activity", plainshop.Activity, "--sku", plainshop.SKU, "--version", "1", "--add", units, "--reason", "more")
}

func (s *promotedShop) wantRoom(want string) {
	s.t.Helper()
	s.awaitSQL(fmt.Sprintf(`SELECT seckill.quota_room('%s', '%s', 1) IS NOT DISTINCT FROM %s`, plainshop.Activity, plainshop.SKU, want))
}

// The standby lacks three rejections, and the orders of those who bought their units. All messages come again, the losers' first.
func TestSlowAPromotionSwapsNoWinnersAndLosers(t *testing.T) {
	t.Parallel()

	const otherSKU = "88002"

	s := openPromotedShop(t)
	s.CreateSale(otherSKU, 5, 1)
	s.serve(client.StateOrderCreated, 1, 2)
	s.lag()

	s.RejectEvery(10) // the promotion undoes this too
	losers := s.serve(client.StateReleased, 10, 20, 30)
	winners := s.serve(client.StateOrderCreated, 11, 12, 13)

	// This buyer's bucket has released nothing. The daemon stops between the two steps of its first release.
	s.daemon.Signal(syscall.SIGSTOP)
	releasing := s.click(otherSKU, 40)
	s.awaitAnswer(releasing, client.StateReleasing)
	s.must(s.Redis.HSet(t.Context(), s.Keys.Reservation(releasing.Scope(), releasing.ReservationID), "status", "RELEASE_PENDING").Err())

	s.failOver()
	s.wantDelivery(orderHeld, losers...)
	s.wantDelivery(orderHeld, releasing)

	newcomer := s.click(otherSKU, 41)
	s.Consumers[0].AwaitLog(1, "After a failover")

	resumed := time.Now()
	s.daemon.Signal(syscall.SIGCONT)
	s.awaitRefenced()
	t.Logf("orders waited for %s after the daemon went on", time.Since(resumed))

	s.wantDelivery("too_late", releasing)
	s.wantDelivery("too_late", losers...)
	s.wantDelivery("ordered", winners...)
	s.awaitAnswer(newcomer, client.StateOrderCreated)

	reason := saletest.Value[string](t, s.DB, `SELECT reason FROM seckill.reservation_claim WHERE reservation_id = $1`, releasing.ReservationID)
	if reason != "release_without_claim" {
		t.Errorf("the releasing reservation was fenced for %q, and so only after orders went on", reason)
	}
}

func TestSlowOrdersWaitOnlyAMinuteForADeadDaemon(t *testing.T) {
	t.Parallel()

	s := openPromotedShop(t)
	s.lag()
	s.daemon.Kill()
	s.failOver()

	m := s.click(plainshop.SKU, 1)
	s.wantDelivery(orderHeld, m)

	s.Exec(`SELECT setval('seckill.orders_held_since', last_value - 60) FROM seckill.orders_held_since`)
	s.awaitAnswer(m, client.StateOrderCreated)
}

func TestSlowOrdersDoNotWaitForAnObservingDaemon(t *testing.T) {
	t.Parallel()

	s := openPromotedShop(t)
	s.daemon.Stop()
	s.StartDaemon("RECONCILER_MODE=observe", "RECONCILER_LEASE_TTL=5s")
	s.awaitSQL(`SELECT acted_at IS NULL FROM seckill.server_identity`)
	s.lag()
	s.failOver()

	s.Consumer.Pause()
	s.wantDelivery("ordered", s.click(plainshop.SKU, 1))

	s.awaitSQL(`SELECT state = 'open' FROM seckill.manual_task WHERE kind = 'postgres_changed'`)
	s.wantDelivery("ordered", s.click(plainshop.SKU, 2))
	s.Consumer.Resume()
}

func TestSlowAnAdditionThatAPromotionLosesIsStillSold(t *testing.T) {
	t.Parallel()

	s := openPromotedShop(t)
	s.Exec(`UPDATE stock SET total = 100`)
	s.serve(client.StateOrderCreated, 1, 2, 3, 4, 5)
	s.lag()

	s.supply("3")
	s.failOver()
	s.awaitRefenced()
	s.wantRoom("3")

	s.supply("3") // an operator who repeats it adds nothing
	s.serve(client.StateOrderCreated, 11, 12, 13)
	s.wantRoom("0")
}

// A restoration gives back units that the quota has had all along. Booking it as an addition would sell them twice.
func TestSlowALostRestorationDoesNotRaiseTheQuota(t *testing.T) {
	t.Parallel()

	const withheld = `SELECT withheld_level = %d FROM seckill.scope_allocation`

	s := openPromotedShop(t)
	follow := func(total int) {
		s.Exec(`UPDATE stock SET total = $1`, total)
		s.Run("sale", "supply", "--activity", plainshop.Activity, "--sku", plainshop.SKU, "--version", "1", "--follow", "--reason", "stocktaking")
		s.awaitSQL(fmt.Sprintf(withheld, 5-total))
	}

	follow(2)
	s.daemon.Signal(syscall.SIGSTOP) // it would restore them before the standby stops
	s.Exec(`UPDATE stock SET total = 5`)
	s.lag()

	follow(5)
	s.failOver()
	s.daemon.Signal(syscall.SIGCONT)
	s.awaitRefenced()

	s.awaitSQL(fmt.Sprintf(withheld, 0))
	s.wantRoom("5")
}

// Redis does not remember the additions of an earlier release.
func TestSlowAnUnidentifiedSurplusLeavesTheQuotaUnknown(t *testing.T) {
	t.Parallel()

	s := openPromotedShop(t)
	s.Exec(`UPDATE stock SET total = 100`)
	s.serve(client.StateOrderCreated, 1, 2, 3, 4, 5)
	s.lag()

	s.supply("3")

	stock := s.Keys.Stock(reservation.Scope{ActivityID: plainshop.Activity, SKUID: plainshop.SKU, Version: 1})
	field := "adjustment:" + saletest.Value[string](t, s.DB, `SELECT supply_id FROM seckill.stock_supply`)
	label := s.Redis.HGet(t.Context(), stock, field).Val()
	s.must(s.Redis.HDel(t.Context(), stock, field).Err())

	s.failOver()
	s.awaitRefenced()
	s.serve(client.StateOrderCreated, 11, 12)
	s.wantRoom("NULL")

	s.must(s.Redis.HSet(t.Context(), stock, field, label).Err())
	s.wantRoom("1")
}
