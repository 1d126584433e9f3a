package approval

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/seckill/reconciler/compensator"
	"github.com/seckill/reconciler/internal/pass"
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/redisstore"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
	"github.com/seckill/reconciler/transfer"
)

// Messages finds messages in RocketMQ.
type Messages interface {
	Gather(ctx context.Context, nowMS int64, queries []reservation.MessageQuery) map[string]reservation.MessageEvidence
}

// Gate is the way to a fence (package fencer).
type Gate interface {
	ReadyIn(ctx context.Context, scopes []reservation.Scope) error
	compensator.Gate
}

// Approver proposes and applies repairs. It is safe beside the daemon and other approvers, because every
// script checks its precondition. With guarded stores it changes nothing in mode observe.
type Approver struct {
	Redis    *redisstore.Store
	Postgres *pgstore.Store
	Messages Messages
	Gate     Gate
	Policy   reservation.Policy
	// Settle is the time between two looks at what contradicts.
	Settle time.Duration
}

// NoActionError means that this kind of task has nothing to approve.
type NoActionError struct{ Kind, Advice string }

func (e *NoActionError) Error() string {
	return fmt.Sprintf("there is nothing to approve in a task %s: %s", e.Kind, e.Advice)
}

// ErrNoReservation means that the task must be approved for one reservation at a time.
var ErrNoReservation = errors.New("name one reservation, by --reservation ID or ?reservation=ID: the evidence of each has to be judged by itself")

// Check reports whether a task can be approved: nil, a [*NoActionError],
// [ErrNoReservation], or a [*pgstore.TaskDecidedError].
func Check(t pgstore.Task, sel Selection) error {
	if !slices.Contains(pgstore.Unresolved, t.State) {
		return &pgstore.TaskDecidedError{ID: t.ID, State: t.State, By: t.DecidedBy}
	}
	switch t.Kind {
	case reservation.TaskOrphanMember, reservation.TaskConfirmPending, reservation.TaskDeadLetter, reservation.TaskOrderAfterRelease,
		reconcile.CheckInvariantBroken, reconcile.CheckCountDrift, reconcile.CheckLeakedReservation, reconcile.CheckAllocationMismatch:
		return nil
	case reconcile.CheckTransferConflict:
		if t.Cause != transfer.CauseSum {
			return &NoActionError{t.Kind, advice(t)}
		}
		return nil
	case reservation.TaskEvidenceStuck:
		if len(sel.Reservations) != 1 {
			return ErrNoReservation
		}
		return nil
	default:
		if slices.Contains(explained, t.Kind) {
			return nil
		}
		return &NoActionError{t.Kind, advice(t)}
	}
}

// advice says what a person does about a task without an action.
func advice(t pgstore.Task) string { return texts.Sentences(texts.Kind(t.Kind, t.About()).Steps...).EN }

// Propose finds the task's reservations and proposes an action for each. It changes nothing.
func (a *Approver) Propose(ctx context.Context, t pgstore.Task, sel Selection) (Plan, error) {
	if sel.Max <= 0 {
		sel.Max = DefaultMax
	}
	plan := Plan{Task: t, Selection: sel}
	if err := Check(t, sel); err != nil {
		return plan, err
	}
	var err error
	if plan.Scope, err = reservation.ParseTag(t.Scope); err != nil {
		return plan, fmt.Errorf("task %d: %w", t.ID, err)
	}
	if len(sel.Reservations) > 0 {
		ids := slices.Compact(slices.Sorted(slices.Values(sel.Reservations)))
		for _, id := range ids {
			if err := reservation.ValidateID(id); err != nil {
				return plan, fmt.Errorf("the reservation: %w", err)
			}
		}
		plan.Proposals, err = a.proposeFor(ctx, t, plan.Scope, ids)
		return plan, err
	}
	f := search{approver: a, plan: &plan, seen: map[string]bool{}}
	switch {
	case slices.Contains(recounted, t.Kind):
		err = a.proposeRecountFor(ctx, &plan)
	case t.Kind == reconcile.CheckLeakedReservation:
		plan.Proposals, plan.Truncated, err = a.proposeLeaked(ctx, t, plan.Scope, sel)
	case slices.Contains(explained, t.Kind):
		ids := sampledIDs(t)
		plan.Truncated = int(t.Count) > min(len(ids), sel.Max)
		plan.Proposals, err = a.proposeFor(ctx, t, plan.Scope, ids[:min(len(ids), sel.Max)])
	case t.Kind == reservation.TaskOrderAfterRelease:
		err = f.walkReleased(ctx)
	default:
		err = f.walk(ctx)
	}
	if err != nil && !errors.Is(err, errEnough) {
		return plan, fmt.Errorf("find the reservations behind task %d: %w", t.ID, err)
	}
	return plan, nil
}

func sampledIDs(t pgstore.Task) []string {
	return slices.DeleteFunc(slices.Clone(t.Sample), func(id string) bool { return reservation.ValidateID(id) != nil })
}

