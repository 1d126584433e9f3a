package ordertable

import (
	"context"
	"maps"
	"slices"
	"strings"
)

// Join is a table that a foreign key, or equal values, connect with the table of the reservation ids.
type Join struct {
	Table *Table
	On    [][2]Value // pairs of a column of that table and one of this
	Lines bool       // the key leads from this table, so an order may have several rows here
	Mixed bool       // some of those rows have another SKU than the reservation
	// Guessed: no foreign key proves the join.
	Guessed bool
	Others  []string // further joins that fit the sample
}

// neighbours lists the parents first.
func (f *finder) neighbours(t *Table) []Join {
	var parents, children []Join
	for _, other := range f.tables {
		if other == t {
			continue
		}
		for _, k := range t.Keys {
			if on := pairs(t, k.Columns, other, k.ParentColumns); k.Parent == other.OID && on != nil {
				parents = append(parents, Join{Table: other, On: on})
			}
		}
		for _, k := range other.Keys {
			if on := pairs(t, k.ParentColumns, other, k.Columns); k.Parent == t.OID && on != nil {
				children = append(children, Join{Table: other, On: on, Lines: true})
			}
		}
	}
	return append(parents, children...)
}

// pairs is nil if a column cannot be read.
func pairs(t *Table, columns []string, other *Table, otherColumns []string) (on [][2]Value) {
	for i := range columns {
		own, theirs := Value{Table: t, Column: t.column(columns[i])}, Value{Table: other, Column: other.column(otherColumns[i])}
		if !own.Found() || !theirs.Found() {
			return nil
		}
		on = append(on, [2]Value{own, theirs})
	}
	return on
}

// joinNeighbours adds the tables that have what is missing, and the head of an order's line, which has its status.
func (f *finder) joinNeighbours(ctx context.Context, m *Mapping) {
	for _, j := range f.neighbours(m.Table) {
		isHead := !j.Lines && j.On[0][0] == m.Fields[OrderID]
		if m.rows[j.Table] != nil || !isHead && len(m.wanted(j)) == 0 {
			continue
		}
		rows := f.joined(ctx, j, m.rows[m.Table])
		if 2*len(rows) < len(m.rows[m.Table]) {
			continue
		}
		if len(f.gives(m, m.wanted(j), rows)) > 0 || isHead {
			f.join(m, j, rows)
		}
	}
}

// gives returns those of the fields that the rows have.
func (f *finder) gives(m *Mapping, fields []string, rows byID) (given []string) {
	for _, field := range hashFields {
		if slices.Contains(fields, field.name) && len(f.matchingColumns(m, field, rows)) > 0 {
			given = append(given, field.name)
		}
	}
	return given
}

func (f *finder) join(m *Mapping, j Join, rows byID) {
	f.mapFields(m, rows)
	j.Mixed = j.Lines && f.mixed(m.Fields[SKUID], j.Table, rows)
	m.Joins, m.rows[j.Table] = append(m.Joins, j), rows
}

// fit is a join that the sample bears out.
type fit struct {
	Join
	rows   byID
	merits []int
}

// joinByValues looks for what is still missing in tables that no foreign key leads to. Many shops declare none.
// others are the further tables that hold the reservation ids.
func (f *finder) joinByValues(ctx context.Context, m *Mapping, others []*Mapping) {
	for {
		fits := f.fits(ctx, m, others)
		if len(fits) == 0 {
			return
		}
		slices.SortStableFunc(fits, func(a, b fit) int { return slices.Compare(b.merits, a.merits) })
		best := fits[0]
		best.Guessed = true
		for _, other := range fits[1:] {
			if other.Table != best.Table {
				best.Others = append(best.Others, other.String())
			}
		}
		f.join(m, best.Join, best.rows)
	}
}

func (f *finder) fits(ctx context.Context, m *Mapping, others []*Mapping) (fits []fit) {
	wanted := slices.DeleteFunc(m.wanted(Join{}), func(name string) bool { return name == RequestID })
	for _, t := range f.tables {
		if m.rows[t] != nil || !f.mayGive(ctx, t, wanted) {
			continue
		}
		consider := func(on [2]Value, rows byID) {
			given := f.gives(m, wanted, rows)
			if len(given) == 0 || 2*len(rows) < len(m.rows[m.Table]) {
				return
			}
			lines := !on[1].unique() && !slices.Contains(given, UserID) && !slices.Contains(given, OrderID)
			named := strings.Contains(strings.ToLower(t.Name+on[1].name()), "order")
			merits := []int{len(rows), one(on[0] != m.Fields[ReservationID]), len(given), one(named), one(on[0].IsText()), one(on[1].Indexed())}
			fits = append(fits, fit{Join{Table: t, On: [][2]Value{on}, Lines: lines}, rows, merits})
		}
		for _, on := range m.possibleKeys(t) {
			consider(on, f.aside().joined(ctx, Join{Table: t, On: [][2]Value{on}}, m.rows[m.Table]))
		}
		if at := slices.IndexFunc(others, func(o *Mapping) bool { return o.Table == t }); at >= 0 {
			if on := [2]Value{m.Fields[ReservationID], others[at].Fields[ReservationID]}; joinable(on[0], on[1]) {
				rows := maps.Clone(others[at].rows[t])
				maps.DeleteFunc(rows, func(id string, _ []row) bool { return m.rows[m.Table][id] == nil })
				consider(on, rows)
			}
		}
	}
	return fits
}

