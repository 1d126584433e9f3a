package ordertable

import (
	"cmp"
	"context"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/seckill/reconciler/reservation"
)

// The columns of the SELECT, but for "active".
const (
	ReservationID = "reservation_id"
	OrderID       = "order_id"
	RequestID     = "request_id"
	ActivityID    = "activity_id"
	SKUID         = "sku_id"
	Version       = "activity_version"
	Bucket        = "bucket_id"
	UserID        = "user_id"
	CreatedAt     = "created_at"
)

// hashField is a column of the SELECT whose values Redis knows.
type hashField struct {
	name  string
	words []string // that shops call it by, the usual one first
	of    func(reservation.Reservation) string
	// small: a quantity or a flag equals it by chance, unless it varies in the sample.
	small bool
}

// hashFields are in the order in which they take a column.
var hashFields = []hashField{
	{RequestID, []string{"request", "req"}, func(r reservation.Reservation) string { return r.RequestID }, false},
	{UserID, []string{"user", "member", "customer", "buyer", "account", "uid"}, func(r reservation.Reservation) string { return r.UserID }, false},
	{OrderID, []string{"order"}, func(r reservation.Reservation) string { return r.OrderID }, false},
	{SKUID, []string{"sku", "product", "goods", "item", "variant", "article", "commodity"}, func(r reservation.Reservation) string { return r.SKUID }, false},
	{ActivityID, []string{"activity", "act", "seckill", "promotion", "promo", "campaign", "event", "sale"}, func(r reservation.Reservation) string { return r.ActivityID }, false},
	{Version, []string{"version"}, func(r reservation.Reservation) string { return strconv.FormatInt(r.Version, 10) }, true},
	{Bucket, []string{"bucket"}, func(r reservation.Reservation) string { return strconv.FormatInt(r.Bucket, 10) }, true},
}

var idSuffix = regexp.MustCompile(`_?(id|no|sn|code|key|number)$`)

// names reports whether the value is called like the field: "sku" or "product_sku_id", but not "product_quantity".
func (field hashField) names(v Value) bool {
	name := strings.ToLower(v.name()[strings.LastIndex(v.name(), ".")+1:])
	stem := idSuffix.ReplaceAllString(name, "")
	return slices.ContainsFunc(field.words, func(word string) bool {
		return name == word || stem != name && (stem == word || strings.HasSuffix(stem, "_"+word))
	})
}

// byChance reports whether a column that equals one value in every row may do so for another reason: a quantity of 1
// is not the activity 1, nor is a column's default.
func (field hashField) byChance(v Value, value string) bool {
	const rareNumber, rareText = 5, 3 // lengths
	fixed, _ := v.constantDefault()
	common := len(value) < rareText || len(value) < rareNumber && numberForm.MatchString(value)
	return field.small || (common || fixed == value) && !field.names(v)
}

// byID holds rows by the reservation that they belong to.
type byID map[string][]row

// with adds a row, as append does to a slice.
func (b byID) with(id string, r row) byID {
	if b == nil {
		b = byID{}
	}
	b[id] = append(b[id], r)
	return b
}

// mapping returns nil if no value of the rows is an id of the sample.
func (f *finder) mapping(ctx context.Context, t *Table, rows []row) *Mapping {
	held := map[Value]byID{}
	for _, r := range rows {
		for v, text := range r {
			if _, sampled := f.sample[text]; sampled {
				held[v] = held[v].with(text, r)
			}
		}
	}
	if len(held) == 0 {
		return nil
	}
	id := ranked(slices.Collect(maps.Keys(held)), func(v Value) []int {
		return []int{len(held[v]), one(!v.Column.Generated), one(v.Plain()), one(v.Indexed())}
	})[0]
	m := &Mapping{Table: t, Fields: map[string]Value{ReservationID: id}, rows: map[*Table]byID{t: held[id]}}
	f.takeFields(m, m.rows[t])
	f.joinNeighbours(ctx, m)
	m.activities = activitiesBySKU(f.sales)
	for _, v := range f.sales {
		m.skus = append(m.skus, v.SKUID)
	}
	m.skus = slices.Compact(slices.Sorted(slices.Values(m.skus)))
	return m
}

// ranked sorts the best first.
func ranked(values []Value, merits func(Value) []int) []Value {
	slices.SortFunc(values, func(a, b Value) int {
		return cmp.Or(slices.Compare(merits(b), merits(a)), cmp.Compare(a.String(), b.String()))
	})
	return values
}

