//go:build bench

package consumer_test

import (
	"crypto/rand"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/internal/dev/devstack"
	"github.com/seckill/reconciler/internal/dev/devstack/saletest"
	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
)

const (
	// The bounds leave a margin for noise above the targets, which are 1.2 and 0.8.
	maxQuotaCost = 1.35
	minQuotaRate = 0.7

	// A refusal misses the target, because the quota is checked only after the shop's whole function has run.
	maxRefusalCost = 1.7

	// A turn lasts as long as a count of the quota, so each pays for one.
	costTurns = 7
	costTurn  = time.Second

	placeOrderSQL  = `SELECT seckill.place_order($1::jsonb, 'create_order')`
	ownConsumerSQL = `SELECT create_order($1::jsonb)`
)

// TestBenchConsumerOrderCost compares PostgreSQL's CPU time per message with and without the quota's check. A shop
// without the check refuses the crowd by its stock row.
func TestBenchConsumerOrderCost(t *testing.T) {
	stack := stacktest.PartlyOwn(t, devstack.Options{Postgres: true})

	for _, c := range []struct {
		name, sql     string
		quota, orders int
	}{
		{"place_order", placeOrderSQL, 1e6, 0},
		{"an own consumer", ownConsumerSQL, 1e6, 0},
		{"place_order after 50,000 orders", placeOrderSQL, 1e6, 50_000},
		{"a crowd after 100 orders", placeOrderSQL, 100, 100},
		{"a crowd after 50,000 orders", placeOrderSQL, 50_000, 50_000},
	} {
		t.Run(c.name, func(t *testing.T) {
			checked, unchecked := shopsWithAndWithoutQuota(t, stack, c.quota, c.orders)
			bound := maxQuotaCost

			if c.orders == c.quota {
				unchecked.exec(`UPDATE stock SET total = 0`)
				bound = maxRefusalCost
			}

			ratio := compareTurns(t, "µs per message", checked.costMeter(c.sql), unchecked.costMeter(c.sql))
			if ratio > bound {
				t.Errorf("want a ratio of at most %v", bound)
			}
		})
	}
}

// TestBenchConsumerOrdersSideBySide compares the rates of a shop whose orders share no row. A deferred trigger that runs
// after the quota's stands for a commit of 2 ms.
func TestBenchConsumerOrdersSideBySide(t *testing.T) {
	stack := stacktest.PartlyOwn(t, devstack.Options{Postgres: true})
	checked, unchecked := shopsWithAndWithoutQuota(t, stack, 1e5, 0)

	for _, s := range []*shop{checked, unchecked} {
		s.exec(`CREATE OR REPLACE FUNCTION create_order(message jsonb) RETURNS void LANGUAGE sql AS $$
				INSERT INTO orders (activity_id, sku_id, user_id, reservation_id, activity_version)
				VALUES (1, 1, (message ->> 'user_id')::bigint, message ->> 'reservation_id', 1) $$;
			CREATE FUNCTION commit_slowly() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN PERFORM pg_sleep(0.002); RETURN NULL; END $$;
			CREATE CONSTRAINT TRIGGER commit_slowly AFTER INSERT ON orders DEFERRABLE INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION commit_slowly()`)
	}

	if ratio := compareTurns(t, "orders per second", checked.rateMeter(8), unchecked.rateMeter(8)); ratio < minQuotaRate {
		t.Errorf("want a ratio of at least %v", minQuotaRate)
	}
}

// compareTurns returns the median ratio of two meters. They take turns, so that both meet the same noise.
func compareTurns(t *testing.T, unit string, checked, unchecked func() float64) float64 {
	t.Helper()

	var with, without, ratios []float64

	for turn := range costTurns {
		with = append(with, checked())
		without = append(without, unchecked())
		ratios = append(ratios, with[turn]/without[turn])
	}

	t.Logf("%.0f %s with the quota's check, %.0f without; median ratio %.2f", median(with), unit, median(without), median(ratios))

	return median(ratios)
}

func shopsWithAndWithoutQuota(t *testing.T, stack *devstack.Stack, quota, orders int) (checked, unchecked *shop) {
	t.Helper()

	checked = openShop(t, stack)
	unchecked = openShop(t, stack)

	for _, s := range []*shop{checked, unchecked} {
		s.succeeds(s.command(nil, "sale", "create", "--activity", "1", "--sku", "1", "--version", "1", "--total", strconv.Itoa(quota), "--starts", "now", "--ends", "+2h"))
		s.exec(fmt.Sprintf(`INSERT INTO orders (activity_id, sku_id, user_id, reservation_id, activity_version)
			SELECT 1, 1, n, md5(n::text), 1 FROM generate_series(1, %d) AS n`, orders))
	}

	unchecked.exec(`ALTER TABLE seckill.reservation_claim DISABLE TRIGGER within_quota;
		DO $$ BEGIN EXECUTE regexp_replace(pg_get_functiondef('seckill.place_order'::regproc), 'SET CONSTRAINTS [^;]*;', '', 'g'); END $$`)

	return checked, unchecked
}

var benchBuyers atomic.Int64

// orderForATurn returns how many messages it has delivered.
func (s *shop) orderForATurn(conn *pgx.Conn, sql string) (messages int64) {
	for began := time.Now(); time.Since(began) < costTurn; messages++ {
		message := orderMessage(rand.Text(), stocked, int(benchBuyers.Add(1)))

		if _, err := conn.Exec(s.t.Context(), sql, pgx.QueryExecModeExec, string(message)); err != nil {
			s.t.Error(err)
			break
		}
	}

	return messages
}

func (s *shop) costMeter(sql string) func() float64 {
	conn := saletest.Connect(s.t, s.loginURL)

	return func() float64 {
		before := s.sessionNanoseconds(conn)
		messages := s.orderForATurn(conn, sql)

		return (s.sessionNanoseconds(conn) - before) / 1000 / float64(messages)
	}
}

func (s *shop) rateMeter(connections int) func() float64 {
	conns := make([]*pgx.Conn, connections)
	for i := range conns {
		conns[i] = saletest.Connect(s.t, s.loginURL)
	}

	return func() float64 {
		var orders atomic.Int64
		var ordering sync.WaitGroup

		for _, conn := range conns {
			ordering.Go(func() { orders.Add(s.orderForATurn(conn, placeOrderSQL)) })
		}
		ordering.Wait()

		return float64(orders.Load()) / costTurn.Seconds()
	}
}

// sessionNanoseconds is the CPU time of the connection's server process.
func (s *shop) sessionNanoseconds(conn *pgx.Conn) float64 {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/schedstat", conn.PgConn().PID()))
	must(s.t, err)

	nanoseconds, err := strconv.ParseFloat(strings.Fields(string(stat))[0], 64)
	must(s.t, err)

	return nanoseconds
}

func median(values []float64) float64 { return slices.Sorted(slices.Values(values))[len(values)/2] }
