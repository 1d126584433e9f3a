package adopt

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/seckill/reconciler/internal/setup/check/ordertable"
)

// Columns that are added where the fence cannot take the shop's own.
const (
	addedReservation = "seckill_reservation_id"
	addedOrder       = "seckill_order_id"
)

// addedColumn is filled by a trigger. Its expressions are in terms of the row NEW.
type addedColumn struct {
	Name, Value string
	Lookup      string // a subquery on another table that takes precedence over Value; "" if there is none
}

func readsIDDirectly(m *ordertable.Mapping) bool {
	id := m.Fields[ordertable.ReservationID]
	return id.Plain() && id.IsText()
}

func readsNumberDirectly(m *ordertable.Mapping) bool {
	number := m.Fields[ordertable.OrderID]
	return number.Table == m.Table && number.NumbersOrders()
}

func addedColumns(m *ordertable.Mapping) (added []addedColumn) {
	id := m.Fields[ordertable.ReservationID].In("NEW") + "::text"
	if !readsIDDirectly(m) {
		added = append(added, addedColumn{Name: addedReservation, Value: id})
	}
	if !readsNumberDirectly(m) {
		added = append(added, addedNumber(m, id))
	}
	return added
}

// addedNumber never fails an order for lack of a number. A key stands in for it, or the reservation id as a last
// resort, until a deep reconciliation corrects the claim.
func addedNumber(m *ordertable.Mapping, id string) addedColumn {
	number := m.Fields[ordertable.OrderID]
	column := addedColumn{Name: addedOrder, Value: number.In("NEW") + "::text"}
	if at := slices.IndexFunc(m.Joins, func(j ordertable.Join) bool { return j.Table == number.Table }); at >= 0 {
		head := m.Joins[at]
		column.Lookup = fmt.Sprintf("(SELECT %s::text FROM %s AS t WHERE %s LIMIT 1)", number.In("t"), number.Table.Name, head.Condition("NEW", "t"))
		column.Value = "'pk'"
		for _, pair := range head.On {
			column.Value += " || '-' || " + pair[0].In("NEW") + "::text"
		}
	} else if len(m.Table.RowKey()) > 0 {
		return column // the order trigger falls back to the primary key
	}
	column.Value = "coalesce(" + column.Value + ", " + id + ")"
	return column
}

func (s *setup) chooseFenceColumns(m *ordertable.Mapping) error {
	s.Added = addedColumns(m)
	s.ReservationColumn, s.OrderColumn = addedReservation, addedOrder
	if readsIDDirectly(m) {
		s.ReservationColumn = s.ID.Column.Name
	}
	if readsNumberDirectly(m) {
		s.OrderColumn = m.Fields[ordertable.OrderID].Column.Name
	}
	columns := map[string]string{}
	for _, name := range []string{ordertable.ActivityID, ordertable.SKUID, ordertable.Version, ordertable.Bucket, ordertable.UserID} {
		if v := m.Fields[name]; v.Table == m.Table && v.Plain() && !v.Column.Generated {
			columns[name] = v.Column.Name
		}
	}
	if s.ReservationColumn == addedReservation { // existing orders leave it empty, and doctor would count them as unfenced
		delete(columns, ordertable.ActivityID)
	}
	if len(m.Placeholders) > 0 {
		columns["placeholder"] = m.Placeholders[0]
	}
	encoded, err := json.Marshal(columns)
	s.Columns = string(encoded)
	return err
}
