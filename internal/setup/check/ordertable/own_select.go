package ordertable

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/seckill/reconciler/internal/texts"
)

// Trace maps an operator's own SELECT: what it reads, and which table and columns the order trigger needs. The sample of
// the search is what the SELECT shows, and may be empty. An error says what cannot be adopted, and what to change.
func Trace(ctx context.Context, db Database, query string, s Search) (*Mapping, error) {
	f := newFinder(db, s)
	var read selected
	err := db.Read(ctx, "see what the SELECT reads", func(tx pgx.Tx) (err error) {
		read, err = readSelect(ctx, tx, query)
		return err
	})
	if err != nil {
		return nil, err
	}
	if err := read.refuseInvoker(); err != nil {
		return nil, err
	}
	f.tables = read.tables
	all := f.candidates(ctx)
	m := f.selectedTable(all, read.origins)
	if m == nil {
		return nil, f.noColumnFor(ReservationID, "Store the reservation id as it is, in a column or JSON key of an ordinary table that the order's transaction writes")
	}
	f.takeOrigins(m, read.origins)
	f.joinByValues(ctx, m, nil)
	if !m.Fields[OrderID].Found() {
		return nil, f.noColumnFor(OrderID, "Take it unchanged from a column of "+m.Table.Name+", or of a table that a key connects with it. A computed number needs a generated column")
	}
	// A second table of orders may be empty today, and then only the word UNION tells of it.
	if read.unites && len(read.tables) > 1 || len(m.rows[m.Table]) < len(f.sample) && len(all) > 1 {
		m.Unproved = append(m.Unproved, texts.Say("check.unproved_union"))
	}
	f.findOtherValues(ctx, m)
	m.Reads, m.Doubts = read.sources, nil
	return m, ctx.Err()
}

// Sources lists the tables and views that a SELECT reads, through views too. The transaction must have read no others.
func Sources(ctx context.Context, tx pgx.Tx, query string) ([]Source, error) {
	if _, err := tx.Prepare(ctx, "", query); err != nil {
		return nil, err
	}

	var read selected
	if _, err := read.listSources(ctx, tx, query); err != nil {
		return nil, err
	}

	return read.sources, read.refuseInvoker()
}

func (read *selected) refuseInvoker() error {
	if read.invoker == "" {
		return nil
	}

	return fmt.Errorf("the SELECT reads the view %s, which has security_invoker, so what it shows depends on who asks: read its tables instead", read.invoker)
}

func (f *finder) noColumnFor(field, change string) error {
	if len(f.sample) == 0 {
		return fmt.Errorf("the SELECT shows no order yet, so the column of %s cannot be told by its values. "+
			"Select that column without a cast, or plan again after the first order", field)
	}
	return fmt.Errorf("the order trigger needs the SELECT's %s in a column, and no table that the SELECT reads has those values. %s.%s", field, change, f.missed)
}

// selectedTable is nil if no table has the reservation ids. Where several have and the order numbers do not settle it,
// the one counts from which the SELECT takes the number, or else the id.
func (f *finder) selectedTable(all []*Mapping, origins map[string]Value) *Mapping {
	if len(all) > 0 && len(f.rivals(all[0], all[1:])) == 0 {
		return all[0]
	}
	for _, origin := range []Value{origins[OrderID], origins[ReservationID]} {
		if at := slices.IndexFunc(all, func(m *Mapping) bool { return m.Table == origin.Table }); at >= 0 {
			return all[at]
		}
	}
	if id := origins[ReservationID]; id.Found() {
		return &Mapping{Table: id.Table, Fields: map[string]Value{ReservationID: id}, rows: map[*Table]byID{id.Table: {}}}
	}
	if len(all) == 0 {
		return nil
	}
	all[0].Unproved = []texts.Text{texts.Say("check.unproved_rivals", "tables", some(f.rivals(all[0], all[1:])))}
	return all[0]
}

// takeOrigins prefers the columns that the SELECT names to those that only have the same values.
func (f *finder) takeOrigins(m *Mapping, origins map[string]Value) {
	if number := origins[OrderID]; number.Found() && !slices.Contains(m.Tables(), number.Table) && !m.Fields[OrderID].Found() {
		neighbours := f.neighbours(m.Table)
		if at := slices.IndexFunc(neighbours, func(j Join) bool { return j.Table == number.Table }); at >= 0 {
			m.Joins, m.rows[number.Table] = append(m.Joins, neighbours[at]), byID{}
		}
	}
	for name, origin := range origins {
		switch {
		case origin.Table == m.Table:
		case name == ReservationID, name == OrderID && (m.Fields[OrderID].Found() || !slices.Contains(m.Tables(), origin.Table)):
			continue // the trigger could not reach it, or has a nearer one
		}
		m.Fields[name] = origin
	}
}

