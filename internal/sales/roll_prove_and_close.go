package sales

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/rules/ledger"
	"github.com/seckill/reconciler/internal/stock/allocator"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reconcile/stockcount"
	"github.com/seckill/reconciler/reservation"
)

const (
	// pollInterval is the pause between two polls of the undecided reservations.
	pollInterval = 500 * time.Millisecond
	// maxProofs is how often one roll proves versions whose numbers keep changing.
	maxProofs = 5
)

// closing is the part of a roll that ends the old versions.
type closing struct {
	*Manager
	roll          Roll
	actor, reason string
	pausesBefore  map[reservation.Scope]pgstore.Pauses
}

// bucketNumbers are what the proof of a bucket rests on.
type bucketNumbers struct{ initial, available, reserved, released, undecided, withheld int64 }

// numbers are those of the old versions' buckets that Redis has.
type numbers map[reservation.Scope]bucketNumbers

func (n numbers) available(v ending) (units int64) {
	for _, b := range v.buckets {
		units += n[b.Scope].available
	}
	return units
}

func (n numbers) withheld(v ending) (units int64) {
	for _, b := range v.buckets {
		units += n[b.Scope].withheld
	}
	return units
}

func (n numbers) lacks(s reservation.Scope) bool {
	_, there := n[s]
	return !there
}

func (n numbers) undecided() (members int64) {
	for _, bucket := range n {
		members += bucket.undecided
	}
	return members
}

// remainder is what an old version is proved to have left. It is zero if its units have moved, or all its buckets are lost.
type remainder struct {
	ledger.Sale

	available int64 // in Redis
	unheld    int64 // see [unheld]
	owed      int64 // units that withdrawals, transfers and the level still wait for; below zero, Redis has taken too many
}

// nextQuota caps the available units by the journal, since Redis may have accepted damage.
func (r remainder) nextQuota() int64 { return r.NextQuota(min(r.available, r.unheld), r.owed) }

func (v ending) sells() bool { return slices.ContainsFunc(v.buckets, inState(reservation.ScopeActive)) }

func scopesOf(versions []ending) (scopes []reservation.Scope) {
	for _, v := range versions {
		scopes = append(scopes, pgstore.ScopesOf(v.buckets)...)
	}
	return scopes
}

func idsOfEndings(versions []ending) []reservation.VersionID { return versionIDs(scopesOf(versions)) }

// closeAll closes the versions, with the lost buckets that were abandoned.
func (c closing) closeAll(ctx context.Context, versions []ending) error {
	if err := c.refuseNewPause(ctx, versions); err != nil {
		return err
	}

	// It is too early for next_version: the roll may still be called off, and gateways would then look for a lost version.
	if err := c.redis.SetRolling(ctx, scopesOf(versions), true); err != nil {
		return err
	}

	if _, err := c.closeScopes(ctx, scopesOf(versions), c.actor, c.reason); err != nil {
		return fmt.Errorf("close the old version: %w", err)
	}
	return nil
}

// proveAndClose pauses the versions, waits until all is decided, proves their numbers,
// and only then closes them. A paused version can be recounted and resumed, a closed one
// cannot. It returns what each has left, by numbers that were the same before the proof and after the close.
func (c closing) proveAndClose(ctx context.Context, versions []ending) ([]remainder, error) {
	pause, err := c.newLockout(ctx, versions)
	if err != nil {
		return nil, err
	}
	for range maxProofs {
		before, err := pause.awaitDecided(ctx)
		if err != nil {
			return nil, err
		}
		left, failure := c.prove(ctx, versions, before)
		after, err := c.stop(ctx, versions)
		switch {
		case err != nil:
			return nil, err
		case !maps.Equal(before, after):
			continue
		case failure != nil:
			return nil, fmt.Errorf("%w. Put it right first", failure)
		}
		if err := c.closeAll(ctx, versions); err != nil {
			return nil, err
		}
		if after, err = c.stop(ctx, versions); err != nil || maps.Equal(before, after) {
			return left, err
		}
	}
	return nil, fmt.Errorf("%w: its stock changed during each of %d reconciliations; let the daemon finish its repairs and transfers", ErrUndecided, maxProofs)
}

// stop makes sure that the versions sell nothing, and then reads their numbers. Every step calls
// it, because a failover may undo a pause or a close.
func (c closing) stop(ctx context.Context, versions []ending) (numbers, error) {
	present, _, err := c.presentBuckets(ctx, c.roll, versions)
	if err != nil {
		return nil, err
	}
	scopes := slices.Concat(present...)
	if err := c.stopBuckets(ctx, versions, scopes); err != nil {
		return nil, err
	}
	all := numbers{}
	for i, s := range c.redis.Snapshots(ctx, scopes) {
		if s.Err != nil {
			return nil, s.Err
		}
		all[scopes[i]] = bucketNumbers{s.Initial, s.Available, s.Reserved, s.ReleasedTotal, s.Pending + s.Expiry, s.Withheld}
	}
	return all, nil
}