// takeFields maps what is still missing to values of the rows.
func (f *finder) takeFields(m *Mapping, rows byID) {
	for _, field := range hashFields {
		merits := func(v Value) []int {
			numbers := field.name == OrderID
			return []int{
				one(v.Plain()), one(numbers && v.references()), one(numbers == v.unique()),
				one(strings.Contains(strings.ToLower(v.name()), field.words[0])), one(field.names(v)),
			}
		}
		fitting := ranked(f.fitting(m, field, rows), merits)
		if len(fitting) > 0 {
			m.Fields[field.name] = fitting[0]
		}
		if len(fitting) > 1 && slices.Equal(merits(fitting[0]), merits(fitting[1])) {
			m.Doubts = append(m.Doubts, Doubt{field.name, fitting[0], fitting[1]})
		}
	}
}

// fitting returns the free values that equal a missing field most often, and for four in five reservations at least:
// staff may have edited some orders.
func (f *finder) fitting(m *Mapping, field hashField, rows byID) []Value {
	if m.Fields[field.name].Found() {
		return nil
	}
	hits, asked := f.hits(rows, field.of)
	maps.DeleteFunc(hits, func(v Value, equalled []string) bool {
		taken := m.uses(v) && (v != m.Fields[ReservationID] || field.name != OrderID)
		constant := !slices.ContainsFunc(equalled, func(value string) bool { return value != equalled[0] })
		return taken || constant && field.byChance(v, equalled[0])
	})
	_, most := mostHit(hits)
	if 5*most < 4*asked || field.small && most < asked {
		return nil
	}
	maps.DeleteFunc(hits, func(_ Value, equalled []string) bool { return len(equalled) < most })
	return slices.Collect(maps.Keys(hits))
}

// hits lists, for each value of the rows, what it has equalled: one entry for each reservation whose field it equals.
// asked counts the reservations that have the field.
func (f *finder) hits(rows byID, of func(reservation.Reservation) string) (hits map[Value][]string, asked int) {
	hits = map[Value][]string{}
	for id, own := range rows {
		want := of(f.sample[id])
		if want == "" {
			continue
		}
		asked++
		for v := range equalTo(want, own) {
			hits[v] = append(hits[v], want)
		}
	}
	return hits, asked
}

func mostHit(hits map[Value][]string) (best Value, n int) {
	if len(hits) == 0 {
		return Value{}, 0
	}
	best = ranked(slices.Collect(maps.Keys(hits)), func(v Value) []int { return []int{len(hits[v]), one(v.identifies())} })[0]
	return best, len(hits[best])
}

func equalTo(want string, rows []row) map[Value]bool {
	equal := map[Value]bool{}
	for _, r := range rows {
		for v, text := range r {
			if text == want {
				equal[v] = true
			}
		}
	}
	return equal
}

// takeTime maps created_at to the time that lies nearest to the reservations'. A day allows for a time without a zone.
func (f *finder) takeTime(m *Mapping) {
	nearest := 24 * time.Hour
	for _, t := range m.orderTables() {
		for _, c := range t.Columns {
			v := Value{Table: t, Column: c}
			if c.Kind != kindTime {
				continue
			}
			if distance, known := f.distance(v, m.rows[t]); known && distance < nearest {
				m.Fields[CreatedAt], nearest = v, distance
			}
		}
	}
}

// distance is the median time between reservation and value. It is unknown if a row lacks the value.
func (f *finder) distance(v Value, rows byID) (_ time.Duration, known bool) {
	var all []time.Duration
	for id, own := range rows {
		at, err := time.Parse(time.DateTime, strings.TrimSuffix(own[0][v], "+00")) // the session is in UTC
		if err != nil {
			return 0, false
		}
		all = append(all, at.Sub(time.UnixMilli(f.sample[id].ReservedAtMS)).Abs())
	}
	if len(all) == 0 {
		return 0, false
	}
	slices.Sort(all)
	return all[len(all)/2], true
}

// numberByKey takes a primary key for the order's number, where Redis knows none that the tables have.
func (m *Mapping) numberByKey() {
	if m.Fields[OrderID].Found() {
		return
	}
	if head := m.head(); head != nil {
		m.Fields[OrderID] = head.On[0][0]
	} else if key := m.Table.key(); key != nil {
		m.Fields[OrderID] = Value{Table: m.Table, Column: key}
	}
}

// activitiesBySKU is nil if a SKU is in several activities.
func activitiesBySKU(sales []reservation.VersionID) map[string]string {
	activities := map[string]string{}
	for _, v := range sales {
		if cmp.Or(activities[v.SKUID], v.ActivityID) != v.ActivityID {
			return nil
		}
		activities[v.SKUID] = v.ActivityID
	}
	return activities
}
