package reselling_test

import (
	"sync"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/rules/ledger"
	"github.com/seckill/reconciler/reservation"
)

const writeOffTask = "returns_waiting offers_too_many"

// watchedSale is a sold-out sale that the daemon has seen. Its grace ends only in [watchedSale.afterGrace].
type watchedSale struct {
	*sale
	unpaid []string
}

func newWatchedSale(t *testing.T, units int64) *watchedSale {
	t.Helper()

	s := &watchedSale{sale: newWarehouse(t, units, units, counterColumns)}
	s.settings.Returns.Grace = time.Hour
	s.unpaid = s.sell(int(units))
	s.pass()

	return s
}

func (s *watchedSale) next(orders int) []string {
	names := s.unpaid[:orders]
	s.unpaid = s.unpaid[orders:]

	return names
}

func (s *watchedSale) pass()                 { s.must(s.sweep().Err) }
func (s *watchedSale) restart()              { s.job = s.reseller() }
func (s *watchedSale) cancelSome(orders int) { s.cancel(s.next(orders)...) }
func (s *watchedSale) lose(units int)        { s.sql(`UPDATE shop.warehouse SET goods = goods - $1`, units) }

// ship lowers both numbers of the row, and the order view calls the orders inactive.
func (s *watchedSale) ship(orders int) {
	s.cancelSome(orders)
	s.lose(orders)
}

// afterGrace returns how many units two passes return, with the grace between them.
func (s *watchedSale) afterGrace() int {
	s.pass()
	s.job.Age(time.Hour)

	out := s.sweep()
	s.must(out.Err)

	return len(out.Returned)
}

func (s *sale) openTasks() string {
	return s.text(`SELECT string_agg(kind || ' ' || cause, ', ') FROM seckill.manual_task WHERE state = 'open'`)
}

func TestOnlyAFallThatShippingCannotExplainIsWrittenOff(t *testing.T) {
	t.Parallel()

	type step = func(*watchedSale)
	cancel := func(orders int) step { return func(s *watchedSale) { s.cancelSome(orders) } }
	ship := func(orders int) step { return func(s *watchedSale) { s.ship(orders) } }
	lose := func(units int) step { return func(s *watchedSale) { s.lose(units) } }
	hide := func(s *watchedSale) { s.refund(s.next(1)...) }
	deduct := func(s *watchedSale) { s.sql(`UPDATE shop.stock SET sold = sold - 1`) }
	book := func(s *watchedSale) { s.approve(ledger.Permission{Book: true}) }
	pause := func(s *watchedSale) { s.job.Age(time.Hour) }
	unmap := func(s *watchedSale) {
		s.view("activity_version", "CASE WHEN order_id <> 'buyer29' THEN status <> 'CANCELLED' END")
	}
	remap := func(s *watchedSale) { s.view("activity_version", "status <> 'CANCELLED'") }
	pass := (*watchedSale).pass
	restart := (*watchedSale).restart

	for name, c := range map[string]struct {
		steps     []step
		returned  int
		available int64
	}{
		"a write-off with the wave":         {[]step{cancel(10), lose(1)}, 10, 9},
		"a write-off after it":              {[]step{cancel(10), pass, lose(1)}, 10, 9},
		"the largest one":                   {[]step{cancel(24), pass, lose(2)}, 24, 22},
		"an earlier restart":                {[]step{restart, pass, cancel(10), lose(1)}, 10, 9},
		"one shipment":                      {steps: []step{ship(1)}},
		"all are shipped":                   {steps: []step{ship(30)}},
		"a shipment, then a wave":           {steps: []step{ship(1), pass, cancel(10)}},
		"a wave, then a shipment":           {steps: []step{cancel(10), pass, ship(1)}},
		"a paid order without a restock":    {steps: []step{cancel(10), pass, lose(1), pass, hide, pass, book}},
		"a restart in between":              {steps: []step{ship(1), pass, cancel(10), restart}},
		"a shipment among a few":            {steps: []step{cancel(8), ship(1)}},
		"shipments within a wave":           {steps: []step{cancel(17), ship(2)}},
		"a large write-off":                 {steps: []step{cancel(10), pass, lose(2)}},
		"the total falls a pass later":      {steps: []step{cancel(2), pass, lose(2)}},
		"the total falls a pass earlier":    {steps: []step{lose(1), pass, cancel(1)}},
		"the total falls after a wave":      {steps: []step{cancel(1), pass, cancel(10), pass, pass, lose(1)}},
		"a surplus hides a part":            {steps: []step{lose(-9), pass, ship(10)}},
		"a pause":                           {steps: []step{pause, cancel(20), ship(2)}},
		"a counter that cannot be compared": {steps: []step{unmap, cancel(10), hide, pass, remap, deduct, lose(1)}},
		"the order moves before the row":    {steps: []step{cancel(10), pass, hide, pass, deduct, lose(1)}},
		"the row moves before the order":    {steps: []step{cancel(10), pass, deduct, lose(1), pass, hide}},
		"a write-off beside the shipment":   {steps: []step{cancel(10), pass, ship(1), lose(1)}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newWatchedSale(t, 30)
			for _, step := range c.steps {
				step(s)
			}

			s.equal("returned", s.afterGrace(), c.returned)
			s.equal("available", s.available(), c.available)
			s.equal("an operator is asked", s.openTasks() == writeOffTask, c.returned == 0)
		})
	}
}

