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
		name:    "without the old row, a write-off passes for a missing restock",
		applies: func(s *shop) bool { return s.table == oldRowDropped && s.last > 0 && s.past&writtenOff != 0 },
		faults:  needlessAdvice,
		long:    true,
	},
	{
		name: "an offline sale passes for a missing restock once its row is dropped too",
		applies: func(s *shop) bool {
			soldOffline := func(v version) bool { return v.soldOffline > 0 }
			return s.table == oldRowDropped && s.last > 1 && slices.ContainsFunc(s.versions[1:s.last], soldOffline)
		},
		faults: needlessAdvice,
		long:   true,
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
		name:    "a cancellation hides a late payment, so that the total which was lowered for it passes for a write-off",
		applies: func(s *shop) bool { return s.past&hiddenPayment != 0 },
		faults:  needlessTask | wrongTotal,
	},
	{
		name:    "the shop has left units out of its totals, and has ignored the roll's warning",
		applies: func(s *shop) bool { return s.past&warnedOfTotals != 0 },
		faults:  needlessTask | offersTooFew | wrongTotal,
	},
	// In the rest, the ledger cannot err on the safe side. The manual names them.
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
			return s.past&unrevealed != 0 && s.past&inflatedTotal != 0 && s.excess() <= s.inRolled(func(v version) int8 { return v.paid })
		},
		faults: advisesTooMany | offersTooMany | wrongTotal,
	},
	{
		name: "a write-off and an inflated total cancel out, so each passes for the correction of the other",
		applies: func(s *shop) bool {
			return s.past&inflatedTotal != 0 && s.past&writtenOff != 0 && s.excess() <= s.inRolled(func(v version) int8 { return v.paid })
		},
		faults: advisesTooMany | offersTooMany,
	},
	{
		name:    "an archived order hides a late payment that the counter ignores",
		applies: func(s *shop) bool { return s.ignores && s.past&archivedOrder != 0 && s.past&falseView != 0 },
		faults:  oversells | wrongTotal,
	},
	{
		name: "an offline sale hides a late payment that the counter ignores",
		applies: func(s *shop) bool {
			hidden := func(v version) int8 { return min(v.paid, v.soldOffline) }
			return s.ignores && s.past&falseView != 0 && s.excess() <= hidden(*s.onSale())+s.inRolled(hidden)
		},
		faults: oversells,
		long:   true,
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

// excess is how many units too many are sold, offered or counted.
func (s *shop) excess() int8 {
	offered := max(s.available(), 0)
	return max(offered-s.shelf, s.counted-s.owned)
}

func (s *shop) inRolled(count func(version) int8) (sum int8) {
	for _, v := range s.versions[:s.last] {
		sum += count(v)
	}
	return sum
}

func TestATotalThatWasNeverLoweredIsUnproven(t *testing.T) {
	t.Parallel()
	s := play(t, habits{table: rowPerVersion, restocks: true, resells: true, forgets: true}, "roll, undo v1, --from-version, withdraw")
	if carries := s.chain().Carries(); len(carries) != 1 || carries[0].Unproven != carries[0].Units {
		t.Errorf("all %d units of the shop are on sale, and status advises %+v", s.shelf, carries)
	}
}

func TestTheAdviceEndsWithExactlyTheShelfOnSale(t *testing.T) {
	t.Parallel()

	for _, c := range []struct {
		habits
		events string
	}{
		{habits{table: referenceStock}, "undo v1, roll, sell, pay late v1, undo v1, archive v2"},
		{habits{table: referenceStock, overdraws: true}, "undo v1, roll, pay late v1, look, undo v1, roll"},
		{habits{table: referenceStock, overdraws: true}, "undo v1, roll, pay late v1, look, undo v1, roll, roll"},
		{habits{table: oneRowUnderFirst, loses: true}, "undo v1, undo v1, roll, write off, write off"},
		{habits{table: oneRowUnderNewest, loses: true}, "undo v1, undo v1, roll, write off"},
		{habits{table: oneRowUnderEach, loses: true}, "withdraw, undo v1, undo v1, roll, write off"},
	} {
		c.restocks = true
		c.resells = true
		s := play(t, c.habits, c.events)
		s.look()

		for range 2 {
			s.carryAsAdvised()
			s.look()
		}

		if carries := s.chain().Carries(); s.available() != s.shelf || s.counted != s.owned || len(carries) > 0 {
			t.Errorf("%s, %s: %d of %d units are on sale, %d of %d are recorded, and status advises %+v",
				c.habits, c.events, s.available(), s.shelf, s.counted, s.owned, carries)
		}
	}
}

func TestFollowThenOffersExactlyTheShelf(t *testing.T) {
	t.Parallel()
	const doubt = "undo v1, look, roll, pay late v1, look, "
	for name, c := range map[string]struct {
		habits
		events string
	}{
		"adding doubtful units ends the doubt": {habits{}, "undo v1, look, roll, deliver, pay late v1, look, count the doubtful, deliver"},
		"adding a delivery leaves the doubt":   {habits{inflates: true}, doubt + "deliver and add"},
		"a withdrawal excuses no payment":      {habits{inflates: true}, doubt + "withdraw"},
		"the doubt outlasts a roll":            {habits{inflates: true, overdraws: true}, doubt + "roll, raise the old total"},
		"so does that of an ended overdraft":   {habits{inflates: true, overdraws: true}, doubt + "undo v1, roll, pay late v1, raise the old total"},
		"a payment beside a cancellation":      {habits{}, "undo v1, look, roll, pay late v1, undo v1, approve, --from-version"},
	} {
		for _, table := range []table{referenceStock, rowPerVersion} {
			h := habits{table: table, restocks: true, resells: true, inflates: c.inflates, overdraws: c.overdraws}
			s := play(t, h, c.events)

			s.follow()
			if s.available() != s.shelf || s.counted != s.owned {
				t.Errorf("%s, %s: %d of %d units are on sale, and %d of %d recorded", name, table, s.available(), s.shelf, s.counted, s.owned)
			}
		}
	}
}

func TestASaleWithoutAnOrderUsesNoDoubtfulUnit(t *testing.T) {
	t.Parallel()
	const paid = "undo v1, roll, deliver, --follow, pay late v1, "
	for _, events := range []string{"look, sell offline", "sell offline", "look, sell offline, sell offline", "look, sell offline, deliver and add"} {
		for _, table := range []table{referenceStock, rowPerVersion} {
			for _, resells := range []bool{false, true} {
				s := play(t, habits{table: table, restocks: true, resells: resells, inflates: true, loses: true}, paid+events)

				s.follow()
				if doubtful := s.chain().Doubtful(); s.available() != s.shelf || doubtful != 1 || s.follow() {
					t.Errorf("%s, %s: %d of %d units are on sale, and %d doubtful", s.habits, events, s.available(), s.shelf, doubtful)
				}
			}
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
		"a withdrawal for a late payment: --follow names the unit": {
			history{honest, "undo v1, roll, withdraw and pay v1, look"},
			history{inflating, "undo v1, roll, withdraw, pay late v1, look"},
			func(s *shop) bool { return s.plan(everything).Doubtful == 1 },
		},
		"a delivery pays for a late payment: --follow names the unit": {
			history{honest, "undo v1, roll, deliver, pay late v1, look"},
			history{inflating, "undo v1, roll, pay late v1, look"},
			func(s *shop) bool { return s.plan(everything).Doubtful == 1 },
		},
		"a cancellation without a view: status leaves it to an operator": {
			history{habits{table: noView, restocks: true}, "roll, undo v1"},
			history{habits{table: noView}, "roll, undo v1"},
			func(s *shop) bool { return len(s.chain().Carries()) == 1 },
		},
	} {
		rich := play(t, c.rich.habits, c.rich.events)
		poor := play(t, c.poor.habits, c.poor.events)

		switch {
		case !reflect.DeepEqual(rich.sale(), poor.sale()) || rich.shelf <= poor.shelf:
			t.Errorf("%s: the facts tell them apart, or the shelves are equal:\n%+v\n%+v", name, rich, poor)
		case rich.available() != poor.shelf || !c.told(&rich):
			t.Errorf("%s: %d units are on sale, of %d or %d; told: %t", name, rich.available(), rich.shelf, poor.shelf, c.told(&rich))
		}
	}
}

// No rule could treat the two shops of a pair differently, which justifies their limits.
func TestSomeLossesLeaveNoTrace(t *testing.T) {
	t.Parallel()

	for name, pair := range map[string][2]shop{
		"an offline sale and an ignored payment look like a healthy shop": {
			play(t, habits{table: rowPerVersion, restocks: true, resells: true, loses: true, ignores: true}, "undo v1, pay late v1, sell offline"),
			play(t, habits{table: rowPerVersion, restocks: true, resells: true}, "undo v1, pay late v1"),
		},
		"without the old row, a write-off looks like a missing restock": {
			play(t, habits{table: oldRowDropped, restocks: true, resells: true, loses: true}, "roll, undo v1, write off"),
			play(t, habits{table: oldRowDropped, resells: true}, "roll, undo v1"),
		},
		"so does an offline sale in a row that was dropped": {
			play(t, habits{table: oldRowDropped, restocks: true, resells: true, loses: true}, "roll, sell, undo v1, sell offline, roll"),
			play(t, habits{table: oldRowDropped, resells: true}, "roll, sell, undo v1, roll"),
		},
	} {
		if !reflect.DeepEqual(pair[0].sale(), pair[1].sale()) {
			t.Errorf("%s: the facts tell them apart:\n%+v\n%+v", name, pair[0], pair[1])
		}
	}
}
