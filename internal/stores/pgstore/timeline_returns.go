package pgstore

import (
	"context"
	"slices"

	"github.com/jackc/pgx/v5"
)

// voidReturns is how many returns of one audit entry did not last.
type voidReturns struct {
	Scope          string
	EntryID, Units int64
}

// withExactReturns corrects the amounts of an activity's returns, and drops the entries that only say what was skipped.
//
// A return is audited before its script runs. It did not last if the reservation's next entry skips it, or returns it
// again, as after a crash or a failover. A late payment in between took a unit again, so then both returns count.
func withExactReturns(ctx context.Context, db querier, span activitySpan, groups []AuditGroup) ([]AuditGroup, error) {
	returns := map[string][]*AuditGroup{} // by bucket
	for i := range groups {
		if g := &groups[i]; g.Action == "return" {
			g.Variant, returns[g.Place] = VariantReturned, append(returns[g.Place], g)
		}
	}
	if len(returns) == 0 {
		return groups, nil
	}
	void, err := query(ctx, db, pgx.RowToStructByPos[voidReturns], `
		SELECT scope, id, count(*) FROM (
			SELECT scope, id, action, lead(action) OVER (PARTITION BY reservation COLLATE "C" ORDER BY id) AS next
			FROM seckill.audit_log, jsonb_array_elements_text(
				CASE WHEN jsonb_typeof(detail -> 'reservations') = 'array' THEN detail -> 'reservations' ELSE jsonb_build_array(subject) END) AS reservation
			WHERE `+auditActivity+` = $1 AND at >= $2 AND (action IN ('return', 'return_skipped', 'order_got_unit') OR `+restoredByRepair+`)) AS e
		WHERE action = 'return' AND next IN ('return', 'return_skipped') GROUP BY scope, id`, span.activityID, span.since)
	for _, v := range void {
		if i := slices.IndexFunc(returns[v.Scope], func(g *AuditGroup) bool { return g.FirstID <= v.EntryID && v.EntryID <= g.LastID }); i >= 0 {
			returns[v.Scope][i].Amount -= v.Units
		}
	}
	return slices.DeleteFunc(groups, func(g AuditGroup) bool { return g.Action == "return_skipped" || g.Action == "return" && g.Amount <= 0 }), err
}
