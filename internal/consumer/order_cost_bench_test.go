//go:build bench

package consumer_test

import (
	"crypto/rand"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/internal/devstack"
	"github.com/seckill/reconciler/internal/devstack/saletest"
	"github.com/seckill/reconciler/internal/devstack/stacktest"
	"github.com/seckill/reconciler/migrations"
)

const (
	// costlyStep is the last migration of 0.10.0, whose place_order wrote each claim three times.
	costlyStep   = 681
	maxCostShare = 0.75

	costTurns          = 41
	ordersInCostTurn   = 200
	placeOrderSQL      = `SELECT seckill.place_order($1::jsonb, 'create_order')`
	functionAloneSQL   = `SELECT create_order($1::jsonb)`
	disableTriggersSQL = `ALTER TABLE orders DISABLE TRIGGER USER`
)

// TestBenchConsumerOrderCost compares PostgreSQL's CPU time per order. Each variant has its own database and one
// connection, and they take short turns, so that all meet the same noise.
func TestBenchConsumerOrderCost(t *testing.T) {
	stack := stacktest.PartlyOwn(t, devstack.Options{Postgres: true})

	variants := []struct {
		name, sql string
		prepare   func(*shop)
		shop      *shop
		conn      *pgx.Conn
		costs     []float64
	}{
		{name: "place_order of 0.10.0", sql: placeOrderSQL, prepare: (*shop).undoNewerMigrations},
		{name: "place_order", sql: placeOrderSQL, prepare: func(*shop) {}},
		{name: "the function with the order trigger", sql: functionAloneSQL, prepare: func(*shop) {}},
		{name: "the function alone", sql: functionAloneSQL, prepare: func(s *shop) { s.exec(disableTriggersSQL) }},
	}

	for i := range variants {
		v := &variants[i]
		v.shop = openShop(t, stack)
		v.prepare(v.shop)
		v.conn = saletest.Connect(t, v.shop.loginURL)
	}

	var shares []float64

	for turn := range costTurns {
		for i := range variants {
			v := &variants[i]
			v.costs = append(v.costs, v.shop.microsecondsPerOrder(v.conn, v.sql))
		}

		shares = append(shares, variants[1].costs[turn]/variants[0].costs[turn])
	}

	for _, v := range variants {
		t.Logf("%s: %.0f µs per order", v.name, median(v.costs))
	}

	t.Logf("median share of 0.10.0's CPU time: %.3f", median(shares))

	if median(shares) > maxCostShare {
		t.Errorf("want a share of at most %v", maxCostShare)
	}
}

func (s *shop) undoNewerMigrations() {
	for saletest.Value[int](s.t, s.db, `SELECT max(version_id) FROM seckill.schema_version`) > costlyStep {
		_, err := migrations.Down(s.t.Context(), s.adminURL, migrations.Options{})
		must(s.t, err)
	}
}

func (s *shop) microsecondsPerOrder(conn *pgx.Conn, sql string) float64 {
	before := s.sessionNanoseconds(conn)

	for range ordersInCostTurn {
		s.buyers++

		_, err := conn.Exec(s.t.Context(), sql, pgx.QueryExecModeExec, string(orderMessage(rand.Text(), stocked, s.buyers)))
		must(s.t, err)
	}

	return (s.sessionNanoseconds(conn) - before) / 1000 / ordersInCostTurn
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
