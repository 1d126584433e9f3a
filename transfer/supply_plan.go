package transfer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/seckill/reconciler/reservation"
)

// SupplyRequest asks for stock to be added to a version, or withdrawn from it.
type SupplyRequest struct {
	Key    Key
	Units  int64  // below zero: withdraw
	Bucket *int64 // nil: all buckets that can take part
	ID     string // tells a repetition from a new request
	Actor  string
	Reason string
	// From, if not nil, is a rolled version of the SKU. The added units are those of its cancelled orders.
	From *int64
}

// ErrSupplyRefused means that a supply was not begun. The error around it says why.
var ErrSupplyRefused = errors.New("the stock was not changed")

func refuseSupply(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrSupplyRefused, fmt.Sprintf(format, args...))
}

// ProposeSupply returns the journal rows of a supply, one for each bucket that takes part.
// Added units are divided evenly. Withdrawn ones come from the fullest buckets.
func (p *Planner) ProposeSupply(ctx context.Context, b Books, r SupplyRequest) ([]Transfer, error) {
	if err := r.check(b); err != nil {
		return nil, err
	}
	scopes, err := r.scopes(b)
	if err != nil {
		return nil, err
	}
	var shares []int64
	if r.Units > 0 {
		shares, err = reservation.Allocation(r.Units, int64(len(scopes))), p.refuseAfterEnd(ctx, b, scopes)
	} else {
		shares, err = p.withdrawable(ctx, b, scopes, -r.Units)
	}
	if err != nil {
		return nil, err
	}
	var rows []Transfer
	for i, units := range shares {
		if units > 0 {
			rows = append(rows, r.row(scopes[i].Bucket, units))
		}
	}
	slices.SortFunc(rows, func(x, y Transfer) int { return cmp.Compare(x.Scope().Bucket, y.Scope().Bucket) })
	return rows, nil
}

func (r SupplyRequest) check(b Books) error {
	if err := b.Check(); err != nil {
		return err
	}
	switch v := b.Version; {
	case r.Units == 0 || r.Units <= -reservation.MaxNumber || r.Units >= reservation.MaxNumber-v.Total():
		return refuseSupply("give at least 1 unit, and keep the total below 2^53")
	case r.From != nil && r.Units < 0:
		return refuseSupply("units of a rolled version can only be added")
	case b.Difference() != 0:
		return refuseSupply("the buckets have %d units and should have %d: run `reconciler reconcile` first", b.Initial(), b.Initial()-b.Difference())
	}
	return nil
}

// scopes returns the buckets that take part, the emptiest first.
func (r SupplyRequest) scopes(b Books) ([]reservation.Scope, error) {
	var scopes []reservation.Scope
	obstacle := fmt.Sprintf("the version has only the buckets 0 to %d", b.Version.Count-1)
	for _, bucket := range b.Version.Buckets {
		_, rows := b.bucket(bucket.ID)
		switch state := b.Buckets[bucket.ID].State; {
		case r.Bucket != nil && *r.Bucket != bucket.ID:
		case bucket.Held:
			obstacle = fmt.Sprintf("a person holds bucket %d: see `reconciler scope list`", bucket.ID)
		case !takesPart(bucket.State, false):
			obstacle = fmt.Sprintf("bucket %d is %s, and must be ACTIVE or PAUSED", bucket.ID, bucket.State)
		case !takesPart(state, false):
			obstacle = fmt.Sprintf("bucket %d is %s in Redis, and must be ACTIVE or PAUSED", bucket.ID, state)
		case rows >= MostPerBucket:
			obstacle = fmt.Sprintf("bucket %d has reached the limit of %d transfers and supplies: `reconciler scope roll` starts anew", bucket.ID, MostPerBucket)
		default:
			scopes = append(scopes, r.Key.Scope(bucket.ID))
		}
	}
	if len(scopes) == 0 {
		return nil, refuseSupply("%s", obstacle)
	}
	slices.SortStableFunc(scopes, func(x, y reservation.Scope) int {
		return cmp.Compare(b.Buckets[x.Bucket].Available, b.Buckets[y.Bucket].Available)
	})
	return scopes, nil
}

// refuseAfterEnd lets units be added to a sale that has ended only if orders lack them.
func (p *Planner) refuseAfterEnd(ctx context.Context, b Books, scopes []reservation.Scope) error {
	if b.Buckets[scopes[0].Bucket].TimeMS < b.Version.EndsAt.UnixMilli() {
		return nil
	}
	for _, d := range p.Drift.Deviations(ctx, scopes) {
		if d.Err != nil || d.Units < 0 {
			return d.Err
		}
	}
	return refuseSupply("the sale has ended, so nobody could buy the units: `reconciler scope roll --reopen` continues it")
}

