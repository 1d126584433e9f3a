package sales

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/reservation"
)

const (
	// reservationTTL is a reservation's usual time until expiry.
	reservationTTL = 15 * time.Minute
	// shortRetention leaves little time for an outage, a backlog and a repair.
	shortRetention = 24 * time.Hour
	// longSale is longer than a flash sale lasts, or is usually planned ahead.
	longSale = 90 * 24 * time.Hour
	// fewPerBucket and manyBuckets are choices to think about twice.
	fewPerBucket = 100
	manyBuckets  = 64
)

// Warnings lists what is allowed but probably a mistake. It reads only the registry.
func (m *Manager) Warnings(ctx context.Context, specs []Spec) ([]string, error) {
	var warnings []string
	for _, s := range specs {
		for _, w := range s.warnings(time.Now()) {
			warnings = append(warnings, fmt.Sprintf("%s: %s", s, w))
		}
	}
	for _, group := range byActivity(specs) {
		left, err := m.leftBehind(ctx, group)
		if err != nil {
			return nil, err
		}
		warnings = append(warnings, left...)
	}
	return warnings, nil
}

func (s Spec) warnings(now time.Time) []string {
	var out []string
	warn := func(format string, args ...any) { out = append(out, fmt.Sprintf(format, args...)) }
	switch {
	case s.Retention <= reservationTTL:
		warn("keys are kept for %s after the end, no longer than a reservation lasts (%s): the last reservations of the sale are refused", s.Retention, reservationTTL)
	case s.Retention < shortRetention:
		warn("keys are kept for %s after the end: after a longer outage or backlog, reservations can no longer be repaired", s.Retention)
	}
	if !s.EndsAt.After(now) {
		warn("it ended already, at %s: nothing will be sold", s.EndsAt.UTC().Format(time.RFC3339))
	}
	if s.EndsAt.Sub(now) > longSale {
		warn("it ends in %.0f days: check the year", s.EndsAt.Sub(now).Hours()/24)
	}
	if s.Total == 0 {
		warn("it has no units")
	}
	if s.Buckets > 1 && s.Total/s.Buckets < fewPerBucket {
		warn("%d units in %d buckets: some buckets sell out long before others, and their users are turned away; one bucket is right until a slot is measured to be the limit", s.Total, s.Buckets)
	}
	if s.Buckets > manyBuckets {
		warn("%d buckets: each is read in every pass; few sales need more than 32", s.Buckets)
	}
	return out
}

// leftBehind warns of SKUs that lack the activity's new version, where gateways will look for
// them.
func (m *Manager) leftBehind(ctx context.Context, specs []Spec) ([]string, error) {
	activity := specs[0].ActivityID
	registered, err := m.Registry.Scopes(ctx, pgstore.ScopeFilter{Selection: reservation.Selection{ActivityID: activity}, Live: true})
	if err != nil {
		return nil, err
	}
	newest := slices.MaxFunc(specs, func(a, b Spec) int { return int(a.Version - b.Version) }).Version
	has := map[string]bool{}
	for _, s := range specs {
		has[s.SKUID] = has[s.SKUID] || s.Version == newest
	}
	open := map[string]int64{}
	for _, r := range registered {
		has[r.Scope.SKUID] = has[r.Scope.SKUID] || r.Scope.Version >= newest
		if r.State != reservation.ScopeClosed {
			open[r.Scope.SKUID] = max(open[r.Scope.SKUID], r.Scope.Version)
		}
	}
	var out []string
	for sku, version := range open {
		switch {
		case !has[sku]:
			out = append(out, fmt.Sprintf("activity %s: SKU %s is open in version %d and has none in %d, where gateways look from now on: `reconciler scope roll` takes all SKUs to one version",
				activity, sku, version, newest))
		case version < newest:
			out = append(out, fmt.Sprintf("activity %s: version %d of SKU %s is still open beside %d, whose units are not taken from it: close it; to move what is left, use `reconciler scope roll` instead of `scope create`",
				activity, version, sku, newest))
		}
	}
	slices.Sort(out)
	return out, nil
}
