package pgauthority

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reservation"
)

// NotRefenced is the cause of the halt of a scope whose released reservations could not all be found.
const NotRefenced = "not_refenced"

// DoneRefenced counts reservations whose fence is in force again.
const DoneRefenced = "refenced"

// Released finds a scope's RELEASED reservations, and tells whether it found them all. If it skips damaged keys, it
// returns a *[worker.UnreadableError], and the account covers the readable ones.
type Released interface {
	AccountForReleases(ctx context.Context, scope reservation.Scope, do func(ctx context.Context, ids []string) error) (reservation.ReleaseAccount, error)
}

// Releasing finds a scope's REJECTED and RELEASE_PENDING reservations. A damaged index is a *[worker.UnreadableError].
type Releasing interface {
	EachReleasing(ctx context.Context, scope reservation.Scope, do func(ctx context.Context, ids []string) error) error
}

// Traces say which walks of a scope can find something to fence. Both are set if the scope cannot be read.
type Traces struct{ Released, Undecided bool }

// Claims restores fences. They release nothing, so max_release does not apply.
type Claims interface {
	worker.Claims
	Refence(ctx context.Context, requests []reservation.FenceRequest) ([]reservation.FenceResult, error)
}

// Fences are the claims that released reservations must have.
type Fences struct {
	Claims   Claims
	Released Released
	// First says that the releases were made without fences, and not that PostgreSQL may have lost them.
	First bool
}

// RestoreAndReport is [Fences.Restore] outside a pass: it stores the tasks itself.
func (f Fences) RestoreAndReport(ctx context.Context, scope reservation.Scope, tasks worker.Tasks) error {
	tally := worker.NewTally()
	tally.Failed(f.Restore(ctx, scope, tally))
	worker.Finish(ctx, tasks, tally)
	return tally.Err()
}

// Restore fences every RELEASED reservation of the scope. If an order got there first, it adds a task to the
// tally. A scope with damaged keys is halted instead of failing.
func (f Fences) Restore(ctx context.Context, scope reservation.Scope, tally *worker.Tally) error {
	return haltIfUnreadable(scope, f.refence(ctx, scope, tally), tally)
}

// RestoreReleasing is [Fences.Restore] for the reservations that still hold their unit, but whose buyers may have heard
// that there will be no order. An order that got there first keeps that unit, and needs no task.
func (f Fences) RestoreReleasing(ctx context.Context, scope reservation.Scope, in Releasing, tally *worker.Tally) error {
	err := in.EachReleasing(ctx, scope, func(ctx context.Context, ids []string) error {
		_, err := f.fence(ctx, scope, ids, tally)
		return err
	})

	return haltIfUnreadable(scope, err, tally)
}

func haltIfUnreadable(scope reservation.Scope, err error, tally *worker.Tally) error {
	if unreadable, ok := errors.AsType[*worker.UnreadableError](err); ok {
		tally.Task(scope, reservation.TaskReleaseStorm, NotRefenced, unreadable.Key)
		return nil
	}
	return err
}

func (f Fences) refence(ctx context.Context, scope reservation.Scope, tally *worker.Tally) error {
	fenceReleased := func(ctx context.Context, ids []string) error {
		outcomes, err := f.fence(ctx, scope, ids, tally)
		orders, readErr := f.orders(ctx, scope, outcomes, tally)
		for _, id := range ids {
			switch order, claimed := orders[id]; {
			case !claimed, cancelled(order):
			case order.Cause == reservation.CauseOrderMissing: // no order has the unit, so nothing is oversold
				tally.Task(scope, order.Cause, order.Cause, id)
			default:
				tally.Task(scope, reservation.TaskOrderAfterRelease, f.causeOfLateOrder(), id)
			}
		}
		return cmp.Or(err, readErr)
	}
	account, readErr := f.Released.AccountForReleases(ctx, scope, fenceReleased)
	if _, partly := errors.AsType[*worker.UnreadableError](readErr); readErr != nil && !partly {
		return readErr
	}
	missing, err := f.fenceVanished(ctx, scope, account, tally)
	if err != nil {
		return err
	}
	if missing > 0 && readErr == nil {
		tally.Task(scope, reservation.TaskReleaseStorm, NotRefenced, fmt.Sprintf("%d of %d released reservations were not found", missing, account.Total))
	}
	return readErr
}

