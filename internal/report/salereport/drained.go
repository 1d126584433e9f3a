package salereport

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/reservation"
)

// A sale that has ended is drained once the daemon has seen, after the sale's latest end, every bucket in Redis with nothing
// undecided, and has stored its report. PostgreSQL then holds all that anybody needs of it, so Redis may lose it. This file
// is the only place that decides that. The registry keeps the result until the end moves.
//
// An imported sale is never drained, because the shop's own tool can extend it without the registry.

// noteDrained takes versions whose stored reports match the stocks that were read, and records which of them are drained.
func (r *Reader) noteDrained(ctx context.Context, versions []*version) error {
	var inUseAgain []reservation.Scope
	var candidates []*version

	for _, v := range versions {
		switch drained := !v.drainedAt().IsZero(); {
		case drained && v.undecided() && v.frozenAt().IsZero(): // as after a failover that has undone its end
			inUseAgain = append(inUseAgain, pgstore.ScopesOf(v.unclosed())...)
		case !drained && v.mayBeDrained():
			candidates = append(candidates, v)
		}
	}

	return errors.Join(
		r.Postgres.Registry.NoteNotQuiet(ctx, inUseAgain),
		r.Postgres.Registry.NoteEndedAndDrained(ctx, r.endedInRedis(ctx, candidates)),
	)
}

func (v *version) unclosed() []pgstore.RegisteredScope {
	return only(v.buckets, func(b pgstore.RegisteredScope) bool { return b.State != reservation.ScopeClosed })
}

// drainedAt is when the version drained. It is zero if it has not, or was rolled, which changes its units.
// Closing it changes nothing, but a bucket that was closed during the sale may have drained long before the others.
func (v *version) drainedAt() (last time.Time) {
	buckets := v.unclosed()
	if len(buckets) == 0 && v.buckets[0].Successor == 0 {
		buckets = v.buckets
	}

	for _, b := range buckets {
		if b.DrainedAt.IsZero() {
			return time.Time{}
		}

		if b.DrainedAt.After(last) {
			last = b.DrainedAt
		}
	}

	return last
}

func (v *version) mayBeDrained() bool {
	if !v.whole() || len(v.unclosed()) == 0 {
		return false
	}

	for i, b := range v.buckets {
		stock := v.stocks[i]
		ended := b.EndedBy(time.UnixMilli(stock.TimeMS))

		if b.Imported || b.Rebuilding || !ended || !present(stock) || stock.Pending+stock.Expiry > 0 {
			return false
		}
	}

	return true
}

// endedInRedis returns the unclosed buckets of the versions that had ended in Redis too, whose times a failover can set back.
// It reads the stocks again after the times, to find a buyer who came before those were put right.
func (r *Reader) endedInRedis(ctx context.Context, versions []*version) (buckets []pgstore.RegisteredScope) {
	var scopes []reservation.Scope
	for _, v := range versions {
		scopes = append(scopes, pgstore.ScopesOf(v.buckets)...)
	}
	if scopes == nil {
		return nil
	}

	metas := r.Redis.Metas(ctx, scopes)
	stocks := r.Redis.Snapshots(ctx, scopes)

	for _, v := range versions {
		ended := true
		for i, counted := range v.stocks {
			stopped := metas[i].State == reservation.ScopeClosed || (metas[i].EndsMS > 0 && metas[i].EndsMS <= counted.TimeMS)
			ended = ended && stopped && present(stocks[i]) && numbersOf(stocks[i]) == numbersOf(counted)
		}

		if ended {
			buckets = append(buckets, v.unclosed()...)
		}

		metas = metas[len(v.stocks):]
		stocks = stocks[len(v.stocks):]
	}

	return buckets
}

// frozenAt is when the version's first rebuild since it drained began, or zero. Redis then knows less than the stored report,
// which goes on following only the orders. A later stock adjustment ends that, because it changes the units.
func (v *version) frozenAt() time.Time {
	drainedAt := v.drainedAt()

	first := slices.IndexFunc(v.rebuilds, drainedAt.Before)
	if drainedAt.IsZero() || first < 0 || v.stored == nil {
		return time.Time{}
	}

	adjusted := false
	for _, a := range v.sku.stock.Adjustments {
		adjusted = adjusted || (a.Version == v.Version && !a.OfLevel && a.At.After(v.rebuilds[first]))
	}
	if adjusted {
		return time.Time{}
	}

	return v.rebuilds[first]
}

// audited selects the audit entries that the SKU's report counts. What a rebuild has restored in a drained version is no
// part of the sale.
func (s *skuReading) audited() pgstore.AuditedScopes {
	selected := pgstore.AuditedScopes{Scopes: pgstore.ScopesOf(s.stock.Scopes), Before: map[string]time.Time{}}

	for _, v := range s.versions {
		if at := v.frozenAt(); !at.IsZero() {
			for _, b := range v.buckets {
				selected.Before[b.Scope.Tag()] = at
			}
		}
	}

	return selected
}
