package stockcount

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/seckill/reconciler/reservation"
)

// OwnerOf returns the scope of an order, or nil if that scope is not read. ok is false if the version is
// unknown: see [Counter.FindVersions].
func (k *SKUReading) OwnerOf(o Order) (owner *ScopeReading, ok bool) {
	version, ok := k.versionOf(o.Version)
	if !ok {
		return nil, false
	}
	return k.ByName[k.SKU.Scope(version, reservation.Bucket{ID: k.bucketOf(o, version)})], true
}

// versionOf resolves an order's version; false when it names none and there
// are several.
func (k *SKUReading) versionOf(number int64) (Version, bool) {
	if number < 0 {
		if !k.hasOneVersion() {
			return Version{}, false
		}
		return k.SKU.Versions[0], true
	}
	for _, v := range k.SKU.Versions {
		if v.Number == number {
			return v, true
		}
	}
	return Version{Number: number, Count: 1}, true
}

func (v Version) registered(bucket int64) bool {
	return slices.ContainsFunc(v.Buckets, func(b reservation.Bucket) bool { return b.ID == bucket })
}

// unversioned reports whether only the reservation can tell the order's version.
func (k *SKUReading) unversioned(o Order) bool { return o.Version < 0 && !k.hasOneVersion() }

// beforeVersion is the margin by which a claim must predate a version to rule it out. It far exceeds any clock
// skew.
const beforeVersion = 10 * time.Minute

// begun returns the versions that had started when the order was claimed.
func (k *SKUReading) begun(o Order) []Version {
	begun := slices.DeleteFunc(k.possibleVersions(), func(v Version) bool {
		return !o.ClaimedAt.IsZero() && o.ClaimedAt.Add(beforeVersion).Before(v.StartsAt)
	})
	if len(begun) == 0 { // then the times say nothing
		return k.possibleVersions()
	}
	return begun
}

// shopClockError is how far the time that a shop gives an order may lie before the true one. It covers a column that
// holds only the date, in any time zone.
const shopClockError = 48 * time.Hour

// SkipPastOrders lets a count leave out the orders that name no version and were created before the versions after
// [SKU].Since began. The shop's times prove nothing, so it is only for counts on which no change of stock rests.
func (k *SKUReading) SkipPastOrders() {
	if k.SKU.Since != 0 && len(k.SKU.Versions) > 1 {
		first := slices.MinFunc(k.SKU.Versions[1:], func(a, b Version) int { return a.StartsAt.Compare(b.StartsAt) })
		k.ordersSince = first.StartsAt.Add(-shopClockError)
	}
}

// withPastOrders returns the asks to count again with all orders: a unit that is reserved for nobody may belong to
// one that was skipped.
func withPastOrders(asks []Ask) (again []Ask) {
	for _, a := range asks {
		scopes := Readable(a.Scopes)
		if a.SKU.ordersSince.IsZero() || !slices.ContainsFunc(scopes, func(s *ScopeReading) bool { return s.Counted && s.Lo > 0 }) {
			continue
		}
		for _, s := range scopes {
			s.Counted = false
		}
		a.SKU.ordersSince, again = time.Time{}, append(again, Ask{SKU: a.SKU, Scopes: scopes})
	}
	return again
}

// over reports whether all buckets are past their retention.
func (v Version) over() bool {
	return !slices.ContainsFunc(v.Buckets, func(b reservation.Bucket) bool { return !b.Expired })
}

// versionSearch is an order without a version, and its candidates.
type versionSearch struct {
	*Order
	among     []Version
	ambiguous bool // Redis shows its reservation in several of them
}

// FindVersions fills in missing versions: by the claim's time, then by the hash, then by other traces in
// Redis. Without proof an order keeps none, unless [Counter.chargeToNewestRound] applies.
// A failed read proves nothing and gives a [*redisError].
func (c *Counter) FindVersions(ctx context.Context, k *SKUReading, orders []Order) error {
	if slices.ContainsFunc(orders, func(o Order) bool { return o.Version < 0 }) {
		if err := c.findOtherVersions(ctx, k); err != nil {
			return err
		}
	}
	return c.findVersions(ctx, k, orders)
}

