//go:build integration

package main

import (
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/internal/dev/devstack/saletest"
	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
)

const createSecond = "sale create $SKU --version 2 --total 10 --starts now --ends +1h"

func newVersionlessShop(t *testing.T) *ownShop {
	t.Helper()
	s := newOwnShop(t, 1)
	s.versionless = true
	return s
}

// wantClaims checks the version of every claim. "a:1 b:" means that a has version 1 and b has none.
func (s *ownShop) wantClaims(want string) {
	s.t.Helper()
	var got string
	err := s.db.QueryRow(s.t.Context(), `SELECT string_agg(concat(reservation_id, ':', activity_version), ' ' ORDER BY reservation_id)
		FROM seckill.reservation_claim`).Scan(&got)
	if err != nil || got != want {
		s.t.Fatalf("claims %q, %v; want %q", got, err, want)
	}
}

func TestVersionlessOrdersAreRestoredAfterARoll(t *testing.T) {
	t.Parallel()
	s := newVersionlessShop(t)
	topic, group := stacktest.Topic(t, stacktest.Shared(t), 1)
	s.env = append(s.env, "RECONCILER_ROCKETMQ_TOPIC="+topic, "RECONCILER_ROCKETMQ_CONSUMER_GROUP="+group)
	s.buy(s.at(1, 0), "a", "b")
	s.run(exitDone, "sale roll $ACTIVITY")
	s.run(exitDone, "sale roll $ACTIVITY")
	s.buy(s.at(2, 0), "c")
	s.run(exitDone, "run --once --dry-run")
	s.wantClaims("a:1 b:1 c:")
	s.run(exitDone, "run --once")
	s.wantClaims("a:1 b:1 c:2")

	s.failOver(s.at(1, 0), "b")
	s.failOver(s.at(2, 0), "c")
	s.run(exitDone, "reconcile --repair --yes")
	s.wantStock(s.at(1, 0), "CLOSED", 8, 2)
	s.wantStock(s.at(2, 0), "ACTIVE", 7, 1)
}

func TestVersionlessOrderThatIsLostHoldsUpNoOtherRepair(t *testing.T) {
	t.Parallel()
	s := newVersionlessShop(t)
	s.buy(s.at(1, 0), "a")
	s.failOver(s.at(1, 0), "a") // with only one version, the order's version needs no proof
	s.run(exitDone, createSecond)
	s.buy(s.at(1, 0), "b")
	s.buy(s.at(2, 0), "c", "lost")
	s.failOver(s.at(2, 0), "lost")
	s.run(exitDone, strings.Replace(createSecond, "version 2", "version 3", 1))
	s.wantClaims("a:1 b:1 c:2 lost:")

	s.failOver(s.at(2, 0), "c")
	s.run(exitIncomplete, "reconcile --repair --yes")
	s.wantStock(s.at(1, 0), "ACTIVE", 8, 2)
	s.wantStock(s.at(2, 0), "ACTIVE", 9, 1)
	s.run(exitIncomplete, "reconcile --checks lost_reservation")
	if tasks := s.run(exitDone, "task list"); strings.Count(tasks, "order_without_version") != 1 {
		t.Fatalf("want one task for the one order:\n%s", tasks)
	}
	s.run(exitDone, "task show 1", "seckill.place_claims")

	s.sql(`SELECT seckill.place_claims(ARRAY['lost'], $1, $2, 2)`, s.scope.ActivityID, s.scope.SKUID)
	s.run(exitDone, "reconcile --repair --yes")
	s.wantStock(s.at(2, 0), "ACTIVE", 8, 2)
	s.run(exitDone, "task show 1", "resolved")
}

// A restore of PostgreSQL has lost version 2, whose orders must not become version 1's.
func TestVersionlessOrdersStaySoBesideAnUnregisteredVersion(t *testing.T) {
	t.Parallel()
	s := newVersionlessShop(t)
	s.run(exitDone, createSecond)
	s.buy(s.at(2, 0), "a")
	s.sql(`DELETE FROM seckill.scope WHERE activity_version = 2; DELETE FROM seckill.scope_allocation WHERE activity_version = 2`)
	s.run(exitDone, strings.Replace(createSecond, "version 2", "version 3 --force", 1))
	s.wantClaims("a:")
}

func TestVersionlessClaimsArePlacedInBatches(t *testing.T) {
	t.Parallel()
	s := newVersionlessShop(t)
	saletest.BeyondQuota(t, s.db, func() {
		s.sql(`INSERT INTO public.sales SELECT n, n, $1, $2 FROM generate_series(1, 2500) AS n`, s.scope.ActivityID, s.scope.SKUID)
	})
	s.run(exitDone, createSecond)
	var placed, transactions int
	err := s.db.QueryRow(t.Context(), `SELECT count(*), count(DISTINCT xmin::text) FROM seckill.reservation_claim WHERE activity_version = 1`).Scan(&placed, &transactions)
	if err != nil || placed != 2500 || transactions != 3 {
		t.Errorf("%d claims placed in %d transactions, %v; want 2500 in 3", placed, transactions, err)
	}
}

func TestVersionlessClaimsAloneArePlaced(t *testing.T) {
	t.Parallel()
	s := newVersionlessShop(t)
	s.sql(`INSERT INTO public.sales VALUES ('1', 'free', $1, $2, NULL), ('2', 'locked', $1, $2, NULL), ('3', 'named', $1, $2, 5), ('4', 'other', $1, 'other', NULL)`,
		s.scope.ActivityID, s.scope.SKUID)
	s.sql(`SELECT seckill.reject_reservation('rejected', 'no')`)
	place := func(role string, version int) error {
		conn, err := pgx.Connect(t.Context(), stacktest.LoginURL(t, stacktest.Shared(t), s.url, role))
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close(t.Context())
		_, err = conn.Exec(t.Context(), `SELECT seckill.place_claims('{free,locked,named,other,rejected,unknown}', $1, $2, $3)`, s.scope.ActivityID, s.scope.SKUID, version)
		return err
	}
	if err := place("seckill_consumer", 1); err == nil || !strings.Contains(err.Error(), "permission denied") {
		t.Errorf("as a consumer: %v", err)
	}
	if err := place("seckill_operator", 9); err == nil || !strings.Contains(err.Error(), "not registered") {
		t.Errorf("in a version that there is not: %v", err)
	}
	err := pgx.BeginFunc(t.Context(), s.db, func(consumer pgx.Tx) error {
		if _, err := consumer.Exec(t.Context(), `SELECT FROM seckill.reservation_claim WHERE reservation_id = 'locked' FOR UPDATE`); err != nil {
			return err
		}
		return place("seckill_daemon", 1)
	})
	if err != nil {
		t.Fatal(err)
	}
	s.wantClaims("free:1 locked: named:5 other: rejected:")
}
