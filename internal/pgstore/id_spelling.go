package pgstore

import (
	"cmp"
	"context"
	"math/big"
	"regexp"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/seckill/reconciler/reservation"
)

// Misspelling is an id that the shop's column does not hold as it was typed.
//
// If the column takes it as equal to one that it writes differently, such as 0017 and 17, orders would be made but never
// counted, because the views are compared as text. If the column cannot hold it, such as NaN in a bigint, no order succeeds.
type Misspelling struct {
	Typed        string
	InShop       string // empty if the column cannot hold the id
	Column, Type string // the type is set only if the column holds nothing but numbers or UUIDs
}

// narrowTypes cannot hold every id. Those with bits hold only integers.
var narrowTypes = map[uint32]struct {
	name string
	bits int
}{
	pgtype.Int2OID: {"smallint", 16}, pgtype.Int4OID: {"integer", 32}, pgtype.Int8OID: {"bigint", 64},
	pgtype.NumericOID: {name: "numeric"}, pgtype.UUIDOID: {name: "uuid"},
}

// Misspellings finds them by the types of the stock view's columns. Without that view, it goes by the order table's.
func (s *Store) Misspellings(ctx context.Context, versions []reservation.VersionID) (map[reservation.VersionID]Misspelling, error) {
	const action = "compare the ids with those of the shop's tables"

	if len(versions) == 0 {
		return nil, nil
	}

	columns, err := s.idColumns(ctx)
	if err != nil {
		return nil, failed(action, err)
	}

	found := map[reservation.VersionID]Misspelling{}
	for _, column := range columns {
		ids := make([]string, len(versions))
		for i, v := range versions {
			ids[i] = v.SKUID
			if column.name == "activity_id" {
				ids[i] = v.ActivityID
			}
		}

		spell, err := column.speller(ctx, s.pool, ids)
		if err != nil {
			return nil, failed(action, err)
		}

		for i, id := range ids {
			if inShop := spell(id); inShop != id {
				found[versions[i]] = Misspelling{id, inShop, column.name, narrowTypes[column.typ].name}
			}
		}
	}

	return found, nil
}

// idColumns returns the columns that hold the shop's SKU and activity ids. Of several order tables, it returns those
// whose type is the same in all.
func (s *Store) idColumns(ctx context.Context) ([]idColumn, error) {
	view, err := describeStockView(ctx, s.pool)
	if err != nil || view.exists {
		return []idColumn{view.sku, view.activity}, err
	}

	return query(ctx, s.pool, func(row pgx.CollectableRow) (c idColumn, err error) {
		err = row.Scan(&c.name, &c.typ)
		return c, err
	}, `SELECT c.key, min(a.atttypid) FROM seckill.order_table AS t CROSS JOIN jsonb_each_text(t.columns) AS c
		JOIN pg_attribute AS a ON a.attrelid = t.relation AND a.attname = c.value
		WHERE c.key IN ('sku_id', 'activity_id')
		GROUP BY c.key HAVING count(DISTINCT a.atttypid) = 1 AND count(*) = (SELECT count(*) FROM seckill.order_table)
		ORDER BY c.key DESC`)
}

// speller returns a function that writes one of the ids as the column does, or returns "" if the column cannot hold it.
func (c idColumn) speller(ctx context.Context, db querier, ids []string) (func(id string) string, error) {
	if !c.citext {
		return c.spell, nil
	}

	rows, err := query(ctx, db, pgx.RowTo[string], `SELECT DISTINCT `+c.name+`::text COLLATE "C" FROM seckill.stock_evidence
		WHERE `+c.name+` = ANY ($1::text[]::citext[])`, ids)

	byLowerCase := map[string]string{}
	exact := map[string]bool{}
	for _, row := range rows {
		byLowerCase[strings.ToLower(row)] = row
		exact[row] = true
	}

	return func(id string) string {
		if exact[id] {
			return id
		}

		return cmp.Or(byLowerCase[strings.ToLower(id)], id)
	}, err
}

// decimalID splits a number into its whole part and its fraction.
var decimalID = regexp.MustCompile(`^(-?\d+)(\.\d+)?$`)

func (c idColumn) spell(id string) string {
	narrow, isNarrow := narrowTypes[c.typ]

	switch {
	case !isNarrow:
		return id
	case narrow.bits > 0:
		if n, err := strconv.ParseInt(id, 10, narrow.bits); err == nil {
			return strconv.FormatInt(n, 10)
		}
	case c.typ == pgtype.NumericOID:
		if parts := decimalID.FindStringSubmatch(id); parts != nil {
			n, _ := new(big.Rat).SetString(id)
			return n.FloatString(len(strings.TrimPrefix(parts[2], ".")))
		}
	default:
		var uuid pgtype.UUID
		if uuid.Scan(id) == nil {
			return uuid.String()
		}
	}

	return ""
}
