package pgstore

import (
	"context"

	"github.com/seckill/reconciler/internal/authority"
	"github.com/seckill/reconciler/internal/probe"
	"github.com/seckill/reconciler/reservation"
)

// ExamineAuthority asks what a check before a release would find. It changes nothing.
func (s *Store) ExamineAuthority(ctx context.Context, notes authority.Keeper) probe.Authority {
	var a probe.Authority
	err := s.pool.QueryRow(ctx, `
		SELECT current_setting('transaction_read_only')::boolean, refusal,
		       EXISTS (SELECT FROM seckill.manual_task WHERE kind = $1 AND state IN ('open', 'approved'))
		FROM seckill.wal_state()`, reservation.TaskPostgresChanged).Scan(&a.ReadOnly, &a.WALRefusal, &a.Unfenced)
	if err != nil {
		return probe.Authority{Err: failed("ask whether PostgreSQL takes writes", err)}
	}
	st, err := s.LiveStanding(ctx, notes)
	if err != nil {
		return probe.Authority{Err: err}
	}
	due, err := s.planRenewal(ctx, st)
	if err != nil {
		return probe.Authority{Err: err}
	}
	a.Objection, a.Remedy, a.NotesErr = st.Objection(), st.Remedy(), st.Unread()
	a.Unfenced = a.Unfenced || len(due.doubts) > 0
	return a
}
