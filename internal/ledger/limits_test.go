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
	long    bool // only the slow tier's histories meet it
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
		faults:  needlessTask | offersTooFew | wrongTotal,
	},
	{
		name:    "an old total that was never lowered equals the new one, and passes for a shared row",
		applies: func(s *shop) bool { return s.forgets && s.past&guessedLayout != 0 },
		faults:  offersTooFewSilently,
		long:    true,
	},
	{
		name:    "a write-off or an offline sale has met the units of a rolled version",
		applies: func(s *shop) bool { return s.past&lostUnit != 0 && s.last > 0 },
		faults:  needlessAdvice | offersTooFew,
	},
	// In the rest, the ledger cannot err on the safe side. The manual names them.
	{
		name:    "an inflated total beside a withdrawal passes for a unit that was withdrawn for a late payment",
		applies: (*shop).withdrawalsCoverExcess,
		faults:  needlessTask | silentOversale,
	},
	{
		name:    "an operator has then approved, followed or rolled despite the warning",
		applies: func(s *shop) bool { return s.past&restoredTwice != 0 && s.withdrawalsCoverExcess() },
		faults:  advisesTooMany | offersTooMany | wrongTotal,
	},
	{
		name: "a deleted order passes for a cancelled one whose unit has already moved",
		applies: func(s *shop) bool {
			return s.mixes && slices.ContainsFunc(s.versions[:s.last], func(v version) bool { return v.deleted > 0 && v.holding+v.returned+v.paid > 0 })
		},
		faults: carriesDeleted,
	},
	{
		name: "a late payment has inflated a total after its unit had moved to the new row, which passes for a delivery",
		applies: func(s *shop) bool {
			return s.past&movedAhead != 0 && s.past&inflatedTotal != 0 && s.excess() <= s.inRolled(func(v version) int8 { return v.paid })
		},
		faults: advisesTooMany | offersTooMany | wrongTotal,
	},
	{
		name: "without a view, an archived order hides a late payment or passes for a cancelled one",
		applies: func(s *shop) bool {
			return s.table == noView && s.past&archivedOrder != 0 &&
				s.excess() <= s.inRolled(func(v version) int8 { return v.deleted * min(v.paid+v.holding+v.returned, 1) })
		},
		faults: offersTooMany | advisesTooMany,
	},
}

// withdrawalsCoverExcess reports whether a total was inflated, and no more units are in excess than were withdrawn after a roll.
func (s *shop) withdrawalsCoverExcess() bool {
	var withdrawn int8
	for _, v := range s.versions[1:] {
		withdrawn += v.withdrawn
	}
	return s.past&inflatedTotal != 0 && withdrawn > 0 && s.excess() <= withdrawn
}

// excess is how many units too many are sold, offered or counted.
func (s *shop) excess() int8 { return max(max(s.available(), 0)-s.shelf, s.counted-s.owned) }

func (s *shop) inRolled(count func(version) int8) (sum int8) {
	for _, v := range s.versions[:s.last] {
		sum += count(v)
	}
	return sum
}

func TestCarriedUnitsAreNotAdvisedAgainAfterAWithdrawal(t *testing.T) {
	t.Parallel()
	s := play(t, habits{table: rowPerVersion, restocks: true, resells: true, forgets: true}, "roll, undo v1, --from-version, withdraw")
	if carries := s.chain().Carries(); len(carries) > 0 {
		t.Errorf("all %d units of the shop are on sale, and status advises %+v", s.shelf, carries)
	}
	if named := s.plan(everything).InOldRows; named != 1 {
		t.Errorf("the plan names %d units of the old row, want 1", named)
	}
}

func TestAddingDoubtfulUnitsEndsTheDoubt(t *testing.T) {
	t.Parallel()
	for _, table := range []table{referenceStock, rowPerVersion} {
		s := play(t, habits{table: table, restocks: true, resells: true}, "undo v1, roll, deliver, pay late v1, --add, deliver")
		if s.follow(); s.available() != s.shelf {
			t.Errorf("%s: %d units are on sale after the next delivery, and the shop has %d", table, s.available(), s.shelf)
		}
	}
}

func TestAddingADeliveryLeavesTheDoubt(t *testing.T) {
	t.Parallel()
	for _, table := range []table{referenceStock, rowPerVersion} {
		s := play(t, habits{table: table, restocks: true, resells: true, inflates: true}, "undo v1, roll, pay late v1")
		if s.shelf++; table != referenceStock {
			s.onSale().total++
		}
		s.add(1)
		if s.follow(); s.available() != s.shelf {
			t.Errorf("%s: %d units are on sale, and the shop has %d", table, s.available(), s.shelf)
		}
	}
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
