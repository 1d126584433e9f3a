package compensator

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reservation"
)

// ClaimStore is what the gate asks PostgreSQL.
type ClaimStore interface {
	worker.Claims
	// ReadyToRelease returns a *[NotReadyError] if the order trigger is missing or PostgreSQL has changed. It
	// saves PostgreSQL's identity in Redis, so that a later restore is detected. The rule is that of pgauthority.Guard.
	// It checks only the given scopes, so that an unreachable scope does not block the others.
	ReadyToRelease(ctx context.Context, scopes []reservation.Scope) error
	// Fence claims reservations as FENCED; whoever claimed first wins.
	Fence(ctx context.Context, reason string, requests []reservation.FenceRequest) ([]reservation.FenceResult, error)
	// ReleaseUse reads how much of its budget each scope has used.
	ReleaseUse(ctx context.Context, scopes []reservation.Scope, window time.Duration) (map[reservation.Scope]ReleaseUse, error)
	// RecordRejections leaves the fences of these reservations out of ReleaseUse, for at least the window.
	RecordRejections(ctx context.Context, ids []string, window time.Duration) error
}

// FenceGate is the only way to a fence. It holds back what max_release or a halt forbids.
type FenceGate struct {
	Claims ClaimStore
	Stock  Stock
	Tasks  worker.Tasks
	Max    MaxRelease // once it is in use, changed by [FenceGate.SetMax]

	// mu makes counting and fencing one step, so the budget is exact within a process. The lease keeps other
	// processes from using the same budget.
	mu       sync.Mutex
	credits  map[reservation.Scope]credit
	counts   map[reservation.Scope]fenceCount
	underWay []release
}

// Fenced sorts the cases of one Fence call by what became of them.
type Fenced struct {
	Won     []worker.Case // the fence stands: release them
	Lost    []worker.Case // another claim was first: decide again
	Unknown []worker.Case // not decided: ask again later
	Halted  []worker.Case // held back
}

// Fence fences the cases within each scope's budget. The budget is counted from the claims in PostgreSQL,
// so a restart does not renew it.
func (g *FenceGate) Fence(ctx context.Context, cases []worker.Case, tally *worker.Tally) Fenced {
	return g.fenceFor(ctx, cases, tally, nil)
}

// fenceFor is [FenceGate.Fence] for a caller that closes givenBack when it has given the units back, and before it
// fences again. Until then those units are both reserved and fenced, which would inflate the budget.
func (g *FenceGate) fenceFor(ctx context.Context, cases []worker.Case, tally *worker.Tally, released <-chan struct{}) Fenced {
	fenced := g.fenceWithinBudget(ctx, cases, tally, released)
	g.recheckIdentity(ctx, &fenced, tally)
	return fenced
}

func (g *FenceGate) fenceWithinBudget(ctx context.Context, cases []worker.Case, tally *worker.Tally, released <-chan struct{}) Fenced {
	g.mu.Lock()
	defer g.mu.Unlock()
	var fenced Fenced
	admitted, err := g.admit(ctx, cases, &fenced, tally)
	if err != nil {
		tally.Failed(err)
		fenced.Unknown = append(fenced.Unknown, cases...)
		return fenced
	}
	if err := g.recordRejections(ctx, admitted); err != nil {
		tally.Failed(err) // their fences then count toward the limit, which is safe
	}
	// One call for each reason: it is written into the claim.
	for len(admitted) > 0 {
		reason := admitted[0].Action.Cause
		var alike []worker.Case
		alike, admitted = worker.Split(admitted, func(c *worker.Case) bool { return c.Action.Cause == reason })
		g.fence(ctx, reason, alike, &fenced, tally)
	}
	if released != nil {
		g.underWay = append(g.underWay, release{worker.ScopesOf(fenced.Won), len(fenced.Won), released})
	}
	tally.Did(worker.DoneFenced, len(fenced.Won))
	tally.Did(worker.DoneFenceLost, len(fenced.Lost))
	tally.Did(worker.DoneHalted, len(fenced.Halted))
	return fenced
}

func (g *FenceGate) fence(ctx context.Context, reason string, cases []worker.Case, fenced *Fenced, tally *worker.Tally) {
	requests := make([]reservation.FenceRequest, len(cases))
	for i, c := range cases {
		requests[i] = reservation.FenceRequest{ID: c.Member().ID, Scope: c.Member().Scope, OnlyIfFull: c.RejectsForQuota()}
	}
	results, err := g.Claims.Fence(ctx, reason, requests)
	if err != nil {
		tally.Failed(fmt.Errorf("fence %d reservations (%s): %w", len(requests), reason, err))
		if notReady, ok := errors.AsType[*NotReadyError](err); ok {
			tally.Task(reservation.Scope{}, notReady.Kind, notReady.Kind, "")
		}
	}
	fenced.Won = slices.Grow(fenced.Won, len(cases))
	byID := make(map[string]reservation.FenceResult, len(results))
	for _, r := range results {
		byID[r.ID] = r
	}
	for _, c := range cases {
		switch r := byID[c.Member().ID]; { // the zero result is not known
		case !r.Known:
			fenced.Unknown = append(fenced.Unknown, c)
		case r.Outcome == reservation.OutcomeFenced:
			// Won now, or by an earlier run that died before it compensated.
			fenced.Won = append(fenced.Won, c)
		default:
			fenced.Lost = append(fenced.Lost, c)
		}
	}
}

// NotReadyError means that nothing may be released now.
type NotReadyError struct {
	Kind string // of the task that says so
	Err  error
	// Only, if not empty, are the scopes that it concerns. The gate is ready for the others that were asked about.
	Only []reservation.Scope
}

func (e *NotReadyError) Error() string { return e.Kind + ": " + e.Err.Error() }

// Unwrap is the reason.
func (e *NotReadyError) Unwrap() error { return e.Err }

// Ready returns nil if units of these scopes may be released now. After that, the loss of any earlier claim is detected.
func (g *FenceGate) Ready(ctx context.Context, scopes []reservation.Scope) error {
	return g.Claims.ReadyToRelease(ctx, scopes)
}

// recheckIdentity checks PostgreSQL's identity after the fence and before Redis acts on it. A restore that
// loses the fence then also loses this check, which gives it away.
func (g *FenceGate) recheckIdentity(ctx context.Context, fenced *Fenced, tally *worker.Tally) {
	if len(fenced.Won)+len(fenced.Lost) == 0 {
		return
	}
	if err := g.Ready(ctx, worker.ScopesOf(append(slices.Clip(fenced.Won), fenced.Lost...))); err != nil {
		tally.Failed(fmt.Errorf("nothing that was fenced is released: %w", err))
		fenced.Unknown = slices.Concat(fenced.Unknown, fenced.Won, fenced.Lost)
		fenced.Won, fenced.Lost = nil, nil
	}
}
