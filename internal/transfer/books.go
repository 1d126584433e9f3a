package transfer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/seckill/reconciler/reservation"
)

// Books are a version's stocks and markers. Each bucket is read at its own instant. That is enough
// for the sums, because a script changes a bucket's stock and marker together.
type Books struct {
	Version Version
	Buckets map[int64]Reading

	problem error // the journal could not be read, or kept changing
}

// Queries ask for every bucket of the version, with the markers of its side of
// every transfer in the journal.
func (v Version) Queries() []Query {
	queries := make([]Query, len(v.Buckets))
	for i, b := range v.Buckets {
		queries[i].Scope = v.Key.Scope(b.ID)
		for _, t := range v.Transfers {
			if t.Donor == b.ID || t.Receiver == b.ID {
				queries[i].Transfers = append(queries[i].Transfers, t.ID)
			}
		}
	}
	return queries
}

// Keep turns the replies to [Version.Queries] into books.
func (v Version) Keep(readings []Reading) Books {
	b := Books{Version: v, Buckets: make(map[int64]Reading, len(v.Buckets))}
	for i, r := range readings {
		b.Buckets[v.Buckets[i].ID] = r
	}
	for _, bucket := range v.Buckets {
		if r := b.Buckets[bucket.ID]; !bucket.NeedsKeys() && r.Err == nil && r.WrongData == "" && !r.complete() {
			b.giveUp(bucket.ID)
		}
	}
	return b
}

// giveUp fills in a lost bucket from registry and journal, so that the sums of the others can
// still be checked. For a finished transfer, its marker is assumed to equal the other side's.
func (b Books) giveUp(bucket int64) {
	r := b.Buckets[bucket]
	r.State, r.Markers = StateGivenUp, map[string]Marker{}
	for _, t := range b.Version.Transfers {
		switch {
		case t.Open():
		case t.Donor == bucket:
			r.Markers[t.ID] = Marker{Leg: LegOut, Amount: b.side(t, t.Receiver).Markers[t.ID].Amount}
		case t.Receiver == bucket:
			r.Markers[t.ID] = Marker{Leg: LegIn, Amount: b.side(t, t.Donor).Markers[t.ID].Amount}
		}
	}
	b.Buckets[bucket] = r
	r.Initial = b.Expected(bucket)
	r.Available, r.Reserved = 0, r.Initial
	b.Buckets[bucket] = r
}

// ErrUnreadable means that part of a version could not be read, so nothing is concluded.
var ErrUnreadable = errors.New("not every bucket of the version could be read")

// ErrContradictory means that a bucket holds a marker that no script would have written.
var ErrContradictory = errors.New("a transfer's marker contradicts its journal row")

// ErrMoving means that the journal changed during every attempt to read a version.
var ErrMoving = errors.New("transfers were journalled while their version was read")

// Reader reads versions with the markers of their transfers.
type Reader struct {
	Journal Journal
	Stocks  Stocks
}

const maxRereads = 3

// Books reads stocks and markers of the versions. A transfer that began after they were listed
// shows in the stocks but not in the markers. So a version whose sums do not hold is listed and
// read again. Rows are committed before units move, so a difference that remains is real.
func (r Reader) Books(ctx context.Context, versions []Version) []Books {
	all := r.read(ctx, versions)
	for i, b := range all {
		if b.Check() == nil && b.Difference() != 0 {
			all[i] = r.reread(ctx, b)
		}
	}
	return all
}

// read makes the books of the versions, all in one batch.
func (r Reader) read(ctx context.Context, versions []Version) []Books {
	var queries []Query
	for _, v := range versions {
		queries = append(queries, v.Queries()...)
	}
	replies := r.Stocks.ReadTransfers(ctx, queries)
	all := make([]Books, len(versions))
	for i, v := range versions {
		all[i], replies = v.Keep(replies[:len(v.Buckets)]), replies[len(v.Buckets):]
	}
	return all
}

// reread reads a version again until its sums hold or its journal has stopped changing.
func (r Reader) reread(ctx context.Context, b Books) Books {
	sameID := func(x, y Transfer) bool { return x.ID == y.ID }
	for range maxRereads {
		now, err := r.Journal.Versions(ctx, FilterOf(b.Version.Key))
		if err != nil {
			b.problem = fmt.Errorf("%w: %w", ErrUnreadable, err)
			return b
		}
		if len(now) != 1 || slices.EqualFunc(now[0].Transfers, b.Version.Transfers, sameID) {
			return b
		}
		if b = r.read(ctx, now)[0]; b.Check() != nil || b.Difference() == 0 {
			return b
		}
	}
	b.problem = ErrMoving
	return b
}