func (c *Counter) findVersions(ctx context.Context, k *SKUReading, orders []Order) error {
	open := k.versionsByTime(orders)
	k.Versionless = k.Versionless || len(open) > 0
	return c.versionsByRedis(ctx, k, open)
}

// versionsByTime sets the versions that the times of the claims tell, and returns the
// orders to ask Redis for.
func (k *SKUReading) versionsByTime(orders []Order) []versionSearch {
	var open []versionSearch
	for i := range orders {
		o := &orders[i]
		if !k.unversioned(*o) {
			continue
		}
		begun := k.begun(*o)
		live := slices.DeleteFunc(slices.Clone(begun), Version.over)
		switch {
		case len(begun) == 1, len(live) == 0: // if all have expired, the choice does not matter
			o.Version = begun[len(begun)-1].Number
		case reservation.ValidateID(o.ReservationID) == nil:
			open = append(open, versionSearch{Order: o, among: live})
		}
	}
	return open
}

// versionsByRedis sets the versions of the orders whose reservations Redis shows. The others may go to the newest round.
func (c *Counter) versionsByRedis(ctx context.Context, k *SKUReading, orders []versionSearch) error {
	open, err := k.prove(ctx, orders, c.hashes)
	if err != nil || len(open) == 0 || c.Members == nil {
		return err
	}

	untraced, err := k.prove(ctx, open, c.traces)
	if err != nil {
		return err
	}

	return c.chargeToNewestRound(ctx, k, untraced)
}

func (c *Counter) hashes(ctx context.Context, queries []MemberQuery) []HeldReply {
	refs := make([]reservation.Ref, len(queries))
	for i, q := range queries {
		refs[i] = q.Ref
	}
	return c.Stocks.Held(ctx, refs)
}

// traces looks for index members, markers and request results.
func (c *Counter) traces(ctx context.Context, queries []MemberQuery) []HeldReply {
	replies := make([]HeldReply, len(queries))
	for i, s := range c.Members.MemberStates(ctx, queries) {
		request, _ := reservation.ParseRequestResult(s.Request)
		replies[i] = HeldReply{There: s.InExpiry || s.InPending || s.Marker == s.ID || request.Accepts(s.ID), Err: s.Err}
	}
	return replies
}

// prove asks the scopes of the versions for the orders' reservations, and sets the
// versions of those that exactly one shows. It returns the others.
func (k *SKUReading) prove(
	ctx context.Context, orders []versionSearch, ask func(context.Context, []MemberQuery) []HeldReply,
) (open []versionSearch, err error) {
	if len(orders) == 0 {
		return nil, nil
	}
	var queries []MemberQuery
	for _, o := range orders {
		for _, v := range o.among {
			queries = append(queries, MemberQuery{reservation.Ref{Scope: k.SKU.Scope(v, reservation.Bucket{ID: k.bucketOf(*o.Order, v)}), ID: o.ReservationID}, o.UserID, o.RequestID})
		}
	}
	replies := ask(ctx, queries)
	for _, o := range orders {
		var failure error
		shown := 0
		for i, v := range o.among {
			switch {
			case replies[i].Err != nil:
				failure = replies[i].Err
			case replies[i].There:
				shown++
				o.Version = v.Number
			}
		}
		replies = replies[len(o.among):]
		if shown == 1 {
			continue
		}
		if o.Version = -1; failure != nil {
			return nil, &redisError{failure}
		}
		o.ambiguous = o.ambiguous || shown > 1
		open = append(open, o)
	}
	return open, nil
}

// bucketOf is the bucket of an order in a version: the one that it names, else by
// the hash rule.
func (k *SKUReading) bucketOf(o Order, v Version) int64 {
	if o.Bucket >= 0 {
		return o.Bucket
	}
	return reservation.BucketOf(k.SKU.ActivityID, k.SKU.SKUID, o.UserID, v.Count)
}

// redisError marks an error as Redis's, where it would otherwise be taken for PostgreSQL's.
type redisError struct{ error }

func (e *redisError) Unwrap() error { return e.error }

// FromRedis marks an error for [SourceOf].
func FromRedis(err error) error { return &redisError{err} }

// SourceOf returns the source that an error came from.
func SourceOf(err error) string {
	if _, ok := errors.AsType[*redisError](err); ok {
		return SourceRedis
	}
	return SourcePostgres
}
