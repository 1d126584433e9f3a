package salereport

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/report/figures"
	"github.com/seckill/reconciler/internal/telemetry"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

// ReleasedList lists the buyers who were told "queued" and got no order. Its JSON form is a stable contract
// (docs/account.schema.json).
type ReleasedList struct {
	Schema     int       `json:"schema"`
	ActivityID string    `json:"activity_id"`
	MadeAt     time.Time `json:"made_at"`
	// RealIDs is false if each user id is replaced by its keyed hash.
	RealIDs bool                          `json:"real_user_ids"`
	Buyers  []pgstore.ReleasedReservation `json:"buyers"`
	Unread  []Unread                      `json:"unread"`
	// Unknown says what no record tells any more. Unlike with Unread, a second try would not help.
	Unknown []texts.Text `json:"unknown,omitempty"`
}

// Unnamed counts the buyers whom no record names.
func (l *ReleasedList) Unnamed() (n int) {
	for _, b := range l.Buyers {
		if b.UserID == "" {
			n++
		}
	}
	return n
}

// Export says who takes a list of buyers away, and why.
type Export struct {
	Actor, Reason string
	Hasher        telemetry.UserHasher
}

// notRecorded is why the list of a forgotten version may lack buyers. The catalogue translates it.
const notRecorded = "its account was never stored, so only the refusals and releases that still have a claim are listed, without their users"

// listDeleted keeps an empty list from saying that every buyer got an order. The catalogue translates it.
const listDeleted = "its list of buyers who got no order was deleted, as by purge.buyers_after; the account still counts them"

// Released lists the buyers of a sale who got nothing. It has their real ids only if the login has the role
// seckill_operator, and then only once the audit trail has the export. Errors are those of [Reader.Read].
func (r *Reader) Released(ctx context.Context, q Query, by Export) (*ReleasedList, error) {
	list := &ReleasedList{Schema: 1, ActivityID: q.ActivityID, MadeAt: time.Now().UTC(), Buyers: []pgstore.ReleasedReservation{}, Unread: []Unread{}}
	var buckets []pgstore.RegisteredScope
	err := r.eachSKU(ctx, q, func(s *skuReading) error {
		buckets = append(buckets, s.stock.Scopes...)
		for _, v := range s.versions {
			rows, err := s.released(ctx, v)
			if err != nil {
				return err
			}
			list.Buyers, list.Unread = append(list.Buyers, rows...), append(append(list.Unread, v.unread...), v.counted.Unread...)
			if v.source == OrdersOnly {
				list.Unread = append(list.Unread, Unread{reconcile.SourcePostgres, v.String(), notRecorded})
			} else if b := v.counted.Buyers; len(rows) == 0 && len(b.RefusedBy)+len(b.ReleasedBy) > 0 {
				list.Unread = append(list.Unread, Unread{reconcile.SourcePostgres, v.String(), listDeleted})
			}
		}
		return nil
	})
	if err == nil {
		list.Unknown, err = r.unknownIn(ctx, buckets)
	}
	if err == nil {
		list.RealIDs, err = r.Postgres.IsOperator(ctx)
	}
	if err == nil && list.RealIDs {
		err = r.Postgres.Audit(ctx, pgstore.AuditEntry{
			Actor: by.Actor, Action: "buyers_exported", Subject: q.subject(), Reason: by.Reason, Detail: map[string]any{"sku_id": q.SKUID, "buyers": len(list.Buyers)},
		})
	}
	if err != nil {
		return nil, err
	}
	for i, b := range list.Buyers {
		if !list.RealIDs && b.UserID != "" {
			list.Buyers[i].UserID = by.Hasher.Hash(b.UserID)
		}
	}
	return list, nil
}

