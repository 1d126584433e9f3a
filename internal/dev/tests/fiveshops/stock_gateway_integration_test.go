//go:build integration

package fiveshops_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/seckill/reconciler/client"
	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/dev/demo/answercheck"
	"github.com/seckill/reconciler/internal/dev/demo/buyer"
	"github.com/seckill/reconciler/internal/dev/devstack"
	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
	"github.com/seckill/reconciler/reservation"
)

const plainStock = "SELECT activity_id, sku_id, total, sold FROM depot.stock"

// openWithoutSale is a shop with a stock table and a topic, before its first sale.
func openWithoutSale(t *testing.T, stack *devstack.Stack) *shop {
	t.Helper()

	s := open(t, stack, plain, 100)
	s.exec(`CREATE SCHEMA depot; CREATE TABLE depot.stock (activity_id bigint, sku_id bigint, total int, sold int, PRIMARY KEY (activity_id, sku_id));
		INSERT INTO depot.stock VALUES (10001, 88001, 10, 0)`)
	s.write("orders.sql", plainOrders)
	s.write("stock.sql", plainStock)

	topic, group := stacktest.Topic(t, stack, 1)
	s.keys = "first-" + s.keys
	s.set("REDIS_KEY_PREFIX="+string(s.keys), "ROCKETMQ_TOPIC="+topic, "ROCKETMQ_CONSUMER_GROUP="+group)

	return s
}

func (s *shop) planFirstSale(exit int, flags ...string) string {
	s.t.Helper()

	return s.plan(exit, append(flags, "--orders", "orders.sql", "--rocketmq", s.stack.NameServer().Addr())...)
}

// relyOnFiles removes the variables that would hide a setting which a generated file lacks.
func (s *shop) relyOnFiles() {
	s.env = slices.DeleteFunc(s.env, func(v string) bool {
		return strings.HasPrefix(v, "RECONCILER_") && !strings.Contains(v, "_TIMEOUT=") && !strings.Contains(v, "_TTL=")
	})
}

// sellThroughGateway opens a sale, and buys through a gateway that has the files of a plan. No daemon runs, so only the
// gateway's PostgreSQL login can tell the buyer of the order.
func (s *shop) sellThroughGateway(dir string) {
	s.t.Helper()

	s.run(0, "sale", "create", "--config", "adoption/config.yaml", "--activity", "10001", "--sku", sku, "--version", "1", "--total", "10", "--starts", "now", "--ends", "+1h")

	backend := buyer.Service{Addr: stacktest.FreeAddr(s.t), Token: strings.TrimSpace(s.planned("../" + dir + "/gateway.token")), Unmarked: true}
	cmd := s.command("gateway", "--config", filepath.Join(s.dir, dir, "gateway.yaml"), "--listen", backend.Addr)
	cmd.Env = slices.Concat(cmd.Env, stacktest.PatientGateway(), []string{
		"RECONCILER_GATEWAY_METRICS_LISTEN=127.0.0.1:0", "RECONCILER_SCANNER_SEND_GRACE=" + stacktest.Patience.String(),
	})
	gateway := stacktest.StartGateway(s.t, cmd)
	defer gateway.Kill()

	r := reservation.Reservation{ActivityID: "10001", SKUID: sku, UserID: "ann", RequestID: "click"}
	stacktest.Await(s.t, "the buyer is queued", func() bool {
		answer := backend.Buy(s.t.Context(), client.Request{ActivityID: r.ActivityID, SKUID: sku, UserID: r.UserID, RequestID: r.RequestID})
		r.ID = answer.ReservationID

		return answer.Accepted()
	})

	topic := s.settingsIn("config.yaml").RocketMQ.Topic
	stacktest.Await(s.t, "the message is in the daemon's topic", func() bool { return s.hasMessage(topic) })

	s.must(s.insert(r))
	stacktest.Await(s.t, "the buyer hears of the order", func() bool {
		answer := backend.Poll(s.t.Context(), client.Query{ActivityID: r.ActivityID, SKUID: sku, UserID: r.UserID, RequestID: r.RequestID})
		return answer.Code == answercheck.OrderCreated && answer.OrderID == numberOf(r)
	})
}

