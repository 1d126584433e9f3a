package ordertable

import (
	"context"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"
)

// findPlaceholder looks for what ordinary orders have instead of a reservation id, such as '0'. A fence that did not
// know it would refuse all of them but the first.
func (f *finder) findPlaceholder(ctx context.Context, m *Mapping) error {
	id, source := m.Fields[ReservationID], f.source(m.Table)
	if source == "" || !id.IsText() {
		return nil
	}
	var length int
	for known := range m.rows[m.Table] {
		length = len(known)
	}
	// A value that is as long as a real id may be one with a duplicate order, so it has to be more frequent.
	sql := fmt.Sprintf(`SELECT %[1]s FROM %[2]s AS t WHERE %[1]s <> '' GROUP BY 1
		HAVING count(*) > CASE WHEN length(%[1]s) = $1 THEN 20 ELSE 1 END ORDER BY count(*) DESC, 1 LIMIT 5`, id.In("t"), source)
	err := f.db.Read(ctx, "look for a value that stands for no reservation", func(tx pgx.Tx) error {
		rows, err := tx.Query(ctx, sql, length)
		if err == nil {
			m.Placeholders, err = pgx.CollectRows(rows, pgx.RowTo[string])
		}
		return err
	})
	m.Placeholders = slices.DeleteFunc(m.Placeholders, func(value string) bool {
		_, sampled := f.sample[value]
		return sampled || !plainValue.MatchString(value)
	})
	return err
}
