// Package ordertable finds a shop's orders by the ids that Redis knows, and writes the SELECT that shows them.
//
// Values decide: a column is the user's id if it holds the users of the sampled reservations. A name only chooses among
// columns that all hold the right values, or vouches for one whose value could fit by chance. What the values leave open
// is returned as a question for an operator.
package ordertable

import (
	"cmp"
	"context"
	"errors"
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
)

// Database runs statements in a transaction that cannot write. Each has a time limit.
type Database interface {
	Read(ctx context.Context, action string, do func(pgx.Tx) error) error
}

// Relation names a table or a partition.
type Relation struct {
	Schema string `json:"schema"` // quoted where SQL needs it
	Name   string `json:"name"`   // qualified and quoted
	OID    uint32 `json:"oid"`
}

// Table is a table that is no part of another one.
type Table struct {
	Relation
	Owner       string       `json:"owner"` // quoted
	Partitioned bool         `json:"partitioned"`
	Parts       []Part       `json:"parts"`   // what holds its rows: itself or its partitions, the newest first
	Columns     []*Column    `json:"columns"` // those that the login may read, of the kinds that are known here
	Indexes     []Index      `json:"indexes"`
	Keys        []ForeignKey `json:"keys"`
}

// Part is a relation with rows of its own.
type Part struct {
	Relation
	Pages    int64 `json:"pages"`
	Bytes    int64 `json:"bytes"` // with its long values
	Readable bool  `json:"readable"`
}

// Column is a column of a [Table].
type Column struct {
	Name      string   `json:"name"`
	Quoted    string   `json:"quoted"`
	Type      string   `json:"type"`
	Kind      string   `json:"kind"`
	Number    uint16   `json:"number"`
	Collation string   `json:"collation"` // "" for the database's default, or none
	Default   string   `json:"default"`   // an expression
	Nullable  bool     `json:"nullable"`
	Generated bool     `json:"generated"`
	Labels    []string `json:"labels"` // of an enum
}

// The kinds of columns.
const (
	kindText    = "text"
	kindPadded  = "padded"
	kindUUID    = "uuid"
	kindInteger = "integer"
	kindNumeric = "numeric"
	kindBoolean = "boolean"
	kindEnum    = "enum"
	kindTime    = "time"
	kindJSON    = "json"
)

// Index is a valid b-tree.
type Index struct {
	Keys      []string `json:"keys"` // quoted columns, or expressions
	Type      string   `json:"type"` // of the first key
	Text      bool     `json:"text"` // that is a type of strings
	Predicate string   `json:"predicate"`
	Unique    bool     `json:"unique"`
	Primary   bool     `json:"primary"`
}

// ForeignKey leads from columns of a table to those of its parent.
type ForeignKey struct {
	Columns       []string `json:"columns"`
	Parent        uint32   `json:"parent"`
	ParentColumns []string `json:"parent_columns"`
}

// listSQL takes no lock on any table, so it waits for none.
const listSQL = `
SELECT t.oid, format('%I.%I', n.nspname, t.relname), has_schema_privilege(n.oid, 'USAGE') AND has_any_column_privilege(t.oid, 'SELECT') IS TRUE,
       ARRAY(SELECT attname::text FROM pg_attribute WHERE attrelid = t.oid AND attnum > 0 AND NOT attisdropped)
FROM pg_class AS t JOIN pg_namespace AS n ON n.oid = t.relnamespace
WHERE t.relkind IN ('r', 'p') AND n.nspname !~ '^pg_' AND n.nspname NOT IN ('information_schema', 'seckill')
  AND NOT EXISTS (SELECT FROM pg_inherits WHERE inhrelid = t.oid)
ORDER BY n.nspname, t.relname`

