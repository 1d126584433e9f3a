package ordertable

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/reservation"
)

// Search is what [Find] goes by.
type Search struct {
	Sample []reservation.Reservation // of any status
	Sales  []reservation.VersionID   // all that Redis holds
	Whole  bool                      // large tables may be read whole
}

// NotFoundError says what was tried.
type NotFoundError struct {
	IDs    []string
	Tables int
	Missed Missed
}

func (e *NotFoundError) Error() string {
	return fmt.Sprintf("no table holds any of %d reservation ids that Redis knows, such as %s.\n"+
		"Tried: every column of text or JSON in %d tables.%s\n"+
		"See whether this is the database of these sales, or give the SELECT for the orders with --orders FILE (docs/adopt/adopting.md)",
		len(e.IDs), e.IDs[0], e.Tables, e.Missed)
}

func (m Missed) String() string {
	const few = 10
	var text strings.Builder
	for _, list := range []struct {
		what   string
		tables []string
	}{
		{"The login may not read", m.Forbidden},
		{"Large, and so searched only by index and at their end, unless you add --read-whole-tables", m.Large},
		{"The search failed in", m.Failed},
	} {
		if n := len(list.tables); n > 0 {
			fmt.Fprintf(&text, "\n%s (%d): %s.", list.what, n, strings.Join(list.tables[:min(n, few)], ", "))
		}
	}
	return text.String()
}

// Find returns the table that is most like one of orders among those that hold ids of the sample, which must not be
// empty. That may be a guess, and the mapping may lack columns: see [Mapping.Unproved] and [Mapping.Lacks].
func Find(ctx context.Context, db Database, s Search) (*Mapping, error) {
	f := newFinder(db, s)
	var err error
	if f.tables, err = f.readCatalog(ctx); err != nil {
		return nil, err
	}
	all := f.candidates(ctx)
	if len(all) == 0 {
		return nil, cmp.Or[error](ctx.Err(), &NotFoundError{f.ids(), len(f.tables), f.missed})
	}
	best := all[0]
	f.joinByValues(ctx, best, all[1:])
	best.Unproved = f.unproved(ctx, best, all[1:])
	for _, m := range all {
		best.Candidates = append(best.Candidates, f.evidence(m))
	}
	f.mapCreatedAt(best)
	best.defaultOrderID()
	f.findOtherValues(ctx, best)
	best.Missed = f.missed
	for _, t := range best.Tables() {
		best.Reads = append(best.Reads, Source{Relation: t.Relation})
	}
	return best, ctx.Err()
}

type finder struct {
	*sampler
	tables []*Table
	sales  []reservation.VersionID
	sample map[string]reservation.Reservation
}

func newFinder(db Database, s Search) *finder {
	f := &finder{sampler: &sampler{db: db, whole: s.Whole}, sales: s.Sales, sample: map[string]reservation.Reservation{}}
	for _, r := range s.Sample {
		f.sample[r.ID] = r
	}
	return f
}

func (f *finder) ids() []string { return slices.Sorted(maps.Keys(f.sample)) }

// values are what the sample has in a field.
func (f *finder) values(of func(reservation.Reservation) string) (all []string) {
	for _, r := range f.sample {
		if value := of(r); value != "" {
			all = append(all, value)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(all)))
}

// candidates maps every table that holds ids of the sample, the likeliest first.
func (f *finder) candidates(ctx context.Context) (all []*Mapping) {
	ids := f.ids()
	for _, t := range f.tables {
		if m := f.mapping(ctx, t, f.holding(ctx, t, ids, allMatch(longNumberForm, ids))); m != nil {
			all = append(all, m)
		}
	}
	return f.likeliestFirst(all)
}

func one(yes bool) int {
	if yes {
		return 1
	}
	return 0
}

