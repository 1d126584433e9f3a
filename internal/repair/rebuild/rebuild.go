// Package rebuild recreates the buckets that Redis has lost from PostgreSQL (docs/operate/disaster-recovery.md).
//
// New keys look like a replica that has missed every purchase. They answer SYSTEM_BUSY until the transfers are
// replayed, the orders are restored and a deep reconciliation agrees. Every step is idempotent, so running it again
// continues an interrupted rebuild. internal/dev/tests/model has the protocol.
//
// An operator approves a rebuild, unless [Recovery] proves that a failover has lost the whole version.
//
// Start with [Rebuilder.Run]. plan.go, orders.go and restock.go decide what to rebuild. The steps are:
//
//  1. Wait for the messages from before the loss (wait.go).
//  2. Create the keys without ends_at_ms, so that reserve.lua answers code 17, which it never stores.
//  3. Replay transfers and stock adjustments (transfers.go).
//  4. Restore the active orders. While units remain, ORDER claims without an order follow, then the withheld
//     units, and then the cancelled orders that do not go back on sale (restore.go).
//  5. Verify with a deep repair (verify.go).
//  6. Withhold the units that the shop lacks, and reopen the buckets that only the rebuild has paused, unless they are
//     imported (reopen.go). A bucket gets ends_at_ms back once it is reopened, or somebody else has paused or closed it.
package rebuild

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/pgauthority"
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/redisstore"
	"github.com/seckill/reconciler/internal/repair/reconcilerun"
	"github.com/seckill/reconciler/internal/required"
	"github.com/seckill/reconciler/internal/rocketmq"
	"github.com/seckill/reconciler/internal/sales"
	"github.com/seckill/reconciler/internal/stock/allocator"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reconcile"
)

// Consumers reads the backlog of an activity's consumer group.
type Consumers interface {
	Backlog(ctx context.Context, activityID string) worker.Group
}

var _ Consumers = (*rocketmq.RoutedEvidence)(nil)

// Rebuilder previews and runs rebuilds. Its stores must be guarded by the mode.
type Rebuilder struct {
	redis     *redisstore.Store
	postgres  *pgstore.Store
	consumers Consumers
	authority *pgauthority.Verifier
	sales     *sales.Manager
	allocator *allocator.Allocator
	repairer  *reconcilerun.Repairer
	settings  func() config.Config
	config    config.Config // as at the start of the session

	// Patience limits the wait for the consumer. 0 means two minutes, or half of the context's time if that is less.
	Patience time.Duration
	// Progress, if set, is called when a step begins or advances.
	Progress func(Progress)
	Overrides

	begun *wait // of the activity that [Rebuilder.InTurn] has just yielded
	// admit, if set, removes the versions from a plan that need an approval. See [Recovery].
	admit func(context.Context, *Plan) error
}

// Deps are what a [Rebuilder] needs. All are required.
type Deps struct {
	Redis     *redisstore.Store
	Postgres  *pgstore.Store
	Consumers Consumers
	Authority *pgauthority.Verifier
	Sales     *sales.Manager
	Allocator *allocator.Allocator
	Repairer  *reconcilerun.Repairer
	Settings  func() config.Config
}

// New fails if a dependency is missing.
func New(d Deps) (*Rebuilder, error) {
	if err := required.Fields(d); err != nil {
		return nil, err
	}
	return &Rebuilder{
		redis: d.Redis, postgres: d.Postgres, consumers: d.Consumers, authority: d.Authority, sales: d.Sales, allocator: d.Allocator,
		repairer: d.Repairer, settings: d.Settings, config: d.Settings(),
	}, nil
}

// Session returns a rebuilder for one command or request, with the settings now in force. Set its options on that.
func (b *Rebuilder) Session() *Rebuilder {
	session := *b
	session.config = b.settings()
	return &session
}

// Step is a stage of a rebuild.
type Step int

// The steps, in order.
const (
	Wait Step = iota + 1
	RecordStart
	CreateKeys
	ReplayTransfers
	RestoreOrders
	Verify
	Reopen
)

// Progress says what a rebuild is doing.
type Progress struct {
	Step   Step
	Detail texts.Text
}

// RefusedError means that a rebuild did not start. Why includes the remedy.
type RefusedError struct{ Why texts.Text }

func (e *RefusedError) Error() string { return e.Why.EN }

// run is one attempt.
type run struct {
	*Rebuilder

	id, actor, reason string
	plan              *Plan
	alloc             *allocator.Allocator

	moved      []string // transfers that had moved units when the rebuild began; see [Version.legsToReplay]
	restored   int      // holders processed so far, for the progress report
	ignoredLag int64    // the backlog that [Overrides].IgnoreBacklog has skipped, for the audit trail

	noConsumer texts.Text // the note that the wait has ended with an empty consumer group
}

