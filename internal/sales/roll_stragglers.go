package sales

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/kind"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reservation"
)

// stragglerAge is the age from which a reservation may stay undecided until it expires.
const stragglerAge = 30 * time.Second

// stragglers lists the old undecided reservations for which a roll of an adopter's stock table would keep a running
// sale paused.
func (m *Manager) stragglers(ctx context.Context, versions []ending) (old []reservation.Ref, _ error) {
	ours, err := m.Postgres.HasReferenceStock(ctx)
	if err != nil || ours || !slices.ContainsFunc(versions, ending.sells) {
		return nil, err
	}
	all, err := m.readUndecided(ctx, versions)
	for _, u := range all {
		if u.age > stragglerAge {
			old = append(old, u.Ref)
		}
	}
	return old, err
}

// awaitStragglers waits until the reservations are decided, while the sale goes on.
func (m *Manager) awaitStragglers(ctx context.Context, r Roll, left []reservation.Ref) error {
	timeUp := r.timeUp()
	for len(left) > 0 {
		if err := m.refuseHeld(ctx, r, left); err != nil {
			return err
		}
		r.waiting(texts.Say("roll.waits_selling", "n", len(left)))
		inTime, err := nextPoll(ctx, timeUp)
		if err != nil {
			return err
		}
		if left, err = m.stillUndecided(ctx, left); err != nil {
			return err
		}
		if !inTime && len(left) > 0 {
			return fmt.Errorf("%w: %d of them are older than %s, and `reconciler status` says what they wait for. Nothing was paused. Try again later: `%s`",
				ErrUndecided, len(left), stragglerAge, r.command())
		}
	}
	return nil
}

func (m *Manager) stillUndecided(ctx context.Context, refs []reservation.Ref) (left []reservation.Ref, _ error) {
	for page := range slices.Chunk(refs, pageSize) {
		for i, reply := range m.Redis.Members(ctx, page) {
			if reply.Err != nil {
				return nil, reply.Err
			}
			if reply.InExpiry {
				left = append(left, page[i])
			}
		}
	}
	return left, nil
}

// refuseHeld fails if one of the reservations waits for an operator, and not for the daemon.
func (m *Manager) refuseHeld(ctx context.Context, r Roll, refs []reservation.Ref) error {
	tasks, err := m.Postgres.Tasks.List(ctx, pgstore.TaskFilter{States: pgstore.Unresolved, ActivityID: r.ActivityID})
	if err != nil {
		return err
	}
	held, err := m.Postgres.Registry.HeldScopes(ctx)
	if err != nil {
		return err
	}
	byScope := map[reservation.Scope][]string{}
	for _, ref := range refs {
		byScope[ref.Scope] = append(byScope[ref.Scope], ref.ID)
	}
	for scope, ids := range byScope {
		if slices.Contains(held, scope) {
			return fmt.Errorf("%w, and SKU %s is on hold. Nothing was paused. Run `reconciler scope unhold %s`, then `%s`",
				ErrUndecided, scope.SKUID, texts.BucketFlags(scope), r.command())
		}
		if i := slices.IndexFunc(tasks, func(t pgstore.Task) bool { return holds(t, scope, ids) }); i >= 0 {
			return fmt.Errorf("%w, and task %d (%s) holds some of SKU %s. Nothing was paused. Follow `reconciler task show %[2]d`, then run `%[5]s`",
				ErrUndecided, tasks[i].ID, tasks[i].Kind, scope.SKUID, r.command())
		}
	}
	return nil
}

// kindsOfUndecided are the tasks whose subjects are all undecided, also those beyond the sample.
var kindsOfUndecided = []string{
	reservation.TaskDeadLetter, reservation.TaskEvidenceStuck, reservation.TaskSendBlocked, reservation.TaskSendRefused,
	reservation.TaskOrphanMember, reservation.TaskConfirmPending,
}

func holds(t pgstore.Task, scope reservation.Scope, ids []string) bool {
	if !t.Covers(scope) {
		return false
	}
	if kind.Of(t.Kind).HoldsReleases() {
		return true
	}
	ofScope := t.Scope != "" || slices.Contains(t.Scopes, scope.Tag())
	return ofScope && t.BeyondSample() && slices.Contains(kindsOfUndecided, t.Kind) ||
		slices.ContainsFunc(ids, func(id string) bool { return slices.Contains(t.Sample, id) })
}
