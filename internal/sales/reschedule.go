package sales

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/rules/salechange"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

// Times are the new times of some versions. A time that is not set stays as it is registered, so with none the
// registered times are written to Redis again.
type Times struct {
	Starts, Ends *Instant
	LongerBy     time.Duration // moves each version's own end; not together with Ends
	// EndsWere, if set, is [EndsOf] the API's dry run. A call that a program repeats then moves the times once.
	EndsWere string
}

// request identifies a confirmed preview. It is empty without one, because the same times may then be meant twice.
func (t Times) request() string {
	if t.EndsWere == "" {
		return ""
	}

	typed := func(i *Instant) string { return cmp.Or(i, &Instant{}).text }

	return fmt.Sprintf("%.8x", sha256.Sum256(fmt.Appendf(nil, "%q %q %q %d", t.EndsWere, typed(t.Starts), typed(t.Ends), t.LongerBy)))
}

// typed is the same whenever the same times are typed.
func (t Times) typed() string {
	typed := func(i *Instant) string {
		if i == nil {
			return "unchanged"
		}

		return typedTime(i.At, i.fromNow())
	}

	return fmt.Sprintln(typed(t.Starts), typed(t.Ends), t.LongerBy)
}

// Rescheduled is a version before and after its times were moved.
type Rescheduled struct {
	Before, After reservation.Version
	// Slips look like typing errors, but may be meant.
	Slips []texts.Text
	// Shortens means that buyers lose time in which they could have bought.
	Shortens bool
	// AlreadySo means that the version has the times After. If the same request has moved them,
	// Before is what it found.
	AlreadySo bool

	open     []reservation.Scope // the buckets that are not closed
	imported bool
}

// SlipsOf lists the slips of the plans, each once.
func SlipsOf(plans []Rescheduled) (slips []texts.Text) {
	for _, p := range plans {
		slips = appendNew(slips, p.Slips...)
	}
	return slips
}

// EndsOf identifies the times that the versions had before the plans.
func EndsOf(plans []Rescheduled) string {
	sum := sha256.New()
	for _, p := range plans {
		fmt.Fprintln(sum, p.Before.VersionID, p.Before.StartsAt.UnixMilli(), p.Before.EndsAt.UnixMilli())
	}
	return fmt.Sprintf("%.16x", sum.Sum(nil))
}

// TimesError says why a version cannot have the times that were asked for.
type TimesError struct {
	Field string // "starts" or "ends", if another value there would do
	Why   texts.Text
}

func (e *TimesError) Error() string { return e.Why.EN }

// Explanation implements [texts.Explainer].
func (e *TimesError) Explanation() texts.Text { return e.Why }

func refuseTimes(why texts.Text) error { return &TimesError{Why: why} }

func (t Times) check(ids []reservation.VersionID) error {
	switch {
	case len(ids) == 0:
		return ErrNothingLeft
	case t.LongerBy < 0, t.LongerBy > 0 && t.Ends != nil:
		return &TimesError{"ends", texts.Say("times.either")}
	}
	for _, id := range ids {
		if err := id.Scope(0).Validate(); err != nil { // to the registry an empty id is every one
			return err
		}
	}
	return nil
}

// previewTimes makes the checks of [Manager.SetTimes], and changes nothing.
func (m *Manager) previewTimes(ctx context.Context, ids []reservation.VersionID, t Times) ([]Rescheduled, error) {
	if err := t.check(ids); err != nil {
		return nil, err
	}
	versions, err := m.bucketsOf(ctx, ids)
	if err != nil {
		return nil, err
	}
	instead, err := m.alternatives(ctx, versions, t)
	if err != nil {
		return nil, err
	}
	plans := make([]Rescheduled, len(versions))
	var open []reservation.Scope
	for i, buckets := range versions {
		plans[i] = t.plan(buckets[0].Version(), versions[0][0].Version())
		plans[i].imported = buckets[0].Imported
		if plans[i].open, err = reschedulable(buckets, instead); err != nil {
			return plans, err
		}
		open = append(open, plans[i].open...)
	}
	if err := m.matchPreview(ctx, ids, t, plans); err != nil {
		return plans, err
	}
	purchases, err := m.purchases(ctx, open)
	if err != nil {
		return plans, err
	}
	for _, p := range plans {
		if field, why := p.objection(purchases[p.After.VersionID], instead); !why.IsZero() {
			if len(plans) > 1 {
				why = texts.Say("of_sku", "sku", p.After.SKUID, "text", why)
			}
			return plans, &TimesError{field, why}
		}
	}
	return plans, nil
}