// describeSQL waits for whoever has locked the table. It leaves out names that could end a comment or a function's
// body in the files that are written from them.
const describeSQL = `
SELECT jsonb_build_object(
  'oid', t.oid::bigint, 'schema', quote_ident(n.nspname), 'name', format('%I.%I', n.nspname, t.relname),
  'owner', t.relowner::regrole::text, 'partitioned', t.relkind = 'p',
  'parts', (WITH RECURSIVE tree (oid) AS (SELECT t.oid UNION SELECT inhrelid FROM pg_inherits JOIN tree ON inhparent = tree.oid)
    SELECT jsonb_agg(jsonb_build_object(
      'oid', p.oid::bigint, 'schema', quote_ident(s.nspname), 'name', format('%I.%I', s.nspname, p.relname),
      'pages', pg_relation_size(p.oid) / current_setting('block_size')::int, 'bytes', pg_table_size(p.oid),
      'readable', has_schema_privilege(s.oid, 'USAGE') AND has_any_column_privilege(p.oid, 'SELECT')) ORDER BY p.oid DESC)
    FROM tree JOIN pg_class AS p USING (oid) JOIN pg_namespace AS s ON s.oid = p.relnamespace
    WHERE p.relkind = 'r' AND s.nspname || p.relname !~ $1),
  'columns', (SELECT jsonb_agg(jsonb_build_object(
      'name', a.attname, 'quoted', quote_ident(a.attname), 'type', format_type(a.atttypid, -1), 'kind', k.kind,
      'nullable', NOT a.attnotnull, 'generated', a.attgenerated <> '', 'number', a.attnum,
      'collation', (SELECT collname FROM pg_collation WHERE oid = a.attcollation AND collname <> 'default'),
      'default', CASE WHEN a.attidentity <> '' THEN 'nextval()'
                      ELSE (SELECT pg_get_expr(adbin, adrelid) FROM pg_attrdef WHERE adrelid = t.oid AND adnum = a.attnum) END,
      'labels', ARRAY(SELECT enumlabel FROM pg_enum WHERE enumtypid = y.oid)) ORDER BY a.attnum)
    FROM pg_attribute AS a JOIN pg_type AS y ON y.oid = a.atttypid,
    LATERAL (SELECT CASE WHEN y.typoutput = 'bpcharout'::regproc THEN 'padded' WHEN y.typcategory = 'S' THEN 'text'
                         WHEN y.typoutput = 'uuid_out'::regproc THEN 'uuid' WHEN y.typoutput = 'numeric_out'::regproc THEN 'numeric'
                         WHEN y.typoutput = ANY ('{int2out,int4out,int8out}'::regproc[]) THEN 'integer'
                         WHEN y.typoutput = ANY ('{timestamp_out,timestamptz_out,date_out}'::regproc[]) THEN 'time'
                         WHEN y.typoutput = ANY ('{json_out,jsonb_out}'::regproc[]) THEN 'json'
                         WHEN y.typcategory = 'B' THEN 'boolean' WHEN y.typcategory = 'E' THEN 'enum' END) AS k (kind)
    WHERE a.attrelid = t.oid AND a.attnum > 0 AND NOT a.attisdropped AND k.kind IS NOT NULL AND a.attname !~ $1
      AND has_schema_privilege(n.oid, 'USAGE') AND has_column_privilege(t.oid, a.attnum, 'SELECT')),
  'indexes', (SELECT jsonb_agg(jsonb_build_object(
      'keys', ARRAY(SELECT pg_get_indexdef(i.indexrelid, k, false) FROM generate_series(1, i.indnkeyatts) AS k ORDER BY k),
      'type', format_type(a.atttypid, -1), 'text', y.typcategory = 'S', 'predicate', pg_get_expr(i.indpred, t.oid),
      'unique', i.indisunique, 'primary', i.indisprimary))
    FROM pg_index AS i JOIN pg_class AS x ON x.oid = i.indexrelid JOIN pg_am AS m ON m.oid = x.relam
         JOIN pg_attribute AS a ON a.attrelid = x.oid AND a.attnum = 1 JOIN pg_type AS y ON y.oid = a.atttypid
         LEFT JOIN pg_attribute AS own ON own.attrelid = t.oid AND own.attnum = i.indkey[0]
    WHERE i.indrelid = t.oid AND i.indisvalid AND m.amname = 'btree' AND coalesce(own.attcollation = i.indcollation[0], true)),
  'keys', (SELECT jsonb_agg(jsonb_build_object('parent', f.confrelid::bigint,
      'columns', ARRAY(SELECT attname FROM unnest(f.conkey) WITH ORDINALITY AS k (number, place)
                       JOIN pg_attribute ON attrelid = f.conrelid AND attnum = number ORDER BY place),
      'parent_columns', ARRAY(SELECT attname FROM unnest(f.confkey) WITH ORDINALITY AS k (number, place)
                              JOIN pg_attribute ON attrelid = f.confrelid AND attnum = number ORDER BY place)) ORDER BY f.conname)
    FROM pg_constraint AS f WHERE f.conrelid = t.oid AND f.contype = 'f' AND f.conparentid = 0))
FROM pg_class AS t JOIN pg_namespace AS n ON n.oid = t.relnamespace
WHERE t.oid = $2 AND n.nspname || t.relname || pg_get_userbyid(t.relowner) !~ $1`

