package pgstore

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/internal/authority"
	"github.com/seckill/reconciler/reservation"
)

// errServerSwapped says that two statements of one check met different servers.
var errServerSwapped = fmt.Errorf("%w: another server answered in the middle of a check; the check will be repeated", ErrUnavailable)

// describeServer fills in what PostgreSQL says about itself.
func describeServer(ctx context.Context, db querier) (n authority.ServerAndNotes, err error) {
	err = db.QueryRow(ctx, `
		SELECT `+serverNameSQL+`, (SELECT system_identifier FROM pg_control_system()),
		       (SELECT oid FROM pg_database WHERE datname = current_database()), timeline,
		       coalesce((SELECT designation FROM seckill.server_designation), ''),
		       pg_relation_filenode('seckill.reservation_claim'), `+subscribedSQL+`,
		       EXISTS (SELECT FROM seckill.manual_task WHERE kind = $1 AND cause = $2 AND state IN ('open', 'approved'))
		FROM seckill.wal_state()`, reservation.TaskPostgresChanged, authority.CauseOtherServer).
		Scan(&n.Name, &n.Server.System, &n.Server.Database, &n.Server.Timeline, &n.Server.Designation, &n.ClaimsFile, &n.Subscribed, &n.Excluded)
	return n, err
}

// ReadNotes asks which server this is, and reads the notes of the scopes. It changes nothing.
func (s *Store) ReadNotes(ctx context.Context, keeper authority.Keeper, scopes []reservation.Scope) (authority.ServerAndNotes, error) {
	// The server first: whoever sees a designation then also sees its notes.
	n, err := describeServer(ctx, s.pool)
	if err != nil {
		return authority.ServerAndNotes{}, failed("ask which PostgreSQL this is", err)
	}
	n.Scopes, n.Readings = scopes, keeper.Notes(ctx, scopes)
	return n, nil
}

// ReadLiveNotes is [Store.ReadNotes] for all live scopes.
func (s *Store) ReadLiveNotes(ctx context.Context, keeper authority.Keeper) (authority.ServerAndNotes, error) {
	scopes, err := s.LiveScopes(ctx)
	if err != nil {
		return authority.ServerAndNotes{}, err
	}
	return s.ReadNotes(ctx, keeper, scopes)
}

func stillServer(ctx context.Context, tx pgx.Tx, server authority.Server) error {
	now, err := describeServer(ctx, tx)
	if err == nil && now.Server != server {
		return errServerSwapped
	}
	return err
}

// ReportOtherServer opens the task that only a designation ends. A subscriber gets none: the
// row would collide with a replicated one and stop the subscription.
func (s *Store) ReportOtherServer(ctx context.Context, n authority.ServerAndNotes) error {
	defer s.pool.Reset() // the address may lead to the right server by now
	if n.Excluded || n.Subscribed {
		return nil
	}
	return s.write(ctx, "open the task for it", func(tx pgx.Tx) error {
		// The lock waits for a designation under way, whose notes may be what was read.
		if err := lockIdentity(ctx, tx); err != nil {
			return err
		}
		if err := stillServer(ctx, tx, n.Server); err != nil {
			return err
		}
		return reportTasks(ctx, tx, []reservation.TaskReport{{
			Kind: reservation.TaskPostgresChanged, Cause: authority.CauseOtherServer, Count: 1, Sample: []string{n.Objection()},
		}})
	})
}

// NewestFences returns an entry for each scope of n.
func (s *Store) NewestFences(ctx context.Context, n authority.ServerAndNotes) ([]authority.ScopeFences, error) {
	noted := make([]string, len(n.Scopes))
	for i, r := range n.Readings {
		note, _ := r.Note()
		noted[i] = storable(note.LastFence)
	}
	parts := splitScopes(n.Scopes)
	return collect(ctx, s, "read the newest fences", pgx.RowToStructByPos[authority.ScopeFences], `
		SELECT coalesce((SELECT c.reservation_id FROM seckill.reservation_claim AS c
		                 WHERE c.outcome = 'FENCED' AND c.activity_id = s.activity_id AND c.sku_id = s.sku_id
		                   AND c.activity_version = s.activity_version AND c.bucket_id = s.bucket_id
		                 ORDER BY c.claimed_at DESC LIMIT 1), ''),
		       coalesce((SELECT c.outcome = 'FENCED' FROM seckill.reservation_claim AS c WHERE c.reservation_id = s.noted), false)
		FROM unnest($1::text[], $2::text[], $3::bigint[], $4::bigint[], $5::text[])
		     WITH ORDINALITY AS s (activity_id, sku_id, activity_version, bucket_id, noted, place)
		ORDER BY s.place`, parts.activities, parts.skus, parts.versions, parts.buckets, noted)
}
