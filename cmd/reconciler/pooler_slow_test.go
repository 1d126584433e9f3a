//go:build slow

package main

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/seckill/reconciler/internal/dev/devstack"
	"github.com/seckill/reconciler/internal/dev/devstack/saletest"
	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
	"github.com/seckill/reconciler/internal/pg/connstring"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

// pooledCommands run in this order, from a shop without the reconciler to a closed sale.
var pooledCommands = []struct {
	line      string
	dedicated bool   // it refuses a transaction pooler
	fails     string // the error that it should end with
}{
	{line: "check $ACTIVITY --cancelled status=40"},
	{line: "adopt plan $DIR $ACTIVITY --cancelled status=40"},
	{line: "adopt apply $DIR", dedicated: true},
	{line: "migrate down"},
	{line: "migrate status"},
	{line: "migrate up"},
	{line: "migrate grants"},
	{line: "migrate evidence $DIR/orders.sql"},
	{line: "migrate evidence --suspend"},
	{line: "migrate evidence --resume"},
	{line: "doctor --limit 5m", dedicated: true},
	{line: "run --once", dedicated: true},
	{line: "reconcile --deep --repair --yes", dedicated: true},
	{line: "reconcile --deep", dedicated: true},
	{line: "reconcile --deep --no-store", dedicated: true},
	{line: "reconcile"},
	{line: "sale import $SKU --version 1"},
	{line: "status"},
	{line: "audit list"},
	{line: "broker list"},
	{line: "broker forget gone --reason test"},
	{line: "job list"},
	{line: "job pause fencer --reason test"},
	{line: "job resume fencer"},
	{line: "job run scanner", fails: "no daemon"},
	{line: "mode observe --reason test"},
	{line: "mode show"},
	{line: "mode act --reason test"},
	{line: "notify test"},
	{line: "postgres show"},
	{line: "postgres designate $SERVER --reason test"},
	{line: "run --once", dedicated: true},
	{line: "report list"},
	{line: "report show latest"},
	{line: "report export latest --file report.html"},
	{line: "report diff"},
	{line: "report sale $ACTIVITY"},
	{line: "show reservation reservation-1"},
	{line: "show request request-1 $ACTIVITY"},
	{line: "show user buyer-1 $SKU"},
	{line: "task list"},
	{line: "task show 999", fails: "999"},
	{line: "task approve 999 --reason test --yes", fails: "999"},
	{line: "task reject 999 --reason test", fails: "999"},
	{line: "task resolve 999 --reason test", fails: "999"},
	{line: "transfer create $SKU --version 1 --from 0 --to 1 --units 1 --reason test --wait"},
	{line: "transfer list"},
	{line: "transfer show unknown", fails: "unknown"},
	{line: "transfer cancel unknown --reason test", fails: "unknown"},
	{line: "rebalance --plan --watch 10ms"},
	{line: "sale list"},
	{line: "sale show $ACTIVITY"},
	{line: "sale hold $SKU --version 1 --reason test"},
	{line: "sale unhold $SKU --version 1"},
	{line: "sale place-orders $SKU --version 1"},
	{line: "sale pause $ACTIVITY --reason test"},
	{line: "sale resume $ACTIVITY"},
	{line: "sale create --activity next --sku phone --version 1 --total 20 --buckets 1 --starts now --ends +1h"},
	{line: "sale supply --activity next --sku phone --version 1 --withdraw 1 --reason test", dedicated: true},
	{line: "sale reschedule --activity next --longer-by 1m --yes --reason test", dedicated: true},
	{line: "sale roll --activity next --prepare --reason test", dedicated: true},
	{line: "sale create --activity later --sku phone --version 1 --total 20 --buckets 1 --starts +1h --ends +2h"},
	{line: "sale replace --activity later --sku phone --version 1 --total 30 --buckets 1 --starts +1h --ends +2h", dedicated: true},
	{line: "sale close $ACTIVITY --yes --reason test"},
	{line: "purge --yes --reason test"},
}

