package salereport

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/seckill/reconciler/reservation"
)

// ErrRedis marks a failure of [Reader.ReleasedOf] that is not PostgreSQL's.
var ErrRedis = errors.New("look for released reservations in Redis")

func ofRedis(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w: %w", ErrRedis, err)
}

// ReleasedOf finds the reservations of a user that ended without an order: those in all stored sale reports, and those in
// the given buckets. Neither a marker nor an order leads to them. Beside an error it returns what it could find.
func (r *Reader) ReleasedOf(ctx context.Context, userID string, buckets []reservation.Scope) ([]Purchase, error) {
	rows, err := r.Postgres.SaleReports.ReleasedOfUser(ctx, userID)
	if err != nil {
		return nil, err
	}
	var all []Purchase
	for _, row := range rows {
		all = append(all, storedPurchase(row))
	}
	if r.RedisErr != nil {
		return all, nil //nolint:nilerr // the caller knows that Redis is down, and shows what PostgreSQL has
	}
	versions, err := r.Postgres.SaleReports.Decided(ctx)
	decided := make(map[reservation.VersionID]bool, len(versions))
	for _, v := range versions {
		decided[v] = true
	}
	buckets = slices.DeleteFunc(slices.Clone(buckets), func(s reservation.Scope) bool { return decided[s.VersionID()] })
	for i, stock := range r.Redis.Snapshots(ctx, buckets) {
		if stock.Unreachable() {
			err = cmp.Or(err, ofRedis(stock.Err))
		} else if stock.ReleasedTotal > 0 || stock.Err != nil {
			more, failure := r.releasedIn(ctx, buckets[i], userID, stock.Err != nil, stock.ReleasedTotal)
			all, err = withNew(all, more), cmp.Or(err, failure)
		}
	}
	claimed, failure := r.Postgres.SaleReports.UnorderedClaimsOfUser(ctx, userID, buckets)
	if failure != nil {
		return all, cmp.Or(err, failure)
	}
	more, failure := r.byClaims(ctx, claimed) // last, since a claim knows less than a hash
	return withNew(all, more), cmp.Or(err, failure)
}

// withNew adds the purchases that are not known yet.
func withNew(known, more []Purchase) []Purchase {
	for _, p := range more {
		if !slices.ContainsFunc(known, func(q Purchase) bool { return q.ID == p.ID }) {
			known = append(known, p)
		}
	}
	return known
}

// releasedIn goes by the claims. It reads the bucket's requests only if its counter knows of more releases, or is damaged.
func (r *Reader) releasedIn(ctx context.Context, bucket reservation.Scope, userID string, damaged bool, released int64) ([]Purchase, error) {
	claimed, err := r.Postgres.SaleReports.UnorderedClaims(ctx, bucket.VersionID())
	if err != nil {
		return nil, err
	}
	refs := slices.DeleteFunc(claimed[0], func(ref reservation.Ref) bool { return ref.Scope != bucket })
	own, met, err := r.ofUser(ctx, refs, userID)
	if err == nil && (damaged || met < released) {
		refs = nil
		err = r.Redis.EachResult(ctx, bucket, func(result reservation.RequestResult) {
			if result.Accepted() && result.UserID == userID {
				refs = append(refs, reservation.Ref{Scope: bucket, ID: result.ReservationID})
			}
		})
		more, _, failure := r.ofUser(ctx, refs, userID)
		more = slices.DeleteFunc(more, func(m reservation.Member) bool {
			return slices.ContainsFunc(own, func(known reservation.Member) bool { return known.ID == m.ID })
		})
		own, err = append(own, more...), cmp.Or(ofRedis(err), failure)
	}
	purchases, failure := r.gotNothing(ctx, own)
	return purchases, cmp.Or(err, failure)
}

// ofUser picks the user's reservations, and counts the released ones of all users.
func (r *Reader) ofUser(ctx context.Context, refs []reservation.Ref, userID string) (own []reservation.Member, released int64, _ error) {
	for some := range slices.Chunk(refs, page) {
		for _, reply := range r.Redis.Members(ctx, some) {
			if reply.Err != nil {
				return own, released, ofRedis(reply.Err)
			}
			if reply.Reservation.Status == reservation.StatusReleased {
				released++
			}
			if reply.Reservation.UserID == userID {
				own = append(own, reply.Member)
			}
		}
	}
	return own, released, nil
}
