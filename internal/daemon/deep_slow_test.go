//go:build slow

package daemon_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/devstack"
	"github.com/seckill/reconciler/internal/devstack/stacktest"
	"github.com/seckill/reconciler/reconcile"
)

// deepRun is the deep pass that is under way; "": none is.
func (s *sale) deepRun() (id string, looked int64, err error) {
	err = s.db.QueryRow(s.t.Context(), `SELECT run_id, coalesce((progress ->> 'looked')::bigint, 0)
		FROM seckill.reconcile_run WHERE mode = 'deep' AND verdict IS NULL`).Scan(&id, &looked)
	if errors.Is(err, pgx.ErrNoRows) {
		err = nil
	}
	return id, looked, err
}

// deepVerdict is the verdict of a pass, "" while there is none, and how far it is.
func (s *sale) deepVerdict(id string) (verdict string, looked int64, err error) {
	err = s.db.QueryRow(s.t.Context(), `SELECT coalesce(verdict, ''), coalesce((progress ->> 'looked')::bigint, 0)
		FROM seckill.reconcile_run WHERE run_id = $1`, id).Scan(&verdict, &looked)
	return verdict, looked, err
}

// lostOf are the reservations that a pass found lost.
func (s *sale) lostOf(id string) []string {
	s.t.Helper()
	rows, err := s.db.Query(s.t.Context(), `SELECT subject FROM seckill.finding WHERE run_id = $1 AND check_id = $2`, id, reconcile.CheckLostReservation)
	if err != nil {
		s.t.Fatal(err)
	}
	subjects, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if err != nil {
		s.t.Fatal(err)
	}
	slices.Sort(subjects)
	return subjects
}

// A deep pass that a daemon was in the middle of is finished by the next one, or
// by the same one once PostgreSQL is back: under its name, from where it was, and
// with all that there is to find and nothing else. Without PostgreSQL it says
// nothing.
func TestSlowDeepPassGoesOn(t *testing.T) {
	t.Parallel()
	// How far it is is noted every five seconds. The second note comes before the
	// end, and is beyond what a pass that began anew would note first.
	const orders, rate, midway = 1200, 90, 700
	program := stacktest.Program(t)
	for name, cut := range map[string]func(s *sale, p *process){
		"killed": func(s *sale, p *process) {
			p.kill()
			s.start(program, "run", "--mode", "act")
		},
		"stopped": func(s *sale, p *process) {
			p.ends()
			s.start(program, "run", "--mode", "act")
		},
		"PostgreSQL crashes": func(s *sale, p *process) {
			if err := s.stack.Postgres().Restart(s.t.Context()); err != nil {
				s.t.Fatal(err)
			}
			p.awaitLog(2, logHolding)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			stack := stacktest.PartlyOwn(t, devstack.Options{Redis: true, Postgres: true})
			s := newSale(t, stack, unhurried, hurried, func(c *config.Config) {
				c.Reconcile.Deep, c.Reconcile.Rate, c.Reconcile.Batch = "* * * * * *", rate, 20
			}).beside(orders)
			var lost []string
			for i := range orders {
				if id := s.ordered(); i%(orders/4) == orders/8 {
					lost = append(lost, id)
				}
			}
			for _, id := range lost {
				s.undo(id)
			}
			slices.Sort(lost)
			p := s.start(program, "run", "--mode", "act")
			var run string
			var before int64
			s.eventually(patience, func() (err error) {
				if run, before, err = s.deepRun(); err == nil && before < midway {
					return fmt.Errorf("run %q is at %d", run, before)
				}
				return err
			})
			cut(s, p)
			s.eventually(patience, func() error {
				verdict, looked, err := s.deepVerdict(run)
				switch {
				case err != nil:
					return err
				case looked < before && verdict == "":
					t.Fatalf("run %s began anew: it is at %d and was at %d", run, looked, before)
				case verdict == "":
					return fmt.Errorf("run %s is at %d", run, looked)
				case verdict != string(reconcile.VerdictDrift):
					t.Fatalf("run %s: %s, want drift", run, verdict)
				}
				return nil
			})
			if diff := cmp.Diff(lost, s.lostOf(run)); diff != "" {
				t.Errorf("lost reservations (-want +found):\n%s", diff)
			}
		})
	}
}
