package returns

import (
	"context"
	"maps"
	"slices"

	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/stores/redisstore"
	"github.com/seckill/reconciler/reservation"
)

// Unsold counts the cancelled orders that still hold a unit, in some versions with so many buckets each. Unlike [Look],
// it does not ask whether they could be returned.
func Unsold(ctx context.Context, redis *redisstore.Store, postgres *pgstore.Store, buckets map[reservation.VersionID]int64) (map[reservation.VersionID]int, error) {
	lines, err := postgres.CancelledLines(ctx, slices.Collect(maps.Keys(buckets)))
	if err != nil {
		return nil, err
	}
	var refs []reservation.Ref
	for id, orders := range lines {
		for _, ofScope := range (&version{VersionID: id, buckets: buckets[id]}).locate(orders) {
			refs = append(refs, ofScope...)
		}
	}
	units := map[reservation.VersionID]int{}
	for page := range slices.Chunk(refs, pageSize) {
		if err := countUnsold(ctx, postgres, redis.Members(ctx, page), units); err != nil {
			return nil, err
		}
	}
	return units, nil
}

func countUnsold(ctx context.Context, postgres *pgstore.Store, read []redisstore.MemberReply, units map[reservation.VersionID]int) error {
	var holders []reservation.Member
	for _, m := range read {
		if m.Err != nil {
			return m.Err
		}
		if !m.Missing && m.Reservation.Status != reservation.StatusReleased {
			holders = append(holders, m.Member)
		}
	}
	records, err := postgres.Records(ctx, idsOf(holders))
	for _, m := range holders { // an order of which only one line is cancelled keeps its unit rightly
		if order := reservation.ClassifyOrders(m.Scope, m.Reservation.UserID, records[m.ID]); order.State == reservation.OrderExists && !order.Active {
			units[m.Scope.VersionID()]++
		}
	}
	return err
}
