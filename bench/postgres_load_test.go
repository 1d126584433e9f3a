package bench

import (
	"net/url"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/seckill/reconciler/reservation"
)

// The required bounds on the shared buffers that the daemon reads per second in the large shop.
// Those of a rush leave room for a plan that reads one buffer for each order.
const (
	maxIdleBuffers     = 20_000
	maxRushBuffers     = 35_000
	maxAgedRushBuffers = 60_000
)

// statementStatistics are the settings with which PostgreSQL counts each role's buffers, also those of planning.
var statementStatistics = []string{"shared_preload_libraries=pg_stat_statements", "pg_stat_statements.track_planning=on"}

// A loadCase is a situation in which the daemon's load on PostgreSQL is measured.
type loadCase struct {
	suffix                    string
	targetPercent, maxBuffers float64
}

var (
	idleLoad     = loadCase{whenIdle, 4, maxIdleBuffers}
	rushLoad     = loadCase{inARush, 5, maxRushBuffers}
	agedRushLoad = loadCase{inAnAgedSale, 5, maxAgedRushBuffers}
)

// A roleLoad is what the sessions of one role cost PostgreSQL.
type roleLoad struct{ percentOfACore, buffersPerSecond float64 }

// A backend is a server process of PostgreSQL.
type backend struct {
	role          string
	first, latest time.Duration // readings of its CPU clock
}

// backends follows the server processes by their pid. Of one that ends, only the time since the last poll is lost.
type backends map[int]*backend

// poll reads the clocks of all backends but its own.
func (all backends) poll(s *shop, conn *pgxpool.Conn) {
	var (
		pid  int
		role string
	)

	rows := must(conn.Query(s.ctx, `SELECT pid, usename FROM pg_stat_activity WHERE usename IS NOT NULL AND pid <> pg_backend_pid()`))
	must(pgx.ForEachRow(rows, []any{&pid, &role}, func() error {
		if used, err := readCPUClock(pid); err == nil { // else it has just ended
			if all[pid] == nil {
				all[pid] = &backend{role: role}
			}

			all[pid].latest = used
		}

		return nil
	}))
}

func (all backends) cpuTime(role string) (sum time.Duration) {
	for _, b := range all {
		if b.role == role {
			sum += b.latest - b.first
		}
	}

	return sum
}

// postgresLoad measures the daemon's role, and the role that inserts the orders. The window must be whole minutes, so
// that it has the same runs of the daemon's periodic jobs wherever it begins.
func (s *realShop) postgresLoad(window time.Duration) (ofDaemon, ofOrders roleLoad) {
	const pollEvery = 100 * time.Millisecond

	conn := must(s.db.Acquire(s.ctx))
	defer conn.Release()

	must(conn.Exec(s.ctx, `SELECT pg_stat_statements_reset()`))

	all := backends{}
	all.poll(s.shop, conn)

	for _, b := range all {
		b.first = b.latest
	}

	began := time.Now()
	for time.Since(began) < window {
		time.Sleep(pollEvery)
		all.poll(s.shop, conn)
	}

	seconds := time.Since(began).Seconds()
	loadOf := func(role string) roleLoad {
		var buffers float64
		check(conn.QueryRow(s.ctx, `SELECT coalesce(sum(shared_blks_hit + shared_blks_read), 0)::float8
			FROM pg_stat_statements WHERE pg_get_userbyid(userid) = $1`, role).Scan(&buffers))

		return roleLoad{100 * all.cpuTime(role).Seconds() / seconds, buffers / seconds}
	}

	ofDaemon = loadOf(must(url.Parse(s.config.Postgres.URL)).User.Username())
	if ofDaemon.percentOfACore == 0 || ofDaemon.buffersPerSecond == 0 {
		s.t.Fatalf("the daemon's sessions were not found: %+v", ofDaemon)
	}

	return ofDaemon, loadOf(s.db.Config().ConnConfig.User)
}

// addPostgresLoad adds the daemon's load, beside that of the orders if there are any.
func (s *realShop) addPostgresLoad(c loadCase, ofDaemon roleLoad, ofOrders ...roleLoad) {
	const orders = "the orders themselves"

	cpu := result{
		work: workPostgresCPU + c.suffix, unit: "% of a core", value: ofDaemon.percentOfACore, aim: bound{atMost: c.targetPercent},
		limit: "Quick reconciliation reads the registry and counts the orders of the running sales once a minute. " +
			"Reselling counts the orders of a SKU in each pass in which its stock row has changed.",
	}
	buffers := result{
		work: "PostgreSQL buffers read by the daemon" + c.suffix, unit: "/s", value: ofDaemon.buffersPerSecond, want: bound{atMost: c.maxBuffers},
	}

	for _, load := range ofOrders {
		cpu.beside = append(cpu.beside, reference{name: orders, value: load.percentOfACore})
		buffers.beside = append(buffers.beside, reference{name: orders, value: load.buffersPerSecond})
	}

	s.add(cpu)
	s.add(buffers)
}

func (s *realShop) measureFreshRushLoad() { s.measureRushLoad(rushLoad, s.openSale()) }

func (s *realShop) measureAgedRushLoad() { s.measureRushLoad(agedRushLoad, s.saleWithOrders()) }

func (s *realShop) measureRushLoad(c loadCase, selling reservation.Scope) {
	// In this time the daemon reads the new sale, and catches up with the orders of its preparation.
	const warmUp = 5 * time.Second

	s.divideCores() // On shared cores, the load generator falls behind.

	var ofDaemon, ofOrders roleLoad

	bought := s.rush(selling).buyDuring(func() {
		time.Sleep(warmUp)

		ofDaemon, ofOrders = s.postgresLoad(time.Minute)
	})
	if fellBehind([]trial{bought}, rushRate) {
		s.t.Error(generatorFellBehind)
	}

	s.addPostgresLoad(c, ofDaemon, ofOrders)
}
