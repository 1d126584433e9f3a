package ordertable

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

const (
	// LargeBytes is the size from which a table is not read whole unasked.
	LargeBytes = 32 << 20
	// Of a large table only the last pages are read, where the newest rows usually are.
	endBytes   = 8 << 20
	endsAtMost = 8 // partitions

	// lockPatience is how long the search waits for a table that somebody has locked, which most likely has no orders.
	lockPatience = "2s"

	rowsAtMost = 5000 // of one check
	jsonDepth  = 4
)

// row holds what a row has, as text. NULL is left out.
type row map[Value]string

// sampler reads the rows that hold given ids, and remembers where it could not look.
type sampler struct {
	db     Database
	whole  bool // large tables may be read whole
	missed Missed
	failed []string // the tables of missed.Failed
	// columnNames are by table. The catalog shows them even for a table that is locked or forbidden.
	columnNames map[string][]string
}

// Missed lists the tables that may hold what was looked for, and were not searched, or only in part.
type Missed struct {
	Forbidden []string // the login may not read them
	Large     []string // searched by their indexes and at their end
	Failed    []string // each with its error, such as the time limit
}

// aside is for a search whose gaps are not worth a note.
func (l *sampler) aside() *sampler { return &sampler{db: l.db, whole: l.whole} }

func (l *sampler) large(t *Table) bool { return !l.whole && t.bytes() > LargeBytes }

// source is a table, or the ends of a large one. It is "" if the login may not read those.
func (l *sampler) source(t *Table) string {
	if !l.large(t) {
		return t.Name
	}
	columns := make([]string, len(t.Columns))
	for i, c := range t.Columns {
		columns[i] = c.Quoted
	}
	var ends []string
	for _, p := range t.Parts {
		if p.Readable && p.Pages > 0 && len(ends) < endsAtMost {
			first := max(p.Pages-1-p.Pages*endBytes/p.Bytes, 0)
			ends = append(ends, fmt.Sprintf(`SELECT %s FROM ONLY %s WHERE ctid >= '(%d,0)'`, strings.Join(columns, ", "), p.Name, first))
		}
	}
	if len(ends) == 0 {
		return ""
	}
	return "(" + strings.Join(ends, " UNION ALL ") + ")"
}

var (
	uuidForm   = regexp.MustCompile(`^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$`)
	numberForm = regexp.MustCompile(`^[0-9]+$`)
	// longNumberForm is too long for a count, a price or a status to equal it by chance.
	longNumberForm = regexp.MustCompile(`^[0-9]{7,}$`)
)

func allMatch(form *regexp.Regexp, values []string) bool {
	return !slices.ContainsFunc(values, func(value string) bool { return !form.MatchString(value) })
}

// holding returns the rows that have one of the values in any column, or anywhere in their JSON. It looks at columns of
// numbers only if asked to.
func (l *sampler) holding(ctx context.Context, t *Table, values []string, numbers bool) []row {
	uuids := allMatch(uuidForm, values)
	var tests []string
	for _, c := range t.Columns {
		switch {
		case c.Kind == kindText, c.Kind == kindPadded, c.Kind == kindUUID && uuids, (c.Kind == kindInteger || c.Kind == kindNumeric) && numbers:
			tests = append(tests, anyCollation(c.Quoted)+` = ANY ($1::text[])`)
		case c.Kind == kindJSON && numbers:
			tests = append(tests, `string_to_array(translate(`+c.Quoted+`::text, ' :,}', '""""'), '"') && $1::text[]`)
		case c.Kind == kindJSON:
			tests = append(tests, `string_to_array(`+c.Quoted+`::text, '"') && $1::text[]`)
		}
	}
	if len(tests) == 0 || len(values) == 0 {
		return nil
	}
	if l.large(t) {
		if found := l.byIndexes(ctx, t, values, numbers); len(found) > 0 {
			return found
		}
		l.missed.Large = append(l.missed.Large, t.Name)
	}
	return l.read(ctx, t, l.source(t), strings.Join(tests, " OR "), values)
}