func (f Fences) causeOfLateOrder() string {
	if f.First { // as a reconciliation calls it
		return string(reservation.StatusReleased) + "/" + string(reservation.OrderExists)
	}
	return reservation.TaskPostgresChanged
}

// cancelled reports whether the order is cancelled. A shop may give their units back in Redis itself.
func cancelled(order reservation.OrderEvidence) bool {
	return order.State == reservation.OrderExists && !order.Active
}

// orders reads the evidence of the reservations whose claim is ORDER.
func (f Fences) orders(ctx context.Context, scope reservation.Scope, outcomes map[string]reservation.Outcome, tally *worker.Tally) (map[string]reservation.OrderEvidence, error) {
	var ordered []string
	for id, outcome := range outcomes {
		if outcome == reservation.OutcomeOrder {
			ordered = append(ordered, id)
		}
	}
	orders, evidence := worker.ReadOrders(ctx, f.Claims, ordered, tally), map[string]reservation.OrderEvidence{}
	for _, id := range ordered {
		order := orders.Of(reservation.Member{Scope: scope, ID: id})
		if order.State == reservation.OrderUnknown {
			return nil, fmt.Errorf("cannot tell yet whether the order of %s of %s is cancelled", id, scope)
		}
		evidence[id] = order
	}
	return evidence, nil
}

// vanishedPage is how many vanished reservations are fenced in one call.
const vanishedPage = 500

// fenceVanished fences the reservations that may be the missing releases, and returns how many are still
// missing. One with an order does not count: nobody can tell whether it was released. Where no claim can have been
// lost, a cancelled one does: the shop has given its unit back and deleted the hash.
func (f Fences) fenceVanished(ctx context.Context, scope reservation.Scope, account reservation.ReleaseAccount, tally *worker.Tally) (int64, error) {
	missing := account.Missing()
	for page := range slices.Chunk(account.Vanished, vanishedPage) {
		ids := make([]string, len(page))
		for i, v := range page {
			ids[i] = v.ID
		}
		outcomes, err := f.fence(ctx, scope, ids, tally)
		if err != nil {
			return 0, err
		}
		orders, err := f.orders(ctx, scope, outcomes, tally)
		if err != nil {
			return 0, err
		}
		for _, v := range page {
			if outcome, known := outcomes[v.ID]; known && (outcome != reservation.OutcomeOrder || f.First && cancelled(orders[v.ID])) && !v.Marked {
				missing--
			}
		}
	}
	return missing, nil
}

// fence fences one page again, and returns the claims in force as far as they are known.
func (f Fences) fence(ctx context.Context, scope reservation.Scope, ids []string, tally *worker.Tally) (map[string]reservation.Outcome, error) {
	requests := make([]reservation.FenceRequest, len(ids))
	for i, id := range ids {
		requests[i] = reservation.FenceRequest{ID: id, Scope: scope}
	}
	results, err := f.Claims.Refence(ctx, requests)
	if err != nil {
		return nil, fmt.Errorf("fence the released reservations of %s again: %w", scope, err)
	}
	outcomes := make(map[string]reservation.Outcome, len(results))
	var unknown []string
	for _, result := range results {
		tally.Seen++
		if !result.Known {
			unknown = append(unknown, result.ID)
			continue
		}
		outcomes[result.ID] = result.Outcome
		if result.Won {
			tally.Did(DoneRefenced, 1)
		}
	}
	return outcomes, f.reportUnfenced(ctx, scope, unknown, tally)
}

// reportUnfenced opens tasks for reservations whose order contradicts their claim. Any other unfenced one
// is locked by an open transaction, so the halt stays for another pass.
func (f Fences) reportUnfenced(ctx context.Context, scope reservation.Scope, unknown []string, tally *worker.Tally) error {
	orders := worker.ReadOrders(ctx, f.Claims, unknown, tally)
	for _, id := range unknown {
		p := orders.Of(reservation.Member{Scope: scope, ID: id})
		if p.State != reservation.OrderContradictory {
			return fmt.Errorf("cannot tell yet whether %s of %s is fenced", id, scope)
		}
		tally.Task(scope, p.Cause, p.Cause, id)
	}
	return nil
}