const unsafeName = `[[:cntrl:]]|\$seckill`

// readCatalog returns the tables that the login may read. Each is described on its own, so that one that is locked
// costs only itself.
func (l *sampler) readCatalog(ctx context.Context) (tables []*Table, _ error) {
	var readable []Relation
	err := l.db.Read(ctx, "list the tables", func(tx pgx.Tx) error {
		rows, err := tx.Query(ctx, listSQL)
		if err != nil {
			return err
		}
		var r Relation
		var allowed bool
		var columns []string
		l.columnNames = map[string][]string{}
		_, err = pgx.ForEachRow(rows, []any{&r.OID, &r.Name, &allowed, &columns}, func() error {
			if l.columnNames[r.Name] = columns; allowed {
				readable = append(readable, r)
			} else {
				l.missed.Forbidden = append(l.missed.Forbidden, r.Name)
			}
			return nil
		})
		return err
	})
	for _, r := range readable {
		var t *Table
		if l.try(ctx, r.Name, func(tx pgx.Tx) (err error) { t, err = describe(ctx, tx, r); return err }) && t != nil {
			tables = append(tables, t)
		}
	}
	return tables, cmp.Or(err, ctx.Err())
}

// describe returns nil for a table that is gone, or has an unsafe name.
func describe(ctx context.Context, tx pgx.Tx, r Relation) (t *Table, _ error) {
	if err := tx.QueryRow(ctx, describeSQL, unsafeName, r.OID).Scan(&t); err != nil {
		if errors.Is(err, pgx.ErrNoRows) {
			return nil, nil
		}
		return nil, err
	}
	return t, nil
}

func (t *Table) bytes() (sum int64) {
	for _, p := range t.Parts {
		sum += p.Bytes
	}
	return sum
}

func (t *Table) column(name string) *Column {
	if at := slices.IndexFunc(t.Columns, func(c *Column) bool { return c.Name == name }); at >= 0 {
		return t.Columns[at]
	}
	return nil
}

// key is the first column of the primary key, or nil.
func (t *Table) key() *Column {
	for _, c := range t.Columns {
		if slices.ContainsFunc(t.Indexes, func(i Index) bool { return i.Primary && i.Keys[0] == c.Quoted }) {
			return c
		}
	}
	return nil
}

func (t *Table) refersTo(parent *Table) bool {
	return slices.ContainsFunc(t.Keys, func(k ForeignKey) bool { return k.Parent == parent.OID })
}

// Value is a column of a table, or a key within its JSON.
type Value struct {
	Table  *Table
	Column *Column
	path   string // the keys, with a blank before each
}

// Found reports whether there is such a value.
func (v Value) Found() bool { return v.Column != nil }

