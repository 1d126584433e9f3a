//go:build integration

package fiveshops_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
	"github.com/seckill/reconciler/internal/pg/connstring"
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/setup/doctor"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reservation"
)

// adoptWithOptions installs a plan, after which commands have only its settings and logins.
func (s *shop) adoptWithOptions(flags ...string) (planOutput string) {
	s.t.Helper()

	stacktest.AdoptionRoles(s.t, s.stack)
	planOutput = s.planFirstSale(0, append(flags, "--stock", "stock.sql", "--gateway")...)
	s.install()
	s.relyOnFiles()

	return planOutput
}

func (s *shop) asDaemon(exit int, line string) string {
	s.t.Helper()

	out, said := s.run(exit, strings.Fields(line+" --config adoption/config.yaml")...)

	return out + said
}

// diagnosis has doctor's complaints about the views and the index on buyers, with reselling on.
func (s *shop) diagnosis() string {
	s.t.Helper()

	store, err := pgstore.Open(s.t.Context(), s.settingsIn("config.yaml").Postgres)
	s.must(err)
	defer store.Close()

	found := store.Examine(s.t.Context())
	limits, err := store.PurchaseLimits(s.t.Context())
	s.must(err)
	s.must(store.FindCoveredInactiveOrders(s.t.Context(), limits))

	var text strings.Builder
	for _, row := range slices.Concat(doctor.Postgres(found), doctor.StockView(found.StockView, true), doctor.PurchaseLimits(limits, nil, true)) {
		if row.State == doctor.OK || !slices.Contains([]string{"order-view", "stock-view", "returns", "purchase-limit"}, row.Check) {
			continue
		}

		if row.Unread || texts.Translate(row.Why).ZH == row.Why || texts.Translate(row.Remedy).ZH == row.Remedy {
			s.t.Errorf("unread or not translated: %+v", row)
		}

		text.WriteString(row.Why + ": " + row.Remedy + "\n")
	}

	return text.String()
}

func (s *shop) wantNoComplaint() {
	s.t.Helper()

	if said := s.diagnosis(); said != "" {
		s.t.Errorf("doctor says:\n%s", said)
	}
}

func TestAdviceWorksWithTheLoginsOfAPlan(t *testing.T) {
	t.Parallel()

	s := openWithoutSale(t, stacktest.Shared(t))
	s.write("orders.sql", strings.Replace(plainOrders, ";", " FETCH FIRST 10 ROWS ONLY;", 1))
	s.write("stock.sql", plainStock+" OFFSET 1")
	s.wantSaid(s.adoptWithOptions(), "orders.sql ends in FETCH", "stock.sql ends in OFFSET")
	s.wantSaid(s.diagnosis(), "order_evidence ends in LIMIT/FETCH", "stock_evidence ends in OFFSET")

	s.followDenials()
	s.wantSaid(s.asDaemon(0, "migrate evidence orders.sql"), "ends in FETCH")

	s.write("adoption/orders.sql", strings.Replace(plainOrders, "status <> 40", "status NOT IN (40, 50)", 1))
	s.asDaemon(0, "migrate evidence adoption/orders.sql")

	s.write("stock.sql", plainStock)
	s.exec(`DROP VIEW seckill.stock_evidence`)
	s.asDaemon(0, "adopt plan addition --stock stock.sql --postgres "+s.url)
	s.asDaemon(0, "adopt apply addition --postgres "+s.url)
	s.wantNoComplaint()

	s.regainGatewayGrants()
	s.renameStockColumn()
	s.expireOrder()
}

// followDenials sets postgres.migrate_url as the migrate commands advise.
func (s *shop) followDenials() {
	var advised []string

	for _, command := range []string{"evidence orders.sql", "evidence --suspend", "evidence --resume", "grants", "down", "up --with-reference"} {
		said := s.asDaemon(1, "migrate "+command)

		advised = regexp.MustCompile(`postgres\.migrate_url.*\?role=(\w+)`).FindStringSubmatch(said)
		if advised == nil {
			s.t.Fatalf("migrate %s: %s", command, said)
		}
	}

	s.set("POSTGRES_MIGRATE_URL=" + connstring.WithRole(s.url, advised[1]))
}

