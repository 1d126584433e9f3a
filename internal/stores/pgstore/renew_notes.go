package pgstore

import (
	"context"
	"errors"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/internal/authority"
	"github.com/seckill/reconciler/reservation"
)

// renewal holds the outdated notes, and the tasks for those that suggest lost claims.
type renewal struct {
	changes []authority.Change
	doubts  []reservation.TaskReport
}

// scopeFences is a scope's newest fence, and whether the one in its note still exists.
type scopeFences struct {
	Newest    string
	NotedKept bool
}

func (s *Store) planRenewal(ctx context.Context, n ServerAndNotes) (renewal, error) {
	noted := make([]string, len(n.Scopes))
	for i, r := range n.Readings {
		note, _ := r.Note()
		noted[i] = storable(note.LastFence)
	}
	parts := splitScopes(n.Scopes)
	fences, err := collect(ctx, s, "read the newest fences", pgx.RowToStructByPos[scopeFences], `
		SELECT coalesce((SELECT c.reservation_id FROM seckill.reservation_claim AS c
		                 WHERE c.outcome = 'FENCED' AND c.activity_id = s.activity_id AND c.sku_id = s.sku_id
		                   AND c.activity_version = s.activity_version AND c.bucket_id = s.bucket_id
		                 ORDER BY c.claimed_at DESC LIMIT 1), ''),
		       coalesce((SELECT c.outcome = 'FENCED' FROM seckill.reservation_claim AS c WHERE c.reservation_id = s.noted), false)
		FROM unnest($1::text[], $2::text[], $3::bigint[], $4::bigint[], $5::text[])
		     WITH ORDINALITY AS s (activity_id, sku_id, activity_version, bucket_id, noted, place)
		ORDER BY s.place`, parts.activities, parts.skus, parts.versions, parts.buckets, noted)
	if err != nil {
		return renewal{}, err
	}
	var due renewal
	for i, r := range n.Readings {
		now := authority.Note{Server: n.Server, ClaimsFile: n.claimsFile, LastFence: fences[i].Newest}
		// A scope without stock keeps its old note, which is needed if the stock ever comes back.
		if !r.HasStock || r.Text == now.Encode() {
			continue
		}
		due.changes = append(due.changes, authority.Change{Scope: n.Scopes[i], Before: r, Note: now})
		if cause := r.Doubt(now, fences[i].NotedKept); cause != "" {
			due.doubts = append(due.doubts, reservation.TaskReport{
				Kind: reservation.TaskPostgresChanged, Cause: cause, Count: 1, Sample: []string{"scope " + n.Scopes[i].Tag()},
			})
		}
	}
	return due, nil
}

// report halts releases if claims may be lost. An open halt is reported again, which restarts the
// job refence.
func (r renewal) report(ctx context.Context, tx pgx.Tx) error {
	if len(r.doubts) == 0 {
		return nil
	}
	marked, err := tx.Exec(ctx, `
		UPDATE seckill.manual_task SET last_seen_at = clock_timestamp() WHERE kind = $1 AND state IN ('open', 'approved')`, reservation.TaskPostgresChanged)
	if err != nil || marked.RowsAffected() > 0 {
		return err
	}
	return reportTasks(ctx, tx, r.doubts)
}

// write renews the notes. It tolerates a failure for a note that already names this server, so
// that one node that refuses writes does not hold up the others. If claims may be lost, everything
// is halted anyway and every failure counts.
func (r renewal) write(ctx context.Context, keeper authority.Keeper) error {
	if len(r.changes) == 0 {
		return nil
	}
	for i, err := range keeper.RenewNotes(ctx, r.changes) {
		before, _ := r.changes[i].Before.Note()
		if err != nil && (len(r.doubts) > 0 || before.Server != r.changes[i].Note.Server || errors.Is(err, authority.ErrTaken)) {
			return err
		}
	}
	return nil
}
