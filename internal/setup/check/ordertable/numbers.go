package ordertable

import "slices"

// RowKey returns the columns of the primary key, by which the order trigger identifies an order that has no number yet.
// It is empty if there is none, or if the key does not cover all rows because other tables inherit from this one.
func (t *Table) RowKey() []string {
	at := slices.IndexFunc(t.Indexes, func(i Index) bool { return i.Primary })
	if at < 0 || !t.Partitioned && len(t.Parts) > 1 {
		return nil
	}
	return t.Indexes[at].Keys
}

// WithSeveralOrders counts the sampled reservations that have more than one order number.
func (m *Mapping) WithSeveralOrders() (n int) {
	number := m.Fields[OrderID]
	if at := slices.IndexFunc(m.Joins, func(j Join) bool { return j.Table == number.Table }); at >= 0 {
		number = m.Joins[at].On[0][0] // only one joined row was read for each reservation
	}
	for _, rows := range m.rows[m.Table] {
		n += one(slices.ContainsFunc(rows, func(r row) bool { return r[number] != rows[0][number] }))
	}
	return n
}
