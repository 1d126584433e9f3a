package pgstore

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/internal/authority"
	"github.com/seckill/reconciler/reservation"
)

// ErrStillSubscribed refuses to designate a logical replica: a fence made there
// stops no order on the publisher.
var ErrStillSubscribed = errors.New("this database still receives its claims from another server, where orders may be made: " +
	"finish the switch, drop or disable the subscription, and run the command again")

// Designate makes this server the one that decides all live scopes. The caller must give its name.
// Every other server, and every earlier copy of this one, is [authority.ErrOtherServer] from then on.
// Releases resume once everything is fenced again. If it fails half way, no server decides until
// it is repeated. It needs seckill_operator.
func (s *Store) Designate(ctx context.Context, notes authority.Keeper, name, actor, reason string) error {
	before, err := s.ReadLiveNotes(ctx, notes)
	if err != nil {
		return err
	}
	if name != before.Name {
		return fmt.Errorf("postgres.url leads to %s, not to %q: nothing was changed; see `reconciler postgres show`", before.Name, name)
	}
	if err := before.Unread(); err != nil {
		return fmt.Errorf("nothing was changed, since every scope has to be told: %w", err)
	}
	note := authority.Note{Server: before.Server, ClaimsFile: before.ClaimsFile}
	note.Server.Designation = strings.ToLower(rand.Text()[:12])
	changes := make([]authority.Change, len(before.Scopes))
	for i, scope := range before.Scopes {
		changes[i] = authority.Change{Scope: scope, Note: note}
	}
	var notesErr error
	err = s.write(ctx, "designate this PostgreSQL", func(tx pgx.Tx) error {
		if err := mayDesignate(ctx, tx, before.Server); err != nil {
			return err
		}
		if err := recordDesignation(ctx, tx, note.Server, AuditEntry{
			Actor: actor, Action: "postgres_designated", Subject: name, Reason: reason,
			Detail: map[string]any{"server": note.Server.String(), "scopes": len(changes), "objection": before.Objection()},
		}); err != nil {
			return err
		}
		// Before the commit: a daemon that sees the designation must find its notes.
		notesErr = cmp.Or(notes.ForceNotes(ctx, changes)...)
		return notesErr
	})
	if notesErr != nil {
		return fmt.Errorf("not every scope was told, and releases may be halted until the command is run again: %w", notesErr)
	}
	return err
}

func mayDesignate(ctx context.Context, tx pgx.Tx, server authority.Server) error {
	if err := lockIdentity(ctx, tx); err != nil {
		return err
	}
	var subscribed bool
	if err := tx.QueryRow(ctx, `SELECT `+subscribedSQL).Scan(&subscribed); err != nil {
		return err
	}
	if subscribed {
		return ErrStillSubscribed
	}
	return stillServer(ctx, tx, server)
}

// subscribedSQL asks whether claims arrive here by logical replication.
const subscribedSQL = `EXISTS (
	SELECT FROM pg_subscription_rel AS r JOIN pg_subscription AS s ON s.oid = r.srsubid
	WHERE r.srrelid = 'seckill.reservation_claim'::regclass AND s.subenabled)`

// recordDesignation replaces the halt that waits for a person by one that the job refence ends.
func recordDesignation(ctx context.Context, tx pgx.Tx, server authority.Server, entry AuditEntry) error {
	if _, err := tx.Exec(ctx, `
		INSERT INTO seckill.server_designation (designation) VALUES ($1)
		ON CONFLICT (only_row) DO UPDATE SET designation = excluded.designation`, server.Designation); err != nil {
		return err
	}
	if _, err := tx.Exec(ctx, `SET LOCAL seckill.designating = on`); err != nil { // for the trigger guard_other_server
		return err
	}
	if _, err := tx.Exec(ctx, `
		UPDATE seckill.manual_task SET state = 'resolved', decided_at = clock_timestamp(), decided_by = $3, decision = 'this server was designated'
		WHERE kind = $1 AND cause = $2 AND state IN ('open', 'approved')`,
		reservation.TaskPostgresChanged, authority.CauseOtherServer, storable(entry.Actor)); err != nil {
		return err
	}
	if err := reportTasks(ctx, tx, []reservation.TaskReport{{
		Kind: reservation.TaskPostgresChanged, Cause: authority.CauseDesignated, Count: 1, Sample: []string{"now: " + server.String()},
	}}); err != nil {
		return err
	}
	return addAudit(ctx, tx, entry)
}
