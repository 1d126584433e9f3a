//go:build integration

package console_test

import (
	"strings"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/report/timeline"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/internal/worker"
)

func TestASummedAuditEntryIsShownAtItsPeriod(t *testing.T) {
	t.Parallel()

	s := newShop(t)
	store := s.daemon.Postgres
	first := time.Now().Add(-15 * time.Minute)
	refused := worker.Recovery{Scope: s.scopeOf("0"), Released: true, Declined: true, Cause: worker.RecoveredRejected}

	err := store.AuditRecoveries(t.Context(), "reconciler", map[worker.Recovery]pgstore.Recoveries{refused: {Count: 90, First: first, Last: first.Add(3 * time.Minute)}})
	if err != nil {
		t.Fatal(err)
	}

	during := pgstore.AuditFilter{Action: pgstore.ActionReleased, Since: first.Add(-time.Minute), Until: first.Add(4 * time.Minute)}
	rows, _, err := timeline.ReadAudit(t.Context(), store, during, 10)
	if err != nil || len(rows) != 1 {
		t.Fatalf("%+v: %v", rows, err)
	}

	row := rows[0]
	if row.At.Sub(first).Abs() > time.Minute || !strings.Contains(row.What.EN, "(over 3 min 0 s)") || !strings.Contains(row.Examples[0].Reason, " (from ") {
		t.Errorf("%+v", row)
	}
}

func TestTheOverviewListsAnAbsentConsumerOnce(t *testing.T) {
	t.Parallel()

	s := newShop(t)
	started := time.Now().Add(-time.Hour)

	for id, title := range map[string]string{s.spec.ActivityID: "120 buyers", "autumn": "7 buyers"} {
		incident := pgstore.Incident{
			Problem: pgstore.ConsumerAbsent, ActivityID: id, Title: texts.Verbatim(title), StartedAt: started, SeenAt: started.Add(100 * time.Second), Ended: true,
		}
		if err := s.daemon.Postgres.RecordIncident(t.Context(), incident); err != nil {
			t.Fatal(err)
		}
	}

	page := s.browser(changeToken).page("/")
	reads(t, page, "For 100 s: 7 buyers (activity autumn); 120 buyers (activity "+s.spec.ActivityID+")")
}