func TestSlowPoolerTestCoversEveryCommand(t *testing.T) {
	t.Parallel()
	covered := "\nconfig check \nconfig show \nconfig token \ndemo \nman \nreport schema \nversion " // these never use the shop's database
	covered += "\nconsume \ngateway "                                                                // each has its own test with a pooler
	var coveredSb102 strings.Builder
	for _, c := range pooledCommands {
		coveredSb102.WriteString("\n" + c.line + " ")
	}
	covered += coveredSb102.String()
	for _, cmd := range ours(newRoot(&app{})) {
		if name := strings.TrimPrefix(cmd.CommandPath(), "reconciler "); !cmd.HasSubCommands() && !strings.Contains(covered, "\n"+name+" ") {
			t.Errorf("add %q to pooledCommands", name)
		}
	}
}

func TestSlowNoCommandLeavesStateInAPool(t *testing.T) {
	t.Parallel()
	for mode, size := range map[string]int{"transaction": 4, "session": 10} {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()
			s := newPooledShop(t, mode, size)
			clean := s.poolState()
			for _, c := range pooledCommands {
				url := s.pooled
				if c.dedicated && mode == "transaction" {
					s.wantRefusal(c.line)
					url = s.url
				}
				if status, said := s.through(url, c.line); (status == exitDone) != (c.fails == "") || !strings.Contains(said, c.fails) {
					t.Errorf("%s: status %d\n%s", c.line, status, said)
				}
				if diff := cmp.Diff(clean, s.poolState()); diff != "" {
					t.Fatalf("%s changed the pool (-before +after):\n%s", c.line, diff)
				}
			}
			s.runDaemon(mode)
			if diff := cmp.Diff(clean, s.poolState()); diff != "" {
				t.Errorf("the daemon changed the pool (-before +after):\n%s", diff)
			}
			if owners := s.value(`SELECT string_agg(DISTINCT proowner::regrole::text, ',') FROM pg_proc WHERE pronamespace = 'seckill'::regnamespace`); owners != "seckill_owner" {
				t.Errorf("the functions belong to %s", owners)
			}
		})
	}
}

func TestSlowARebuildNeedsASessionPooler(t *testing.T) {
	t.Parallel()
	s := newTroubledShop(t, 1)
	s.loseActivity()
	s.set("POSTGRES_URL=" + stacktest.PgBouncer(t, s.url, "pool_mode=transaction"))
	s.run(exitDone, rebuildCommand, "1 of 1")
	s.run(exitFailed, rebuildCommand+" --yes", "transaction-mode pooler")
	var begun bool
	err := s.db.QueryRow(t.Context(), `SELECT bool_or(state <> 'ACTIVE' OR rebuild_transfers IS NOT NULL) FROM seckill.scope`).Scan(&begun)
	if err != nil || begun || s.redis.Exists(t.Context(), reservation.DefaultKeyspace.Meta(s.sale)).Val() != 0 {
		t.Fatalf("the refused rebuild has begun: %v", err)
	}

	s.set("POSTGRES_URL=" + stacktest.PgBouncer(t, s.url, "pool_mode=session"))
	s.run(exitDone, rebuildCommand+" --yes", "Rebuilt and verified")
	s.wantStock(s.sale, "ACTIVE", 9, 1)
}

// pooledShop has a sale with orders, and has not installed the reconciler.
type pooledShop struct {
	ownShop

	pooled, dir string
	poolSize    int
}

