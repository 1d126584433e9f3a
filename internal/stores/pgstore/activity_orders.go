package pgstore

import (
	"context"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
)

// activityOrders joins an activity's order lines and claims, by reservation id. PostgreSQL takes several times as long
// for that: it groups the lines on disk, and either looks up each claim or reads those of all past sales.
type activityOrders map[string]*joinedOrder

// joinedOrder is what has been read of one reservation's order for one SKU.
type joinedOrder struct {
	TimedOrder

	unpaid   bool // some active line is known to be
	claimed  bool
	otherSKU *joinedOrder // of the same reservation
}

// orderLine is a row of the evidence view.
type orderLine struct {
	reservationID, skuID string
	version              pgtype.Int8
	active, paid         pgtype.Bool
	createdAt            pgtype.Timestamptz
}

func readActivityOrders(ctx context.Context, tx pgx.Tx, span activitySpan, paidColumn string) (activityOrders, error) {
	rows, err := tx.Query(ctx, `
		SELECT reservation_id, sku_id, activity_version, active, `+paidColumn+`, created_at::timestamptz FROM seckill.order_evidence
		WHERE activity_id = $1 AND sku_id = ANY ($2) AND reservation_id IS NOT NULL
		  AND (activity_version = ANY ($3) OR activity_version IS NULL AND coalesce(created_at >= $4, true))`,
		span.activityID, span.skus, span.versions, span.since.Add(-earliestStamp))
	if err != nil {
		return nil, err
	}
	orders := activityOrders{}
	var l orderLine
	_, err = pgx.ForEachRow(rows, []any{&l.reservationID, &l.skuID, &l.version, &l.active, &l.paid, &l.createdAt}, func() error {
		orders.of(l.reservationID, l.skuID).add(l)
		return nil
	})
	return orders, err
}

// of returns an order, which it adds if it is new.
func (a activityOrders) of(reservationID, skuID string) *joinedOrder {
	first := a[reservationID]
	for o := first; o != nil; o = o.otherSKU {
		if o.SKUID == skuID {
			return o
		}
	}
	o := &joinedOrder{TimedOrder: TimedOrder{SKUID: skuID, Version: -1, Cancelled: true}, otherSKU: first}
	a[reservationID] = o
	return o
}

func (o *joinedOrder) add(l orderLine) {
	if l.version.Valid && (o.Version < 0 || l.version.Int64 < o.Version) {
		o.Version = l.version.Int64
	}
	o.Active = o.Active || l.active.Bool
	o.Cancelled = o.Cancelled && l.active.Valid && !l.active.Bool
	if l.active.Bool && l.paid.Valid {
		o.unpaid = o.unpaid || !l.paid.Bool
		o.Paid = !o.unpaid
	}
	if at := finite(l.createdAt); !at.IsZero() && (o.CreatedAt.IsZero() || at.Before(o.CreatedAt)) {
		o.CreatedAt = at
	}
}

// finite is zero for NULL and for infinity.
func finite(t pgtype.Timestamptz) time.Time {
	if !t.Valid || t.InfinityModifier != pgtype.Finite {
		return time.Time{}
	}
	return moment(&t.Time)
}

const (
	// claimsScannedPerOrder bounds the scan of claims, which also meets those of other activities.
	claimsScannedPerOrder = 2
	claimsPerLookup       = 10_000
)

// addClaims scans the claims that were written since the sale opened, and looks up only those that it has not met.
func (a activityOrders) addClaims(ctx context.Context, tx pgx.Tx, span activitySpan) error {
	err := a.readClaims(ctx, tx, `(
			SELECT reservation_id, activity_id, activity_version, outcome, claimed_at, reason FROM seckill.reservation_claim
			WHERE outcome = 'ORDER' AND claimed_at >= $2 ORDER BY claimed_at LIMIT $3) AS c
		WHERE coalesce(activity_id = $1, true)`, span.activityID, span.opens, claimsScannedPerOrder*len(a))
	if err != nil {
		return err
	}
	var unmet []string
	for id, o := range a {
		if !o.claimed {
			unmet = append(unmet, id)
		}
	}
	for ids := range slices.Chunk(unmet, claimsPerLookup) {
		if err := a.readClaims(ctx, tx, `seckill.reservation_claim WHERE reservation_id = ANY ($1)`, ids); err != nil {
			return err
		}
	}
	return nil
}

func (a activityOrders) readClaims(ctx context.Context, tx pgx.Tx, from string, args ...any) error {
	rows, err := tx.Query(ctx, `SELECT reservation_id, coalesce(activity_version, -1), CASE outcome WHEN 'ORDER' THEN claimed_at END,
		coalesce(reason = '`+reasonBackfilled+`', false) FROM `+from, args...)
	if err != nil {
		return err
	}
	var (
		id         string
		version    int64
		claimedAt  pgtype.Timestamptz
		backfilled bool
	)
	_, err = pgx.ForEachRow(rows, []any{&id, &version, &claimedAt, &backfilled}, func() error {
		for o := a[id]; o != nil; o = o.otherSKU {
			o.claimed, o.ClaimedAt, o.Backfilled = true, finite(claimedAt), backfilled
			if o.Version < 0 {
				o.Version = version
			}
		}
		return nil
	})
	return err
}

func (a activityOrders) each(do func(TimedOrder)) {
	for _, o := range a {
		for ; o != nil; o = o.otherSKU {
			do(o.TimedOrder)
		}
	}
}
