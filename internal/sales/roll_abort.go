package sales

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

// ErrNoRoll means that there is no roll to abort.
var ErrNoRoll = errors.New("no roll is waiting to move its units")

// AbortRoll calls off an interrupted roll, and resumes the buckets that only the roll has paused. It returns all of
// the roll's buckets.
func (m *Manager) AbortRoll(ctx context.Context, activityID, actor, reason string) ([]reservation.Scope, error) {
	if err := m.authority.Verify(ctx); err != nil {
		return nil, err
	}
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
	resumed, closed, err := m.resumable(ctx, rolling)
	if err != nil {
		return nil, err
	}
	if closed {
		return nil, fmt.Errorf("the old version is closed permanently, so the roll can only be finished: `%s`", rolling[0].RollCommand())
	}
	if err := m.change(ctx, resumed, lua.StateActive, pgstore.PauseOfRoll, actor, reason); err != nil {
		return nil, err
	}
	scopes := pgstore.ScopesOf(rolling)
	return scopes, m.postgres.Registry.CallOffRolls(ctx, versionIDs(scopes))
}

// resumable lists the buckets that only the roll has paused, or was about to. It lists none once the roll has begun to close them.
func (m *Manager) resumable(ctx context.Context, rolling []pgstore.RegisteredScope) (scopes []reservation.Scope, closed bool, _ error) {
	states, err := m.readStates(ctx, rolling)
	if err != nil {
		return nil, false, err
	}
	for _, b := range rolling {
		switch s := states.inRedis[b.Scope]; {
		case s.Err != nil:
			return nil, false, s.Err
		case s.State == lua.StateClosed:
			return nil, true, nil
		case (s.State == lua.StatePaused || s.State == lua.StateActive) && onlyOfRolls(states.pauses[b.Scope]):
			scopes = append(scopes, b.Scope)
		}
	}
	return scopes, !notAllClosed(rolling), nil
}

// rollingBuckets are those of each SKU's newest version, if a roll of it has begun.
func (m *Manager) rollingBuckets(ctx context.Context, activityID string) (rolling []pgstore.RegisteredScope, _ error) {
	registered, err := m.postgres.Registry.RecentScopes(ctx, activityID, time.Now())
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

// resume calls off this roll and resumes what it has paused, even after Ctrl-C.
func (c closing) resume(ctx context.Context, reason string) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
	defer cancel()
	_, err := c.abortRoll(ctx, c.roll.ActivityID, c.actor, reason)
	return err
}

// backOut resumes the sale, and returns why.
func (c closing) backOut(ctx context.Context, why error) error {
	switch err := c.resume(ctx, "the roll was aborted"); {
	case errors.Is(err, ErrNoRoll):
		return why
	case err != nil:
		return errors.Join(why, err)
	}
	return fmt.Errorf("%w. The roll is aborted, and what it had paused is selling again", why)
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
		return fmt.Errorf("%w\nThe activity stays PAUSED until you finish the roll with `%s`, or resume the old version with `reconciler sale roll --activity %s --abort`",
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
