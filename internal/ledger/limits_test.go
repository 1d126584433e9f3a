package ledger_test

import (
	"reflect"
	"slices"
	"testing"
)

// limit is a kind of history that the facts cannot tell from another. It excuses only the listed faults.
type limit struct {
	name    string
	applies func(*shop) bool
	faults  fault
}

var limits = []limit{
	{
		name:    "a unit was withdrawn for a late payment, or was lost and the shop has inflated a total",
		applies: func(s *shop) bool { return s.past&paidFromWithdrawal != 0 },
		faults:  needlessTask | offersTooFew | wrongTotal,
	},
	{
		name:    "a late payment has used a delivery that was not on sale yet, or the shop has inflated a total",
		applies: func(s *shop) bool { return s.past&paidBeforeFollowing != 0 },
		faults:  needlessTask | offersTooFew | wrongTotal,
	},
	{
		name: "without the old row, nothing shows whether its orders were restocked",
		applies: func(s *shop) bool {
			return s.table == oldRowDropped && s.last > 0 && (!s.restocks || s.past&(deletedOrder|archivedOrder) != 0)
		},
		faults: needlessTask | needlessAdvice | offersTooFew | wrongTotal,
	},
	{
		name:    "the layout is unknown",
		applies: func(s *shop) bool { return s.past&guessedLayout != 0 },
		faults:  needlessTask | offersTooFew,
	},
	// In the last two, the shop's own records are wrong, and the ledger cannot err on the safe side. The manual names them.
	{
		name: "the shop has inflated a total beside a withdrawal, and an operator approves, follows or rolls",
		applies: func(s *shop) bool {
			return s.past&inflatedTotal != 0 && slices.ContainsFunc(s.versions[1:], func(v version) bool { return v.withdrawn > 0 })
		},
		faults: needlessTask | advisesTooMany | offersTooMany | wrongTotal | silentOversale,
	},
	{
		name: "without a view, an archived order hides a late payment",
		applies: func(s *shop) bool {
			return s.table == noView && s.past&archivedOrder != 0 && slices.ContainsFunc(s.versions[:s.last], func(v version) bool { return v.paid > 0 && v.deleted > 0 })
		},
		faults: offersTooMany | advisesTooMany,
	},
}

func TestOneWithdrawalExcusesOnePayment(t *testing.T) {
	t.Parallel()
	h := habits{table: referenceStock, restocks: true, resells: true, inflates: true}
	for _, restore := range []string{"--follow", "approve", "roll"} {
		s := play(t, h, "undo v1, undo v1, roll, withdraw and pay v1, "+restore+", pay late v1")
		if s.follow(); s.available() != s.shelf || len(s.tasks()) > 0 {
			t.Errorf("%s: %d units are on sale, and the shop has %d; tasks %v", restore, s.available(), s.shelf, s.tasks())
		}
	}
}

// Each pair has the same facts and different shelves. The daemon then offers what the poorer shop has, and the richer one is
// told how to get the rest.
func TestTheLedgerErrsTowardsNotSelling(t *testing.T) {
	t.Parallel()
	type history struct {
		habits
		events string
	}
	honest := habits{table: referenceStock, restocks: true, resells: true}
	inflating := habits{table: referenceStock, restocks: true, resells: true, inflates: true}
	for name, c := range map[string]struct {
		rich, poor history
		told       func(*shop) bool
	}{
		"a withdrawal for a late payment: a task offers the unit again": {
			history{honest, "undo v1, roll, withdraw and pay v1"},
			history{inflating, "undo v1, roll, withdraw, pay late v1"},
			func(s *shop) bool { return slices.Contains(s.tasks(), "offers_too_few") },
		},
		"a delivery pays for a late payment: --follow names the unit": {
			history{honest, "undo v1, roll, deliver, pay late v1"},
			history{inflating, "undo v1, roll, pay late v1"},
			func(s *shop) bool { return s.plan(everything).Doubtful == 1 },
		},
		"a cancellation without a view: status leaves it to an operator": {
			history{habits{table: noView, restocks: true}, "roll, undo v1"},
			history{habits{table: noView}, "roll, undo v1"},
			func(s *shop) bool { return len(s.chain().Carries()) == 1 },
		},
	} {
		rich, poor := play(t, c.rich.habits, c.rich.events), play(t, c.poor.habits, c.poor.events)
		switch {
		case !reflect.DeepEqual(rich.sale(), poor.sale()) || rich.shelf <= poor.shelf:
			t.Errorf("%s: the facts tell them apart, or the shelves are equal:\n%+v\n%+v", name, rich, poor)
		case rich.available() != poor.shelf || !c.told(&rich):
			t.Errorf("%s: %d units are on sale, of %d or %d; told: %t", name, rich.available(), rich.shelf, poor.shelf, c.told(&rich))
		}
	}
}
