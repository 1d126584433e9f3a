package timeline

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reservation"
)

// sale is one version of one SKU.
type sale struct {
	pgstore.RegisteredScope // its first bucket

	unclosed bool      // some bucket is not closed
	closed   time.Time // zero if the audit trail does not show it
	orders   []time.Time
	changes  []stockChange

	opened, stopped time.Time
}

// stockChange is units that a sale gained or lost, other than by an order.
type stockChange struct {
	at    time.Time
	units int64
}

// orderPrecision allows for order times without fractions of a second.
const orderPrecision = time.Second

// saleEvents tells when the sales opened, sold out and ended. SKUs of one version that open within a minute are one opening.
func saleEvents(f Facts, records []record) (events []Event) {
	sales := slices.DeleteFunc(salesOf(f, records), func(s *sale) bool { return s.opened.After(f.Now) || !s.opened.Before(s.stopped) })
	slices.SortStableFunc(sales, func(a, b *sale) int {
		return cmp.Or(cmp.Compare(a.Scope.Version, b.Scope.Version), a.opened.Compare(b.opened))
	})
	ended := map[int64]skuSet{} // by second
	for _, s := range sales {
		if at := s.EndsAt.Unix(); s.stopped.Equal(s.EndsAt) && !s.EndsAt.After(f.Now) {
			if ended[at] == nil {
				ended[at] = skuSet{}
			}
			ended[at].add(s.Scope.VersionID())
		}
	}
	for at, skus := range ended {
		events = append(events, Event{At: time.Unix(at, 0), Kind: Sale, What: texts.Say("timeline.ended", "skus", skus.text())})
	}
	for len(sales) > 0 {
		first, n := sales[0], 1
		for n < len(sales) && sales[n].Scope.Version == first.Scope.Version && sales[n].opened.Sub(first.opened) < time.Minute {
			n++
		}
		events, sales = append(events, openingEvents(sales[:n])...), sales[n:]
	}
	return events
}

func openingEvents(sales []*sale) []Event {
	opened, skus := sales[0].opened, skuSet{}
	var units int64
	var soldOut []time.Time
	for _, s := range sales {
		skus.add(s.Scope.VersionID())
		units += s.unitsAtOpening()
		if at, ever := s.soldOutAt(); ever {
			soldOut = append(soldOut, at)
		}
	}
	events := []Event{{At: opened, Kind: Sale, What: texts.Say("timeline.opened", "n", number(units), "skus", skus.text())}}
	if len(soldOut) == 0 {
		return events
	}
	slices.SortFunc(soldOut, time.Time.Compare)
	first, last := soldOut[0], soldOut[len(soldOut)-1]
	if len(sales) == 1 {
		return append(events, Event{At: first, Kind: Sale, What: texts.Say("timeline.sold_out", "skus", skus.text(), "after", elapsed(opened, first))})
	}
	what := texts.Say("timeline.first_sold_out", "after", elapsed(opened, first))
	quickly, _ := slices.BinarySearchFunc(soldOut, opened.Add(time.Minute), time.Time.Compare)
	if quickly > 1 {
		what = texts.Clauses(what, texts.Say("timeline.within_a_minute", "n", quickly, "of", len(sales)))
	}
	events = append(events, Event{At: first, Kind: Sale, What: what})
	if len(soldOut) > max(quickly, 1) {
		events = append(events, Event{At: last, Kind: Sale, What: texts.Say("timeline.more_sold_out", "n", len(soldOut), "of", len(sales), "after", elapsed(opened, last))})
	}
	return events
}

func (s *sale) unitsAtOpening() int64 {
	units := s.Total
	for _, c := range s.changes {
		if c.at.Before(s.opened) {
			units = max(units+c.units, 0)
		}
	}
	return units
}

// soldOutAt returns when every unit first had an order. PostgreSQL has no record of when the last unit was reserved.
func (s *sale) soldOutAt() (_ time.Time, ever bool) {
	left, changes := s.Total, s.changes
	for _, at := range s.orders {
		for ; len(changes) > 0 && changes[0].at.Before(at); changes = changes[1:] {
			left = max(left+changes[0].units, 0) // a withdrawal gets no more than is left
		}
		if left--; left <= 0 {
			// An order from before the opening shows that the shop's times are dates, or in another zone.
			return later(at, s.opened), !s.orderedBefore(s.opened)
		}
	}
	return time.Time{}, false
}