func (s *shop) hasMessage(topic string) bool {
	s.t.Helper()

	for _, service := range s.stack.Brokers() {
		broker := devstack.AdminPeer(service)
		pulled, err := broker.Pull(s.t.Context(), topic, 0, 0, 1)
		broker.Close()
		s.must(err)

		if len(pulled.Records) > 0 {
			return true
		}
	}

	return false
}

func (s *shop) settingsIn(name string) config.Config {
	s.t.Helper()

	loaded, err := config.Load(config.Options{File: filepath.Join(s.dir, "adoption", name), Environ: []string{}})
	s.must(err)

	return loaded.Config
}

// The server is the test's own, so the plan creates every role. As on a managed server, passwords count and the
// administrator is no superuser.
func TestOnePlanLeadsToAFirstPurchase(t *testing.T) {
	t.Parallel()

	s := openWithoutSale(t, stacktest.PartlyOwn(t, devstack.Options{Postgres: true}))
	database := s.db.Config().Database
	s.exec(`CREATE ROLE admin LOGIN CREATEROLE; ALTER TABLE t_order OWNER TO admin; ALTER SCHEMA depot OWNER TO admin; ALTER TABLE depot.stock OWNER TO admin;
		ALTER DATABASE ` + database + ` OWNER TO admin; REVOKE CONNECT ON DATABASE ` + database + ` FROM PUBLIC`)
	admin := s.stack.PostgresURL(database, "admin")

	var rules string
	s.must(s.db.QueryRow(t.Context(), `SHOW hba_file`).Scan(&rules))
	s.must(os.WriteFile(rules, []byte("host all seckill_reconciler,seckill_gateway 127.0.0.1/32 scram-sha-256\nhost all all 127.0.0.1/32 trust\n"), 0o600))
	s.exec(`SELECT pg_reload_conf()`)
	before := s.structure()

	secrets := func() string {
		return s.planned("config.yaml") + s.planned("gateway.yaml") + s.planned("gateway.token") + s.planned("console.token")
	}
	s.planFirstSale(0, "--gateway", "--stock", "stock.sql")
	first := secrets()
	out := s.planFirstSale(0, "--gateway", "--stock", "stock.sql")
	if secrets() != first {
		t.Errorf("planning again changed:\n%s\nto:\n%s", first, secrets())
	}

	s.wantQuestions()
	if strings.Contains(out, "--rocketmq") || strings.Contains(first, "discover") {
		t.Errorf("the plan asks for a flag that it has, or expects a tool that creates sales:\n%s%s", out, first)
	}

	endsWithCommand := strings.HasSuffix(out, "\n  reconciler adopt apply adoption --postgres URL\n")
	if words := len(strings.Fields(out)); words > 230 || strings.Contains(out, "SK00") || !endsWithCommand {
		t.Errorf("want a summary that ends with the next command, got %d words:\n%s", words, out)
	}

	s.must(os.Remove(filepath.Join(s.dir, "adoption", "impact.md"))) // as in a plan of 0.9.0
	s.decide()
	s.relyOnFiles()
	out, _ = s.run(0, "adopt", "apply", "adoption", "--postgres", admin)
	if strings.Count(out, "no sale yet") != 1 || strings.Contains(out, "no scope") {
		t.Errorf("apply must say once that there is no sale:\n%s", out)
	}

	s.sellThroughGateway("adoption")
	out, _ = s.run(2, "reconcile", "--config", "adoption/config.yaml", "--checks", "sold_mismatch", "--settle", "50ms")
	s.wantSaid(out, "sold_mismatch") // the test's consumer deducts no stock
	s.exec(`UPDATE depot.stock SET sold = 1`)

	if n := s.number(s.db, `SELECT count(*) FROM pg_class, unnest('{SELECT,INSERT,UPDATE,DELETE}'::text[]) AS privilege
		WHERE relnamespace::regnamespace::text IN ('public', 'depot', 'seckill') AND has_table_privilege('seckill_gateway', oid, privilege)`); n != 2 {
		t.Errorf("the gateway has %d privileges on tables, but needs two", n)
	}

	s.write("adoption/gateway.yaml", strings.NewReplacer("topic: '", "topic: 'other-", "seckill_gateway:", "seckill_gateway:wrong").Replace(s.planned("gateway.yaml")))
	_, said := s.run(1, "adopt", "apply", "adoption", "--postgres", admin)
	s.wantSaid(said, "same values: rocketmq.topic\n", "gateway.postgres_url does not work")

	s.undo(admin, true)
	s.wantStructure(before)
	if n := s.number(s.db, `SELECT count(*) FROM pg_roles WHERE rolname = 'seckill_gateway'`); n != 0 {
		t.Error("the gateway's login is left")
	}
}

