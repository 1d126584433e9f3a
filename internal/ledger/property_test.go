package ledger_test

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/seckill/reconciler/internal/ledger"
)

// The ways in which a shop shows its stock.
const (
	noView     = "no view"
	movesBack  = "a row per version, and a late payment moves its unit back"
	exceedsCap = "a row per version, and a late payment exceeds the old total"
	underFirst = "one row, under the first version"
	underLast  = "one row, under the last version"
	underEach  = "one row, under each version"
)

// shop counts the units on its shelf, whatever the versions say.
type shop struct {
	view     string
	onShelf  int64 // below zero it is oversold
	versions ledger.Chain
	rows     []ledger.Row
}

func (s *shop) last() (*ledger.Version, *ledger.Row) {
	return &s.versions[len(s.versions)-1], &s.rows[len(s.rows)-1]
}

func (s *shop) unsold() int64 { return s.versions.Last().Units - s.versions.Last().Active }

// chain is what the daemon can read.
func (s *shop) chain() ledger.Chain {
	chain, one := slices.Clone(s.versions), ledger.Row{}
	for _, r := range s.rows {
		one.Total += r.Total
		one.Sold += r.Sold
	}
	for i := range chain {
		switch {
		case s.view == movesBack, s.view == exceedsCap:
			chain[i].Row = new(s.rows[i])
		case s.view == underEach, s.view == underFirst && i == 0, s.view == underLast && i == len(chain)-1:
			chain[i].Row = &one
		}
	}
	return chain
}

func (s *shop) sell(*rapid.T) {
	if v, r := s.last(); s.unsold() > 0 {
		v.Active++
		r.Sold++
		s.onShelf--
	}
}

func (s *shop) cancel(t *rapid.T) {
	if i := rapid.IntRange(0, len(s.versions)-1).Draw(t, "version"); s.versions[i].Active > 0 {
		s.versions[i].Active--
		s.versions[i].Cancelled++
		s.rows[i].Sold--
		s.onShelf++
	}
}

func (s *shop) payLate(t *rapid.T) {
	i := rapid.IntRange(0, len(s.versions)-1).Draw(t, "version")
	if s.versions[i].Cancelled == 0 {
		return
	}
	s.versions[i].Active++
	s.versions[i].Cancelled--
	s.rows[i].Sold++
	s.onShelf--
	if _, last := s.last(); s.view == movesBack && s.rows[i].Sold > s.rows[i].Total {
		s.rows[i].Total++
		last.Total--
	}
}

func (s *shop) sellOffline(*rapid.T) {
	if v, r := s.last(); s.view != noView && s.unsold() > 0 {
		r.Sold++
		v.Units--
		v.Withheld++
		s.onShelf--
	}
}

func (s *shop) writeOff(*rapid.T) {
	if v, r := s.last(); s.view != noView && s.unsold() > 0 {
		r.Total--
		v.Units--
		v.Followed++
		s.onShelf--
	}
}

func (s *shop) addStock(*rapid.T) {
	v, r := s.last()
	v.Units++
	r.Total++
	s.onShelf++
}

// roll moves exactly the unsold units.
func (s *shop) roll(*rapid.T) {
	v, r := s.last()
	moved := max(s.unsold(), 0)
	v.Successor, v.Kept = v.Number+1, v.Units+v.Withheld-moved
	next := ledger.Row{Total: max(r.Total-r.Sold, 0)}
	r.Total -= next.Total
	s.versions, s.rows = append(s.versions, ledger.Version{Number: v.Successor, Units: moved}), append(s.rows, next)
}

func (s *shop) repay(t *rapid.T) {
	last, _ := s.last()
	for _, m := range s.chain().Repayments(s.unsold(), 0) {
		s.versions.Find(m.Version).Kept += m.Units
		last.Units -= m.Units
	}
	if s.unsold() > max(s.onShelf, 0) {
		t.Fatalf("%d units are on sale, and the shop has %d", s.unsold(), s.onShelf)
	}
}

func (s *shop) carry(t *rapid.T) {
	last, row := s.last()
	leftovers := s.chain().Leftovers()
	for _, m := range leftovers {
		s.versions.Find(m.Version).Kept -= m.Units
		last.Units += m.Units
		free := max(min(m.Units, s.rows[m.Version-1].Total-s.rows[m.Version-1].Sold), 0)
		s.rows[m.Version-1].Total -= free
		row.Total += free
	}
	if s.unsold() < s.onShelf || len(leftovers) > 0 && s.unsold() > s.onShelf {
		t.Fatalf("%d units are on sale after %v were carried, and the shop has %d", s.unsold(), leftovers, s.onShelf)
	}
}

// Rolls, repayments and carried leftovers do not touch the shelf. So they change neither the room nor the verdict.
func TestTheRoomIsWhatTheShopHasLeft(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		units := rapid.Int64Range(1, 6).Draw(t, "units")
		s := &shop{
			view:    rapid.SampledFrom([]string{noView, movesBack, exceedsCap, underFirst, underLast, underEach}).Draw(t, "view"),
			onShelf: units, versions: ledger.Chain{{Number: 1, Units: units}}, rows: []ledger.Row{{Total: units}},
		}
		t.Repeat(map[string]func(*rapid.T){
			"sell": s.sell, "cancel": s.cancel, "pay late": s.payLate, "sell offline": s.sellOffline, "write off": s.writeOff,
			"add stock": s.addStock, "roll": s.roll, "repay": s.repay, "carry": s.carry,
			"": func(t *rapid.T) {
				if room := s.chain().Room(); room != s.onShelf {
					t.Fatalf("the room is %d, and the shop has %d: %+v, rows %v", room, s.onShelf, s.versions, s.rows)
				}
			},
		})
	})
}