// released lists a version's reservations that ended without an order, by their id.
func (s *skuReading) released(ctx context.Context, v *version) (rows []pgstore.ReleasedReservation, err error) {
	purchases := v.gotNothing
	switch v.source {
	case Stored:
		var stored [][]pgstore.ReleasedReservation
		stored, err = s.Postgres.SaleReports.ReleasedOfVersions(ctx, v.VersionID)
		purchases, rows = nil, slices.Concat(stored...)
	case OrdersOnly:
		purchases, err = s.releasedByClaims(ctx, v.VersionID)
	default:
	}
	for _, p := range purchases {
		rows = append(rows, pgstore.ReleasedReservation{
			ActivityID: v.ActivityID, SKUID: v.SKUID, Version: v.Version, Bucket: p.Scope.Bucket, ReservationID: p.ID, UserID: p.UserID,
			Outcome: string(p.Outcome), Reason: p.Reason, ReservedAt: orNull(p.ReservedAt), DecidedAt: orNull(p.DecidedAt),
		})
	}
	for i, row := range rows {
		rows[i].Outcome = string(storedOutcome(row))
		rows[i].HasOrder = row.HasOrder || row.UserID != "" && s.served[row.UserID]
		rows[i].ReservedAt, rows[i].DecidedAt = orNull(orZero(row.ReservedAt)), orNull(orZero(row.DecidedAt)) // in UTC
	}
	slices.SortFunc(rows, func(a, b pgstore.ReleasedReservation) int { return cmp.Compare(a.ReservationID, b.ReservationID) })
	return rows, err
}

func (r *Reader) releasedByClaims(ctx context.Context, versions ...reservation.VersionID) ([]Purchase, error) {
	refs, err := r.Postgres.SaleReports.UnorderedClaims(ctx, versions...)
	if err != nil {
		return nil, err
	}
	return r.byClaims(ctx, slices.Concat(refs...))
}

// countClaimedReasons counts why the buyers of lost versions got nothing, as far as claims tell. The totals stay unknown.
func (r *Reader) countClaimedReasons(ctx context.Context, lost []*version) error {
	if len(lost) == 0 {
		return nil
	}

	buyers := map[reservation.VersionID]*figures.Buyers{}
	for _, v := range lost {
		buyers[v.VersionID] = &v.counted.Buyers
	}

	purchases, err := r.releasedByClaims(ctx, idsOf(lost)...)
	for _, p := range purchases {
		if b := buyers[p.Scope.VersionID()]; p.Outcome == Refused {
			b.RefusedBy = withOneMore(b.RefusedBy, p.Reason)
		} else {
			b.ReleasedBy = withOneMore(b.ReleasedBy, p.Reason)
		}
	}

	return err
}

// byClaims is [Reader.gotNothing] for reservations that Redis no longer holds.
func (r *Reader) byClaims(ctx context.Context, refs []reservation.Ref) (all []Purchase, _ error) {
	for some := range slices.Chunk(refs, page) {
		members := make([]reservation.Member, len(some))
		for i, ref := range some {
			members[i] = reservation.Member{Scope: ref.Scope, ID: ref.ID, Missing: true}
		}
		purchases, err := r.gotNothing(ctx, members)
		if err != nil {
			return nil, err
		}
		all = append(all, purchases...)
	}
	return all, nil
}

// gotNothing picks the reservations that ended without an order.
func (r *Reader) gotNothing(ctx context.Context, members []reservation.Member) (purchases []Purchase, _ error) {
	ids := make([]string, len(members))
	for i, m := range members {
		ids[i] = m.ID
	}
	records, err := r.Postgres.Records(ctx, ids)
	if err != nil {
		return nil, err
	}
	for _, m := range members {
		if p := PurchaseOf(m, records[m.ID]); p.GotNothing() {
			purchases = append(purchases, p)
		}
	}
	return purchases, nil
}

func orNull(at time.Time) *time.Time {
	if at.IsZero() {
		return nil
	}
	return new(at.UTC())
}

func orZero(at *time.Time) time.Time {
	if at == nil {
		return time.Time{}
	}
	return at.UTC()
}
