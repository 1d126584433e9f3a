package pgstore

import (
	"context"
	"maps"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/reconcile"
)

// voidReturns is the returns of one audit entry that did not last.
type voidReturns struct {
	Scope        string
	EntryID      int64
	Reservations []string
}

// withExactReturns corrects the amounts of an activity's returns, and drops the entries that only say what was skipped.
//
// A return is audited before its script runs. It did not last if the reservation's next entry skips it, or returns it
// again, as after a crash or a failover. A late payment in between took a unit again, so then both returns count.
func withExactReturns(ctx context.Context, db querier, span activitySpan, groups []AuditGroup) ([]AuditGroup, error) {
	returns := map[string][]*AuditGroup{} // by bucket
	for i := range groups {
		if g := &groups[i]; g.Action == "return" {
			g.Variant = VariantReturned
			returns[g.Place] = append(returns[g.Place], g)
		}
	}

	if len(returns) == 0 {
		return groups, nil
	}

	// A rebuild has restored every order, so restores are read only for the returns that look void without them.
	void, err := readVoidReturns(ctx, db, span, nil)
	if len(void) > 0 && err == nil {
		var doubted []string
		for _, v := range void {
			doubted = append(doubted, v.Reservations...)
		}
		void, err = readVoidReturns(ctx, db, span, doubted)
	}

	for _, v := range void {
		if i := slices.IndexFunc(returns[v.Scope], func(g *AuditGroup) bool { return g.FirstID <= v.EntryID && v.EntryID <= g.LastID }); i >= 0 {
			returns[v.Scope][i].Amount -= int64(len(v.Reservations))
		}
	}

	return slices.DeleteFunc(groups, func(g AuditGroup) bool {
		return g.Action == "return_skipped" || (g.Action == "return" && g.Amount <= 0)
	}), err
}

// readVoidReturns considers the restores of the given reservations only.
func readVoidReturns(ctx context.Context, db querier, span activitySpan, restored []string) ([]voidReturns, error) {
	return query(ctx, db, pgx.RowToStructByPos[voidReturns], `
		SELECT scope, id, array_agg(reservation) FROM (
			SELECT scope, id, action, reservation, lead(action) OVER (PARTITION BY reservation COLLATE "C" ORDER BY id) AS next
			FROM seckill.audit_log, jsonb_array_elements_text(
				CASE WHEN jsonb_typeof(detail -> 'reservations') = 'array' THEN detail -> 'reservations' ELSE jsonb_build_array(subject) END) AS reservation
			WHERE `+auditActivity+` = $1 AND at >= $2
			  AND (action IN ('return', 'return_skipped', 'order_got_unit') OR subject = ANY ($3) AND `+restoredByRepair+`)) AS e
		WHERE action = 'return' AND next IN ('return', 'return_skipped') GROUP BY scope, id`, span.activityID, span.since, restored)
}

// withLatePayments moves the repairs for orders that were paid late into groups of their own. A reconciliation takes such
// an order for a lost reservation, because its return has deleted the record. The rule is that of [SaleReports.Restores].
func withLatePayments(ctx context.Context, db querier, groups []AuditGroup) ([]AuditGroup, error) {
	restores := restoresBesideReturns(groups)
	if len(restores) == 0 {
		return groups, nil
	}

	repairs, err := readLateRepairs(ctx, db, slices.Collect(maps.Keys(restores)))
	for _, r := range repairs {
		at := slices.IndexFunc(restores[r.Scope], func(i int) bool {
			return groups[i].Actor == r.Actor && groups[i].FirstID <= r.EntryID && r.EntryID <= groups[i].LastID
		})
		if at < 0 {
			continue
		}

		restored := &groups[restores[r.Scope][at]]
		restored.Amount--

		late := *restored
		late.Variant = VariantPaidLate
		late.Amount = 1
		groups = append(groups, late)
	}

	return slices.DeleteFunc(groups, func(g AuditGroup) bool { return g.Variant == VariantRepaired && g.Amount <= 0 }), err
}

// lateRepair is the audit entry of a repair that restored a reservation after its return.
type lateRepair struct {
	Scope, Actor string
	EntryID      int64
}

// restoresBesideReturns returns the indexes of the groups of restores, for each bucket that also has returns. It leaves
// out those of rebuilds, so that their many entries are not read again.
func restoresBesideReturns(groups []AuditGroup) map[string][]int {
	hasReturns := map[string]bool{}
	rebuilds := map[string]bool{} // by command

	for _, g := range groups {
		switch g.Action {
		case "return":
			hasReturns[g.Place] = true
		case "rebuild_started":
			rebuilds[g.CommandID] = g.CommandID != ""
		}
	}

	restores := map[string][]int{}
	for i, g := range groups {
		if g.Kind == reconcile.CheckLostReservation && g.Variant == VariantRepaired && hasReturns[g.Place] && !rebuilds[g.CommandID] {
			restores[g.Place] = append(restores[g.Place], i)
		}
	}

	return restores
}

func readLateRepairs(ctx context.Context, db querier, tags []string) ([]lateRepair, error) {
	return query(ctx, db, pgx.RowToStructByPos[lateRepair], `
		WITH returned AS MATERIALIZED (
			SELECT jsonb_object_agg(reservation, first_id) AS first_ids FROM (
				SELECT reservation, min(id) AS first_id FROM seckill.audit_log, jsonb_array_elements_text(detail -> 'reservations') AS reservation
				WHERE scope = ANY ($1) AND action = 'return' GROUP BY reservation) AS returns)
		SELECT scope, actor, id FROM seckill.audit_log
		WHERE scope = ANY ($1) AND `+restoredByRepair+` AND detail ? 'check' AND reason <> '`+ReasonRebuilt+`'
		  AND ((SELECT first_ids FROM returned) ->> subject)::bigint < id`, tags)
}