// withdrawable divides a withdrawal among the scopes, sparing units that their orders may need.
func (p *Planner) withdrawable(ctx context.Context, b Books, scopes []reservation.Scope, units int64) ([]int64, error) {
	spare := make([]int64, len(scopes))
	var allAvailable, allSpare int64
	for i, d := range p.Drift.Deviations(ctx, scopes) {
		if d.Err != nil {
			return nil, fmt.Errorf("%w: cannot tell whether the orders of %s need its units: %w", ErrUnreadable, scopes[i], d.Err)
		}
		available := b.Buckets[scopes[i].Bucket].Available
		if d.Units >= 0 {
			spare[i] = d.spare(available, available)
		}
		allAvailable, allSpare = allAvailable+available, allSpare+spare[i]
	}
	switch {
	case units > allAvailable:
		return nil, refuseSupply("only %d units are available, not %d", allAvailable, units)
	case units > allSpare:
		return nil, refuseSupply("only %d units can be spared, because orders whose reservations are lost may need the others: run `reconciler reconcile --repair` first", allSpare)
	}
	return takeFromFullest(spare, allSpare-units), nil
}

// takeFromFullest returns what to take from each stock, so that keep units remain and are
// spread as evenly as possible.
func takeFromFullest(stocks []int64, keep int64) []int64 {
	order := make([]int, len(stocks))
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(x, y int) int { return cmp.Compare(stocks[x], stocks[y]) })
	taken := make([]int64, len(stocks))
	for done, i := range order {
		kept := min(stocks[i], keep/int64(len(order)-done))
		taken[i], keep = stocks[i]-kept, keep-kept
	}
	return taken
}

// row is the request's row for one bucket. An addition is booked from the start.
func (r SupplyRequest) row(bucket, units int64) Transfer {
	t := Request{Key: r.Key, Donor: bucket, Receiver: Shop, Amount: units, Reason: r.Reason, Actor: r.Actor}.transfer()
	t.RequestID = r.ID
	if r.From != nil {
		t.Kind = Carried
	}
	if r.Units > 0 {
		t.Donor, t.Receiver, t.Booked, t.State = Shop, bucket, units, Out
	}
	return t
}

// ProposeInRedis returns the rows of a supply that leaves the shop's total alone. They are booked from the start, so
// a withdrawal takes what is available, and the rest as it comes free. coming is how many units may still come free
// in each bucket.
func ProposeInRedis(b Books, r SupplyRequest, kind SupplyKind, coming map[int64]int64) ([]Transfer, error) {
	if err := r.check(b); err != nil {
		return nil, err
	}
	scopes, err := r.scopes(b)
	if err != nil {
		return nil, err
	}
	shares := reservation.Allocation(max(r.Units, 0), int64(len(scopes)))
	if r.Units < 0 {
		if shares, err = owedShares(b, scopes, -r.Units, coming); err != nil {
			return nil, err
		}
	}
	var rows []Transfer
	for i, units := range shares {
		if units > 0 {
			t := r.row(scopes[i].Bucket, units)
			t.Kind, t.Booked, t.State = kind, units, Out
			rows = append(rows, t)
		}
	}
	return rows, nil
}

// owedShares divides units among the scopes: first those that are available, then those that may come free. Units
// that earlier withdrawals wait for are left to them.
func owedShares(b Books, scopes []reservation.Scope, units int64, coming map[int64]int64) ([]int64, error) {
	owed := map[int64]int64{}
	for _, p := range b.Pairs() {
		owed[p.Transfer.Scope().Bucket] += max(-p.InTransit(), 0)
	}
	shares := make([]int64, len(scopes))
	for _, alsoComing := range []bool{false, true} {
		spare := make([]int64, len(scopes))
		var all int64
		for i, s := range scopes {
			has := b.Buckets[s.Bucket].Available
			if alsoComing {
				has += coming[s.Bucket]
			}
			spare[i] = max(has-owed[s.Bucket]-shares[i], 0)
			all += spare[i]
		}
		for i, taken := range takeFromFullest(spare, max(all-units, 0)) {
			shares[i], units = shares[i]+taken, units-taken
		}
	}
	if units > 0 {
		return nil, refuseSupply("%d of the units are not in a bucket that is on sale and not held: see `reconciler scope list`, and `reconciler reconcile`", units)
	}
	return shares, nil
}