func TestSmallWriteOffsAddUpToOneThatNeedsAnOperator(t *testing.T) {
	s := newWatchedSale(t, 60)
	for _, returned := range []int{30, 0} {
		s.pass()
		s.cancelSome(30)
		s.lose(3)
		s.equal("returned", s.afterGrace(), returned)
	}
	s.equal("the task", s.openTasks(), writeOffTask)

	s.approve(ledger.Permission{Lower: true})
	s.want(s.sweep(), "returned=30", 54)
	s.equal("the task", s.openTasks(), "")
}

func TestNothingIsWrittenOffWhileAHolderCannotBeRead(t *testing.T) {
	s := newWatchedSale(t, 30)
	s.cancelSome(10)
	s.pass()

	shipped := reservation.DefaultKeyspace.Reservation(s.scope, s.unpaid[0])
	s.ship(1)
	s.pass()
	s.job.Age(time.Hour)

	s.failsToRead = shipped
	out := s.sweep()
	s.equal("the pass has failed", out.Err != nil, true)
	s.equal("returned", len(out.Returned), 0)

	s.equal("returned later", s.afterGrace(), 0)
}

func TestAPartlyCancelledOrderStopsWriteOffsOnlyWithItsLastLine(t *testing.T) {
	s := newWatchedSale(t, 30)
	cancelOneLineOf := func(orders string) {
		s.view("activity_version", "status <> 'CANCELLED', status <> 'CANCELLED' AND order_id NOT IN ("+orders+")")
	}

	partly := s.next(2)
	cancelOneLineOf("'buyer0'")
	s.restart()
	s.pass()

	cancelOneLineOf("'buyer0', 'buyer1'")
	s.cancelSome(20)
	s.lose(1)
	s.equal("returned", s.afterGrace(), 20)

	s.cancel(partly[1])
	s.lose(1)
	s.equal("returned after its last line has shipped", s.afterGrace(), 0)
}

func TestALookReportsOnlyTheWriteOffsThatNeedAnOperator(t *testing.T) {
	s := newWatchedSale(t, 30)
	s.cancelSome(10)
	s.lose(1)
	s.want(s.look(), "due=10", 0)

	s.restart()
	s.equal("returned", s.afterGrace(), 0)
	s.want(s.look(), "offers_too_many=10", 0)
}

// Its unit must not be written off with the others, or nothing would keep the next pass from returning the order.
func TestAShipmentDuringAPassIsNotWrittenOff(t *testing.T) {
	s := newWatchedSale(t, 30)
	s.cancelSome(20)
	s.lose(1)
	s.pass()
	s.job.Age(time.Hour)

	s.beforeHashes = sync.OnceFunc(func() { s.ship(1) })
	s.want(s.sweep(), "offers_too_many=20", 0)
	s.equal("returned later", s.afterGrace(), 0)
}

func TestFollowingDownWritesOffAnyFall(t *testing.T) {
	s := newWatchedSale(t, 30)
	s.settings.Stock.Follow = config.FollowDown
	s.cancelSome(24)
	s.lose(10)

	s.equal("returned", s.afterGrace(), 24)
	s.equal("available", s.available(), int64(14))
	s.equal("the tasks", s.openTasks(), "")
}
