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
	// Due is Workable without the sound scopes that have nothing due in the index.
	Due(ctx context.Context, index reservation.Index) (Workable, error)
	// Held are the scopes that a person holds now: no worker changes them.
	Held(ctx context.Context) (map[reservation.Scope]bool, error)
}

// Workable are the registered scopes that are not past their retention.
type Workable struct {
	// Scopes are those to work on; Held are left alone, since a person holds them.
	Scopes, Held []reservation.Scope
	// Missing have lost their meta or stock in Redis. Their empty indexes prove nothing.
	Missing []reservation.Scope
	// GivenUp and HeldMissing are lost too, but a person has closed or holds them, so they get no task.
	GivenUp, HeldMissing []reservation.Scope
	// Unanswered are those of Scopes and Held whose server did not answer. They may be lost.
	Unanswered map[reservation.Scope]error
}

// ListScopes returns the scopes to work on. Lost scopes count as skipped, unanswered ones as failures.
func ListScopes(ctx context.Context, scopes Scopes, index reservation.Index, tally *Tally) ([]reservation.Scope, error) {
	workable, err := scopes.Due(ctx, index)
	if err != nil {
		return nil, fmt.Errorf("list scopes: %w", err)
	}
	for _, s := range workable.Missing {
		tally.Task(s, reservation.TaskConfigMissing, reservation.CauseRedisLostIt, "")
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