// In is the value in SQL, in the row of that name. Without a name it is fit for an index.
func (v Value) In(row string) string {
	sql := v.Column.Quoted
	if row != "" {
		sql = row + "." + sql
	}
	keys := strings.Fields(v.path)
	if len(keys) == 0 {
		return sql
	}
	last := len(keys) - 1
	steps := []string{sql}
	for _, key := range keys[:last] {
		steps = append(steps, Literal(key))
	}
	return "(" + strings.Join(steps, " -> ") + " ->> " + Literal(keys[last]) + ")"
}

// Plain reports whether the value is a column of its own.
func (v Value) Plain() bool { return v.path == "" }

// IsText reports whether the value is text without a cast.
func (v Value) IsText() bool { return !v.Plain() || v.Column.Kind == kindText }

// Indexable reports whether PostgreSQL makes an index of the value as text.
func (v Value) Indexable() bool { return v.Column.Kind != kindEnum }

// NumbersOrders reports whether the fence takes the value as an order's number.
func (v Value) NumbersOrders() bool {
	return v.Plain() && slices.Contains([]string{kindText, kindPadded, kindUUID, kindInteger}, v.Column.Kind)
}

// Indexed reports whether an index finds all rows that have a given value.
func (v Value) Indexed() bool {
	return slices.ContainsFunc(v.Table.Indexes, func(i Index) bool {
		return v.is(i.Keys[0]) && (i.Predicate == "" || v.is(strings.Replace(i.Predicate, " IS NOT NULL", "", 1)))
	})
}

var printedExtras = strings.NewReplacer("(", "", ")", "", "::text", "")

// is compares with an expression as PostgreSQL prints it.
func (v Value) is(expression string) bool {
	return printedExtras.Replace(expression) == printedExtras.Replace(v.In(""))
}

// unique allows for the key of a partitioned table, which has to include the column that it is partitioned by.
func (v Value) unique() bool {
	return slices.ContainsFunc(v.Table.Indexes, func(i Index) bool {
		return i.Unique && v.is(i.Keys[0]) && (len(i.Keys) == 1 || v.Table.Partitioned && len(i.Keys) == 2)
	})
}

func (v Value) references() bool {
	return v.Plain() && slices.ContainsFunc(v.Table.Keys, func(k ForeignKey) bool { return slices.Contains(k.Columns, v.Column.Name) })
}

// identifies reports whether the value is a key of its table's own, and no copy of another table's.
func (v Value) identifies() bool { return v.Found() && v.Plain() && v.unique() && !v.references() }

// madeHere reports whether the database makes the value up when the row is inserted, as with a sequence.
func (v Value) madeHere() bool {
	_, constant := v.constantDefault()
	return v.Plain() && v.Column.Default != "" && !constant && !v.Column.Generated && !strings.HasPrefix(v.Column.Default, "NULL")
}

var constantExpression = regexp.MustCompile(`^\(*(?:'([^']*)'|(\d+))\)*(?:::[^(]+)?$`)

func (v Value) constantDefault() (value string, has bool) {
	if found := constantExpression.FindStringSubmatch(v.Column.Default); found != nil && v.Plain() {
		return found[1] + found[2], true
	}
	return "", false
}

// anyCollation is the value as a text that every operator takes, whatever the column's collation.
func anyCollation(sql string) string { return sql + `::text COLLATE "C"` }

func (v Value) name() string { return v.Column.Name + strings.ReplaceAll(v.path, " ", ".") }

func (v Value) String() string { return v.Table.Name + "." + v.name() }

// Literal is a text as SQL.
func Literal(text string) string {
	quoted := "'" + strings.ReplaceAll(text, "'", "''") + "'"
	if strings.Contains(text, `\`) {
		return "E" + strings.ReplaceAll(quoted, `\`, `\\`)
	}
	return quoted
}

func literals(texts []string) string {
	quoted := make([]string, len(texts))
	for i, text := range texts {
		quoted[i] = Literal(text)
	}
	return strings.Join(quoted, ", ")
}