func TestStockAndGatewayCanBeAddedLater(t *testing.T) {
	t.Parallel()

	s := openWithoutSale(t, stacktest.Shared(t))
	stacktest.AdoptionRoles(t, s.stack)
	s.planFirstSale(0)
	s.wantSaid(s.planned("config.yaml"), "discover: import")
	s.install()
	s.relyOnFiles()
	s.exec(`GRANT SELECT ON seckill.reservation_claim TO seckill_gateway`) // which the undo must leave
	before := s.structure()

	adoptWith := func(exit int, args ...string) string {
		out, said := s.run(exit, slices.Concat([]string{"adopt"}, args, []string{"--config", "adoption/config.yaml", "--postgres", s.url})...)
		return out + said
	}
	s.wantSaid(adoptWith(1, "plan", "adoption", "--gateway"), "name a new directory")
	s.wantSaid(adoptWith(0, "plan", "more", "--gateway", "--stock", "stock.sql"), "seckill_gateway exists already")

	s.write("more/stock.sql", plainStock+" WHERE mistyped")
	s.wantSaid(adoptWith(1, "apply", "more"), "stock.sql", `"mistyped" does not exist`)
	s.wantStructure(before)

	s.write("more/stock.sql", "\ufeff-- 库存\r\n\r\n"+plainStock+"\r\n\r\nWHERE total > 0; /* reviewed */\r\n")
	s.wantSaid(adoptWith(0, "apply", "more"), "Installed.")
	s.sellThroughGateway("more")
	if total := s.number(s.db, `SELECT total::bigint FROM seckill.stock_evidence WHERE activity_version = 1`); total != 10 {
		t.Errorf("the view shows a total of %d", total)
	}

	s.wantSaid(adoptWith(1, "plan", "more", "--gateway"), "partly applied")
	s.wantSaid(adoptWith(1, "plan", "third", "--stock", "stock.sql"), "seckill.stock_evidence exists already")

	s.exec(s.planned("../more/undo.sql"))
	s.wantStructure(before)
}

func TestThePlanTriesTheStockSelect(t *testing.T) {
	t.Parallel()

	s := openWithoutSale(t, stacktest.Shared(t))
	s.exec(`CREATE TABLE secured (LIKE depot.stock); ALTER TABLE secured ENABLE ROW LEVEL SECURITY`)
	with := func(columns string) string { return strings.Replace(plainStock, "total, sold", columns, 1) }

	for query, refusal := range map[string]string{
		";":                                   "the file is empty",
		with("total"):                         "lacks the columns sold: show either total and sold, or only free",
		with("1 AS free, 1 activity_version"): "leave out activity_version",
		with("total, sold, sold"):             "ambiguous",
		with("total, 'x' || sold AS sold"):    "invalid input syntax",
		plainStock + "s":                      "does not exist",
		plainStock + " WHERE sku_id = $1":     "no parameters",
		plainStock + " FOR UPDATE":            "must not write",
		plainStock + "; " + plainStock:        "multiple commands",
		"DELETE FROM depot.stock RETURNING *": "takes one SELECT",
	} {
		s.write("stock.sql", query)
		s.wantSaid(s.planFirstSale(1, "--stock", "stock.sql"), refusal)

		if _, err := os.Stat(filepath.Join(s.dir, "adoption")); err == nil {
			t.Fatalf("%s: a plan was written", query)
		}
	}

	for query, inSetup := range map[string]string{
		with("sold AS total, total AS sold"):                  "sold exceeds total",
		with("total - sold AS free"):                          "stock.free::numeric",
		with("total, sold, total - sold AS free"):             "stock.sold::numeric, stock.free::numeric",
		with("-1 AS free"):                                    "free is below 0",
		with("total, sold, 1 AS free"):                        "stock.sold::numeric",
		with("total, NULL AS sold"):                           "or the version is NULL",
		plainStock + ", generate_series(1, 2)":                "several rows for one SKU",
		"TABLE secured":                                       "Row security on secured keeps the daemon from reading it",
		with("total, sold, sold + 1 AS activity_version"):     "stock.activity_version",
		with("total, sold, NULL::bigint AS activity_version"): "max(v.activity_version)",
	} {
		s.write("stock.sql", query)
		s.planFirstSale(0, "--stock", "stock.sql")
		s.wantSaid(s.planned("setup.sql"), inSetup)
		s.must(os.RemoveAll(filepath.Join(s.dir, "adoption")))
	}
}