// Check returns why the books cannot be used: [ErrUnreadable], [ErrMoving] or, where no retry
// helps, [ErrContradictory].
func (b Books) Check() error {
	if b.problem != nil {
		return b.problem
	}
	if int64(len(b.Version.Buckets)) != b.Version.Count {
		return fmt.Errorf("%w: %d of its %d buckets are registered", ErrUnreadable, len(b.Version.Buckets), b.Version.Count)
	}
	for _, bucket := range b.Version.Buckets {
		scope, r := b.Version.Key.Scope(bucket.ID), b.Buckets[bucket.ID]
		switch {
		case r.WrongData != "":
			return fmt.Errorf("%w: %s: %s", ErrContradictory, scope, r.WrongData)
		case r.Err != nil:
			return fmt.Errorf("%w: %s: %w", ErrUnreadable, scope, r.Err)
		case !r.complete():
			return fmt.Errorf("%w: %s has no complete meta and stock", ErrUnreadable, scope)
		}
	}
	for _, p := range b.Pairs() {
		out, in := p.Out(), p.In()
		switch {
		case out.Leg == LegIn || in.Leg == LegOut:
			return fmt.Errorf("%w: %s has the markers of the wrong legs", ErrContradictory, p.Transfer.ID)
		case max(out.Amount, in.Amount) > p.Transfer.Amount:
			return fmt.Errorf("%w: %s is for %d units, but %d are out and %d in", ErrContradictory, p.Transfer.ID, p.Transfer.Amount, out.Amount, in.Amount)
		}
	}
	return nil
}

// over reports whether the version's retention has passed by the clock of one of its
// nodes: its keys are gone by design.
func (b Books) over() bool {
	for _, r := range b.Buckets {
		if r.TimeMS >= b.Version.RetentionUntil.UnixMilli() {
			return true
		}
	}
	return false
}

// Closed reports whether the registry has every bucket as closed. The stock of such a version is never recounted, so
// transfers do not wait for that: a wrong sum is then the finding allocation_mismatch, which an operator can accept.
func (b Books) Closed() bool {
	return !slices.ContainsFunc(b.Version.Buckets, func(bucket reservation.Bucket) bool { return bucket.State != reservation.ScopeClosed })
}

// Pairs are the transfers with their markers, the oldest first.
func (b Books) Pairs() []Pair {
	held := map[int64]bool{}
	for _, bucket := range b.Version.Buckets {
		held[bucket.ID] = bucket.Held
	}
	pairs := make([]Pair, len(b.Version.Transfers))
	for i, t := range b.Version.Transfers {
		pairs[i] = Pair{t, b.side(t, t.Donor), b.side(t, t.Receiver), held[t.Donor] || held[t.Receiver]}
	}
	return pairs
}

// InTransit is Σ (out − in), from the markers.
func (b Books) InTransit() int64 {
	var sum int64
	for _, p := range b.Pairs() {
		sum += p.InTransit()
	}
	return sum
}

// Initial is Σ initial over the buckets, with the units that they have withheld.
func (b Books) Initial() int64 {
	sum := b.Taken()
	for _, r := range b.Buckets {
		sum += r.Initial
	}
	return sum
}

// Difference is Σ initial + in transit − the version's total: zero while only the
// scripts have changed the buckets' initial stocks.
func (b Books) Difference() int64 { return b.Initial() + b.InTransit() - b.Version.Total() }

// Expected is the initial stock that a bucket should have: what was registered,
// and what transfers brought and took by its own markers, less the units that it has withheld.
func (b Books) Expected(bucket int64) int64 {
	registered, _ := b.bucket(bucket)
	initial := registered.Initial - b.Buckets[bucket].Withheld
	for _, t := range b.Version.Transfers {
		amount := b.Buckets[bucket].Markers[t.ID].Amount
		switch bucket {
		case t.Donor:
			initial -= amount
		case t.Receiver:
			initial += amount
		}
	}
	return initial
}

// Idle is how long a pair has been unchanged, by the clocks of its nodes and of PostgreSQL.
func (b Books) Idle(p Pair) time.Duration {
	idle := b.Version.ReadAt.Sub(p.Transfer.UpdatedAt)
	for _, side := range []struct {
		reading Reading
		marker  Marker
	}{{p.Donor, p.Out()}, {p.Receiver, p.In()}} {
		if side.marker.Leg != "" {
			idle = min(idle, time.Duration(side.reading.TimeMS-side.marker.UpdatedAtMS)*time.Millisecond)
		}
	}
	return idle
}

// Unequal are the pairs whose legs do not match.
func (b Books) Unequal() []Pair {
	return slices.DeleteFunc(b.Pairs(), func(p Pair) bool { return p.InTransit() == 0 })
}

// settled reports whether every pair is equal and none is still to be begun.
func (b Books) settled() bool {
	return !slices.ContainsFunc(b.Pairs(), Pair.Unfinished)
}

// first is the scope under which tasks about the whole version are filed.
func (v Version) first() reservation.Scope {
	if len(v.Buckets) == 0 {
		return v.Key.Scope(0)
	}
	return v.Key.Scope(v.Buckets[0].ID)
}
