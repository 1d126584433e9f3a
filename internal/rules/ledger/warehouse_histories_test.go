package ledger_test

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/seckill/reconciler/internal/rules/ledger"
)

func eventsNamed(names string) []event {
	return slices.DeleteFunc(allEvents(), func(e event) bool { return !slices.Contains(strings.Split(names, ", "), e.name) })
}

var (
	saleEvents  = eventsNamed("look, sell, roll, withdraw, deliver and add, undo v1, undo v2, pay late v1, pay late v2, approve, --follow, --from-version")
	goodsEvents = []event{{"regular order", (*shop).orderRegularly}, {"damage", (*shop).damage}, {"ship", (*shop).ship}, {"deliver", (*shop).deliver}}
	roundEvents = []event{
		{"next round", (*shop).nextRound},
		{"top up for the next round", (*shop).topUpForNextRound},
		{"reset for the next round", (*shop).resetForNextRound},
		{"cancel an earlier order", (*shop).cancelEarlier},
		{"pay an earlier order", (*shop).payEarlier},
	}
	warehouseEvents = slices.Concat(saleEvents, goodsEvents, roundEvents, eventsNamed("archive v1"),
		[]event{{"add", func(s *shop) bool { return s.add(1) }}})
)

func warehouses(showsFree bool) (all []habits) {
	for _, stored := range []int8{0, 1, 20} {
		for _, resells := range []bool{true, false} {
			all = append(all, habits{table: oneRowUnderNewest, restocks: true, regular: true, ships: true, resells: resells, stored: stored, showsFree: showsFree})
		}
	}

	return all
}

// visitStates judges each state that so many events can reach. It reports each complaint once, with its shortest history.
func visitStates(t *testing.T, h habits, possible []event, maxEvents int, complaintAbout func(shop) string) {
	t.Helper()

	level := []shop{afterTwoSales(h)}
	histories := map[shop]string{level[0]: "sell, sell"}
	reported := map[string]bool{"": true}

	for range maxEvents {
		var next []shop
		for _, from := range level {
			for _, e := range possible {
				if to, happened := from.after(e); happened && histories[to] == "" {
					histories[to] = histories[from] + ", " + e.name
					next = append(next, to)
				}
			}
		}

		for _, s := range next {
			if complaint := complaintAbout(s); !reported[complaint] {
				reported[complaint] = true
				t.Errorf("%s: %s: %s", h, histories[s], complaint)
			}
		}
		level = next
	}
}

// settle lets the daemon work, approves its tasks and moves the units that `status` names.
func (s *shop) settle() {
	for range maxVersions {
		s.runDaemon()
		if !s.approve() && !s.carryAsAdvised() {
			return
		}
	}
}

func TestNoViewOfAWarehouseOffersMoreThanTheGoods(t *testing.T) {
	t.Parallel()

	for _, h := range warehouses(false) {
		visitStates(t, h, warehouseEvents, 4, func(s shop) string {
			s.settle()

			switch {
			case s.available() > s.shelf:
				return "offers more than the goods"
			case s.past&overreached != 0:
				return "the daemon offers what no operator has put on sale"
			default:
				return ""
			}
		})
	}
}

func TestAFreeViewOffersTheQuotaAsFarAsTheGoodsGo(t *testing.T) {
	t.Parallel()

	for _, h := range warehouses(true) {
		visitStates(t, h, warehouseEvents, 4, complaintAboutQuota)
	}
}

func complaintAboutQuota(s shop) string {
	quota := s.counted
	s.settle()
	offered := max(s.available(), 0)
	s.follow()

	unsold := max(s.unsoldQuota(), 0)
	// A roll moves only what Redis has, and an archived order can pass for a cancelled one whose unit has moved.
	leftBehind := s.inRolled(func(v version) int8 { return v.withheld + v.followed })
	hidden := s.inRolled(func(v version) int8 { return min(v.deleted, v.paid+v.returned+v.holding) })

	switch {
	case max(offered, s.available()) > s.shelf:
		return "offers more than the goods"
	case s.counted > quota || max(offered, s.available()) > unsold+hidden:
		return "offers more than the quota"
	case s.resells && offered < min(unsold-leftBehind, s.shelf):
		return "offers too few"
	case s.past&archivedOrder != 0:
		return ""
	case s.resells && int64(offered)+s.chain().LeftBehind(nil) < int64(min(unsold, s.shelf)):
		return "forgets units that a roll has left behind"
	case s.unsoldQuota()+s.shelf < 0 && !slices.Contains(s.tasks(), "oversold"): // the payments may have deducted nothing
		return "hides an oversale"
	case s.unsoldQuota()+s.shelf >= leftBehind && slices.Contains(s.tasks(), "oversold"):
		return "calls a shop oversold that has the goods"
	case s.unsoldQuota() >= leftBehind && (len(s.tasks()) > 0 || s.namesUnits()):
		return "the advice does not end"
	default:
		return ""
	}
}

// decisions is all that the daemon and the commands would do now.
func (s *shop) decisions() []any {
	return []any{s.plan(ledger.Permission{}), s.plan(ledger.Permission{Book: true}), s.plan(everything), s.chain().Carries(), s.chain().Room()}
}

func TestOtherUsesOfTheRowChangeNothingWhileASurplusRemains(t *testing.T) {
	t.Parallel()

	h := habits{table: oneRowUnderNewest, restocks: true, resells: true, regular: true, ships: true, stored: 20, showsFree: true}
	visitStates(t, h, warehouseEvents, 4, func(s shop) string {
		for _, e := range goodsEvents {
			if next, _ := s.after(e); !reflect.DeepEqual(s.decisions(), next.decisions()) {
				return e.name + " changes a decision"
			}
		}

		return ""
	})
}

func TestARowOfExactlyTheQuotaGivesTheSamePlansInBothForms(t *testing.T) {
	t.Parallel()

	for _, resells := range []bool{true, false} {
		h := habits{table: oneRowUnderNewest, restocks: true, resells: resells, showsFree: true}

		visitStates(t, h, saleEvents, 6, func(s shop) string {
			withCounter := s
			withCounter.showsFree = false
			if !reflect.DeepEqual(s.decisions(), withCounter.decisions()) {
				return "the forms differ"
			}

			return ""
		})
	}
}