func TestPlanningAgainKeepsTheOptionalFiles(t *testing.T) {
	t.Parallel()

	s := openWithoutSale(t, stacktest.Shared(t))
	stacktest.AdoptionRoles(t, s.stack)
	s.planFirstSale(0, "--stock", "stock.sql", "--gateway")
	s.wantSaid(s.planFirstSale(1), "pass --stock adoption/stock.sql", "pass --gateway")

	for _, name := range []string{"gateway.yaml", "gateway.token"} {
		if info, err := os.Stat(filepath.Join(s.dir, "adoption", name)); err != nil || info.Mode().Perm() != 0o600 {
			t.Errorf("%s is not private: %v, %v", name, info, err)
		}
	}

	// The token has moved to the backend, and a setting changes.
	want := strings.Replace(s.planned("gateway.yaml"), "tag: ''", "tag: 'ORDER'", 1)
	s.must(os.Remove(filepath.Join(s.dir, "adoption", "gateway.token")))
	s.set("ROCKETMQ_TAG=ORDER")
	s.planFirstSale(0, "--stock", "stock.sql", "--gateway")
	s.wantSaid(s.planned("gateway.yaml"), want)

	s.write("adoption/gateway.yaml", want+"# mine\n")
	s.write("adoption/stock.sql", s.planned("stock.sql")+"-- mine\n")
	for range 2 {
		s.wantSaid(s.planFirstSale(1, "--stock", "stock.sql", "--gateway"), "your edits in adoption/stock.sql.")
		s.planFirstSale(0, "--stock", "adoption/stock.sql", "--gateway")
		s.wantSaid(s.planned("gateway.yaml")+s.planned("stock.sql"), want+"# mine", "-- mine")
	}

	s.set("ROCKETMQ_TAG=OTHER")
	s.wantSaid(s.planFirstSale(0, "--stock", "adoption/stock.sql", "--gateway"), "differ from the new plan: rocketmq.tag.")

	s.write("adoption/gateway.yaml", "gateway: {key: mine}\n")
	s.wantSaid(s.planFirstSale(1, "--stock", "adoption/stock.sql", "--gateway"), "your edits in adoption/gateway.yaml")

	// Files of these names that the plan did not write are the shop's own.
	s.must(os.Remove(filepath.Join(s.dir, "adoption", "gateway.yaml")))
	s.must(os.Remove(filepath.Join(s.dir, "adoption", "stock.sql")))
	s.planFirstSale(0)
	s.write("adoption/gateway.yaml", "# DECIDE: mine\n")
	s.planFirstSale(0)
	s.wantQuestions("That is right before your first sale")
}

func TestThePlansAdviceOnRowSecurityWorks(t *testing.T) {
	t.Parallel()

	s := openWithoutSale(t, stacktest.Shared(t))
	s.exec(`ALTER TABLE depot.stock ENABLE ROW LEVEL SECURITY; ALTER TABLE t_order ENABLE ROW LEVEL SECURITY`)
	s.planFirstSale(0, "--stock", "stock.sql")
	s.wantSaid(s.planned("setup.sql"), "DECIDE: Row security on t_order", "as --orders", "DECIDE: Row security on depot.stock", "as --stock")

	s.exec(`CREATE VIEW depot.all_stock AS TABLE depot.stock; CREATE VIEW all_orders AS TABLE t_order`)
	s.write("stock.sql", strings.Replace(plainStock, "depot.stock", "depot.all_stock", 1))
	s.write("orders.sql", strings.Replace(plainOrders, "FROM t_order", "FROM all_orders", 1))
	s.planFirstSale(0, "--stock", "stock.sql")

	if setup := s.planned("setup.sql"); strings.Contains(setup, "Row security") {
		t.Errorf("the plan still asks:\n%s", setup)
	}

	s.decide()
	s.run(0, "adopt", "apply", "adoption", "--postgres", s.db.Config().ConnString())
}
