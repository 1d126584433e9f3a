package ledger_test

import (
	"slices"
	"testing"

	"github.com/seckill/reconciler/internal/rules/ledger"
)

// roundsShop is a model shop that keeps the records of its replaced rounds.
type roundsShop struct {
	shop

	replaced [2]shop // only their versions are kept up to date
	added    [3]int8 // by round

	undeducted bool // a late payment has left the row alone
	otherUses  bool // a regular order or shipping has changed the counter
}

func (s *roundsShop) rounds() (all ledger.Rounds) {
	for i, state := range append(slices.Clone(s.replaced[:s.earlier.rounds]), s.shop) {
		if i < int(s.earlier.rounds) {
			state.table = noView // the row has passed to the current round
		}

		all = append(all, ledger.Round{
			Chain: state.chain(), Available: int64(max(state.available(), 0)), Added: int64(s.added[i]),
		})
	}

	return all
}

func (s *roundsShop) replace(start func(*shop) bool) bool {
	before := s.shop
	if !start(&s.shop) {
		return false
	}

	s.replaced[before.earlier.rounds] = before

	return true
}

// oldest returns the first version of a replaced round for which has holds, or nil.
func (s *roundsShop) oldest(has func(version) bool) *version {
	for i := range s.earlier.rounds {
		if at := slices.IndexFunc(s.replaced[i].versions[:], has); at >= 0 {
			return &s.replaced[i].versions[at]
		}
	}

	return nil
}

func (s *roundsShop) sellOut() (sold bool) {
	for s.sell() {
		sold = true
	}

	return sold
}

func (s *roundsShop) cancelReplaced() bool {
	v := s.oldest(func(v version) bool { return v.unpaid > 0 })
	if v == nil {
		return false
	}

	v.unpaid--
	v.holding++

	return s.cancelEarlier()
}

// payReplaced accepts a late payment, even without goods.
func (s *roundsShop) payReplaced(deducts bool) bool {
	switch v := s.oldest(func(v version) bool { return v.holding+v.returned > 0 }); {
	case v == nil:
		return false
	case v.returned > 0:
		v.returned--
		v.paid++
	default:
		v.holding--
		v.paid++
	}

	s.earlier.cancelled--
	s.earlier.paid++
	s.shelf--

	if deducts {
		s.row(0).sold++
	} else {
		s.undeducted = true
	}

	return true
}

func (s *roundsShop) addToRound(units int8) bool {
	before := s.counted
	accepted := s.add(units)
	s.added[s.earlier.rounds] += s.counted - before

	return accepted
}

func (s *roundsShop) advised() int8 { return int8(s.rounds().CancelledOffSale()) }

var eventsOfRounds = []struct {
	name   string
	happen func(*roundsShop) bool
}{
	{"sell", (*roundsShop).sell},
	{"sell out", (*roundsShop).sellOut},
	{"roll", (*roundsShop).roll},
	{"damage", (*roundsShop).damage},
	{"cancel", func(s *roundsShop) bool { return s.undo(0) }},
	{"next round", func(s *roundsShop) bool { return s.replace((*shop).nextRound) }},
	{"top up for the next round", func(s *roundsShop) bool { return s.replace((*shop).topUpForNextRound) }},
	{"reset for the next round", func(s *roundsShop) bool { return s.replace((*shop).resetForNextRound) }},
	{"cancel an earlier order", (*roundsShop).cancelReplaced},
	{"pay an earlier order", func(s *roundsShop) bool { return s.payReplaced(true) }},
	{"pay it without deducting", func(s *roundsShop) bool { return s.payReplaced(false) }},
	{"add", func(s *roundsShop) bool { return s.addToRound(1) }},
	{"withdraw", (*roundsShop).withdraw},
	{"regular order", func(s *roundsShop) bool {
		s.otherUses = true
		return s.orderRegularly()
	}},
	{"ship", func(s *roundsShop) bool {
		s.otherUses = true
		return s.ship()
	}},
}

// visitRounds judges each state with a replaced round that five events can reach. The daemon works after each event.
func visitRounds(t *testing.T, h habits, complaintsAbout func(roundsShop) []string) {
	t.Helper()

	level := []roundsShop{{shop: afterTwoSales(h)}}
	histories := map[roundsShop]string{level[0]: "sell, sell"}
	reported := map[string]bool{"": true}

	for range 5 {
		var next []roundsShop
		for _, from := range level {
			for _, e := range eventsOfRounds {
				to := from
				if !e.happen(&to) {
					continue
				}

				to.settle()
				if histories[to] == "" {
					histories[to] = histories[from] + ", " + e.name
					next = append(next, to)
				}
			}
		}

		for _, s := range next {
			if s.earlier.rounds == 0 {
				continue
			}

			for _, complaint := range complaintsAbout(s) {
				if !reported[complaint] {
					reported[complaint] = true
					t.Errorf("%s: %s: %s", h, histories[s], complaint)
				}
			}
		}
		level = next
	}
}

func TestTheRulesForReplacedRounds(t *testing.T) {
	t.Parallel()

	for _, h := range slices.Concat(warehouses(false), warehouses(true)) {
		if (h.stored == 0 && h.resells) || h.stored > 1 {
			visitRounds(t, h, func(s roundsShop) []string {
				return []string{complaintAboutCover(s), complaintAboutAddition(s), complaintAboutSilence(s)}
			})
		}
	}
}

func complaintAboutCover(s roundsShop) string {
	covered := s.rounds().Covering(1) != nil
	countsAllOrders := !s.showsFree && !s.otherUses && !s.earlier.rowWasReset

	switch {
	case s.undeducted && countsAllOrders && covered:
		return "excuses a payment that has deducted nothing"
	case s.undeducted: // no other row can reveal that
		return ""
	case covered && s.shelf < 0:
		return "hides an oversale"
	case !covered && s.shelf >= 0 && (countsAllOrders || s.showsFree):
		return "calls a late payment an oversale"
	default:
		return ""
	}
}

func complaintAboutAddition(s roundsShop) string {
	units := s.advised()
	if units == 0 || s.undeducted {
		return ""
	}

	var neverResold int8
	for _, round := range s.replaced {
		for _, v := range round.versions {
			neverResold += max(v.holding-v.gave, 0)
		}
	}

	switch {
	case units > neverResold:
		return "advises more than cancelled orders hold"
	case !s.addToRound(units):
		return "the advised command is refused"
	case s.available() > s.shelf:
		return "the advice offers more than the goods"
	case s.advised() > 0:
		return "the advice does not end"
	default:
		return ""
	}
}

// complaintAboutSilence cancels one more order. Unless something else may explain its unit, that is offered or named.
func complaintAboutSilence(s roundsShop) string {
	adjusted := s.added != [3]int8{}
	shortage := s.inRolled(func(v version) int8 { return v.withheld + v.followed }) + s.onSale().withheld + s.onSale().followed
	if adjusted || shortage > 0 || s.earlier.paid > 0 || (s.otherUses && !s.showsFree) || s.unsoldQuota() > s.shelf {
		return ""
	}

	before := s.available() + s.advised()
	if !s.cancelReplaced() {
		return ""
	}

	s.settle()
	if s.available()+s.advised() != before+1 {
		return "a cancelled unit stays off sale silently"
	}

	return ""
}