// stopBuckets pauses the buckets that sell, and closes those that only one side has as closed.
func (c closing) stopBuckets(ctx context.Context, versions []ending, scopes []reservation.Scope) error {
	// Read Redis first. A resume calls off the roll in the registry before it changes Redis.
	snapshots := c.redis.Snapshots(ctx, scopes)
	buckets, err := c.registered(ctx, idsOfEndings(versions)...)
	if err != nil {
		return err
	}
	registered := map[reservation.Scope]lua.State{}
	for _, b := range buckets {
		if b.Successor == 0 {
			return fmt.Errorf("SKU %s: %w", b.Scope.SKUID, pgstore.ErrRollCalledOff)
		}
		registered[b.Scope] = lua.State(b.State)
	}
	var toPause, toClose, pausedByShop []reservation.Scope
	for i, s := range snapshots {
		switch target, due := stoppedState(s.State, registered[scopes[i]]); {
		case s.Err != nil:
			return s.Err
		case !due:
		case target == lua.StateClosed:
			toClose = append(toClose, scopes[i])
		case s.State == lua.StatePaused && !onlyOfRolls(c.pausesBefore[scopes[i]]):
			pausedByShop = append(pausedByShop, scopes[i])
		default:
			toPause = append(toPause, scopes[i])
		}
	}
	err = errors.Join(
		c.change(ctx, pausedByShop, lua.StatePaused, pgstore.PauseUnknown, c.actor, "found paused in Redis"),
		c.Change(ctx, toClose, lua.StateClosed, c.actor, c.reason),
		c.pause(ctx, toPause))
	if err != nil {
		return fmt.Errorf("stop the old version: %w", err)
	}
	return nil
}

// stoppedState returns the state in which a bucket waits for the proof, and whether Redis or the
// registry is not in it yet.
func stoppedState(inRedis, registered lua.State) (target lua.State, due bool) {
	switch {
	case inRedis == lua.StateClosed, registered == lua.StateClosed:
		target = lua.StateClosed
	case inRedis == lua.StatePrepared: // it sells nothing, and cannot be paused
		return inRedis, false
	default:
		target = lua.StatePaused
	}
	return target, inRedis != target || registered != target
}

// prove checks every version before any is closed. A version whose units have moved was proved
// before. It cannot be recounted any more, so later drift must not keep its successor closed.
func (c closing) prove(ctx context.Context, versions []ending, present numbers) ([]remainder, error) {
	books, err := c.readBooks(ctx, idsOfEndings(versions)...)
	if err != nil {
		return nil, c.roll.unprovedActivity(err)
	}
	left := make([]remainder, len(versions))
	err = c.eachSKU(versions, func(i int, v ending) (err error) {
		if !v.moved {
			left[i].owed, err = c.proveMoves(ctx, books[v.last.VersionID], present)
		}
		return unproved(v.last.VersionID, err)
	})
	if err != nil {
		return nil, err
	}
	scopes := make([][]reservation.Scope, len(versions))
	for i, v := range versions {
		if v.moved {
			continue
		}
		scopes[i] = slices.DeleteFunc(pgstore.ScopesOf(v.buckets), present.lacks)
		if lost := len(v.buckets) - len(scopes[i]); lost > 0 {
			c.roll.notef("SKU %s: Redis has lost %d of %d buckets of version %d; their units are not moved", v.last.SKUID, lost, len(v.buckets), v.last.Version)
		}
	}
	if err := c.proveConsistent(ctx, c.roll, versions, scopes, false); err != nil {
		return nil, err
	}
	offers, err := c.countOffers(ctx, c.roll, versionIDs(slices.Concat(scopes...)))
	if err != nil {
		return nil, err
	}

	for i, v := range versions {
		offer, counted := offers[v.last.VersionID]
		if !counted {
			continue
		}

		left[i].Sale = offer.Sale
		left[i].available = present.available(v)
		left[i].owed += offer.Level - present.withheld(v)
		if left[i].unheld, err = unheld(offer, scopes[i]); err != nil {
			return nil, unproved(v.last.VersionID, err)
		}
	}
	return left, nil
}

// countOffers counts all the versions, or fails.
func (m *Manager) countOffers(ctx context.Context, r Roll, versions []reservation.VersionID) (map[reservation.VersionID]stockcount.Offer, error) {
	books, err := m.allocator.LiveBooks(ctx, versions)
	if err != nil {
		return nil, r.unprovedActivity(err)
	}
	asks := make([]stockcount.OfferAsk, len(versions))
	for i, v := range versions {
		if _, live := books[v]; !live {
			return nil, unproved(v, allocator.NotLive(v))
		}
		asks[i] = stockcount.OfferAsk{VersionID: v, Books: books[v]}
	}
	counted, err := m.allocator.Counter().Offers(ctx, asks...)
	if err != nil {
		return nil, r.unprovedActivity(err)
	}
	offers := make(map[reservation.VersionID]stockcount.Offer, len(versions))
	for i, v := range versions {
		offers[v] = counted[i]
	}
	return offers, nil
}

// unheld is how many units the buckets have by registry and journal, less those that orders hold. A reconciliation passes
// over damage that an operator has accepted, so the available units may be more.
func unheld(offer stockcount.Offer, scopes []reservation.Scope) (units int64, _ error) {
	for _, s := range scopes {
		bucket := offer.Buckets[s.Bucket]
		if bucket.Unread != nil {
			return 0, bucket.Unread
		}
		units += bucket.Unheld
	}
	return units, nil
}
