package sales

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/stores"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/reservation"
)

// Preview is what creating versions would do to buyers.
type Preview struct {
	Offers []Offer
	// Mistakes certainly do harm, and cannot be taken back: the current version never goes
	// down, and a version's values never change.
	Mistakes []string
	// Slips look like typing errors, but may be meant.
	Slips []string
	// Notes say what changes beside what was asked for.
	Notes []string
}

// Offer is a version whose buyers a creation affects.
type Offer struct {
	reservation.Version
	Before stores.Availability // empty: the version is new
	After  stores.Availability
}

// IsCutShort reports whether a new version ends this one while it still sells.
func (o Offer) IsCutShort() bool {
	return o.Before != "" && mayStillSell(o.Before) && o.After == stores.NotCurrent
}

// Preview checks the versions and changes nothing.
func (m *Manager) Preview(ctx context.Context, specs []Spec) (Preview, error) {
	var p Preview
	if err := m.authority.Verify(ctx); err != nil {
		return p, err
	}
	if err := validateAll(specs); err != nil {
		return p, err
	}
	for _, group := range byActivity(specs) {
		if err := m.previewActivity(ctx, group, &p); err != nil {
			return p, err
		}
	}
	return p, nil
}

func (m *Manager) previewActivity(ctx context.Context, specs []Spec, p *Preview) error {
	numbers := make([]int64, len(specs))
	for i, s := range specs {
		numbers[i] = s.Version
	}
	slices.Sort(numbers)
	a, err := m.readActivity(ctx, specs[0].ActivityID, slices.Compact(numbers)...)
	if err != nil {
		return err
	}
	next := a.current
	for _, s := range specs {
		next = max(next, s.Version)
	}
	p.slip(a.skippedNumbers(next))
	p.mistake(a.replacesForeignSale(next))
	described, err := m.describe(ctx, specs)
	if err != nil {
		return err
	}
	var created []Offer
	for _, r := range described {
		v := r.Version
		offer, err := a.offer(v, next)
		if err != nil {
			return err
		}
		created = append(created, offer)
		if offer.Before == "" || v.Version > a.current { // else it only repeats a creation
			p.slip(pastEnd(v.EndsAt), lastYearsStart(v.StartsAt, v.EndsAt), neverCurrent(v, next))
		}
	}
	for _, old := range a.versions {
		if old.VersionID.Version == a.current && next > a.current && old.Before != stores.Closed && old.Before != stores.Ended {
			old.After = stores.NotCurrent
			p.Offers = append(p.Offers, old)
			p.mistake(interruption(old, created))
		}
	}
	if next > a.current {
		mistake, slip := a.hides(next, created)
		p.mistake(mistake)
		p.slip(slip)
	}
	p.Offers = append(p.Offers, created...)
	return nil
}

func (p *Preview) mistake(texts ...string) { p.Mistakes = appendNew(p.Mistakes, texts) }

func (p *Preview) slip(texts ...string) { p.Slips = appendNew(p.Slips, texts) }

// appendNew notes each text once. Empty ones do not count.
func appendNew(noted, texts []string) []string {
	for _, text := range texts {
		if text != "" && !slices.Contains(noted, text) {
			noted = append(noted, text)
		}
	}
	return noted
}

// activity is what exists of an activity before a new version.
type activity struct {
	id       string
	current  int64 // in Redis, or in the registry if a failover took it back
	newest   int64 // the highest number in use
	versions []Offer
	foreign  int64 // the current version in Redis, if this database does not know it
}

// readActivity reads the versions that are or may be current, and those with the given numbers.
func (m *Manager) readActivity(ctx context.Context, id string, numbers ...int64) (a activity, err error) {
	a.id = id
	if a.current, err = m.currentVersion(ctx, id); err != nil {
		return a, err
	}
	scopes, err := m.postgres.Registry.RecentScopes(ctx, id, time.Now().Add(-currentVersionKept), append([]int64{a.current}, numbers...)...)
	if err != nil {
		return a, err
	}
	a.newest, a.foreign = a.current, stores.NoVersion
	if !slices.ContainsFunc(scopes, func(r pgstore.RegisteredScope) bool { return r.Scope.Version == a.current && !r.ConfirmedAt.IsZero() }) {
		a.foreign = a.current
	}
	buckets, err := m.LiveBuckets(ctx, scopes)
	for i, r := range scopes { // a version's buckets follow each other
		a.newest = max(a.newest, r.Scope.Version, r.Successor)
		if !r.CurrentSince.IsZero() && time.Since(r.EndsAt) < currentVersionKept {
			a.current = max(a.current, r.Scope.Version)
		}
		if i == 0 || r.Scope.VersionID() != scopes[i-1].Scope.VersionID() {
			a.versions = append(a.versions, Offer{Before: buckets[i].Availability(), Version: reservation.Version{
				VersionID: r.Scope.VersionID(), Total: r.Total, Buckets: r.Buckets,
				StartsAt: r.StartsAt, EndsAt: r.EndsAt, RetentionUntil: r.RetentionUntil,
			}})
		} else if buckets[i].Availability() == stores.OnSale {
			a.versions[len(a.versions)-1].Before = stores.OnSale
		}
	}
	return a, err
}

// offer returns what buyers of v meet once next is the current version.
func (a activity) offer(v reservation.Version, next int64) (Offer, error) {
	o := Offer{Version: v, After: stores.OnSale}
	if i := slices.IndexFunc(a.versions, func(old Offer) bool { return old.VersionID == v.VersionID }); i >= 0 {
		if err := a.mustMatch(a.versions[i].Version, v); err != nil {
			return o, err
		}
		o.Before = a.versions[i].Before
	}
	switch now := time.Now(); {
	case v.Version < next:
		o.After = stores.NotCurrent
	case slices.Contains([]stores.Availability{stores.Paused, stores.Closed, stores.SoldOut, stores.Damaged}, o.Before):
		o.After = o.Before // repeating a creation neither resumes nor refills
	case !v.EndsAt.After(now):
		o.After = stores.Ended
	case v.StartsAt.After(now):
		o.After = stores.NotStarted
	case v.Total == 0:
		o.After = stores.SoldOut
	}
	return o, nil
}

func (a activity) mustMatch(old, v reservation.Version) error {
	differs := &pgstore.VersionDiffersError{Version: v}
	if old.Total != v.Total || old.Buckets != v.Buckets {
		differs.Bucket = -1
	} else if old.StartsAt.Equal(v.StartsAt) && old.EndsAt.Equal(v.EndsAt) && old.RetentionUntil.Equal(v.RetentionUntil) {
		return nil
	}
	return fmt.Errorf("%w (the next is %d)", differs, a.newest+1)
}
