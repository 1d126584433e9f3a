package inspect

import (
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/seckill/reconciler/internal/rules/ledger"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/reservation"
)

// rolledShop has a row per version. Version 1 had a quota of 40 and 10 orders at the roll, of which 4 are cancelled since.
type rolledShop struct {
	surplus, byHand       int64 // before the roll
	restocked, writtenOff int64 // after it
	lowered               bool  // the shop has written the old total that the roll printed
}

// rounds also returns the goods on the shelf.
func (s rolledShop) rounds() (_ ledger.Rounds, goods int64) {
	atRoll := ledger.Row{Total: 40 + s.surplus, Sold: 10 + s.byHand}
	moved := min(30, atRoll.Total-atRoll.Sold)

	old := ledger.Row{Total: atRoll.Total, Sold: atRoll.Sold - s.restocked}
	if s.lowered {
		old.Total -= moved
	}

	return ledger.Rounds{
		{Version: ledger.Version{Number: 1, Quota: 10, Rolled: true, Orders: ledger.Orders{Active: 6, Cancelled: 4}, Row: &old}, AtRoll: atRoll, Passed: 30},
		{Version: ledger.Version{Number: 2, Quota: 30, Row: &ledger.Row{Total: moved - s.writtenOff}}},
	}, atRoll.Total - atRoll.Sold + s.restocked - s.writtenOff
}

// adviceOn lets Redis follow the table, and returns the notices.
func adviceOn(rounds ledger.Rounds) (notices string) {
	current := &rounds[1]
	current.Available = current.Target()
	current.Withheld = current.Shortage()

	f := healthy()
	f.addBucket("s", 2, 0)
	f.Scopes[2].EndsAt = f.now.AddDate(100, 0, 0)
	f.Replaced.skus = []skuRounds{{
		buckets: f.Scopes, hasView: true, current: reservation.VersionID{ActivityID: "a", SKUID: "s", Version: 2}, rounds: rounds,
	}}

	var h StatusSummary
	f.addRoundNotices(&h)

	var all strings.Builder
	for _, notice := range h.Notices {
		all.WriteString(notice.EN)
	}
	return all.String()
}

func obey(advice string, rounds ledger.Rounds) {
	units := func(step string) int64 {
		found := regexp.MustCompile(step + ` (\d+)`).FindStringSubmatch(advice)
		if found == nil {
			return 0
		}
		n, _ := strconv.ParseInt(found[1], 10, 64)
		return n
	}

	rounds[0].Row.Total -= units("version 1 in your stock table by")
	rounds[1].Row.Total += units("raise that of version 2 by")

	added := units("--add")
	rounds[1].Quota += added
	rounds[1].Added += added
	rounds[1].Advised += added
}

func checkAdvice(t *testing.T, s rolledShop) {
	t.Helper()

	rounds, goods := s.rounds()
	current := &rounds[1]
	before := current.Row.Total

	for range 8 {
		obey(adviceOn(rounds), rounds)
	}

	switch left := adviceOn(rounds); {
	case left != "":
		t.Errorf("%+v: the advice does not end: %s", s, left)
	case current.Row.Total > goods:
		t.Errorf("%+v: the new row shows %d units, but the shop has %d", s, current.Row.Total, goods)
	case current.Available < before+s.restocked:
		t.Errorf("%+v: %d units are on sale, and %d were before the restock", s, current.Available, before)
	case current.Quota > 30+s.restocked:
		t.Errorf("%+v: the quota has grown to %d", s, current.Quota)
	}
}

func TestTheAdviceSellsTheRestockedUnitsAndInventsNone(t *testing.T) {
	t.Parallel()

	for _, surplus := range []int64{0, 1, 3, 10} {
		for _, byHand := range []int64{0, 1, 5, 20} {
			for restocked := range int64(5) {
				for writtenOff := range int64(7) {
					checkAdvice(t, rolledShop{surplus, byHand, restocked, writtenOff, true})
					checkAdvice(t, rolledShop{surplus, byHand, restocked, writtenOff, false})
				}
			}
		}
	}
}

func TestAdviceBesideAShortageWarnsOfAnEarlierAddition(t *testing.T) {
	t.Parallel()

	rounds, _ := rolledShop{restocked: 3, writtenOff: 2, lowered: true}.rounds()
	rounds[1].Row.Total += 3
	rounds[1].Quota += 3
	rounds[1].Added = 3

	if advice := adviceOn(rounds); !strings.Contains(advice, "only lower the old total") {
		t.Errorf("the advice is %q", advice)
	}
}

func TestARoundKnowsTheQuotaThatItsRollPassedOn(t *testing.T) {
	t.Parallel()

	k := skuRounds{buckets: []pgstore.RegisteredScope{
		{Scope: reservation.Scope{Version: 1}, Total: 100, Moved: true, Successor: 3},
		{Scope: reservation.Scope{Version: 2}, Total: 7},
		{Scope: reservation.Scope{Version: 3}, Total: 80},
	}}

	for version, want := range map[int64]int64{1: 80, 2: 0, 3: 0} {
		if got := k.passedOn(version); got != want {
			t.Errorf("version %d has passed on %d units, want %d", version, got, want)
		}
	}
}
