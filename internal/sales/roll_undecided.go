package sales

import (
	"context"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

// pageSize is how many reservations one round trip reads.
const pageSize = 1000

// undecided is a reservation in the expiry index.
type undecided struct {
	reservation.Ref
	age          time.Duration // the maximum if its record is lost or malformed
	expectsOrder bool
}

// readUndecided lists the undecided reservations of the versions whose units have not moved.
func (m *Manager) readUndecided(ctx context.Context, versions []ending) (all []undecided, _ error) {
	scopes := scopesOf(slices.DeleteFunc(slices.Clone(versions), func(v ending) bool { return v.moved }))
	nowMS := map[reservation.Scope]int64{}
	for i, s := range m.Redis.Snapshots(ctx, scopes) {
		if s.Err != nil {
			return nil, s.Err
		}
		if s.Configured() && s.Expiry > 0 {
			nowMS[scopes[i]] = s.TimeMS
		}
	}
	refs, err := m.expiryMembers(ctx, slices.Collect(maps.Keys(nowMS)))
	if err != nil {
		return nil, err
	}
	for page := range slices.Chunk(refs, pageSize) {
		for i, reply := range m.Redis.Members(ctx, page) {
			switch r := reply.Reservation; {
			case reply.Err != nil:
				return nil, reply.Err
			case reply.Missing || reply.Malformed != nil:
				all = append(all, undecided{Ref: page[i], age: math.MaxInt64})
			default:
				age := time.Duration(nowMS[page[i].Scope]-r.ReservedAtMS) * time.Millisecond
				all = append(all, undecided{page[i], age, r.Status.Unsent() || r.Status == reservation.StatusEnqueued})
			}
		}
	}
	return all, nil
}

func (m *Manager) expiryMembers(ctx context.Context, scopes []reservation.Scope) ([]reservation.Ref, error) {
	const scopesAtOnce = 20
	var open []reconcile.PageRequest
	for _, scope := range scopes {
		open = append(open, reconcile.PageRequest{Scope: scope, Limit: pageSize})
	}
	members := map[reservation.Ref]bool{} // a scan may repeat one
	for len(open) > 0 {
		requests := open[:min(len(open), scopesAtOnce)]
		open = open[len(requests):]
		for i, reply := range m.Redis.ExpiryPages(ctx, requests) {
			if reply.Err != nil {
				return nil, reply.Err
			}
			for _, id := range reply.IDs {
				members[reservation.Ref{Scope: requests[i].Scope, ID: id}] = true
			}
			if !reply.Cursor.End {
				open = append(open, reconcile.PageRequest{Scope: requests[i].Scope, Cursor: reply.Cursor, Limit: pageSize})
			}
		}
	}
	return slices.Collect(maps.Keys(members)), nil
}

// queuedBuyers lists the reservations that still wait for the consumer.
func (m *Manager) queuedBuyers(ctx context.Context, versions []ending) ([]reservation.Ref, error) {
	all, err := m.readUndecided(ctx, versions)
	if err != nil {
		return nil, err
	}
	var refs []reservation.Ref
	for _, u := range all {
		if u.expectsOrder {
			refs = append(refs, u.Ref)
		}
	}
	return m.unanswered(ctx, refs)
}

// unanswered keeps the reservations without an order or a claim. Redis cannot tell: a consumer need not mark its orders there.
func (m *Manager) unanswered(ctx context.Context, refs []reservation.Ref) (left []reservation.Ref, _ error) {
	for page := range slices.Chunk(refs, pageSize) {
		ids := make([]string, len(page))
		for i, ref := range page {
			ids[i] = ref.ID
		}
		records, err := m.Postgres.Records(ctx, ids)
		if err != nil {
			return nil, err
		}
		for _, ref := range page {
			if r := records[ref.ID]; r.Claim == nil && len(r.Orders) == 0 {
				left = append(left, ref)
			}
		}
	}
	return left, nil
}

// nextPoll waits for the next poll. It reports false if the time is up.
func nextPoll(ctx context.Context, timeUp <-chan time.Time) (bool, error) {
	select {
	case <-ctx.Done():
		return false, ctx.Err()
	case <-timeUp:
		return false, nil
	case <-time.After(pollInterval):
		return true, nil
	}
}

// timeUp starts one wait. It never fires without [Roll].Wait.
func (r Roll) timeUp() <-chan time.Time {
	if r.Wait <= 0 {
		return nil
	}
	return time.After(r.Wait)
}

func (r Roll) waiting(what texts.Text) {
	if r.Waiting != nil {
		r.Waiting(what)
	}
}

func countBySKU(refs []reservation.Ref) map[string]int {
	counts := map[string]int{}
	for _, ref := range refs {
		counts[ref.Scope.SKUID]++
	}
	return counts
}
