package rebuild

import (
	"context"
	"fmt"
	"slices"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/redisstore"
	"github.com/seckill/reconciler/internal/stores"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/internal/transfer"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

// Outcome is how far the rebuild of a version has got.
type Outcome int

// The outcomes.
const (
	Planned    Outcome = iota
	Refused            // nothing was changed
	Unverified         // a service was unreadable, so it needs another approval
	Blocked            // rebuilt, but a finding keeps it paused
	Rebuilt
)

// Plan lists an activity's versions that have lost buckets or an unfinished rebuild.
type Plan struct {
	ActivityID      string
	Redis, Postgres string // the servers, for the operator to confirm
	Versions        []*Version
	Notes           []texts.Text // what is left to do after the rebuild
	NoConsumer      texts.Text   // in a preview: the warning that the activity's consumer group has no member
	OthersLost      texts.Text   // the note about activities that still need their rebuild, if any
}

// Version is a version of one SKU. Its numbers cover only the buckets that are rebuilt.
type Version struct {
	reservation.VersionID

	Scopes  []reservation.Scope // the buckets to rebuild
	Units   int64               // their stock, after transfers and stock adjustments
	Sold    int64               // their active orders
	Left    int64               // available; an estimate until the verification
	Outcome Outcome
	Detail  texts.Text // what happens to the sale, or why nothing does

	buckets []pgstore.RegisteredScope // including those that have survived
	lost    []reservation.Scope       // those of Scopes that have no keys yet
	holders [holderKinds][]*holder
	// cancelled lists all cancelled orders, whether or not they hold a unit.
	cancelled []reservation.Ref

	drained    bool       // its sale has ended, and needs a rebuild only to sell again
	awaitsShop bool       // it is imported, and only the rebuild keeps it paused
	restocks   texts.Text // what becomes of the cancelled orders of an imported sale
}

// Withheld counts the units that stay off sale for cancelled or missing orders: 5 of 100 units, if 60 are sold and 35 are left.
func (v *Version) Withheld() int64 { return max(v.Units-v.Sold-v.Left, 0) }

// unfinished reports whether an earlier attempt has begun to rebuild it.
func (v *Version) unfinished() bool {
	return slices.ContainsFunc(v.buckets, func(b pgstore.RegisteredScope) bool { return b.Rebuilding })
}

// stop takes the version out of the remaining steps, which work only on [Planned] versions. The first reason is kept.
func (v *Version) stop(outcome Outcome, why texts.Text) {
	if v.Outcome == Planned {
		v.Outcome = outcome
		v.Detail = why
	}
}

// Approvable reports whether any version can be rebuilt.
func (p *Plan) Approvable() bool { return len(p.with(Planned)) > 0 }

// Buckets counts the buckets that can be rebuilt.
func (p *Plan) Buckets() int { return len(p.scopes()) }

// Complete reports whether every version was rebuilt and verified.
func (p *Plan) Complete() bool { return len(p.with(Rebuilt)) == len(p.Versions) }

// with returns the versions that have one of the outcomes.
func (p *Plan) with(outcomes ...Outcome) []*Version {
	return slices.DeleteFunc(slices.Clone(p.Versions), func(v *Version) bool { return !slices.Contains(outcomes, v.Outcome) })
}

func (p *Plan) version(id reservation.VersionID) *Version {
	for _, v := range p.Versions {
		if v.VersionID == id {
			return v
		}
	}
	return nil
}

func (p *Plan) scopes() []reservation.Scope { return scopesOf(p.with(Planned)) }

func scopesOf(versions []*Version) (all []reservation.Scope) {
	for _, v := range versions {
		all = append(all, v.Scopes...)
	}
	return all
}

func (p *Plan) lost() (all []reservation.Scope) {
	for _, v := range p.with(Planned) {
		all = append(all, v.lost...)
	}
	return all
}

// Preview says what [Rebuilder.Run] would do with the orders that exist now. It changes nothing.
func (b *Rebuilder) Preview(ctx context.Context, activityID string) (*Plan, error) {
	p, err := b.readPlan(ctx, activityID)
	if err != nil {
		return nil, err
	}
	if err := b.previewConsumer(ctx, p); err != nil {
		return nil, err
	}
	return p.withoutOrders(), nil
}

// PreviewLocked is [Rebuilder.Preview] while no rebuild runs, whose restored keys would look like survivors.
// Error: [pgstore.ErrRebuilding].
func (b *Rebuilder) PreviewLocked(ctx context.Context, activityID string) (*Plan, error) {
	unlock, err := b.postgres.LockRebuild(ctx, activityID)
	if err != nil {
		return nil, err
	}
	defer unlock()
	return b.Preview(ctx, activityID)
}

// planWait returns a plan that says which lost buckets to wait for. It usually skips the orders, which are read after the wait.
//
// The exception is an unfinished rebuild beside lost buckets. If their orders refuse those buckets anyway, the unfinished
// rebuild can continue without any wait.
func (b *Rebuilder) planWait(ctx context.Context, activityID string) (*Plan, error) {
	p, err := b.findLost(ctx, activityID)
	if err != nil || len(p.lost()) == 0 || !slices.ContainsFunc(p.with(Planned), (*Version).unfinished) {
		return p, err
	}
	return b.Preview(ctx, activityID)
}

// withoutOrders frees the memory that grows with the orders. Callers keep a plan, but need only its numbers.
func (p *Plan) withoutOrders() *Plan {
	for _, v := range p.Versions {
		v.holders = [holderKinds][]*holder{}
		v.cancelled = nil
	}
	return p
}

// readPlan finds the lost buckets and reads all that is needed to rebuild them. Each step may refuse a version.
func (b *Rebuilder) readPlan(ctx context.Context, activityID string) (*Plan, error) {
	p, err := b.findLost(ctx, activityID)
	if err != nil || !p.Approvable() {
		return p, err
	}

	for _, read := range []func(context.Context, *Plan) error{b.readUnits, b.readOrders, b.readRestocks, b.describeStates} {
		if err := read(ctx, p); err != nil {
			return nil, err
		}
	}

	return p, nil
}

// findLost returns a plan with the versions that need a rebuild, but without their units and orders.
func (b *Rebuilder) findLost(ctx context.Context, activityID string) (*Plan, error) {
	if err := reservation.ValidateSaleID(activityID); err != nil {
		return nil, fmt.Errorf("activity: %w", err)
	}

	registered, err := b.postgres.Registry.Scopes(ctx, pgstore.ScopeFilter{ActivityID: activityID, Live: true})
	if err != nil {
		return nil, err
	}

	p := &Plan{ActivityID: activityID, Redis: redisAddress(b.config.Redis), Postgres: postgresAddress(b.config.Postgres)}
	snapshots := b.redis.Snapshots(ctx, pgstore.ScopesOf(registered))

	// The buckets of a version are adjacent, so registered[first:end] is one version wherever the next bucket has another.
	first := 0
	for end := 1; end <= len(registered); end++ {
		if end < len(registered) && registered[end].Scope.VersionID() == registered[first].Scope.VersionID() {
			continue
		}
		if v := b.lostVersion(registered[first:end], snapshots[first:end]); v != nil {
			p.Versions = append(p.Versions, v)
		}
		first = end
	}

	// Nobody waits for a drained sale. It is rebuilt only if an operator asks for an activity that has nothing else to rebuild.
	if b.admit != nil || slices.ContainsFunc(p.Versions, func(v *Version) bool { return !v.drained }) {
		p.Versions = slices.DeleteFunc(p.Versions, func(v *Version) bool { return v.drained })
	}

	if b.admit != nil {
		return p, b.admit(ctx, p)
	}

	return p, nil
}

// lostVersion plans the rebuild of one version. It returns nil if every bucket is intact or closed. An unreachable bucket
// may be lost, so its version is listed, and refused.
func (b *Rebuilder) lostVersion(buckets []pgstore.RegisteredScope, snapshots []redisstore.Snapshot) *Version {
	v := &Version{VersionID: buckets[0].Scope.VersionID(), buckets: buckets, drained: true}
	needed := false
	for i, bucket := range buckets {
		snapshot := snapshots[i]

		// A bucket that was never confirmed in Redis is unopened, not lost.
		lost := snapshot.Err == nil && !snapshot.Configured() && !bucket.ConfirmedAt.IsZero()
		if lost {
			v.lost = append(v.lost, bucket.Scope)
		}

		if lost || bucket.Rebuilding || snapshot.Unreachable() {
			v.Scopes = append(v.Scopes, bucket.Scope)
			needed = needed || bucket.State != reservation.ScopeClosed
			v.drained = v.drained && !bucket.NeedsKeys()
		}

		if why := b.obstacle(bucket, snapshot); !why.IsZero() {
			v.stop(Refused, why)
		}
	}

	if !needed {
		return nil
	}

	return v
}

// obstacle says why a bucket prevents the rebuild of its version, or returns the zero text.
func (b *Rebuilder) obstacle(bucket pgstore.RegisteredScope, s redisstore.Snapshot) texts.Text {
	switch condition := stores.ConditionOf(bucket, s); {
	case s.Err != nil && redisstore.Damaged(s.Err):
		return texts.Say("rebuild.damaged", "error", s.Err)
	case s.Err != nil:
		return texts.Say("rebuild.unreadable", "error", s.Err)
	case condition == stores.ScopeOver:
		return texts.Say("rebuild.expired")
	case condition == stores.ScopeUnopened:
		return texts.Say("problem.not_opened_step")
	case bucket.Hold != nil:
		return heldText(bucket.Scope)
	case b.DiscardKeys:
		return texts.Text{}
	case !s.Configured() && hasSurvivingKeys(s):
		return b.partlyLostText(bucket.Scope)
	default:
		return texts.Text{}
	}
}

// hasSurvivingKeys reports whether Redis still has any part of a bucket's meta hash, stock or indexes.
func hasSurvivingKeys(s redisstore.Snapshot) bool {
	hasNumber := max(s.RetentionUntilMS, s.Initial, s.Available, s.Reserved) != lua.Missing
	hasIndexEntry := s.Pending+s.Expiry > 0

	return s.State != "" || hasNumber || hasIndexEntry
}

// readUnits computes the stock that each version's rebuilt buckets will have. For example, a bucket that was registered
// with 50 units, received 30 and gave away 10 has 70. All of them count as left until the orders are read.
func (b *Rebuilder) readUnits(ctx context.Context, p *Plan) error {
	all, err := b.readBooks(ctx, p)
	if err != nil {
		return err
	}

	for _, v := range p.with(Planned) {
		books, live := all[v.VersionID]
		if !live {
			v.stop(Refused, texts.Say("rebuild.expired"))
			continue
		}

		b.checkMarkers(v, books)
		for _, bucket := range v.buckets {
			if slices.Contains(v.Scopes, bucket.Scope) {
				v.Units += bucket.Initial
			}
		}

		for _, leg := range v.legsToReplay(books, transfer.LegIn, nil) {
			v.Units += leg.Target
		}

		for _, leg := range v.legsToReplay(books, transfer.LegOut, nil) {
			v.Units -= leg.Target
		}

		v.Units = max(v.Units-books.Untaken(), 0)
		v.Left = v.Units
	}

	return nil
}

// checkMarkers refuses a version if a lost bucket still has a transfer marker. The replay would take that leg as done,
// and move no units.
func (b *Rebuilder) checkMarkers(v *Version, books transfer.Books) {
	if err := bucketReadError(books); err != nil {
		v.stop(Refused, texts.Say("rebuild.unreadable", "error", err))
	}

	for _, scope := range v.lost {
		for _, marker := range books.Buckets[scope.Bucket].Markers {
			// For an abandoned bucket, the books contain derived markers, which have no time.
			inRedis := marker.UpdatedAtMS > 0
			if inRedis && !b.DiscardKeys {
				v.stop(Refused, b.partlyLostText(scope))
			}
		}
	}
}
