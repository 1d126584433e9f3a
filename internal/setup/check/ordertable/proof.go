package ordertable

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reservation"
)

// Carts, logs, histories and outboxes hold reservation ids too. With the order trigger on one of those, the daemon can
// release a unit whose order exists. This file tells when the data prove which table has the orders.

// numberOf is the order number that Redis has. One that only repeats the reservation id is in every table that has the
// id, and so counts as none.
func numberOf(r reservation.Reservation) string {
	if r.OrderID == r.ID {
		return ""
	}
	return r.OrderID
}

func isOrdered(r reservation.Reservation) bool { return r.Status == reservation.StatusOrderCreated }

func (f *finder) count(m *Mapping, fits func(reservation.Reservation) bool) (n int) {
	for id := range m.rows[m.Table] {
		n += one(fits(f.sample[id]))
	}
	return n
}

// number is where the order numbers that Redis has come from, if the mapping has them. A foreign key is followed.
func (f *finder) number(m *Mapping) Value {
	number := m.Fields[OrderID]
	if f.count(m, func(r reservation.Reservation) bool { return numberOf(r) != "" }) == 0 {
		return Value{}
	}
	if head := m.head(); head != nil && head.On[0][0] == number && !number.identifies() {
		return head.On[0][1]
	}
	return number
}

// numbersIn returns the value that has most of Redis's order numbers, however few, and how many those are.
func (f *finder) numbersIn(m *Mapping) (Value, int) {
	t := m.Table
	if number := m.Fields[OrderID]; number.Found() {
		t = number.Table
	}
	matches, _ := f.matches(m.rows[t], numberOf)
	return bestMatch(matches)
}

// oneEach bears a few duplicates: they are what a reconciliation is there to find.
func (b byID) oneEach() bool {
	several := 0
	for _, rows := range b {
		several += one(len(rows) > 1)
	}
	return 5*several <= len(b)
}

func (m *Mapping) hasOneRowEach() bool { return m.rows[m.Table].oneEach() }

func (f *finder) mostOrders(all []*Mapping) (most int) {
	for _, m := range all {
		most = max(most, f.count(m, isOrdered))
	}
	return most
}

// likeliestFirst only makes a good guess. Whether it is more than that, [finder.unproved] says.
func (f *finder) likeliestFirst(all []*Mapping) []*Mapping {
	most, merits := f.mostOrders(all), map[*Mapping][]int{}
	for _, m := range all {
		id, number := m.Fields[ReservationID], f.number(m)
		merits[m] = []int{
			one(2*f.count(m, isOrdered) >= most), // not all: staff may have deleted an order, and its history stays
			one(number.Found()),
			one(number.identifies()),
			one(number.Table == m.Table),
			one(number.Found() && number.Plain()),
			one(m.hasOneRowEach()),
			-f.count(m, func(r reservation.Reservation) bool { return !isOrdered(r) }),
			-len(m.Lacks()),
			one(!slices.ContainsFunc(all, func(other *Mapping) bool { return other != m && m.Table.refersTo(other.Table) })),
			len(m.Fields),
			one(id.Plain()),
			one(id.unique()),
			f.count(m, isOrdered),
		}
	}
	slices.SortStableFunc(all, func(a, b *Mapping) int { return slices.Compare(merits[b], merits[a]) })
	return all
}

// evidence is what an operator needs to judge a table.
func (f *finder) evidence(m *Mapping) texts.Text {
	rows := 0
	for _, own := range m.rows[m.Table] {
		rows += len(own)
	}
	var numbers texts.Text
	switch v, n := f.numbersIn(m); {
	case n > 0 && v.identifies():
		numbers = texts.Say("check.numbers_as_key", "count", n, "column", v.String())
	case n > 0:
		numbers = texts.Say("check.numbers", "count", n, "column", v.String())
	default:
		numbers = texts.Say("check.no_numbers")
	}
	return texts.Say("check.candidate", "column", m.Fields[ReservationID].String(), "ids", len(m.rows[m.Table]), "sampled", len(f.sample), "rows", rows,
		"ordered", f.count(m, isOrdered), "numbers", numbers)
}

// unproved gives the reasons why the best table may not be the one whose rows are the orders.
func (f *finder) unproved(ctx context.Context, best *Mapping, others []*Mapping) (reasons []texts.Text) {
	number := f.number(best)
	if rivals := f.rivals(best, others); len(rivals) > 0 {
		reasons = append(reasons, texts.Say("check.unproved_rivals", "tables", some(rivals)))
	}
	if !number.Found() && len(f.values(numberOf)) > 0 {
		reasons = append(reasons, texts.Say("check.unproved_numbers"))
	}
	if apart := f.possibleOrders(ctx, best, others); len(apart) > 0 {
		reasons = append(reasons, texts.Say("check.unproved_apart", "tables", some(apart)))
	}
	if unsearched := f.unsearched(best); len(unsearched) > 0 {
		reasons = append(reasons, texts.Say("check.unproved_unsearched", "tables", some(unsearched)))
	}
	return reasons
}

// unsearched names the tables that were not searched whole, and may have the orders. Most logins may not read every table,
// and most shops have large ones. So if the best table has Redis's numbers as its key, another one counts only if it
// resembles that in the names of its columns.
func (f *finder) unsearched(best *Mapping) []string {
	resembles := func(table string, fields ...string) bool {
		return slices.ContainsFunc(fields, func(field string) bool {
			v := best.Fields[field]
			return v.Found() && v.Column.Name != "id" && slices.Contains(f.columnNames[table], v.Column.Name)
		})
	}
	return slices.DeleteFunc(slices.Concat(f.failed, f.missed.Forbidden, f.missed.Large), func(table string) bool {
		switch {
		case table == best.Table.Name:
			return true
		case !f.number(best).identifies():
			return false
		case slices.Contains(f.failed, table):
			return !resembles(table, ReservationID, OrderID, UserID)
		default:
			return slices.Contains(f.missed.Large, table) || !best.Fields[ReservationID].Plain() || !resembles(table, ReservationID)
		}
	})
}

