//go:build integration

package reconcile_test

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

type haltedGuard struct{ reconcile.Guard }

func (haltedGuard) MayMoveStock(context.Context, []reservation.Scope) error {
	return errors.New("halted")
}

func (s *sale) auditRows(t *testing.T) (rows int) {
	t.Helper()
	err := s.orders.Pool().QueryRow(t.Context(), `SELECT count(*) FROM seckill.audit_log WHERE scope = $1`, s.scopes[0].Tag()).Scan(&rows)
	if err != nil {
		t.Fatal(err)
	}
	return rows
}

func TestWaitingRestoresDoNotGrowTheAuditTrail(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		buckets      int64
		fill, halted bool
		want         string
	}{
		"sold out":           {buckets: 1, fill: true, want: "deficit failed"},
		"transfers are off":  {buckets: 2, want: "deficit failed"},
		"stock may not move": {buckets: 2, fill: true, halted: true, want: "lost_reservation none"},
	} {
		t.Run(name, func(t *testing.T) {
			s := one(t, c.buckets)
			ordered := slices.DeleteFunc(settled(t, s)[:30], func(b booking) bool { return b.scope.Bucket != 0 })
			s.lose(ordered[0], true)
			s.lose(ordered[1], true)
			s.leaveNothing(0, s.available(0))
			o := s.repairing(0)
			o.Repair.FillDeficit = c.fill
			var rows [2]int
			for run := range rows {
				report := s.runWith(o, func(r *reconcile.Reconciler) {
					if c.halted {
						r.Guard = haltedGuard{r.Guard}
					}
				})
				wantStates(t, report, reconcile.VerdictDrift, map[string]int{c.want: 2})
				rows[run] = s.auditRows(t)
			}
			if rows[1] != rows[0] {
				t.Errorf("the audit trail grew from %d to %d rows", rows[0], rows[1])
			}

			s.lose(ordered[2], false) // it keeps its unit, so the empty bucket must not delay it
			wantStates(t, s.run(s.repairing(0)), reconcile.VerdictDrift, map[string]int{"deficit failed": 2, "lost_reservation done": 1})
		})
	}
}