// matchPreview refuses a confirmation whose preview is outdated. If the same request has outdated it, the plans become
// those that it made.
func (m *Manager) matchPreview(ctx context.Context, ids []reservation.VersionID, t Times, plans []Rescheduled) error {
	if t.EndsWere == "" || t.EndsWere == EndsOf(plans) {
		return nil
	}

	before, err := m.postgres.Registry.TimesBefore(ctx, ids, t.request())
	if err != nil {
		return err
	}

	made := make([]Rescheduled, len(plans))
	for i, p := range plans {
		made[i] = Rescheduled{Before: p.Before, After: p.Before, AlreadySo: true, open: p.open}
		if times, moved := before[ids[i]]; moved {
			made[i].Before.StartsAt = times[0]
			made[i].Before.EndsAt = times[1]
		}
	}

	if t.EndsWere != EndsOf(made) {
		return refuseTimes(texts.Say("times.moved"))
	}
	copy(plans, made)

	return nil
}

// plan gives a version the times. first is the first of the versions that get them.
func (t Times) plan(v, first reservation.Version) Rescheduled {
	p := Rescheduled{Before: v, After: v}
	if t.Starts != nil {
		p.After.StartsAt = t.Starts.At.UTC().Truncate(time.Millisecond)
	}
	if t.LongerBy > 0 {
		p.After.EndsAt = v.EndsAt.Add(t.LongerBy).Truncate(time.Millisecond)
	}
	if t.Ends != nil {
		p.After.EndsAt = t.Ends.At.UTC().Truncate(time.Millisecond)
	}
	if t.Ends != nil && !t.Ends.Relative || t.LongerBy > 0 { // "now" is how a sale is ended early
		p.Slips = appendNew(p.Slips, pastEnd(cmp.Or(t.Ends, &Instant{At: p.After.EndsAt}).At))
	}
	if t.Starts != nil {
		p.Slips = appendNew(p.Slips, lastYearsStart(t.Starts.At, p.After.EndsAt))
	}
	now := time.Now()
	endsLater := t.Ends != nil && t.Ends.At.After(now)
	if t.Starts != nil && apart(v.StartsAt, first.StartsAt) || endsLater && apart(v.EndsAt, first.EndsAt) {
		p.Slips = append(p.Slips, texts.Say("mistake.same_times"))
	}
	p.Shortens = shortens(v, p.After, now)
	p.AlreadySo = t.areSetIn(p)
	return p
}

// areSetIn is false without times, because those ask to write the registered ones again.
func (t Times) areSetIn(p Rescheduled) bool { return (t.Starts != nil || t.Ends != nil) && !p.Moves() }

// Moves reports whether the times differ before and after.
func (p Rescheduled) Moves() bool {
	return !p.Before.StartsAt.Equal(p.After.StartsAt) || !p.Before.EndsAt.Equal(p.After.EndsAt)
}

func shortens(before, after reservation.Version, now time.Time) bool {
	stopsNow := !before.StartsAt.After(now) && after.StartsAt.After(now)
	return before.EndsAt.After(now) && (after.EndsAt.Before(before.EndsAt) || stopsNow)
}

