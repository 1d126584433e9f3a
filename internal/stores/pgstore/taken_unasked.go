package pgstore

import (
	"context"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/reservation"
)

// TakenUnasked returns how many units the daemon keeps off sale because the shop lacks them, although no operator has agreed
// to sell fewer. It omits the versions that have none. An older release may have put units back without lowering the column.
func (s *Store) TakenUnasked(ctx context.Context, versions []reservation.VersionID) (map[reservation.VersionID]int64, error) {
	const action = "read the units that the daemon has taken off sale"

	rows, err := s.pool.Query(ctx, `
		SELECT v.place, least(a.taken_unasked, t.withheld + t.followed)
		FROM `+versionsInOrder+` JOIN seckill.scope_allocation AS a USING (activity_id, sku_id, activity_version)
		CROSS JOIN LATERAL (`+takenOut+`) AS t WHERE a.taken_unasked > 0`, versionColumns(versions)...)
	if err != nil {
		return nil, failed(action, err)
	}

	taken := map[reservation.VersionID]int64{}
	var place, units int64
	_, err = pgx.ForEachRow(rows, []any{&place, &units}, func() error {
		taken[versions[place-1]] = units
		return nil
	})

	return taken, failed(action, err)
}

// ConfirmTakenUnits records that an operator has agreed to the units that are off sale now.
func (s *Store) ConfirmTakenUnits(ctx context.Context, v reservation.VersionID) error {
	return s.write(ctx, "confirm the units that are off sale", func(tx pgx.Tx) error {
		_, err := tx.Exec(ctx, `UPDATE seckill.scope_allocation SET taken_unasked = 0 WHERE taken_unasked > 0 AND `+ofVersion, versionArgs(v)...)
		return err
	})
}
