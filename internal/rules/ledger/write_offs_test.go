package ledger_test

import (
	"testing"

	"github.com/seckill/reconciler/internal/rules/ledger"
)

// shipper is a model shop whose shipping lowers both numbers of its row, and whose order view calls shipped orders inactive.
type shipper struct {
	shop
	watched bool // false after a restart

	// These count the events since the daemon's last pass.
	cancellations, shipments, breakages, deliveries int8

	shipped      int8 // inactive orders that are paid, and still hold their units
	inPlainSight bool // between two passes, some were shipped without a wave of cancellations or a delivery
	delivered    int8
	broken       int8
	confusing    bool // an order was shipped, the daemon has restarted, or units broke together with a few cancellations

	complaint string
}

func (s *shipper) cancel() bool {
	s.cancellations++

	return s.undo(0)
}

func (s *shipper) shipUnseen() bool {
	if !s.undo(0) {
		return false
	}

	s.row(0).total--
	s.shelf--
	s.shipments++
	s.shipped++
	s.confusing = true

	return true
}

func (s *shipper) breakOne() bool {
	s.breakages++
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
	orders := s.cancellations + s.shipments
	fall := s.shipments + s.breakages - s.deliveries
	if s.watched {
		s.mayHoldShipped = s.mayHoldShipped || ledger.MayBeShipments(int64(orders), int64(fall))
	} else {
		s.mayHoldShipped = s.onSale().holding > 0
	}

	s.inPlainSight = s.inPlainSight || (s.shipments > 0 && s.cancellations < 9 && s.deliveries == 0)
	s.confusing = s.confusing || (s.cancellations > 0 && 10*s.breakages > s.cancellations)

	s.watched = true
	s.cancellations = 0
	s.shipments = 0
	s.breakages = 0
	s.deliveries = 0

	return true
}

// pass also returns units, and judges that by the shelf. If the shelf has a unit for each inactive order, no number shows that
// the view is wrong.
func (s *shipper) pass() bool {
	s.watch()
	offered := s.available()
	shelfLacks := offered+s.onSale().holding > s.shelf

	s.runDaemon()
	returned := s.onSale().holding == 0

	switch {
	case s.available() > max(offered, s.shelf):
		s.complaint = "puts units on sale that the shop lacks"
	case returned && shelfLacks && s.inPlainSight:
		s.complaint = "returns a shipped order that nothing has hidden"
	case returned && shelfLacks && s.shipped > 5+s.delivered:
		s.complaint = "returns many shipped orders"
	case !returned && !s.confusing && s.broken <= 5:
		s.complaint = "a small write-off stops the reselling"
	}

	if returned {
		s.shipped = 0
		s.inPlainSight = false
		s.mayHoldShipped = false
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