// apart reports whether two times differ by more than those of SKUs that were created one after the other.
func apart(a, b time.Time) bool { return a.Sub(b).Abs() > time.Minute }

// reschedulable returns the buckets whose times can move.
func reschedulable(buckets []pgstore.RegisteredScope, instead alternatives) ([]reservation.Scope, error) {
	first := buckets[0]
	id := first.Scope.VersionID()
	open := slices.DeleteFunc(slices.Clone(buckets), inState(reservation.ScopeClosed))
	switch {
	case first.Rolled:
		return nil, refuseTimes(texts.Say("times.rolled", "id", id, "activity", id.ActivityID, "next", first.Successor))
	case first.Successor != 0:
		return nil, refuseTimes(texts.Say("times.rolling", "id", id, "activity", id.ActivityID, "roll", first.RollCommand()))
	case len(open) == 0, !first.RetentionUntil.After(time.Now()):
		return nil, refuseTimes(texts.Say("times.closed", "id", id, "roll", instead.roll))
	case slices.ContainsFunc(open, func(b pgstore.RegisteredScope) bool { return b.ConfirmedAt.IsZero() }):
		return nil, refuseTimes(texts.Say("times.unfinished", "id", id))
	default:
		return pgstore.ScopesOf(open), nil
	}
}

// purchases counts the units that buyers have ever reserved in each version. It fails unless Redis has all scopes, and has them open.
func (m *Manager) purchases(ctx context.Context, scopes []reservation.Scope) (map[reservation.VersionID]int64, error) {
	units := map[reservation.VersionID]int64{}
	for i, s := range m.redis.Snapshots(ctx, scopes) {
		switch {
		case s.Err != nil:
			return nil, s.Err
		case !s.Configured():
			abandon := texts.Refuse(nil, texts.Say("state.abandon", "flags", texts.BucketFlags(scopes[i])))
			return nil, fmt.Errorf("%w; %w", &ConfigMissingError{scopes[i : i+1]}, abandon)
		case s.State == lua.StateClosed:
			return nil, &StateError{scopes[i], texts.Say("state.closed_in_redis", "flags", texts.BucketFlags(scopes[i]))}
		}
		units[scopes[i].VersionID()] += s.Purchases()
	}
	return units, nil
}

// objection says which of the new times is impossible, and why. It is zero if both are possible.
func (p Rescheduled) objection(purchases int64, instead alternatives) (field string, why texts.Text) {
	before, after := p.Before, p.After
	latest := before.RetentionUntil.Add(-shortRetention)
	tooLong := after.EndsAt.After(before.EndsAt) && after.EndsAt.After(latest)
	limit := texts.Say("times.too_late", "latest", stamp(latest), "expiry", stamp(before.RetentionUntil))

	switch {
	case p.AlreadySo:
		return "", texts.Text{}
	case !after.EndsAt.After(after.StartsAt) && after.EndsAt.Equal(before.EndsAt):
		return "starts", endNotAfterStart(after.StartsAt, after.EndsAt)
	case !after.EndsAt.After(after.StartsAt):
		return "ends", endNotAfterStart(after.StartsAt, after.EndsAt)
	case tooLong && !p.imported && time.Until(before.StartsAt) > replaceMargin:
		return "ends", texts.Sentences(limit, texts.Say("times.way_replace", "activity", before.ActivityID, "number", before.Version))
	case tooLong:
		return "ends", texts.Sentences(limit, texts.Say("times.way_roll", "roll", instead.roll))
	case after.StartsAt.After(before.StartsAt) && purchases > 0: // the start helps to tell the version of an order
		return "starts", texts.Say("times.has_buyers", "starts", stamp(before.StartsAt), "roll", instead.roll, "pause", instead.pause)
	default:
		return "", texts.Text{}
	}
}

