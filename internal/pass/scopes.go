package pass

import (
	"context"
	"fmt"
	"slices"

	"github.com/seckill/reconciler/reservation"
)

// Scopes lists the scopes that workers may touch.
type Scopes interface {
	Workable(ctx context.Context) (Workable, error)
	// Held are the scopes that a person holds now: no worker changes them.
	Held(ctx context.Context) (map[reservation.Scope]bool, error)
}

// Workable are the registered scopes that are not past their retention.
type Workable struct {
	// Scopes are those to work on; Held are left alone, since a person holds them.
	Scopes, Held []reservation.Scope
	// Missing are those of which Redis has lost meta or stock. Whatever else it
	// shows of them is not to be believed: an empty Redis is not an idle one.
	Missing []reservation.Scope
	// GivenUp and HeldMissing are lost as well, and a person has closed or holds
	// them: nobody is asked what became of them. They can come back, by a restore of
	// Redis or the end of the hold.
	GivenUp, HeldMissing []reservation.Scope
	// Unanswered says of some of Scopes and Held why their server did not show their
	// meta and stock. They may be lost as well.
	Unanswered map[reservation.Scope]error
}

// ListScopes lists the scopes of a pass. Those that Redis has lost are skipped,
// and those that it did not answer for fail the pass. The others go on.
func ListScopes(ctx context.Context, scopes Scopes, tally *Tally) ([]reservation.Scope, error) {
	workable, err := scopes.Workable(ctx)
	if err != nil {
		return nil, fmt.Errorf("list scopes: %w", err)
	}
	for _, s := range workable.Missing {
		tally.Task(s, TaskConfigMissing, reservation.CauseRedisLostIt, "")
		tally.Skipped(s, fmt.Errorf("scope %s: Redis has lost its meta or stock: nothing is done in it, see `reconciler reconcile`", s))
	}
	return slices.DeleteFunc(slices.Clone(workable.Scopes), func(s reservation.Scope) bool {
		err := workable.Unanswered[s]
		if err != nil {
			tally.Failed(fmt.Errorf("scope %s is left for the next pass: read its meta and stock: %w", s, err))
		}
		return err != nil
	}), nil
}