// findOtherValues looks at what ordinary orders have in the column of the reservation ids. The fence takes any value there
// for a reservation: it would refuse all orders with '0' but the first, and every change of another kind of reference.
func (f *finder) findOtherValues(ctx context.Context, m *Mapping) {
	id, source := m.Fields[ReservationID], f.source(m.Table)
	if id.Plain() && id.Column == m.Table.key() && id.unique() { // it neither repeats nor changes
		return
	}
	lengths := []int{len(reservation.NewID(nil, "", "", "", ""))}
	for i, known := range f.ids() {
		lengths = append(lengths[:i], len(known))
	}
	// A value that is as long as a real id may be one with a duplicate order, so it has to be more frequent, or all zeros.
	sql := fmt.Sprintf(`WITH v AS (SELECT %[1]s AS value, count(*) AS n, length(%[1]s) BETWEEN $1 AND $2 AS like_an_id FROM %[2]s AS t WHERE %[1]s <> '' GROUP BY 1)
		SELECT ARRAY(SELECT value FROM v WHERE (n > CASE WHEN like_an_id THEN 20 ELSE 1 END OR value ~ '^[0-]+$') AND value !~ $3 ORDER BY n DESC, value LIMIT 5),
		       EXISTS (SELECT FROM v WHERE n = 1 AND NOT like_an_id AND value !~ '^[0-]+$')`, anyCollation(id.In("t")), source)
	m.OtherValuesUnread = source != "" && !f.try(ctx, m.Table.Name, func(tx pgx.Tx) error {
		return tx.QueryRow(ctx, sql, slices.Min(lengths), slices.Max(lengths), unsafeName).Scan(&m.Placeholders, &m.SharedColumn)
	})
	if value, _ := id.constantDefault(); plainValue().MatchString(value) && !slices.Contains(m.Placeholders, value) {
		m.Placeholders = append(m.Placeholders, value)
	}
	m.Placeholders = slices.DeleteFunc(m.Placeholders, func(value string) bool {
		_, sampled := f.sample[value]
		return sampled
	})
}

// Since is a condition that leaves out orders from before a time, by a primary key that grows with the time. It
// serves where no index leads to a sale's orders. It is "" if there is no such key.
func (m *Mapping) Since(ctx context.Context, db Database, since time.Time) (condition string, _ error) {
	created := m.Fields[CreatedAt]
	if !created.Found() || created.Table.key() == nil || created.Table.key().Kind != kindInteger {
		return "", nil
	}
	key := Value{Table: created.Table, Column: created.Table.key()}
	var first int64
	grows := true
	err := db.Read(ctx, "look for the first order of the sales", func(tx pgx.Tx) (err error) {
		first, err = firstKeySince(ctx, tx, key, created, since)
		return err
	})
	if errors.Is(err, errNoUse) {
		return "", nil
	}
	for _, rows := range m.rows[key.Table] {
		n, unreadable := strconv.ParseInt(rows[0][key], 10, 64)
		grows = grows && unreadable == nil && n >= first
	}
	if err != nil || !grows {
		return "", err
	}
	return fmt.Sprintf("%s >= %d", m.sql(key), first), nil
}

var errNoUse = errors.New("the key would not leave out most of the table")

// firstKeySince bisects the keys, with one lookup by index for each step.
func firstKeySince(ctx context.Context, tx pgx.Tx, key, created Value, since time.Time) (int64, error) {
	var low, high int64
	if err := tx.QueryRow(ctx, fmt.Sprintf(`SELECT coalesce(min(%[1]s), 0), coalesce(max(%[1]s), 0) FROM %[2]s`, key.In(""), key.Table.Name)).Scan(&low, &high); err != nil {
		return 0, err
	}
	if low < 0 {
		return 0, errNoUse
	}
	recentSQL := fmt.Sprintf(`SELECT (%[1]s < $2::timestamptz) IS NOT TRUE FROM %[2]s WHERE %[3]s >= $1::bigint ORDER BY %[3]s LIMIT 1`,
		created.In(""), key.Table.Name, key.In(""))
	half := low + (high-low)/2
	for low < high {
		middle := low + (high-low)/2
		var recent bool
		if err := tx.QueryRow(ctx, recentSQL, middle, since).Scan(&recent); err != nil {
			return 0, err
		}
		if recent {
			high = middle
		} else {
			low = middle + 1
		}
	}
	if low < half {
		return 0, errNoUse
	}
	return low, nil
}