// byIndexes returns the rows from the index that knows most of the values.
func (l *sampler) byIndexes(ctx context.Context, t *Table, values []string, numbers bool) (most []row) {
	for _, index := range t.Indexes {
		fits := index.Text || index.Type == kindUUID && allMatch(uuidForm, values) || numbers && (isInteger(index.Type) || index.Type == kindNumeric)
		if !fits {
			continue
		}
		test := anyOf(index.Keys[0], index.Type)
		if index.Predicate != "" {
			test += " AND " + index.Predicate
		}
		if found := l.read(ctx, t, t.Name, test, values); len(found) > len(most) {
			most = found
		}
	}
	return most
}

func isInteger(typ string) bool { return typ == "smallint" || typ == "integer" || typ == "bigint" }

// anyOf compares in the expression's own type, so that its index serves. A number that is too large for it is no error.
func anyOf(expression, typ string) string {
	if isInteger(typ) {
		return expression + " = ANY (ARRAY(SELECT n::bigint FROM unnest($1::text[]::numeric[]) AS n WHERE abs(n) < 2::numeric ^ 63))"
	}
	return expression + " = ANY ($1::text[]::" + typ + "[])"
}

// with returns the rows that have one of the values in a column.
func (l *sampler) with(ctx context.Context, v Value, values []string) []row {
	source := v.Table.Name
	if !v.Indexed() {
		source = l.source(v.Table)
	}
	return l.read(ctx, v.Table, source, anyOf(v.Column.Quoted, v.Column.Type), values)
}

// try notes a failure and goes on: one table that is slow, locked or odd must not end the search.
func (l *sampler) try(ctx context.Context, table string, do func(pgx.Tx) error) (succeeded bool) {
	err := l.db.Read(ctx, "read it", func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, `SELECT set_config('lock_timeout', $1, true)`, lockPatience); err != nil {
			return err
		}
		return do(tx)
	})
	if err == nil {
		return true
	}
	why := err.Error()
	if refused, ok := errors.AsType[*pgconn.PgError](err); ok {
		why = refused.Message
	}
	if !slices.Contains(l.failed, table) {
		l.failed, l.missed.Failed = append(l.failed, table), append(l.missed.Failed, table+" ("+why+")")
	}
	return false
}

func (l *sampler) read(ctx context.Context, t *Table, source, test string, values []string) (found []row) {
	if source == "" {
		return nil
	}
	columns := make([]string, len(t.Columns))
	for i, c := range t.Columns {
		columns[i] = anyCollation(c.Quoted)
	}
	read := l.try(ctx, t.Name, func(tx pgx.Tx) error {
		rows, err := tx.Query(ctx, fmt.Sprintf(`SELECT ARRAY[%s] FROM %s AS t WHERE %s LIMIT %d`, strings.Join(columns, ", "), source, test, rowsAtMost), values)
		if err != nil {
			return err
		}
		var texts []*string
		_, err = pgx.ForEachRow(rows, []any{&texts}, func() error {
			found = append(found, rowOf(t, texts))
			return nil
		})
		return err
	})
	if !read {
		return nil
	}
	return found
}

func rowOf(t *Table, texts []*string) row {
	r := row{}
	for i, text := range texts {
		v := Value{Table: t, Column: t.Columns[i]}
		switch {
		case text == nil:
		case v.Column.Kind == kindJSON:
			decoder := json.NewDecoder(strings.NewReader(*text))
			decoder.UseNumber()
			var object map[string]any
			if decoder.Decode(&object) == nil {
				r.addKeys(v, object, jsonDepth)
			}
		default:
			r[v] = *text
		}
	}
	return r
}

// Buyers may have chosen the keys of a JSON object, and these end up in SQL. The pattern is compiled on first use, like
// [plainValue], because counted Unicode classes would slow the start of every command.
var plainKey = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^[\pL\pN_.:-]{1,64}$`) })

func (r row) addKeys(of Value, object map[string]any, depth int) {
	for key, value := range object {
		if !plainKey().MatchString(key) {
			continue
		}
		v := of
		v.path += " " + key
		switch value := value.(type) {
		case string:
			r[v] = value
		case json.Number:
			r[v] = value.String()
		case map[string]any:
			if depth > 1 {
				r.addKeys(v, value, depth-1)
			}
		}
	}
}
