package daemon

import (
	"context"
	"errors"
	"time"

	"github.com/seckill/reconciler/fencer"
	"github.com/seckill/reconciler/internal/observe"
	"github.com/seckill/reconciler/internal/pass"
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/redisstore"
	"github.com/seckill/reconciler/internal/rocketmq"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

// scopes is the registry in PostgreSQL, with what Redis has of it.
type scopes struct {
	registry *pgstore.Store
	redis    *redisstore.Store
	identity *identity
	mark     *retentionMark
	metrics  *observe.Metrics
}

// Workable is part of [pass.Scopes]. CLOSED versions are workable until their
// retention (protocol §4), unless Redis has lost them: who closes what is lost
// gives it up. A scope that was never confirmed, or whose retention has passed by
// the clock of its own node, which alone counts, is not missing: it is left out.
// One whose node does not answer is in the list, and among the unanswered. It
// is the first call of every pass, and compares PostgreSQL's identity with the last
// one's (protocol §1).
func (s scopes) Workable(ctx context.Context) (pass.Workable, error) {
	registered, err := s.registry.Scopes(ctx, pgstore.ScopeFilter{RetainedAfter: s.mark.retainedAfter()})
	if err != nil {
		return pass.Workable{}, err
	}
	names := pgstore.ScopesOf(registered)
	snapshots := s.redis.Snapshots(ctx, names)
	if err := s.identity.begin(ctx, answering(names, snapshots)); err != nil {
		return pass.Workable{}, err
	}
	s.mark.note(registered, snapshots)
	w := pass.Workable{Unanswered: map[reservation.Scope]error{}}
	lists := map[standing]*[]reservation.Scope{
		scopeWorkable: &w.Scopes, scopeHeld: &w.Held, scopeHeldMissing: &w.HeldMissing, scopeGivenUp: &w.GivenUp, scopeMissing: &w.Missing,
	}
	for i, snapshot := range snapshots {
		if list := lists[standingOf(registered[i], snapshot)]; list != nil {
			*list = append(*list, names[i])
		}
		if snapshot.Err != nil && !redisstore.Damaged(snapshot.Err) {
			w.Unanswered[names[i]] = snapshot.Err
		}
	}
	s.metrics.Asked(observe.SourceRedis, len(w.Unanswered), failures(len(w.Unanswered))) // no page of them is asked for
	return w, nil
}

// standing is what a registered scope is to the workers.
type standing int

const (
	scopeOver        standing = iota // its retention has passed
	scopeUnopened                    // it was never seen in Redis
	scopeWorkable                    // also where its node does not answer
	scopeHeld                        // a person holds it
	scopeMissing                     // Redis has lost it
	scopeHeldMissing                 // the same, and a person holds it
	scopeGivenUp                     // the same, and a person has closed it
)

func standingOf(r pgstore.RegisteredScope, snapshot redisstore.Snapshot) standing {
	there := snapshot.Err != nil || snapshot.Configured()
	switch {
	case retentionPassed(r, snapshot):
		return scopeOver
	case there && r.Hold == nil:
		return scopeWorkable
	case there:
		return scopeHeld
	case r.ConfirmedAt.IsZero():
		return scopeUnopened
	case r.Hold != nil:
		return scopeHeldMissing
	case r.State == reservation.ScopeClosed:
		return scopeGivenUp
	default:
		return scopeMissing
	}
}

// Held is part of [pass.Scopes].
func (s scopes) Held(ctx context.Context) (map[reservation.Scope]bool, error) {
	held, err := s.registry.HeldScopes(ctx)
	if err != nil {
		return nil, err
	}
	names := make(map[reservation.Scope]bool, len(held))
	for _, scope := range held {
		names[scope] = true
	}
	return names, nil
}

// stock is the scopes' reserved units as the gate asks for them.
type stock struct{ redis *redisstore.Store }

// Reserved is part of [fencer.Stock].
func (s stock) Reserved(ctx context.Context, scopes []reservation.Scope) []fencer.Reserved {
	reserved := make([]fencer.Reserved, len(scopes))
	for i, snapshot := range s.redis.Snapshots(ctx, scopes) {
		r := fencer.Reserved{Units: snapshot.Reserved, Err: snapshot.Err}
		if r.Err == nil && !snapshot.Configured() {
			r.Err = redisstore.ErrNoStock
		}
		r.Broken = errors.Is(r.Err, redisstore.ErrNoStock) || r.Err != nil && lua.Classify(r.Err) == lua.ClassData
		reserved[i] = r
	}
	return reserved
}

// claims is PostgreSQL as the workers ask it.
type claims struct {
	*pgstore.Store
	identity *identity
	metrics  *observe.Metrics
}

// ReadyToRelease is part of [fencer.ClaimStore].
func (c claims) ReadyToRelease(ctx context.Context) error {
	scopes, err := c.LiveScopes(ctx)
	if err != nil {
		return err
	}
	return c.ReadyToReleaseIn(ctx, scopes)
}

// ReadyToReleaseIn is part of [fencer.ScopedClaimStore].
func (c claims) ReadyToReleaseIn(ctx context.Context, scopes []reservation.Scope) error {
	if err := c.FenceReady(ctx); err != nil {
		return notReady(err)
	}
	halted, err := c.identity.check(ctx, scopes...)
	if err != nil {
		return err
	}
	if halted {
		return &fencer.NotReadyError{
			Kind: fencer.TaskPostgresChanged,
			Err:  errors.New("PostgreSQL is another one, or went back in time: claims may be lost that Redis shows the effects of"),
		}
	}
	return nil
}

// Fence is part of [fencer.ClaimStore].
func (c claims) Fence(ctx context.Context, reason string, requests []reservation.FenceRequest) ([]reservation.FenceResult, error) {
	results, err := c.Store.Fence(ctx, reason, requests)
	return results, notReady(err)
}

// Refence is part of [fencer.Refencing].
func (c claims) Refence(ctx context.Context, requests []reservation.FenceRequest) ([]reservation.FenceResult, error) {
	results, err := c.Store.Fence(ctx, pgstore.ReasonRefence, requests)
	return results, notReady(err)
}

// ChangedTasks is part of [fencer.ChangedPostgres]. It looks for a change first, so
// that a single pass both finds it and fences again.
func (c claims) ChangedTasks(ctx context.Context) (map[int64]time.Time, error) {
	scopes, err := c.identity.reachable(ctx)
	if err != nil {
		return nil, err
	}
	if err := c.identity.begin(ctx, scopes); err != nil {
		return nil, err
	}
	tasks, err := c.Tasks(ctx, pgstore.TaskFilter{Kinds: []string{reservation.TaskPostgresChanged}, States: pgstore.Unresolved})
	reported := make(map[int64]time.Time, len(tasks))
	for _, task := range tasks {
		reported[task.ID] = task.LastSeenAt
	}
	return reported, err
}

// LiftChanged is part of [fencer.ChangedPostgres]. The check reports a change that
// nobody has met yet, and from then on the new fences cannot be lost unseen.
func (c claims) LiftChanged(ctx context.Context, tasks map[int64]time.Time, refenced int) error {
	scopes, err := c.identity.reachable(ctx)
	if err != nil {
		return err
	}
	if _, err := c.identity.check(ctx, scopes...); err != nil {
		return err
	}
	return c.Store.LiftChanged(ctx, tasks, refenced)
}

// ReleaseUse is part of [fencer.ClaimStore].
func (c claims) ReleaseUse(ctx context.Context, scopes []reservation.Scope, window time.Duration) (map[reservation.Scope]fencer.ReleaseUse, error) {
	fenced, err := c.DaemonFences(ctx, scopes, window)
	if err != nil {
		return nil, err
	}
	halts, err := c.Tasks(ctx, pgstore.TaskFilter{Kinds: []string{fencer.TaskReleaseStorm}, States: pgstore.Unresolved})
	if err != nil {
		return nil, err
	}
	halted := map[string]bool{}
	for _, task := range halts {
		halted[task.Scope] = true
	}
	use := make(map[reservation.Scope]fencer.ReleaseUse, len(scopes))
	for _, s := range scopes {
		use[s] = fencer.ReleaseUse{Fenced: fenced[s], Halted: halted[s.Tag()]}
	}
	return use, nil
}

// notReady names the halt behind an error of the store.
func notReady(err error) error {
	if _, ok := errors.AsType[*pgstore.FenceNotReadyError](err); ok {
		return &fencer.NotReadyError{Kind: fencer.TaskFenceNotReady, Err: err}
	}
	return err
}

// messageSender is RocketMQ as the dispatcher sends through it.
type messageSender struct{ *rocketmq.Sender }

// Send is part of [scanner.Sender].
func (s messageSender) Send(ctx context.Context, reservations []reservation.Reservation) []reservation.SendResult {
	results := make([]reservation.SendResult, len(reservations))
	outgoing := make([]rocketmq.Outgoing, 0, len(reservations))
	at := make([]int, 0, len(reservations))
	for i, r := range reservations {
		body, err := reservation.NewOrderMessage(r).Marshal()
		if err != nil {
			results[i] = reservation.SendResult{Outcome: reservation.SendRefused, Cause: "message_illegal", Err: err}
			continue
		}
		outgoing = append(outgoing, rocketmq.Outgoing{MessageID: r.MessageID, Body: body})
		at = append(at, i)
	}
	for k, sent := range s.Sender.Send(ctx, outgoing) {
		results[at[k]] = reservation.SendResult{
			Outcome: sent.Outcome, Position: sent.Position, Cause: sent.Cause, Err: sent.Err,
		}
	}
	return results
}

// queueRegistry keeps the queues that were ever seen in PostgreSQL.
type queueRegistry struct{ store *pgstore.Store }

// Record is part of [rocketmq.QueueRegistry].
func (q queueRegistry) Record(ctx context.Context, queues []rocketmq.ExpectedQueue) error {
	seen := make([]pgstore.ExpectedQueue, len(queues))
	for i, k := range queues {
		seen[i] = pgstore.ExpectedQueue{Broker: k.Broker, Topic: k.Topic, Queues: int(k.Queues)}
	}
	return q.store.RecordQueues(ctx, seen)
}

// Forgotten is part of [rocketmq.QueueRegistry].
func (q queueRegistry) Forgotten(ctx context.Context) ([]string, error) {
	return q.store.ForgottenBrokers(ctx)
}

// Expected is part of [rocketmq.QueueRegistry].
func (q queueRegistry) Expected(ctx context.Context, topic string) ([]rocketmq.ExpectedQueue, error) {
	all, err := q.store.ExpectedQueues(ctx)
	if err != nil {
		return nil, err
	}
	var expected []rocketmq.ExpectedQueue
	for _, k := range all {
		if k.Topic == topic {
			expected = append(expected, rocketmq.ExpectedQueue{Broker: k.Broker, Topic: k.Topic, Queues: int32(k.Queues)}) //nolint:gosec // a count of queues
		}
	}
	return expected, nil
}
