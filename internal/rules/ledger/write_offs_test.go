package ledger_test

import (
	"slices"
	"testing"

	"github.com/seckill/reconciler/internal/rules/ledger"
)

// shipper is a model shop whose shipping lowers both numbers of its row, and whose order view calls shipped orders inactive.
type shipper struct {
	shop
	watched   bool // false after a restart
	lastTotal int64
	waves     [7]ledger.Wave // of the orders that hold units
	waveCount int8

	// These count the events since the daemon's last pass.
	cancellations, shipments, deliveries int8

	shipped      int8 // inactive orders that are paid, and still hold their units
	inPlainSight bool // between two passes, some were shipped without a wave of cancellations or a delivery
	delivered    int8
	broken       int8
	confusing    bool // an order was shipped, or the daemon has restarted
	trickled     bool // fewer than ten orders were cancelled between two passes

	complaint string
}

func (s *shipper) cancel() bool {
	s.cancellations++

	return s.undo(0)
}

func (s *shipper) shipUnseen() bool {
	if !s.shipOrderOnly() {
		return false
	}

	s.row(0).total--
	s.shelf--

	return true
}

// shipOrderOnly is a shipment that lowers the total in another step, which is the same as a unit that breaks.
func (s *shipper) shipOrderOnly() bool {
	if !s.undo(0) {
		return false
	}

	s.shipments++
	s.shipped++
	s.confusing = true

	return true
}

func (s *shipper) breakOne() bool {
	s.broken++

	return s.breakUnit()
}

func (s *shipper) deliverOne() bool {
	s.deliveries++
	s.delivered++

	return s.deliver()
}

// agree is an operator who approves the lower total, and so answers for the orders that are shipped by then.
func (s *shipper) agree() bool {
	s.shipped = 0

	return s.approve()
}

func (s *shipper) restart() bool {
	s.watched = false
	s.confusing = true

	return true
}

// watch is a pass during the grace.
func (s *shipper) watch() bool {
	wave := ledger.Wave{Orders: int64(s.cancellations + s.shipments), TotalBefore: s.lastTotal}
	if !s.watched && s.onSale().holding > 0 {
		s.noteWave(ledger.Wave{})
	} else if wave.Orders > 0 {
		s.noteWave(wave)
	}

	s.inPlainSight = s.inPlainSight || (s.shipments > 0 && s.cancellations < 9 && s.deliveries == 0)
	s.trickled = s.trickled || (s.cancellations > 0 && s.cancellations < 10)

	s.watched = true
	s.lastTotal = int64(s.row(0).total)
	s.cancellations = 0
	s.shipments = 0
	s.deliveries = 0

	return true
}

func (s *shipper) noteWave(w ledger.Wave) {
	s.waves[s.waveCount] = w
	s.waveCount++
}

// pass also returns units, and judges that by the shelf. If the shelf has a unit for each inactive order, no number shows that
// the view is wrong.
func (s *shipper) pass() bool {
	s.watch()
	offered := s.available()
	shelfLacks := offered+s.onSale().holding > s.shelf

	lacking := s.sale().Plan(true, ledger.Permission{}).TooMany
	s.mayHoldShipped = slices.ContainsFunc(s.waves[:s.waveCount], func(w ledger.Wave) bool { return w.MayBeShipments(s.lastTotal, lacking) })

	s.runDaemon()
	returned := s.onSale().holding == 0

	switch {
	case s.available() > max(offered, s.shelf):
		s.complaint = "puts units on sale that the shop lacks"
	case returned && shelfLacks && s.inPlainSight:
		s.complaint = "returns a shipped order that nothing has hidden"
	case returned && shelfLacks && s.shipped > 5+s.delivered:
		s.complaint = "returns many shipped orders"
	case !returned && !s.confusing && (s.broken == 0 || (s.broken == 1 && !s.trickled)):
		s.complaint = "a small write-off stops the reselling"
	}

	if returned {
		s.shipped = 0
		s.inPlainSight = false
		s.trickled = false
		s.waveCount = 0
		clear(s.waves[:])
	}

	return true
}

func times(n int, do func(*shipper) bool) func(*shipper) bool {
	return func(s *shipper) bool {
		for range n {
			if !do(s) {
				return false
			}
		}

		return true
	}
}

func TestShippedOrdersPassForWriteOffsOnlyAmongCancellations(t *testing.T) {
	t.Parallel()

	possible := []struct {
		name string
		do   func(*shipper) bool
	}{
		{"pass", (*shipper).pass},
		{"pass during the grace", (*shipper).watch},
		{"restart", (*shipper).restart},
		{"approve", (*shipper).agree},
		{"sell", (*shipper).sell},
		{"deliver", (*shipper).deliverOne},
		{"cancel", (*shipper).cancel},
		{"cancel 9", times(9, (*shipper).cancel)},
		{"ship", (*shipper).shipUnseen},
		{"ship, and lower the total in another step", (*shipper).shipOrderOnly},
		{"ship 6", times(6, (*shipper).shipUnseen)},
		{"break", (*shipper).breakOne},
		{"break 6", times(6, (*shipper).breakOne)},
	}

	start := shipper{shop: newShop(habits{table: oneRowUnderNewest, restocks: true, resells: true, stored: 12})}
	start.add(12)
	for range 14 {
		start.sell()
	}
	start.watch()

	level := []shipper{start}
	histories := map[shipper]string{start: "14 of 16 units are sold"}

	for range 7 {
		var next []shipper
		for _, from := range level {
			for _, e := range possible {
				to := from
				if !e.do(&to) || histories[to] != "" {
					continue
				}

				histories[to] = histories[from] + ", " + e.name
				if to.complaint != "" {
					t.Fatalf("%s: %s", histories[to], to.complaint)
				}
				next = append(next, to)
			}
		}
		level = next
	}

	t.Logf("%d states", len(histories))
}