// Keep stores the plan's proposals: [Approver.Recall] gives them back.
func (a *Approver) Keep(ctx context.Context, plan Plan) error {
	var kept []pgstore.Proposal
	for _, p := range plan.Proposals {
		if p.Action == None {
			continue
		}
		expected, err := json.Marshal(p.Expected)
		if err != nil {
			return fmt.Errorf("encode the proposal for %s: %w", p.ID, err)
		}
		kept = append(kept, pgstore.Proposal{ReservationID: p.ID, Action: string(p.Action), Expected: expected})
	}
	return a.Postgres.SaveProposals(ctx, plan.Task.ID, kept)
}

// Recall replaces fresh proposals with the stored ones, because those are what the person saw and approves. It
// also adds stored ones that the search no longer finds. [Approver.Apply] then detects what has changed.
func (a *Approver) Recall(ctx context.Context, plan Plan) (Plan, error) {
	ids := plan.Selection.Reservations
	if len(ids) == 0 {
		for _, p := range plan.Proposals {
			ids = append(ids, p.ID)
		}
		more, err := a.Postgres.ProposedIDs(ctx, plan.Task.ID, max(plan.Selection.Max-len(ids), 0))
		if err != nil {
			return plan, err
		}
		ids = append(ids, more...)
	}
	kept, err := a.Postgres.Proposals(ctx, plan.Task.ID, ids)
	if err != nil {
		return plan, err
	}
	plan.Proposals = slices.Clone(plan.Proposals)
	for _, k := range kept {
		p := Proposal{Scope: plan.Scope, ID: k.ReservationID, Action: Action(k.Action)}
		if err := json.Unmarshal(k.Expected, &p.Expected); err != nil {
			return plan, fmt.Errorf("read the proposal for %s: %w", p.ID, err)
		}
		p.Does = p.text()
		if i := slices.IndexFunc(plan.Proposals, func(q Proposal) bool { return q.ID == p.ID }); i >= 0 {
			plan.Proposals[i] = p
		} else {
			plan.Proposals = append(plan.Proposals, p)
		}
	}
	return plan, nil
}

var errEnough = errors.New("more reservations than were asked for")

// search is one search for the reservations behind a task.
type search struct {
	approver *Approver
	plan     *Plan
	seen     map[string]bool // the daemon moves scores meanwhile: a member may come twice
}

const findPage = 500

// walk searches reservation_expiry, which holds every undecided reservation. Orphans can also be in
// send_pending alone.
func (f *search) walk(ctx context.Context) error {
	indexes := []reservation.Index{reservation.ReservationExpiry}
	if f.plan.Task.Kind == reservation.TaskOrphanMember {
		indexes = append(indexes, reservation.SendPending)
	}
	for _, index := range indexes {
		request := pass.PageRequest{Scope: f.plan.Scope, Index: index, Limit: findPage, All: true}
		for end := false; !end; {
			if err := ctx.Err(); err != nil {
				return err
			}
			reply := f.approver.Redis.Pages(ctx, []pass.PageRequest{request})[0]
			if reply.Err != nil {
				return reply.Err
			}
			if err := f.take(ctx, reply.Page); err != nil {
				return err
			}
			request.After, end = reply.Next, reply.End
		}
	}
	return nil
}

func (f *search) walkReleased(ctx context.Context) error {
	if err := f.takeLost(ctx); err != nil {
		return err
	}
	return f.approver.Redis.EachReleased(ctx, f.plan.Scope, func(ctx context.Context, ids []string) error {
		page, err := f.approver.read(ctx, f.plan.Scope, ids)
		if err != nil {
			return err
		}
		return f.take(ctx, page)
	})
}

// take adds the page's reservations that belong to the task.
func (f *search) take(ctx context.Context, page reservation.Page) error {
	page.Members = slices.DeleteFunc(page.Members, func(m reservation.Member) bool {
		before := f.seen[m.ID]
		f.seen[m.ID] = true
		return before || !concerns(f.plan.Task.Kind, m, page.NowMS)
	})
	subjects, err := f.approver.gather(ctx, f.plan.Task, page)
	if err != nil {
		return err
	}
	for _, s := range subjects {
		p := f.approver.propose(f.plan.Task, s)
		switch belongs, known := s.belongs(f.plan.Task.Kind, p); {
		case !known:
			f.plan.Unclear++
		case !belongs:
		case len(f.plan.Proposals) == f.plan.Selection.Max:
			f.plan.Truncated = true
			return errEnough
		default:
			f.plan.Proposals = append(f.plan.Proposals, p)
		}
	}
	return nil
}

// concerns reports whether a member can belong to this kind of task, judging by Redis alone.
func concerns(kind string, m reservation.Member, nowMS int64) bool {
	switch kind {
	case reservation.TaskOrphanMember:
		return m.Missing
	case reservation.TaskConfirmPending:
		return !m.Missing && m.Malformed == nil && m.Reservation.Status.Releasing()
	case reservation.TaskDeadLetter:
		return !m.Missing && m.Malformed == nil && m.Reservation.Status == reservation.StatusEnqueued && nowMS >= m.Reservation.ExpiresAtMS
	default:
		return true
	}
}
