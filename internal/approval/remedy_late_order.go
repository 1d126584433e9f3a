package approval

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/seckill/reconciler/internal/purchase"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/stores/redisstore"
	"github.com/seckill/reconciler/internal/taskkind"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

// A reservation has an order, though its unit was released. The approval takes a unit for it again.
func init() {
	remedies[taskkind.LateOrder] = remedy{
		find:     (*Approver).findLateOrders,
		readMore: (*Approver).readReleases,
		propose:  (*Approver).afterRelease,
		steps:    []step{{Restore, (*Approver).restore}, {RestoreReleased, (*Approver).restore}, {TakeUnit, (*Approver).restore}},
	}
}

func (a *Approver) findLateOrders(ctx context.Context, plan *Plan) error {
	f := search{approver: a, plan: plan, belongs: func(s subject, _ Proposal) (bool, bool) {
		// One without an order stays fenced, or the daemon fences it again. A returned one is finished.
		return s.orders.State == reservation.OrderExists && (s.orders.Active || !s.traceless), true
	}}
	if err := f.takeLost(ctx); err != nil {
		return err
	}
	return a.redis.EachReleased(ctx, plan.Scope, func(ctx context.Context, ids []string) error {
		page, err := a.read(ctx, plan.Scope, ids)
		if err != nil {
			return err
		}
		return f.take(ctx, page)
	})
}

func (a *Approver) readReleases(ctx context.Context, t pgstore.Task, scope reservation.Scope, subjects []subject) error {
	return errors.Join(a.readSiblings(ctx, scope, subjects), a.findLostReleases(ctx, t, scope, subjects))
}

func (*Approver) afterRelease(s subject) (Action, texts.Text) {
	switch {
	case s.Missing:
		return s.lostAfterRelease()
	case s.Malformed != nil:
		return None, s.bothSides()
	case s.Reservation.Status != reservation.StatusReleased:
		return None, texts.Say("approval.already", "status", s.Reservation.Status)
	case s.orders.State == reservation.OrderContradictory:
		return None, texts.Clauses(texts.Cause(s.orders.Cause), s.bothSides())
	case s.orders.State != reservation.OrderExists:
		return None, texts.Say("approval.no_order")
	case !s.orders.Active:
		return None, texts.Say("approval.cancelled")
	case s.newer != "":
		return None, texts.Say("approval.newer", "newer", s.newer, "order", s.orders.OrderID)
	default:
		return TakeUnit, texts.Text{}
	}
}

func (s subject) lostAfterRelease() (Action, texts.Text) {
	switch {
	case s.orders.State != reservation.OrderExists:
		return None, texts.Cause("reservation_lost")
	case !s.releaseUnknown.IsZero():
		return None, s.releaseUnknown
	case s.traceless && !s.orders.Active:
		return None, texts.Say("approval.cancelled")
	case s.traceless && s.newer != "": // its restore would take a unit and the marker
		return None, texts.Say("approval.newer", "newer", s.newer, "order", s.orders.OrderID)
	default:
		return s.restorable()
	}
}

// readSiblings reads markers and request results, and finds users who have reserved again. Taking a unit for the old
// order would take the marker from the new reservation.
func (a *Approver) readSiblings(ctx context.Context, scope reservation.Scope, subjects []subject) error {
	queries := make([]reconcile.MemberQuery, len(subjects))
	for i, s := range subjects {
		queries[i] = reconcile.MemberQuery{Ref: reconcile.Ref{Scope: scope, ID: s.ID}, UserID: s.Reservation.UserID}
		if s.Missing && len(s.record.Orders) > 0 {
			order := purchase.Of(s.record)
			queries[i].UserID, queries[i].RequestID = order.UserID, order.RequestID
		}
	}
	others := map[string]bool{}
	for i, state := range a.redis.MemberStates(ctx, queries) {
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
	records, err := a.postgres.Records(ctx, valid)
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

// A reservation in a task order_after_release can lose its hash. Its request result then looks like proof that it
// holds a unit, so no reconciliation restores it. An approval of the task does.

// takeLost adds the task's reservations that the walk over released ones may miss: it needs both hash and request.
func (f *search) takeLost(ctx context.Context) error {
	ids := sampledIDs(f.plan.Task)
	if f.plan.Task.BeyondSample() {
		more, err := f.approver.lostReleases(ctx, f.plan.Scope)
		if err != nil {
			return err
		}
		if more.unknown {
			f.plan.Unclear++
		}
		ids = slices.AppendSeq(ids, maps.Keys(more.candidates))
		slices.Sort(ids)
	}
	for some := range slices.Chunk(ids, findPage) {
		page, err := f.approver.read(ctx, f.plan.Scope, some)
		if err != nil {
			return err
		}
		page.Members = slices.DeleteFunc(page.Members, func(m reservation.Member) bool {
			return !m.Missing && m.Reservation.Status != reservation.StatusReleased
		})
		if err := f.take(ctx, page); err != nil {
			return err
		}
	}
	return nil
}

// lostReleases is what released_total tells about a scope's lost hashes.
type lostReleases struct {
	candidates map[string]bool // only their request result is left; empty if no release is missing
	missing    int64           // so many releases have no hash
	unknown    bool            // the scope was releasing, so they could not be counted
}

func (a *Approver) lostReleases(ctx context.Context, scope reservation.Scope) (lostReleases, error) {
	account, err := a.redis.AccountForReleases(ctx, scope, func(context.Context, []string) error { return nil })
	if errors.Is(err, redisstore.ErrReleasing) {
		return lostReleases{unknown: true}, nil
	}
	lost := lostReleases{candidates: map[string]bool{}, missing: account.Missing()}
	for _, v := range account.Vanished {
		if !v.Marked {
			lost.candidates[v.ID] = true
		}
	}
	return lost, err
}

// findLostReleases marks the subjects that were RELEASED when they lost their hash. The task alone does not prove
// that, since a failover may have undone the release. So released_total must also miss one.
func (a *Approver) findLostReleases(ctx context.Context, t pgstore.Task, scope reservation.Scope, subjects []subject) error {
	if !slices.ContainsFunc(subjects, func(s subject) bool { return s.Missing && s.orders.State == reservation.OrderExists }) {
		return nil
	}
	lost, err := a.lostReleases(ctx, scope)
	if err != nil {
		return err
	}
	for i, s := range subjects {
		switch {
		case !t.MayConcern(s.ID) || s.traceless:
		case lost.unknown:
			subjects[i].releaseUnknown = texts.Say("approval.releasing")
		case !lost.candidates[s.ID]:
		case slices.Contains(t.Sample, s.ID) || int64(len(lost.candidates)) <= lost.missing:
			subjects[i].wasReleased = true
		default: // it may be an ordinary sale, which would then take a second unit
			subjects[i].releaseUnknown = texts.Say("approval.maybe_released", "flags", texts.BucketFlags(scope))
		}
	}
	return nil
}