// selected is what PostgreSQL says of a SELECT without running it.
type selected struct {
	sources []Source
	tables  []*Table         // the sources that can have a trigger
	origins map[string]Value // of the SELECT's columns that are a table's column, unchanged
	unites  bool             // it or one of its views has a UNION
	invoker string           // a view that it reads with security_invoker
}

// lockedSQL lists what this transaction has locked. Preparing a statement locks all that it reads, through views too.
const lockedSQL = `
SELECT c.oid, quote_ident(n.nspname), format('%I.%I', n.nspname, c.relname), c.relkind::text,
       $1 || CASE WHEN c.relkind = 'v' THEN pg_get_viewdef(c.oid) ELSE '' END ~* '\munion\M',
       EXISTS (SELECT FROM pg_options_to_table(c.reloptions) WHERE CASE WHEN option_name = 'security_invoker' THEN option_value::boolean END),
       n.nspname || c.relname ~ $2
FROM pg_class AS c JOIN pg_namespace AS n ON n.oid = c.relnamespace
WHERE c.oid IN (SELECT relation FROM pg_locks WHERE pid = pg_backend_pid()) AND c.relkind IN ('r', 'p', 'v', 'm', 'f')
  AND n.nspname NOT IN ('pg_catalog', 'information_schema')
ORDER BY n.nspname, c.relname`

func readSelect(ctx context.Context, tx pgx.Tx, query string) (read selected, _ error) {
	described, err := tx.Prepare(ctx, "", query)
	if err != nil {
		return read, err
	}
	ordinary, err := read.listSources(ctx, tx, query)
	if err != nil {
		return read, err
	}
	fields, err := read.throughViews(ctx, tx, described.Fields)
	if err != nil {
		return read, err
	}

	read.origins = map[string]Value{}
	for _, r := range ordinary {
		t, err := describe(ctx, tx, r)
		if err != nil || t == nil {
			return read, errors.Join(err, fmt.Errorf("%s cannot be described", r.Name))
		}
		read.tables = append(read.tables, t)
		for _, field := range fields {
			at := slices.IndexFunc(t.Columns, func(c *Column) bool { return c.Number == field.TableAttributeNumber })
			if field.TableOID == t.OID && at >= 0 && t.Columns[at].Kind != kindJSON {
				read.origins[field.Name] = Value{Table: t, Column: t.Columns[at]}
			}
		}
	}

	return read, nil
}

// viewDefinitionSQL is NULL if the login could not name the relations $2, as preparing the view's SELECT requires.
const viewDefinitionSQL = `SELECT CASE WHEN bool_and(has_schema_privilege(relnamespace, 'USAGE')) THEN pg_get_viewdef($1::oid) END FROM pg_class WHERE oid = ANY ($2)`

// throughViews gives each field that comes from a view's column the origin of that column. A table with row security can
// only be read through a view.
func (read *selected) throughViews(ctx context.Context, tx pgx.Tx, fields []pgconn.FieldDescription) ([]pgconn.FieldDescription, error) {
	var oids []uint32
	isView := map[uint32]bool{}
	for _, source := range read.sources {
		oids = append(oids, source.OID)
		isView[source.OID] = source.View
	}

	fields = slices.Clone(fields)
	for i := range fields {
		for field := &fields[i]; isView[field.TableOID] && field.TableAttributeNumber > 0; {
			var definition *string
			if err := tx.QueryRow(ctx, viewDefinitionSQL, field.TableOID, oids).Scan(&definition); err != nil || definition == nil {
				return fields, err
			}

			view, err := tx.Prepare(ctx, "", *definition)
			if err != nil {
				return nil, err
			}

			origin := view.Fields[field.TableAttributeNumber-1]
			field.TableOID = origin.TableOID
			field.TableAttributeNumber = origin.TableAttributeNumber
		}
	}

	return fields, nil
}

// listSources returns those of the sources that are ordinary or partitioned tables.
func (read *selected) listSources(ctx context.Context, tx pgx.Tx, query string) (ordinary []Relation, _ error) {
	rows, err := tx.Query(ctx, lockedSQL, query+"\n", unsafeName)
	if err != nil {
		return nil, err
	}
	var r Relation
	var kind string
	var unites, invoker, unsafe bool
	_, err = pgx.ForEachRow(rows, []any{&r.OID, &r.Schema, &r.Name, &kind, &unites, &invoker, &unsafe}, func() error {
		if unsafe {
			return fmt.Errorf("the name %q cannot be used in the plan's files: rename it", r.Name)
		}
		read.sources, read.unites = append(read.sources, Source{r, kind == "v"}), read.unites || unites
		if invoker {
			read.invoker = r.Name
		}
		if kind == "r" || kind == "p" {
			ordinary = append(ordinary, r)
		}
		return nil
	})
	return ordinary, err
}