func (s *shop) regainGatewayGrants() {
	gateway := s.connect(s.settingsIn("gateway.yaml").Gateway.PostgresURL)

	s.exec(`DROP VIEW seckill.order_evidence`)
	s.asDaemon(0, "migrate evidence adoption/orders.sql")
	s.number(gateway, `SELECT count(*) FROM seckill.order_evidence, seckill.reservation_claim`)

	// Roles belong to the server, so a login of that name without grants may be another database's.
	s.exec(`REVOKE ALL ON ALL TABLES IN SCHEMA seckill FROM seckill_gateway`)
	s.asDaemon(0, "migrate grants")

	if s.number(s.db, `SELECT count(*) WHERE has_table_privilege('seckill_gateway', 'seckill.order_evidence', 'SELECT')`) != 0 {
		s.t.Error("migrate grants has opened the orders to a login that had no access")
	}

	s.exec(`GRANT SELECT ON seckill.reservation_claim, seckill.order_evidence TO seckill_gateway`)
}

func (s *shop) renameStockColumn() {
	s.asDaemon(0, "migrate evidence --suspend")
	s.asDaemon(0, "sale create --activity 10001 --sku "+sku+" --version 1 --total 10 --starts now --ends +1h")
	s.exec(`ALTER TABLE depot.stock ALTER sold TYPE bigint; ALTER TABLE depot.stock RENAME sold TO taken`)

	s.wantSaid(s.asDaemon(0, "migrate evidence --resume"), "order_evidence is installed", "stock_evidence no longer fits")
	s.wantSaid(s.diagnosis(), "stock_evidence is suspended", "--resume")

	s.exec(`ALTER TABLE depot.stock RENAME taken TO sold`)
	s.asDaemon(0, "migrate evidence --resume")
	s.wantNoComplaint()
}

func (s *shop) expireOrder() {
	const index = `CREATE UNIQUE INDEX one_each ON t_order (activity_id, sku_id, user_id) WHERE `

	for _, user := range []string{"ann", "bob"} {
		s.must(s.insert(reservation.Reservation{ID: strings.Repeat(user, 8), ActivityID: "10001", SKUID: sku, UserID: user, RequestID: user}))
	}

	s.exec(index + `status <> 40; UPDATE t_order SET status = 40 WHERE user_id = 'ann'`)
	s.wantNoComplaint()

	s.exec(`UPDATE t_order SET status = 50 WHERE user_id = 'bob'`)
	s.wantSaid(s.diagnosis(), "one_each includes orders that the order view shows as inactive")

	s.exec(`DROP INDEX one_each;` + index + `status NOT IN (40, 50)`)
	s.wantNoComplaint()
}

func TestApplyFailsWhileAFileNamesAnotherDatabase(t *testing.T) {
	t.Parallel()

	staging := openWithoutSale(t, stacktest.Shared(t))
	production := openWithoutSale(t, staging.stack)
	staging.adoptWithOptions("--consumer", "postgres")

	old := "/" + staging.db.Config().Database
	current := "/" + production.db.Config().Database
	apply := "adopt apply adoption --postgres " + production.url

	staging.wantSaid(staging.asDaemon(1, apply), current+", but no sale was imported", "the daemon's postgres.url names", old+": another database")

	staging.set("POSTGRES_URL=" + strings.Replace(staging.url, "postgres@", "nobody@", 1)) // as if the plan was never applied there
	staging.wantSaid(staging.asDaemon(1, apply), current+", but the daemon's settings", old+": ")

	staging.set("POSTGRES_URL=" + strings.Replace(staging.settingsIn("config.yaml").Postgres.URL, old, current, 1))
	staging.wantSaid(staging.asDaemon(1, apply), "gateway.postgres_url in adoption/gateway.yaml names", "consumer.postgres_url in")

	staging.write("adoption/gateway.yaml", strings.Replace(staging.planned("gateway.yaml"), old, current, 1))
	staging.write("adoption/consumer.yaml", strings.Replace(staging.planned("consumer.yaml"), "postgres@", "nobody@", 1))
	staging.wantSaid(staging.asDaemon(0, apply), "only overridden in this shell", old+", which could not be verified")
}
