package approval

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

// subject is one reservation with its evidence.
type subject struct {
	reservation.Member
	record   reservation.Record
	orders   reservation.OrderEvidence
	messages reservation.MessageEvidence
	nowMS    int64
	// undecided: the scope has an open task order_after_release, so a request result proves no deduction.
	undecided      bool
	newer          string     // see World
	wasReleased    bool       // its lost hash was RELEASED
	releaseUnknown texts.Text // why it is not known whether its lost hash was RELEASED
	traceless      bool       // Redis has nothing of it: it was returned, or lost as a whole
}

// read reads reservations by name, after the time of their node.
func (a *Approver) read(ctx context.Context, scope reservation.Scope, ids []string) (reservation.Page, error) {
	page := reservation.Page{Scope: scope}
	now, err := a.Redis.Now(ctx, scope)
	if err != nil {
		return page, err
	}
	page.NowMS = now
	refs := make([]reservation.Ref, len(ids))
	for i, id := range ids {
		refs[i] = reservation.Ref{Scope: scope, ID: id}
	}
	for _, reply := range a.Redis.Members(ctx, refs) {
		if reply.Err != nil {
			return page, reply.Err
		}
		page.Members = append(page.Members, reply.Member)
	}
	return page, nil
}

// gather reads the evidence for a page: first the messages, if the task needs them, and then the orders.
func (a *Approver) gather(ctx context.Context, t pgstore.Task, page reservation.Page) ([]subject, error) {
	if len(page.Members) == 0 {
		return nil, nil
	}
	var messages map[string]reservation.MessageEvidence
	if t.Kind == reservation.TaskDeadLetter || t.Kind == reservation.TaskSendRefused {
		var queries []reservation.MessageQuery
		for _, m := range page.Members {
			if !m.Missing && m.Malformed == nil {
				queries = append(queries, m.InScope().MessageQuery())
			}
		}
		messages = a.Messages.Gather(ctx, page.NowMS, queries)
	}
	ids := make([]string, len(page.Members))
	for i, m := range page.Members {
		ids[i] = m.ID
	}
	records, err := a.Postgres.Records(ctx, ids)
	if err != nil {
		return nil, err
	}
	undecided := false
	if t.Kind == reservation.TaskOrphanMember {
		tag := page.Scope.Tag()
		open, err := a.Postgres.Tasks(ctx, pgstore.TaskFilter{
			States: pgstore.Unresolved, Kinds: []string{reservation.TaskOrderAfterRelease}, Scope: &tag, Limit: 1,
		})
		if err != nil {
			return nil, err
		}
		undecided = len(open) > 0
	}
	subjects := make([]subject, len(page.Members))
	for i, m := range page.Members {
		subjects[i] = subject{
			Member: m, record: records[m.ID], nowMS: page.NowMS, undecided: undecided,
			orders:   reservation.ClassifyOrders(m.Scope, m.Reservation.UserID, records[m.ID]),
			messages: messages[m.Reservation.MessageID],
		}
	}
	if t.Kind == reservation.TaskOrderAfterRelease {
		return subjects, errors.Join(a.readSiblings(ctx, page.Scope, subjects), a.findLostReleases(ctx, t, page.Scope, subjects))
	}
	return subjects, nil
}

// readSiblings reads markers and request results, and finds users who have reserved again. Taking a unit for the old
// order would take the marker from the new reservation.
func (a *Approver) readSiblings(ctx context.Context, scope reservation.Scope, subjects []subject) error {
	queries := make([]reconcile.MemberQuery, len(subjects))
	for i, s := range subjects {
		queries[i] = reconcile.MemberQuery{Ref: reconcile.Ref{Scope: scope, ID: s.ID}, UserID: s.Reservation.UserID}
		if s.Missing && len(s.record.Orders) > 0 {
			queries[i].UserID, queries[i].RequestID = s.record.Orders[0].UserID, s.record.Orders[0].RequestID
		}
	}
	others := map[string]bool{}
	for i, state := range a.Redis.MemberStates(ctx, queries) {
		if state.Err != nil {
			return state.Err
		}
		subjects[i].traceless = traceless(state)
		if state.Marker != "" && state.Marker != subjects[i].ID {
			subjects[i].newer = state.Marker
			others[state.Marker] = true
		}
	}
	if len(others) == 0 {
		return nil
	}
	over, err := a.over(ctx, scope, slices.Sorted(maps.Keys(others)))
	if err != nil {
		return err
	}
	for i := range subjects {
		if over[subjects[i].newer] {
			subjects[i].newer = ""
		}
	}
	return nil
}

func traceless(s reconcile.MemberState) bool {
	result, _ := reservation.ParseRequestResult(s.Request)
	return s.Missing && !s.InPending && !s.InExpiry && s.Marker != s.ID && !result.Accepts(s.ID)
}

// over reports which reservations are finished: released, with no active order and none possible.
func (a *Approver) over(ctx context.Context, scope reservation.Scope, ids []string) (map[string]bool, error) {
	valid := slices.DeleteFunc(slices.Clone(ids), func(id string) bool { return reservation.ValidateID(id) != nil })
	page, err := a.read(ctx, scope, valid)
	if err != nil {
		return nil, err
	}
	records, err := a.Postgres.Records(ctx, valid)
	if err != nil {
		return nil, err
	}
	over := map[string]bool{}
	for _, m := range page.Members {
		orders := reservation.ClassifyOrders(scope, m.Reservation.UserID, records[m.ID])
		decided := orders.State == reservation.OrderFenced || orders.State == reservation.OrderRejected ||
			(orders.State == reservation.OrderExists && !orders.Active)
		over[m.ID] = decided && !m.Missing && m.Malformed == nil && m.Reservation.Status == reservation.StatusReleased
	}
	return over, nil
}

func (a *Approver) look(ctx context.Context, t pgstore.Task, scope reservation.Scope, ids []string) ([]subject, error) {
	page, err := a.read(ctx, scope, ids)
	if err != nil {
		return nil, err
	}
	return a.gather(ctx, t, page)
}

func (s subject) world() World {
	w := World{
		Status: s.Reservation.Status, Indexed: s.Missing && (s.InPending || s.InExpiry),
		Orders: s.orders.State, OrderID: s.orders.OrderID, Active: s.orders.Active,
		Message: s.messages.State, Detail: s.messages.Cause, Newer: s.newer,
	}
	if s.orders.State == reservation.OrderContradictory {
		w.Cause = s.orders.Cause
	}
	if s.record.Claim != nil {
		w.Claim = s.record.Claim.Outcome
	}
	return w
}