// Run rebuilds all lost buckets of an activity, and returns the plan with the outcome of each version. A refused
// version does not stop the others. The orders are usually read only after the wait, so call [Rebuilder.Preview] first
// to see refusals at once. Errors: [*RefusedError], [pgstore.ErrRebuilding], and those of the mode and the guard.
func (b *Rebuilder) Run(ctx context.Context, activityID, actor, reason string) (*Plan, error) {
	if err := b.postgres.MayChange(ctx); err != nil {
		return nil, err
	}

	unlock, err := b.postgres.LockRebuild(ctx, activityID)
	if err != nil {
		return nil, err
	}
	defer unlock()

	r := &run{Rebuilder: b, id: reconcile.NewRunID(), actor: actor, reason: reason, alloc: b.allocator.As(actor)}
	if r.plan, err = b.planWait(ctx, activityID); err != nil || !r.plan.Approvable() {
		return r.plan, err
	}

	if err := r.mayStart(ctx); err != nil {
		return nil, err
	}

	if err := r.awaitConsumer(ctx); err != nil {
		return nil, err
	}

	if err := b.NoteDrained(ctx, activityID); err != nil {
		return nil, err
	}

	if err := r.write(ctx); err != nil {
		if _, refused := errors.AsType[*RefusedError](err); !refused {
			err = fmt.Errorf("%w. The rebuild is unfinished: continue it with `%s`", cmp.Or(context.Cause(ctx), err), b.command(activityID))
		}
		return nil, err
	}

	b.NoteOtherLosses(ctx, r.plan)

	if !r.noConsumer.IsZero() {
		r.plan.Notes = append(r.plan.Notes, r.noConsumer)
	}

	return r.plan.withoutOrders(), nil
}

// mayStart fails unless this PostgreSQL is authoritative. The lost buckets no longer record which server they belong to,
// so the records of other sales are checked too.
func (r *run) mayStart(ctx context.Context) error {
	if err := r.authority.Verify(ctx); err != nil {
		return err
	}
	return r.authority.MayMoveStock(ctx, r.plan.scopes())
}

// write runs all steps after the wait. It holds the activity's repair lock, so that no other repair interferes.
func (r *run) write(ctx context.Context) error {
	r.report(RecordStart, texts.Text{})
	unlock, err := r.postgres.AwaitRepairLock(ctx, r.plan.ActivityID)
	if err != nil {
		return err
	}
	defer unlock()

	if err := r.replan(ctx); err != nil || !r.plan.Approvable() {
		return err
	}

	if err := r.openTasks(ctx); err != nil {
		return err
	}

	if err := r.applyOverrides(ctx); err != nil {
		return err
	}

	if r.moved, err = r.postgres.Registry.BeginRebuild(ctx, r.plan.scopes(), r.actor, r.reason); err != nil {
		return err
	}

	steps := []struct {
		name Step
		run  func(context.Context) error
	}{
		{CreateKeys, r.createKeys},
		{ReplayTransfers, r.replayTransfers},
		{RestoreOrders, r.restoreOrders},
		{Verify, r.verify},
		{Reopen, r.reopen},
	}

	for _, step := range steps {
		r.report(step.name, texts.Text{})
		if err := r.mayWrite(ctx); err != nil {
			return err
		}
		if err := step.run(ctx); err != nil {
			return err
		}
	}

	return nil
}

// replan reads the full plan, which now includes the orders created during the wait. It refuses the rebuild if another
// bucket was lost meanwhile, because nobody has waited for that bucket's queued buyers.
func (r *run) replan(ctx context.Context) (err error) {
	awaited := setOf(r.plan.lost())
	if r.plan, err = r.readPlan(ctx, r.plan.ActivityID); err != nil {
		return err
	}

	for _, scope := range r.plan.lost() {
		if !awaited[scope] {
			return &RefusedError{texts.Say("rebuild.lost_meanwhile", "scope", scope)}
		}
	}

	return r.mayStart(ctx)
}

// mayWrite lets an operator stop a running rebuild with observe mode or a hold.
func (r *run) mayWrite(ctx context.Context) error {
	held, err := r.postgres.Registry.HeldScopes(ctx)
	for _, scope := range held {
		if v := r.plan.version(scope.VersionID()); v != nil && v.Outcome == Planned {
			return &RefusedError{heldText(scope)}
		}
	}
	return cmp.Or(err, r.postgres.MayChange(ctx))
}

func (r *run) createKeys(ctx context.Context) error {
	return r.sales.Recreate(ctx, r.plan.scopes(), setOf(r.plan.lost()))
}

func (b *Rebuilder) report(step Step, detail texts.Text) {
	if b.Progress != nil {
		b.Progress(Progress{step, detail})
	}
}

func setOf[T comparable](items []T) map[T]bool {
	set := make(map[T]bool, len(items))
	for _, item := range items {
		set[item] = true
	}
	return set
}