func newPooledShop(t *testing.T, mode string, size int) *pooledShop {
	t.Helper()
	stack := stacktest.PartlyOwn(t, devstack.Options{Redis: true, Postgres: true}) // adoption scans Redis and creates roles
	url := stacktest.EmptyDatabase(t, stack)
	db, err := pgxpool.New(t.Context(), url)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(db.Close)
	s := &pooledShop{
		reconciled: &reconciled{
			t: t, scope: stacktest.Scope(t), db: db, url: url, redis: stacktest.RedisTarget{Addrs: []string{stack.Redis().Addr()}}.Client(t),
		},
		pooled: stacktest.PgBouncer(t, url, "pool_mode="+mode, fmt.Sprint("default_pool_size=", size)), poolSize: size, dir: filepath.Join(t.TempDir(), "plan"),
	}
	topic, group := stacktest.Topic(t, stack, 1)
	webhook := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "ok") }))
	t.Cleanup(webhook.Close)
	s.env = slices.Concat(os.Environ(), patientSettings, []string{
		"RECONCILER_REDIS_ADDRS=" + stack.Redis().Addr(), "RECONCILER_ROCKETMQ_NAME_SERVERS=" + stack.NameServer().Addr(),
		"RECONCILER_ROCKETMQ_TOPIC=" + topic, "RECONCILER_ROCKETMQ_CONSUMER_GROUP=" + group, "RECONCILER_POSTGRES_MAX_CONNS=4",
		"RECONCILER_RECONCILE_SETTLE=20ms", "RECONCILER_MODE=act", "RECONCILER_ADMIN_LISTEN=" + stacktest.FreeAddr(t), "RECONCILER_NOTIFY_SLACK_URL=" + webhook.URL,
	})
	s.sell()
	return s
}

func (s *pooledShop) sell() {
	s.t.Helper()
	s.sql(`CREATE TABLE orders (order_no text PRIMARY KEY, reservation_id text UNIQUE, request_id text, activity_id text, sku_id text, user_id text,
		status int DEFAULT 10, created_at timestamptz DEFAULT now())`)
	batch, now := saletest.Scripts(s.t, s.redis).Batch(), time.Now()
	for bucket := range int64(2) {
		batch.Provision(s.at(1, bucket), lua.ProvisionArgs{
			State: lua.StateActive, StartsAtMS: now.Add(-time.Minute).UnixMilli(), EndsAtMS: now.Add(time.Hour).UnixMilli(),
			RetentionUntilMS: now.Add(48 * time.Hour).UnixMilli(), SchemaVersion: 1, Initial: 20,
		})
	}
	for i := range 2 {
		id, request, user, number := fmt.Sprint("reservation-", i), fmt.Sprint("request-", i), fmt.Sprint("buyer-", i), fmt.Sprint("order-", i)
		scope := s.at(1, reservation.BucketOf(s.scope.ActivityID, s.scope.SKUID, user, 2))
		batch.Reserve(scope, lua.ReserveArgs{RequestID: request, ReservationID: id, UserID: user, TTLMS: 900_000, SchemaVersion: 1, MessageID: reservation.MessageID(id)})
		batch.Transition(scope, lua.TransitionArgs{ReservationID: id, Target: reservation.StatusEnqueued})
		batch.Transition(scope, lua.TransitionArgs{ReservationID: id, Target: reservation.StatusOrderCreated, OrderID: number})
		s.sql(`INSERT INTO orders VALUES ($1, $2, $3, $4, $5, $6)`, number, id, request, scope.ActivityID, scope.SKUID, user)
	}
	if err := batch.Run(s.t.Context()); err != nil {
		s.t.Fatal(err)
	}
	s.inRedis("set", reservation.Keyspace("").CurrentVersion(s.scope.ActivityID), 1)
}

func (s *pooledShop) value(sql string) string {
	s.t.Helper()
	return saletest.Value[string](s.t, s.db, sql)
}

