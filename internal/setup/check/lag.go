package check

import (
	"context"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/rules/taskkind"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

const (
	clockSkew = time.Second // between Redis and PostgreSQL's primary
	// unnoticedLag is how long a standby may believe itself up to date although its primary no longer reaches it: the
	// default of wal_receiver_timeout.
	unnoticedLag = time.Minute
)

func (l *checkRun) replayedUntil(ctx context.Context) (time.Time, error) {
	if !l.Standby {
		return time.Time{}, nil
	}
	return l.shop.ReplayedUntil(ctx)
}

// allowForLag withdraws the findings about reservations that have changed after the standby's last commit, and the
// drift of their scopes. A standby that keeps up causes none, since each reading waits for it.
func (l *checkRun) allowForLag(ctx context.Context, replayed time.Time) {
	if !l.Standby {
		return
	}
	until := replayed.UTC().Format(time.RFC3339)
	switch {
	case !l.shop.Behind():
		l.note(texts.Say("check.standby"))
		if earliest := l.Report.StartedAt.Add(-unnoticedLag); replayed.Before(earliest) {
			replayed = earliest
		}
	case replayed.IsZero():
		l.note(texts.Say("check.standby_behind_unknown"))
	default:
		l.note(texts.Say("check.standby_behind", "lag", time.Since(replayed).Round(time.Second), "until", until))
	}
	newer, scopes := l.changedAfter(ctx, replayed.Add(-clockSkew))
	l.Report.Withdraw(func(f reconcile.Finding) bool {
		return f.Check == reconcile.CheckCountDrift && scopes[f.Scope.Reservation()] || taskkind.Of(f.Check).CausedByLag && newer[f.Subject]
	}, reconcile.SourcePostgres, "the standby may not show the newest orders yet, so reservations that changed after its last commit were not judged: "+
		"check again when it has caught up, or on the primary")
}

// changedAfter picks the reservations of findings that have changed after a time, or cannot be read, and their scopes.
func (l *checkRun) changedAfter(ctx context.Context, at time.Time) (ids map[string]bool, scopes map[reservation.Scope]bool) {
	var refs []reservation.Ref
	for _, f := range l.Report.Findings {
		if taskkind.Of(f.Check).CausedByLag {
			refs = append(refs, reservation.Ref{Scope: f.Scope.Reservation(), ID: f.Subject})
		}
	}
	ids, scopes = map[string]bool{}, map[reservation.Scope]bool{}
	for page := range slices.Chunk(refs, l.Config.Reconcile.Batch) {
		for i, m := range l.redis.Members(ctx, page) {
			if m.Err != nil || m.Reservation.UpdatedAtMS > at.UnixMilli() {
				ids[page[i].ID], scopes[page[i].Scope] = true, true
			}
		}
	}
	return ids, scopes
}
