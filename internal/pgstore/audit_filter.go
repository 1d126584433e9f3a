package pgstore

import (
	"cmp"
	"context"
	"math"
	"time"

	"github.com/jackc/pgx/v5"
)

// AuditFilter selects entries. Its zero values select all.
type AuditFilter struct {
	After, Before             int64 // ids
	IDs                       []int64
	Since, Until              time.Time
	Actor, Action, ActivityID string // Actor matches in any letter case
	SKUID, CommandID          string
	Limit                     int // of the newest

	installation bool // instead of an activity's entries, those that name none
	narrowed     bool // the ids already bound the period
}

// Reversed reports whether the period ends before it begins.
func (f AuditFilter) Reversed() bool { return !f.Until.IsZero() && f.Until.Before(f.Since) }

const (
	// auditPlace is the bucket or version that an entry is about, or else its subject.
	auditPlace = `coalesce(nullif(scope, ''), subject)`
	// auditActivity is the expression of the index audit_log_activity.
	auditActivity = `left(split_part(` + auditPlace + `, ':', 2), 128)`
	auditSKU      = `split_part(` + auditPlace + `, ':', 4)`
	// auditHour is the expression of the index audit_log_by_hour.
	auditHour = `date_bin('1 hour', at, 'epoch')`
)

func (f AuditFilter) sql() string {
	id, indexed, newest := `id`, `true`, `LIMIT nullif($6, 0)`
	if f.Limit > 0 {
		if indexed = f.indexed(); indexed != `true` {
			id = `id + 0` // only the indexes audit_log_by_… have this order. The primary key would lead through all newer entries
		}
		newest = `ORDER BY ` + id + ` DESC LIMIT $6`
	}
	return `SELECT id, at, login, actor, action, scope, subject, reason, detail, command_id FROM seckill.audit_log
		WHERE ` + id + ` < $1 AND at >= $2 AND lower($3) IN ('', lower(actor)) AND ` + f.actionSQL() + ` AND ` + onlyIf(f.ActivityID != "" || f.installation, auditActivity+` = $5`) + `
		  AND ` + onlyIf(f.SKUID != "", auditSKU+` = $7`) + ` AND ` + id + ` > $8 AND ` + onlyIf(!f.Until.IsZero(), auditFirstAt+` < $9`) + `
		  AND ` + onlyIf(f.CommandID != "", `command_id = $10`) + ` AND ` + onlyIf(f.IDs != nil, `id = ANY ($11)`) + ` AND ` + indexed + ` ` + newest
}

// actionApproved selects what approvals have done. No entry has this action: each says what was carried out.
const actionApproved = "task_approved"

const approvalSQL = `(action IN ('repair_started', 'repair_ended') AND detail ? 'task'
	OR action IN ('releases_approved', 'difference_accepted', 'rebuild_started', 'rebuild_ended'))`

func (f AuditFilter) actionSQL() string {
	if f.Action == actionApproved {
		return `($4 = action OR ` + approvalSQL + `)`
	}
	return `$4 IN ('', action)`
}

// indexed is the condition that offers indexes to the planner. An activity or a SKU goes first, because an actor or an
// action may have entries all along the trail.
func (f AuditFilter) indexed() string {
	switch {
	case f.ActivityID != "" || f.SKUID != "":
		return sameHash(f.ActivityID, `split_part(`+auditPlace+`, ':', 2)`, `$5`) + ` AND ` + sameHash(f.SKUID, auditSKU, `$7`)
	case f.Action == actionApproved:
		return sameHash(f.Actor, `lower(actor)`, `lower($3)`)
	case f.Actor != "" || f.Action != "":
		return sameHash(f.Actor, `lower(actor)`, `lower($3)`) + ` AND ` + sameHash(f.Action, `action`, `$4`)
	default:
		return `true`
	}
}

func sameHash(wanted, column, parameter string) string {
	return onlyIf(wanted != "", `hashtext(`+column+`) = hashtext(`+parameter+`)`)
}

func (f AuditFilter) args() []any {
	return []any{cmp.Or(f.Before, math.MaxInt64), f.Since, f.Actor, f.Action, f.ActivityID, f.Limit, f.SKUID, f.After, f.Until, f.CommandID, f.IDs}
}

// readAudit runs a query of the selected entries.
func readAudit[T any](ctx context.Context, s *Store, f AuditFilter, read func(context.Context, querier, AuditFilter) ([]T, error)) (found []T, err error) {
	err = s.withoutSorts(ctx, "read the audit trail", func(tx pgx.Tx) error {
		if f, err = f.withIDsOfPeriod(ctx, tx); err != nil {
			return err
		}
		found, err = read(ctx, tx, f)
		return err
	})
	return found, err
}

// NarrowAudit looks up the ids of the filter's period, so that several reads with the result need not each do so.
func (s *Store) NarrowAudit(ctx context.Context, f AuditFilter) (AuditFilter, error) {
	if !f.needsNarrowing() {
		return f, nil
	}
	err := s.withoutSorts(ctx, "read the audit trail", func(tx pgx.Tx) (err error) {
		f, err = f.withIDsOfPeriod(ctx, tx)
		return err
	})
	return f, err
}

func (f AuditFilter) needsNarrowing() bool {
	return !f.narrowed && (!f.Since.IsZero() || !f.Until.IsZero())
}

// withIDsOfPeriod narrows the filter to the ids of the hours that its period touches. It looks at each hour that has
// entries, because a clock that was set back leaves times and ids in different orders.
func (f AuditFilter) withIDsOfPeriod(ctx context.Context, tx pgx.Tx) (AuditFilter, error) {
	if !f.needsNarrowing() {
		return f, nil
	}
	const (
		hours  = `SELECT ` + auditHour + ` AS hour, id FROM seckill.audit_log WHERE ` + auditHour + ` > $1 AND ` + auditHour
		newest = ` ORDER BY 1 DESC, 2 DESC LIMIT 1`
	)
	var first, last int64
	err := tx.QueryRow(ctx, `
		WITH RECURSIVE h AS (
			(`+hours+` < CASE WHEN $3 THEN 'infinity' ELSE $2::timestamptz END`+newest+`)
			UNION ALL SELECT earlier.hour, earlier.id FROM h, LATERAL (`+hours+` < h.hour`+newest+`) AS earlier)
		SELECT coalesce(min(oldest.id), 0), coalesce(max(h.id), 0) FROM h, LATERAL (
			SELECT id FROM seckill.audit_log WHERE `+auditHour+` >= h.hour ORDER BY `+auditHour+`, id LIMIT 1) AS oldest`,
		f.Since.Add(-time.Hour), f.writtenUntil(), f.Until.IsZero()).Scan(&first, &last)
	f.After, f.Before = max(f.After, first-1), min(cmp.Or(f.Before, math.MaxInt64), last+1)
	f.narrowed = true
	return f, err
}

// writtenUntil is the time by which the period's entries were written. Only a search for releases allows for late ones
// beyond the period's last hour, because it would otherwise read all that hour's entries in vain.
func (f AuditFilter) writtenUntil() time.Time {
	if f.Action == ActionReleased {
		return f.Until.Add(maxAuditDelay)
	}

	return f.Until
}
