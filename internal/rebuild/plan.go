package rebuild

import (
	"context"
	"fmt"
	"slices"

	"github.com/seckill/reconciler/internal/stores"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/stores/redisstore"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
	"github.com/seckill/reconciler/transfer"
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
}

// Version is a version of one SKU. Its numbers cover only the buckets that are rebuilt.
type Version struct {
	reservation.VersionID

	Scopes  []reservation.Scope
	Units   int64
	Sold    int64
	Left    int64 // available; an estimate until the verification
	Outcome Outcome
	Detail  texts.Text // what happens to the sale, or why nothing does

	buckets []pgstore.RegisteredScope // including those that have survived
	lost    []reservation.Scope       // those of Scopes that have no keys yet
	holders [holderKinds][]*holder
	// cancelled lists all cancelled orders, whether or not they hold a unit.
	cancelled []reservation.Ref

	awaitsShop bool       // it is imported, and only the rebuild keeps it paused
	restocks   texts.Text // what becomes of the cancelled orders of an imported sale
}

// Withheld counts the units that stay off sale for cancelled or missing orders.
func (v *Version) Withheld() int64 { return max(v.Units-v.Sold-v.Left, 0) }

// unfinished reports whether an earlier attempt has begun to rebuild it.
func (v *Version) unfinished() bool {
	return slices.ContainsFunc(v.buckets, func(b pgstore.RegisteredScope) bool { return b.Rebuilding })
}

// stop keeps the first reason.
func (v *Version) stop(outcome Outcome, why texts.Text) {
	if v.Outcome == Planned {
		v.Outcome, v.Detail = outcome, why
	}
}

// Approvable reports whether any version can be rebuilt.
func (p *Plan) Approvable() bool { return len(p.with(Planned)) > 0 }

// Buckets counts the buckets that can be rebuilt.
func (p *Plan) Buckets() int { return len(p.scopes()) }

// Complete reports whether every version was rebuilt and verified.
func (p *Plan) Complete() bool { return len(p.with(Rebuilt)) == len(p.Versions) }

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

// planWait finds the buckets to wait for. It reads the orders only if an unfinished rebuild could continue at once,
// which must not wait for a lost version that its orders refuse.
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
		v.holders, v.cancelled = [holderKinds][]*holder{}, nil
	}
	return p
}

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

func (b *Rebuilder) findLost(ctx context.Context, activityID string) (*Plan, error) {
	if err := reservation.ValidateSaleID(activityID); err != nil {
		return nil, fmt.Errorf("activity: %w", err)
	}
	registered, err := b.postgres.Registry.Scopes(ctx, pgstore.ScopeFilter{Selection: reservation.Selection{ActivityID: activityID}, Live: true})
	if err != nil {
		return nil, err
	}
	p := &Plan{ActivityID: activityID, Redis: redisAddress(b.config.Redis), Postgres: postgresAddress(b.config.Postgres)}
	snapshots := b.redis.Snapshots(ctx, pgstore.ScopesOf(registered))
	for first, end := 0, 1; end <= len(registered); end++ {
		if end < len(registered) && registered[end].Scope.VersionID() == registered[first].Scope.VersionID() {
			continue
		}
		if v := b.lostVersion(registered[first:end], snapshots[first:end]); v != nil {
			p.Versions = append(p.Versions, v)
		}
		first = end
	}
	return p, nil
}

// lostVersion is nil if no open bucket needs a rebuild. An unreachable one may need it.
func (b *Rebuilder) lostVersion(buckets []pgstore.RegisteredScope, snapshots []redisstore.Snapshot) *Version {
	v := &Version{VersionID: buckets[0].Scope.VersionID(), buckets: buckets}
	needed := false
	for i, bucket := range buckets {
		snapshot := snapshots[i]
		lost := snapshot.Err == nil && !snapshot.Configured() && !bucket.ConfirmedAt.IsZero()
		if lost {
			v.lost = append(v.lost, bucket.Scope)
		}
		if lost || bucket.Rebuilding || snapshot.Unreachable() {
			v.Scopes = append(v.Scopes, bucket.Scope)
			needed = needed || bucket.State != reservation.ScopeClosed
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

// obstacle says why a bucket prevents the rebuild of its version.
func (b *Rebuilder) obstacle(bucket pgstore.RegisteredScope, s redisstore.Snapshot) texts.Text {
	switch condition := stores.ConditionOf(bucket, s); {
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
	case !s.Configured() && (s.State != "" || max(s.RetentionUntilMS, s.Initial, s.Available, s.Reserved) != lua.Missing || s.Pending+s.Expiry > 0):
		return b.partlyLostText(bucket.Scope)
	default:
		return texts.Text{}
	}
}

// readUnits works out what the journal gives each bucket.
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
		for _, leg := range v.legs(books, transfer.LegIn, nil) {
			v.Units += leg.Target
		}
		for _, leg := range v.legs(books, transfer.LegOut, nil) {
			v.Units -= leg.Target
		}
		v.Left = v.Units
	}
	return nil
}

// checkMarkers refuses a lost bucket that still has a marker: its transfer could not be replayed.
func (b *Rebuilder) checkMarkers(v *Version, books transfer.Books) {
	if err := unread(books); err != nil {
		v.stop(Refused, texts.Say("rebuild.unreadable", "error", err))
	}
	for _, scope := range v.lost {
		for _, marker := range books.Buckets[scope.Bucket].Markers {
			if marker.UpdatedAtMS > 0 && !b.DiscardKeys { // the books invent those of an abandoned bucket, without a time
				v.stop(Refused, b.partlyLostText(scope))
			}
		}
	}
}
