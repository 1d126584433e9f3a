package reselling_test

import (
	"sync"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/rules/ledger"
)

const writeOffTask = "returns_waiting offers_too_many"

// watchedSale is a sold-out sale of 30 units, which the daemon has seen. Its grace ends only in [watchedSale.afterGrace].
type watchedSale struct {
	*sale
	unpaid []string
}

func newWatchedSale(t *testing.T) *watchedSale {
	t.Helper()

	s := &watchedSale{sale: newWarehouse(t, 30, 30, counterColumns)}
	s.settings.Returns.Grace = time.Hour
	s.unpaid = s.sell(30)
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
	pass := (*watchedSale).pass
	restart := (*watchedSale).restart

	for name, c := range map[string]struct {
		steps     []step
		returned  int
		available int64
	}{
		"a write-off with the wave":       {[]step{cancel(10), lose(1)}, 10, 9},
		"a write-off after it":            {[]step{cancel(2), pass, lose(2)}, 2, 0},
		"the largest one":                 {[]step{cancel(24), pass, lose(5)}, 24, 19},
		"an earlier restart":              {[]step{restart, pass, cancel(10), lose(1)}, 10, 9},
		"one shipment":                    {steps: []step{ship(1)}},
		"all are shipped":                 {steps: []step{ship(30)}},
		"a shipment, then a wave":         {steps: []step{ship(1), pass, cancel(10)}},
		"a wave, then a shipment":         {steps: []step{cancel(10), pass, ship(1)}},
		"a paid order without a restock":  {steps: []step{cancel(10), pass, lose(1), pass, hide, pass, book}},
		"a restart in between":            {steps: []step{ship(1), pass, cancel(10), restart}},
		"a shipment among a few":          {steps: []step{cancel(8), ship(1)}},
		"shipments within a wave":         {steps: []step{cancel(17), ship(2)}},
		"a large write-off":               {steps: []step{cancel(10), pass, lose(6)}},
		"the order moves before the row":  {steps: []step{cancel(10), pass, hide, pass, deduct, lose(1)}},
		"the row moves before the order":  {steps: []step{cancel(10), pass, deduct, lose(1), pass, hide}},
		"a write-off beside the shipment": {steps: []step{cancel(10), pass, ship(1), lose(1)}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newWatchedSale(t)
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
	s := newWatchedSale(t)
	for _, returned := range []int{5, 0} {
		s.cancelSome(5)
		s.pass()
		s.lose(3)
		s.equal("returned", s.afterGrace(), returned)
	}
	s.equal("the task", s.openTasks(), writeOffTask)

	s.approve(ledger.Permission{Lower: true})
	s.want(s.sweep(), "returned=5", 4)
	s.equal("the task", s.openTasks(), "")
}

// Its unit must not be written off with the others, or nothing would keep the next pass from returning the order.
func TestAShipmentDuringAPassIsNotWrittenOff(t *testing.T) {
	s := newWatchedSale(t)
	s.cancelSome(10)
	s.lose(1)
	s.pass()
	s.job.Age(time.Hour)

	s.beforeHashes = sync.OnceFunc(func() { s.ship(1) })
	s.want(s.sweep(), "offers_too_many=10", 0)
	s.equal("returned later", s.afterGrace(), 0)
}

func TestFollowingDownWritesOffAnyFall(t *testing.T) {
	s := newWatchedSale(t)
	s.settings.Stock.Follow = config.FollowDown
	s.cancelSome(24)
	s.lose(10)

	s.equal("returned", s.afterGrace(), 24)
	s.equal("available", s.available(), int64(14))
	s.equal("the tasks", s.openTasks(), "")
}
