package pgstore

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

// AuditEntry is one act of a person, or of the daemon in a person's stead. The
// database role and the time are added by the server; nobody can change or
// delete an entry. It holds no raw user id.
type AuditEntry struct {
	Actor   string // the person, as the command was told
	Action  string // a stable name
	Scope   string // a tag, or empty
	Subject string // a reservation, task, broker or job, or empty
	Reason  string
	Detail  map[string]any
}

// Audit adds an entry to the audit trail. What this package changes for a
// person it notes itself, in the same transaction.
func (s *Store) Audit(ctx context.Context, e AuditEntry) error {
	return s.write(ctx, "write the audit trail", func(tx pgx.Tx) error { return addAudit(ctx, tx, e) })
}

// AuditRecord is an entry of the audit trail as it was written.
type AuditRecord struct {
	ID     int64
	At     time.Time
	Login  string // the database role
	Detail json.RawMessage

	Actor, Action, Scope, Subject, Reason string // as in [AuditEntry]
}

// AuditTrail lists the newest entries of the trail before the one of that number.
func (s *Store) AuditTrail(ctx context.Context, before int64, limit int) ([]AuditRecord, error) {
	return collect(ctx, s, "read the audit trail", func(row pgx.CollectableRow) (AuditRecord, error) {
		var r AuditRecord
		err := row.Scan(&r.ID, &r.At, &r.Login, &r.Actor, &r.Action, &r.Scope, &r.Subject, &r.Reason, &r.Detail)
		r.At = r.At.UTC()
		return r, err
	}, `SELECT id, at, login, actor, action, scope, subject, reason, detail FROM seckill.audit_log
	    WHERE id < $1 ORDER BY id DESC LIMIT $2`, before, limit)
}

func addAudit(ctx context.Context, tx pgx.Tx, e AuditEntry) error {
	if e.Detail == nil {
		e.Detail = map[string]any{}
	}
	detail, err := encodeJSON(e.Detail)
	if err != nil {
		return fmt.Errorf("encode the audit detail of %s: %w", e.Action, err)
	}
	_, err = tx.Exec(ctx, `
		INSERT INTO seckill.audit_log (actor, action, scope, subject, reason, detail) VALUES ($1, $2, $3, $4, $5, $6)`,
		storable(e.Actor), e.Action, storable(e.Scope), storable(e.Subject), storable(e.Reason), detail)
	return err
}

// auditScopes adds the entry once for each scope.
func auditScopes(ctx context.Context, tx pgx.Tx, scopes []reservation.Scope, e AuditEntry) error {
	for _, scope := range scopes {
		e.Scope = scope.Tag()
		if err := addAudit(ctx, tx, e); err != nil {
			return err
		}
	}
	return nil
}

// AuditEach adds all entries to the audit trail, or none.
func (s *Store) AuditEach(ctx context.Context, entries []AuditEntry) error {
	if len(entries) == 0 {
		return nil
	}
	return s.write(ctx, "write the audit trail", func(tx pgx.Tx) error {
		for _, e := range entries {
			if err := addAudit(ctx, tx, e); err != nil {
				return err
			}
		}
		return nil
	})
}

// trailRow is a note as the statement below reads it.
type trailRow struct {
	Actor   string         `json:"actor"`
	Action  string         `json:"action"`
	Scope   string         `json:"scope"`
	Subject string         `json:"subject"`
	Reason  string         `json:"reason"`
	Detail  map[string]any `json:"detail"`
}

// NoteRepairs adds an entry for each note to the audit trail, in one statement.
func (s *Store) NoteRepairs(ctx context.Context, notes []reconcile.RepairNote) error {
	if len(notes) == 0 {
		return nil
	}
	rows := make([]trailRow, len(notes))
	for i, n := range notes {
		detail := map[string]any{"check": n.Check, "run_id": n.RunID, "before": n.Before}
		if n.Stage == reconcile.RepairEnded {
			detail["after"], detail["outcome"] = n.After, n.Outcome
		}
		rows[i] = trailRow{n.Actor, string(n.Stage), n.Scope.Tag(), n.Subject, n.Why, detail}
	}
	encoded, err := encodeJSON(rows)
	if err != nil {
		return fmt.Errorf("encode %d entries of the audit trail: %w", len(notes), err)
	}
	return s.write(ctx, "write the audit trail", func(tx pgx.Tx) error {
		_, err := tx.Exec(ctx, `
			INSERT INTO seckill.audit_log (actor, action, scope, subject, reason, detail)
			SELECT r.actor, r.action, r.scope, r.subject, r.reason, r.detail
			FROM jsonb_to_recordset($1::jsonb) AS r (actor text, action text, scope text, subject text, reason text, detail jsonb)`, encoded)
		return err
	})
}