// SetTimes moves the start or the end of some versions of one activity, all or none.
//
// The registry is written first. So times in Redis that differ from it always mean that the change is unfinished or
// that a failover undid it, which reconciliations report as times_changed. A call without times finishes it.
func (m *Manager) SetTimes(ctx context.Context, ids []reservation.VersionID, r RescheduleRequest) ([]Rescheduled, error) {
	t := r.Times
	if err := t.check(ids); err != nil {
		return nil, err
	}
	if err := m.authority.Verify(ctx); err != nil {
		return nil, err
	}
	unlock, err := m.lockTimes(ctx, ids[0].ActivityID, t)
	if err != nil {
		return nil, err
	}
	defer unlock()
	// The time that is not named must stay as the shop's own tool has just set it.
	onlySKU := ids[0].SKUID
	if len(ids) > 1 {
		onlySKU = ""
	}
	if _, err := m.FollowOwners(ctx, ids[0].ActivityID, onlySKU, r.Actor); err != nil {
		return nil, err
	}
	if err := m.CheckBasis(ctx, r.Seen, r); err != nil { // another confirmation may have had the lock first
		return nil, err
	}
	plans, err := m.previewTimes(ctx, ids, t)
	if err != nil {
		return plans, err
	}
	moves := make([]pgstore.MovedTimes, len(plans))
	for i, p := range plans {
		change := salechange.New(salechange.Times(p.After.StartsAt.UnixMilli(), p.After.EndsAt.UnixMilli()), "")
		moves[i] = pgstore.MovedTimes{Before: p.Before, After: p.After, Change: change, Request: t.request()}
	}
	if err := m.postgres.Registry.Reschedule(ctx, moves, r.Actor, r.Reason); err != nil {
		return plans, err
	}
	if err := m.writeTimes(ctx, plans, moves); err != nil {
		return plans, failedHalfway(texts.Say("unfinished.times", "activity", ids[0].ActivityID, "number", ids[0].Version), err)
	}
	last := slices.MaxFunc(plans, func(a, b Rescheduled) int { return a.After.EndsAt.Compare(b.After.EndsAt) })
	if err := m.outliveEnd(ctx, last.After); err != nil {
		return plans, err
	}
	return plans, m.postgres.Registry.NoteRescheduled(ctx, moves)
}

// lockTimes keeps a roll from copying times that are about to move. A confirmed preview waits for its double.
func (m *Manager) lockTimes(ctx context.Context, activityID string, t Times) (unlock func(), _ error) {
	if t.EndsWere != "" {
		return m.postgres.LockCampaign(ctx, activityID, "sale reschedule")
	}

	return m.postgres.LockAdjustment(ctx, activityID)
}

func (m *Manager) writeTimes(ctx context.Context, plans []Rescheduled, moves []pgstore.MovedTimes) error {
	batch := m.redis.Writer().Batch()
	var scopes []reservation.Scope
	var results []*lua.Result[lua.SetTimesReply]
	for i, p := range plans {
		args := lua.SetTimesArgs{StartsAtMS: p.After.StartsAt.UnixMilli(), EndsAtMS: p.After.EndsAt.UnixMilli(), ChangeID: string(moves[i].Change)}
		for _, scope := range p.open {
			scopes = append(scopes, scope)
			results = append(results, batch.SetTimes(scope, args))
		}
	}
	if err := batch.Run(ctx); err != nil {
		return err
	}
	var errs []error
	for i, r := range results {
		reply, err := r.Get()
		if err == nil && reply.Code != lua.SetTimesDone {
			err = fmt.Errorf("set the times of %s: Redis says %s", scopes[i], reply.Code)
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// outliveEnd keeps current_version from expiring before the version's new end, if one of our commands has set it.
func (m *Manager) outliveEnd(ctx context.Context, v reservation.Version) error {
	buckets, err := m.registered(ctx, v.VersionID)
	if err != nil || len(buckets) == 0 || buckets[0].CurrentSince.IsZero() {
		return err
	}
	return m.setCurrent(ctx, v)
}