func some(names []string) string {
	const few = 5
	if len(names) > few {
		names = append(names[:few:few], "…")
	}
	return strings.Join(names, ", ")
}

// rivals names the other tables with the ids that Redis's order numbers do not rule out.
func (f *finder) rivals(best *Mapping, others []*Mapping) (names []string) {
	number := f.number(best)
	convincing := number.Found() && number.Plain() && (number.identifies() || best.hasOneRowEach()) &&
		5*f.count(best, isOrdered) >= 4*f.mostOrders(others)
	for _, other := range others {
		_, n := f.numbersIn(other)
		hasNumbers := f.number(other).Found() || 5*n >= len(f.values(numberOf))
		if !convincing || hasNumbers && !f.copies(other, best) {
			names = append(names, other.Table.Name)
		}
	}
	return names
}

// copies reports whether a table that has Redis's order numbers plainly has them from the best one. A unique index
// alone does not show that: a log may have one where the orders have none.
func (f *finder) copies(other, best *Mapping) bool {
	original, copied := f.number(best), f.number(other)
	if copied.Table == best.Table {
		return true
	}
	for id := range other.rows[other.Table] {
		if best.rows[best.Table][id] == nil && numberOf(f.sample[id]) != "" { // a second table of orders has its own
			return false
		}
	}
	return original.identifies() && copied.Found() && !copied.identifies() &&
		(!copied.Plain() || !other.hasOneRowEach() || original.madeHere() || other.Table.refersTo(best.Table) && !original.Column.Nullable)
}

// possibleOrders names the tables without the reservation id that may have the real orders. The best table is then safe
// only if one transaction inserts both rows. Stored rows cannot show that: a later update of both gives them one xmin.
func (f *finder) possibleOrders(ctx context.Context, best *Mapping, others []*Mapping) (names []string) {
	number, head := f.number(best), best.head()
	for _, j := range best.Joins {
		isOrder := j.Table == number.Table || head != nil && j.Table == head.Table && number.Table != best.Table
		if isOrder {
			names = append(names, j.Table.Name)
		}
	}
	unrelated := slices.DeleteFunc(slices.Clone(f.tables), func(t *Table) bool {
		return t == best.Table || t == number.Table || t.refersTo(best.Table) || slices.ContainsFunc(others, func(o *Mapping) bool { return o.Table == t })
	})
	for _, h := range f.numberHolders(ctx, unrelated) {
		if f.mayPrecede(h, best) {
			names = append(names, h.Table.Name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// mayPrecede reports whether the holder may have the orders, of which the best table then is a log. Payments have the
// numbers too, but not those of unpaid orders. Orders can lack some as well, if they were deleted or archived.
func (f *finder) mayPrecede(h holder, best *Mapping) bool {
	missing := f.count(best, func(r reservation.Reservation) bool { return numberOf(r) != "" && h.rows[r.ID] == nil })
	skus, _ := f.matches(h.rows, func(r reservation.Reservation) string { return r.SKUID })
	return h.rows.oneEach() && (5*missing <= len(h.rows) || h.madeHere() || len(skus) > 0)
}

// holder is a column that has most of Redis's order numbers.
type holder struct {
	Value
	rows byID
}

// numberHolders sorts those first that have the numbers as their key. A short number is in any table by chance, so it
// counts only beside its buyer or its reservation id.
func (f *finder) numberHolders(ctx context.Context, tables []*Table) (holders []holder) {
	numbers, numbered := f.values(numberOf), map[string]reservation.Reservation{}
	for _, r := range f.sample {
		numbered[numberOf(r)] = r
	}
	delete(numbered, "")
	for _, t := range tables {
		held := map[Value]byID{}
		for _, found := range f.aside().holding(ctx, t, numbers, allMatch(numberForm, numbers)) {
			for v, text := range found {
				if r, known := numbered[text]; known && found.standsFor(r) {
					held[v] = held[v].with(r.ID, found)
				}
			}
		}
		best := ranked(slices.Collect(maps.Keys(held)), func(v Value) []int { return []int{len(held[v]), one(v.identifies())} })
		if len(best) > 0 && 2*len(held[best[0]]) > len(numbers) {
			holders = append(holders, holder{best[0], held[best[0]]})
		}
	}
	slices.SortStableFunc(holders, func(a, b holder) int { return one(b.identifies()) - one(a.identifies()) })
	return holders
}

func (r row) standsFor(of reservation.Reservation) bool {
	if !numberForm.MatchString(of.OrderID) || longNumberForm.MatchString(of.OrderID) {
		return true
	}
	values := slices.Collect(maps.Values(r))
	return slices.Contains(values, of.UserID) || slices.Contains(values, of.ID)
}

// FindNumbers names the columns that hold most of the order numbers of a sample, the likeliest first. It is "" if no
// table that the login may read has them.
func FindNumbers(ctx context.Context, db Database, sample []reservation.Reservation) (string, error) {
	f := newFinder(db, Search{Sample: sample})
	tables, err := f.readCatalog(ctx)
	var names []string
	for _, h := range f.numberHolders(ctx, tables) {
		names = append(names, h.String())
	}
	return some(names), err
}