// mayGive spares the search for keys in a table that has no value of the wanted fields.
func (f *finder) mayGive(ctx context.Context, t *Table, wanted []string) bool {
	return slices.ContainsFunc(hashFields, func(field hashField) bool {
		values := f.values(field.of)
		return slices.Contains(wanted, field.name) && len(f.aside().holding(ctx, t, values, allMatch(numberForm, values))) > 0
	})
}

// possibleKeys pairs the order's key and number with every column of the other table, and the other's key with every
// column of the order. Two sequences are no pair: they may well run in step.
func (m *Mapping) possibleKeys(t *Table) (pairs [][2]Value) {
	for _, a := range m.Table.Columns {
		for _, b := range t.Columns {
			own, theirs := Value{Table: m.Table, Column: a}, Value{Table: t, Column: b}
			isKey := own == m.Fields[OrderID] || a == m.Table.key() || b == t.key()
			if isKey && own != m.Fields[ReservationID] && joinable(own, theirs) && (!own.madeHere() || !theirs.madeHere()) {
				pairs = append(pairs, [2]Value{own, theirs})
			}
		}
	}
	return pairs
}

// joinable reports whether PostgreSQL compares the two values without a cast.
func joinable(a, b Value) bool {
	sameKind := a.IsText() && b.IsText() || a.NumbersOrders() && b.NumbersOrders() && a.Column.Kind == b.Column.Kind
	return sameKind && (a.Column.Collation == b.Column.Collation || a.Column.Collation == "" || b.Column.Collation == "")
}

// String is the first pair of columns, as an equation.
func (j Join) String() string { return j.On[0][1].String() + " = " + j.On[0][0].String() }

// wanted lists the missing fields that are worth a join. A table that refers to the orders may be their history,
// which is not to be relied on for more than is needed.
func (m *Mapping) wanted(j Join) []string {
	fields := []string{SKUID, ActivityID, UserID}
	if !j.Lines {
		fields = append(fields, OrderID, RequestID)
	}
	return slices.DeleteFunc(fields, func(name string) bool { return m.Fields[name].Found() })
}

func (l *sampler) joined(ctx context.Context, j Join, own byID) byID {
	by := j.On[max(slices.IndexFunc(j.On, func(pair [2]Value) bool { return pair[1].Indexed() }), 0)]
	var keys []string
	for _, rows := range own {
		if key, set := rows[0][by[0]]; set {
			keys = append(keys, key)
		}
	}
	joined := byID{}
	for _, theirs := range l.with(ctx, by[1], keys) {
		for id, rows := range own {
			if !slices.ContainsFunc(j.On, func(pair [2]Value) bool { return rows[0][pair[0]] != theirs[pair[1]] }) {
				joined[id] = append(joined[id], theirs)
			}
		}
	}
	return joined
}

func (f *finder) mixed(sku Value, t *Table, lines byID) bool {
	for id, rows := range lines {
		if sku.Table == t && slices.ContainsFunc(rows, func(r row) bool { return r[sku] != f.sample[id].SKUID }) {
			return true
		}
	}
	return false
}

// head is the order, if the reservation id is on its line. It is the parent that has the order's number or, failing
// that, the user in a column that is not the key of a table of users.
func (m *Mapping) head() *Join {
	number, user := m.Fields[OrderID], m.Fields[UserID]
	for i, j := range m.Joins {
		if !j.Lines && (number.Table == j.Table || number == j.On[0][0] || !number.Found() && user.Table == j.Table && !user.unique()) {
			return &m.Joins[i]
		}
	}
	return nil
}

func (m *Mapping) joinsBy(v Value) bool {
	return slices.ContainsFunc(m.Joins, func(j Join) bool { return slices.Contains(j.On[0][:], v) })
}

// orderTables are the head, if any, and the table of the reservation ids.
func (m *Mapping) orderTables() []*Table {
	if head := m.head(); head != nil {
		return []*Table{head.Table, m.Table}
	}
	return []*Table{m.Table}
}