// through runs a command line with the database at url.
func (s *pooledShop) through(url, line string) (status int, said string) {
	s.t.Helper()
	migrateURL := connstring.WithRole(url, "seckill_owner")
	if strings.HasPrefix(line, "adopt apply") {
		migrateURL = url
		s.acceptPlan()
	}
	s.env = append(s.env, "RECONCILER_POSTGRES_URL="+url, "RECONCILER_POSTGRES_MIGRATE_URL="+migrateURL)
	activity := "--activity " + s.scope.ActivityID
	fill := strings.NewReplacer("$ACTIVITY", activity, "$SKU", activity+" --sku "+s.scope.SKUID, "$DIR", s.dir,
		"$SERVER", s.value(`SELECT system_identifier || '/' || current_database() FROM pg_control_system()`))
	status, stdout, stderr := s.program(strings.Fields(fill.Replace(line))...)
	return status, stdout + stderr
}

func (s *pooledShop) acceptPlan() {
	s.t.Helper()
	files, _ := filepath.Glob(filepath.Join(s.dir, "*"))
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err == nil {
			err = os.WriteFile(file, regexp.MustCompile(`(?m)^.*DECIDE:.*\n`).ReplaceAll(text, nil), 0o600)
		}
		if err != nil {
			s.t.Fatal(err)
		}
	}
}

func (s *pooledShop) wantRefusal(line string) {
	s.t.Helper()
	const contents = `SELECT concat(to_regnamespace('seckill'), string_agg(query_to_xml(format('TABLE seckill.%I', tablename), false, false, '')::text, '' ORDER BY tablename))
		FROM pg_tables WHERE schemaname = 'seckill'`
	before := s.value(contents)
	if status, said := s.through(s.pooled, line); status == exitDone || !strings.Contains(said, "transaction-mode pooler") {
		s.t.Errorf("%s: status %d, want a refusal\n%s", line, status, said)
	}
	if diff := cmp.Diff(before, s.value(contents)); diff != "" {
		s.t.Errorf("%s changed the database before it refused (-before +after):\n%s", line, diff)
	}
}

func (s *pooledShop) runDaemon(mode string) {
	s.t.Helper()
	if mode == "transaction" {
		s.wantRefusal("run")
		return
	}
	cmd := exec.CommandContext(s.t.Context(), "reconciler", "run")
	cmd.Env = s.env
	daemon := stacktest.StartServer(s.t, cmd)
	daemon.Await("it is the leader", func() bool {
		return s.value(`SELECT count(*)::text FROM seckill.lease WHERE released_at IS NULL`) == "1"
	})
	daemon.Stop()
}

// poolState occupies every server session of the pool, and returns what the shop's programs would find there.
func (s *pooledShop) poolState() (state []string) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), stacktest.Patience)
	defer cancel()
	for range s.poolSize {
		conn, err := pgx.Connect(ctx, s.pooled)
		if err != nil {
			s.t.Fatal(err)
		}
		defer conn.Close(ctx) //nolint:revive // each session stays occupied until all are read
		tx, err := conn.Begin(ctx)
		if err != nil {
			s.t.Fatal(err)
		}
		defer tx.Rollback(ctx) //nolint:revive // as above
		rows, _ := tx.Query(ctx, `SELECT name || '=' || setting FROM pg_settings WHERE name NOT LIKE 'plpgsql.%'
			UNION ALL SELECT 'role ' || current_user
			UNION ALL SELECT concat('oldest program ', current_setting('seckill.oldest_program', true))
			UNION ALL SELECT 'advisory lock ' || objid FROM pg_locks WHERE locktype = 'advisory' AND pid = pg_backend_pid()
			UNION ALL SELECT 'prepared ' || statement FROM pg_prepared_statements
			UNION ALL SELECT 'cursor ' || name FROM pg_cursors WHERE is_holdable
			UNION ALL SELECT 'temporary table ' || relname FROM pg_class WHERE relnamespace = pg_my_temp_schema()`, pgx.QueryExecModeExec)
		found, err := pgx.CollectRows(rows, pgx.RowTo[string])
		if err != nil {
			s.t.Fatal(err)
		}
		state = append(state, found...)
	}
	slices.Sort(state)
	return slices.Compact(state)
}