func (s *sale) orderedBefore(t time.Time) bool {
	return len(s.orders) > 0 && s.orders[0].Add(orderPrecision).Before(t)
}

// salesOf joins the facts of each version of each SKU, in the registry's order.
func salesOf(f Facts, records []record) (sales []*sale) {
	byID, bySKU := map[reservation.VersionID]*sale{}, map[string][]*sale{}
	for _, r := range f.Scopes {
		id := r.Scope.VersionID()
		if byID[id] == nil {
			byID[id] = &sale{RegisteredScope: r}
			sales, bySKU[id.SKUID] = append(sales, byID[id]), append(bySKU[id.SKUID], byID[id])
		}
		byID[id].unclosed = byID[id].unclosed || r.State != reservation.ScopeClosed
	}
	for _, r := range records {
		if s := byID[r.version]; s != nil {
			s.note(r)
		}
	}
	for _, o := range f.Orders {
		if s := byID[reservation.VersionID{ActivityID: sales[0].Scope.ActivityID, SKUID: o.SKUID, Version: o.Version}]; s != nil {
			s.orders = append(s.orders, o.Times...)
		} else if o.Version < 0 {
			placeByTime(bySKU[o.SKUID], o.Times)
		}
	}
	for _, s := range sales {
		slices.SortFunc(s.orders, time.Time.Compare)
		slices.SortStableFunc(s.changes, func(a, b stockChange) int { return a.at.Compare(b.at) })
	}
	setPeriods(sales)
	return sales
}

func (s *sale) note(r record) {
	switch {
	case r.Action == "scope_state" && r.Variant == reservation.ScopeClosed:
		s.closed = earlier(cmp.Or(s.closed, r.First), r.First)
	case r.Action == "supply_begun" && r.Variant == pgstore.VariantWithdrawn:
		s.changes = append(s.changes, stockChange{r.Last, -r.Amount})
	case r.Action == "return", r.Action == "supply_begun":
		s.changes = append(s.changes, stockChange{r.First, r.Amount})
	}
}

// placeByTime gives each order that names no version to the last version that had begun.
func placeByTime(versions []*sale, orders []time.Time) {
	for _, at := range orders {
		for _, s := range slices.Backward(versions) {
			if !at.Add(orderPrecision).Before(s.StartsAt) && (s.Imported || !at.Before(s.CreatedAt)) {
				s.orders = append(s.orders, at)
				break
			}
		}
	}
}

// setPeriods sets when each sale opened and stopped. One that was never on sale stops no later than it opens.
func setPeriods(sales []*sale) {
	currentSince := map[int64]time.Time{}
	for _, s := range sales {
		if v := s.Scope.Version; !s.CurrentSince.IsZero() {
			currentSince[v] = earlier(cmp.Or(currentSince[v], s.CurrentSince), s.CurrentSince)
		}
	}
	current := slices.Sorted(maps.Keys(currentSince))
	for _, s := range sales {
		s.opened, s.stopped = s.StartsAt, s.EndsAt
		for _, ready := range []time.Time{s.CreatedAt, s.CurrentSince} {
			if !s.Imported && !s.orderedBefore(ready) { // otherwise the daemon only noticed it then
				s.opened = later(s.opened, ready)
			}
		}
		if !s.unclosed {
			s.stopped = earlier(s.stopped, cmp.Or(s.closed, s.UpdatedAt))
		}
		next, _ := slices.BinarySearch(current, s.Scope.Version+1)
		if next < len(current) {
			s.stopped = earlier(s.stopped, currentSince[current[next]])
		}
		standby := s.CurrentSince.IsZero() && next > 0 && !s.Imported
		if len(s.orders) == 0 && (standby || s.State == reservation.ScopePrepared) {
			s.stopped = s.opened
		}
	}
}
