package reselling

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/rules/ledger"
	"github.com/seckill/reconciler/internal/telemetry/servicehealth"
	"github.com/seckill/reconciler/reservation"
)

// SKUs share their statements, and the rest that follows a long search. So a SKU whose orders are slow to read is
// isolated: it gets a reseller of its own, which runs after the shared one and rests alone.

const (
	slowRead       = time.Second
	isolationLasts = 10 * time.Minute // after the last slow read
	// maxTimeouts is how many SKUs of a sweep may time out before the others are left to the next pass.
	maxTimeouts = 3
)

// skuOf selects all versions of a version's SKU.
func skuOf(v reservation.VersionID) reservation.Selection {
	return reservation.Selection{ActivityID: v.ActivityID, SKUID: v.SKUID}
}

// handles reports whether the scope is this reseller's, and not another's.
func (r *Reseller) handles(scope reservation.Scope) bool {
	return r.in.Matches(scope) && r.isolated[skuOf(scope.VersionID())] == nil
}

// isolate takes the SKUs that a sweep has found slow out of the shared passes. Their timers go on.
func (r *Reseller) isolate(s *sweep) {
	if len(s.slow) == 0 {
		return
	}

	r.slowAt = time.Now()
	if !s.shared {
		return
	}

	for sku := range s.slow {
		own := r.For(r.actor, r.effects, r.observe)
		own.in = sku
		own.slowAt = r.slowAt

		others := func(w Wait) bool { return !sku.Matches(w.Scope) }
		own.last = Outcome{Waiting: slices.DeleteFunc(slices.Clone(s.out.Waiting), others), Err: s.out.Err}

		r.moveTimers(sku, own)
		r.isolated[sku] = own
	}

	r.restUntil = time.Time{}
}

// rejoin puts an isolated SKU back into the shared passes.
func (r *Reseller) rejoin(own *Reseller) {
	own.moveTimers(own.in, r)
	delete(r.isolated, own.in)
}

func (r *Reseller) moveTimers(sku reservation.Selection, to *Reseller) {
	ofSKU := func(v reservation.VersionID) bool { return skuOf(v) == sku }

	to.cancelledSince = moveEntries(r.cancelledSince, to.cancelledSince, func(h hashVersion) bool { return sku.Matches(h.Scope) })
	to.gaps = moveEntries(r.gaps, to.gaps, ofSKU)
	to.suspectSince = moveEntries(r.suspectSince, to.suspectSince, ofSKU)
}

// moveEntries returns the destination, which it creates if necessary.
func moveEntries[M ~map[K]V, K comparable, V any](from, to M, chosen func(K) bool) M {
	if to == nil {
		to = M{}
	}

	for key, value := range from {
		if chosen(key) {
			to[key] = value
			delete(from, key)
		}
	}

	return to
}

// passIsolated adds the passes of isolated SKUs to an outcome. It begins none after an interval, when the other SKUs
// are due again.
func (r *Reseller) passIsolated(ctx context.Context, isolated []*Reseller, out Outcome) Outcome {
	slices.SortFunc(isolated, func(a, b *Reseller) int { return a.restUntil.Compare(b.restUntil) })
	deadline := time.Now().Add(r.settings().Returns.Every)

	for _, own := range isolated {
		result := own.last
		if time.Now().Before(deadline) {
			result = own.passUnlessResting(ctx)
		}

		out = out.addChanges(result)
		out.Waiting = slices.Concat(out.Waiting, result.Waiting)
		out.Err = cmp.Or(out.Err, result.Err)

		if time.Since(own.slowAt) >= isolationLasts && own.last.Err == nil {
			r.rejoin(own)
			r.restUntil = time.Time{} // r.last says nothing about this SKU
		}
	}

	return out
}

func isTimeout(ctx context.Context, err error) bool {
	return ctx.Err() == nil && pgstore.Cause(err) == servicehealth.CauseSlow
}

// readAlone runs a read of one version's orders, and notes if it is slow.
func (s *sweep) readAlone(ctx context.Context, v *version, read func() error) error {
	began := time.Now()
	err := read()

	if !isTimeout(ctx, err) {
		s.noteDuration(v, time.Since(began))
		return err
	}

	if s.shared && s.databaseStalls(ctx) {
		return err
	}

	s.slow[skuOf(v.VersionID)] = true
	s.timeouts[skuOf(v.VersionID)] = true

	return fmt.Errorf("reselling waits in %s: %w", v.VersionID, err)
}

// databaseStalls reports whether even a SKU without orders is unreadable, as under a migration's lock. A real SKU
// would prove less, because it may be slow too.
func (s *sweep) databaseStalls(ctx context.Context) bool {
	_, err := s.postgres.CancelledLines(ctx, []reservation.VersionID{{ActivityID: "-1", SKUID: "-1", Version: 1}})
	return err != nil
}

// readTogether runs a read for all the versions at once. If that times out, it finds the cause by reading each alone.
// The caller must then skip those for which [sweep.timedOut] holds.
func (s *sweep) readTogether(ctx context.Context, versions []*version, read func([]*version) error) error {
	if len(versions) > 1 {
		if err := read(versions); !s.whole || !isTimeout(ctx, err) {
			return err
		}
	}

	for _, v := range versions {
		if s.timedOut(v) {
			continue
		}

		err := s.readAlone(ctx, v, func() error { return read([]*version{v}) })
		if err != nil && (!s.timedOut(v) || len(s.timeouts) >= maxTimeouts) {
			return err
		}

		s.fail(err)
	}

	return nil
}

// timedOut reports whether this sweep has given up on the version's SKU.
func (s *sweep) timedOut(v *version) bool { return s.timeouts[skuOf(v.VersionID)] }

func (s *sweep) noteDuration(v *version, took time.Duration) {
	if took >= slowRead {
		s.slow[skuOf(v.VersionID)] = true
	}
}

// divideDuration attributes the time of a shared count to its versions, in proportion to their orders.
func (s *sweep) divideDuration(versions []*version, counted map[reservation.VersionID]ledger.Version, took time.Duration) {
	var orders int64
	for _, d := range counted {
		orders += d.Active
	}

	perOrder := took / time.Duration(max(orders, 1))
	for _, v := range versions {
		s.noteDuration(v, perOrder*time.Duration(counted[v.VersionID].Active))
	}
}
