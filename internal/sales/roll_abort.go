package sales

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

// ErrNoRoll means that there is no roll to abort.
var ErrNoRoll = errors.New("no roll is waiting to move its units")

// AbortRoll calls off an interrupted roll, and resumes the buckets that only the roll has paused. It returns all of
// the roll's buckets.
func (m *Manager) AbortRoll(ctx context.Context, activityID, actor, reason string) ([]reservation.Scope, error) {
	unlock, err := m.lockRoll(ctx, activityID)
	if err != nil {
		return nil, err
	}
	defer unlock()
	return m.abortRoll(ctx, activityID, actor, reason)
}

func (m *Manager) abortRoll(ctx context.Context, activityID, actor, reason string) ([]reservation.Scope, error) {
	rolling, err := m.rollingBuckets(ctx, activityID)
	if err != nil {
		return nil, err
	}
	if len(rolling) == 0 {
		return nil, fmt.Errorf("activity %s: %w", activityID, ErrNoRoll)
	}
	pauses, err := m.Postgres.Registry.Pauses(ctx, rolling)
	if err != nil {
		return nil, err
	}
	scopes := pgstore.ScopesOf(rolling)
	var resumed []reservation.Scope
	closed := !notAllClosed(rolling)
	for i, s := range m.Redis.Snapshots(ctx, scopes) {
		switch {
		case s.Err != nil:
			return nil, s.Err
		case rolling[i].State == reservation.ScopeClosed:
		case s.State == lua.StateClosed:
			closed = true
		case s.State == lua.StatePaused && len(pauses[scopes[i]].WithoutRolls()) == 0:
			resumed = append(resumed, scopes[i])
		}
	}
	if closed {
		return nil, fmt.Errorf("the old version is closed permanently, so the roll can only be finished: `%s`", rolling[0].RollCommand())
	}
	if err := m.Change(ctx, resumed, lua.StateActive, actor, reason); err != nil {
		return nil, err
	}
	return scopes, m.Postgres.Registry.CallOffRolls(ctx, versionIDs(scopes))
}

// rollingBuckets are those of each SKU's newest version, if a roll of it has begun.
func (m *Manager) rollingBuckets(ctx context.Context, activityID string) (rolling []pgstore.RegisteredScope, _ error) {
	registered, err := m.Postgres.Registry.RecentScopes(ctx, activityID, time.Now())
	last := lastVersions(registered, math.MaxInt64)
	var current int64
	for _, b := range registered {
		if !b.CurrentSince.IsZero() {
			current = max(current, b.Scope.Version)
		}
	}
	for _, sku := range slices.Sorted(maps.Keys(last)) {
		if buckets := last[sku].buckets; buckets[0].Successor > current { // otherwise the roll has ended without this SKU
			rolling = append(rolling, buckets...)
		}
	}
	return rolling, err
}

// backOut resumes the sale that this roll has paused, even after Ctrl-C, and returns why.
func (c closing) backOut(ctx context.Context, why error) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
	defer cancel()
	_, err := c.abortRoll(ctx, c.roll.ActivityID, c.actor, "the roll was aborted")
	if err != nil && !errors.Is(err, ErrNoRoll) {
		return errors.Join(why, err)
	}
	return fmt.Errorf("%w. The roll is aborted, and what it had paused is selling again", why)
}

// refuseNewPause aborts the roll if an operator has paused a SKU since it began. The new version would sell that SKU.
func (c closing) refuseNewPause(ctx context.Context, versions []ending) error {
	buckets, err := c.registered(ctx, versionIDs(scopesOf(versions))...)
	if err != nil {
		return err
	}
	pauses, err := c.Postgres.Registry.Pauses(ctx, buckets)
	for _, b := range buckets {
		if now := pauses[b.Scope].WithoutRolls(); len(now) > len(c.pausesBefore[b.Scope].WithoutRolls()) {
			return c.backOut(ctx, fmt.Errorf("SKU %s was paused during the roll, and the new version would sell it. %s", b.Scope.SKUID, PausedBy(now[0])))
		}
	}
	return err
}

// withWayOut adds to the error of a roll in what state it leaves the sale, and the commands that end that state.
func (c closing) withWayOut(ctx context.Context, failure error) error {
	rolling, err := c.rollingBuckets(ctx, c.roll.ActivityID)
	switch {
	case err != nil:
		return fmt.Errorf("%w\nThe sale may be stopped: see `reconciler status`. To finish the roll, run `%s`", failure, c.roll.command())
	case len(rolling) == 0:
		return failure
	case !notAllClosed(rolling):
		return fmt.Errorf("%w\nThe old version is CLOSED, and nothing sells until you finish the roll: `%s`. "+
			"If that keeps failing, create a newer version with the units that your stock table has left", failure, c.roll.command())
	case slices.ContainsFunc(rolling, inState(reservation.ScopePaused)):
		return fmt.Errorf("%w\nThe activity stays PAUSED until you finish the roll with `%s`, or resume the old version with `reconciler scope roll --activity %s --abort`",
			failure, c.roll.command(), c.roll.ActivityID)
	default:
		return fmt.Errorf("%w\nTo finish the roll, run `%s`", failure, c.roll.command())
	}
}

// previewInterrupted notes where finishing an interrupted roll would not do what somebody asked for.
func (m *Manager) previewInterrupted(ctx context.Context, r Roll, p *Preview) error {
	rolling, err := m.rollingBuckets(ctx, r.ActivityID)
	if err != nil || len(rolling) == 0 {
		return err
	}
	if rolling[0].RollFlags != "" && r.flags() == "" {
		p.slip(fmt.Sprintf("the interrupted roll had flags that this one lacks: `%s`", rolling[0].RollCommand()))
	}
	return nil
}

// refusePausedSince keeps an interrupted roll from reopening a SKU that an operator has paused since.
func (r Roll) refusePausedSince(plan rollPlan) error {
	var skus []string
	for _, v := range plan.old {
		reopened := slices.Contains(slices.Concat(r.Reopen, reopenedBy(v.buckets[0].RollFlags)), v.last.SKUID)
		wouldSell := slices.ContainsFunc(v.buckets, func(b pgstore.RegisteredScope) bool {
			return b.State != reservation.ScopeClosed && len(plan.pauses[b.Scope].WithoutRolls()) == 0
		})
		if v.begun && notAllClosed(v.buckets) && !wouldSell && !reopened {
			skus = append(skus, v.last.SKUID)
		}
	}
	return refusePaused(skus)
}

func refusePaused(skus []string) error {
	if len(skus) == 0 {
		return nil
	}
	return fmt.Errorf("SKU %s is paused, and the new version would sell it: resume or close it first, or add --reopen %s", strings.Join(skus, ", "), strings.Join(skus, ","))
}
