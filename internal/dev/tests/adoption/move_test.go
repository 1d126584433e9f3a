//go:build slow || matrix

package adoption_test

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/seckill/reconciler/internal/dev/devstack"
	"github.com/seckill/reconciler/internal/dev/devstack/saletest"
	"github.com/seckill/reconciler/reservation"
)

// guideServer is the name of the server in the guide.
const guideServer = "7423150918264403512/retail"

// move is a shop whose database moves to another server in the middle of a sale.
type move struct {
	*laden
	sold, unsold []reservation.OrderMessage // every reservation, by its expected end
}

// beginSale installs everything on a PostgreSQL, and sells and releases some units.
func beginSale(t *testing.T, postgres *devstack.Stack) *move {
	t.Helper()
	m := &move{laden: openLaden(t, postgres)}
	m.follow(installation...)
	for bucket := range int64(buckets) {
		m.tool(m.scope(bucket), perBucket)
	}
	m.follow("7. ")
	m.env = append(m.env, "RECONCILER_MODE=act")
	m.usePrograms(postgres)
	m.trade()
	m.want(0, "run", "--once")
	m.becomes(released, m.unsold...)
	return m
}

// usePrograms puts the reconciler and a PostgreSQL's programs on the PATH.
func (m *move) usePrograms(postgres *devstack.Stack) {
	m.env = append(m.env, "PATH="+filepath.Dir(m.binary)+":"+postgres.PostgresPrograms()+":"+os.Getenv("PATH"))
}

// trade leaves work for the daemon. A daemon that could not see the orders would wrongly release some of their units.
func (m *move) trade() {
	m.t.Helper()
	for range 2 {
		for _, ordered := range []reservation.OrderMessage{m.reserve(enqueued), m.reserve(enqueued, pending)} {
			m.order(created, ordered)
			m.sold = append(m.sold, ordered)
		}
		m.unsold = append(m.unsold, m.reserve(enqueued, pending))
	}
}

// commands returns the guide's shell commands under a heading.
func (m *move) commands(heading string) string {
	m.t.Helper()
	i := slices.IndexFunc(m.guide, func(b block) bool { return b.heading == heading && b.language == "sh" })
	if i < 0 {
		m.t.Fatalf("the guide has no commands under %q", heading)
	}
	return m.guide[i].text
}

// shell runs commands, all of which must succeed.
func (m *move) shell(commands string, variables ...string) string {
	m.t.Helper()
	cmd := exec.CommandContext(m.t.Context(), "bash", "-euxo", "pipefail", "-c", commands)
	cmd.Dir, cmd.Env = m.dir, slices.Concat(m.env, variables)
	out, err := cmd.CombinedOutput()
	if err != nil {
		m.t.Fatalf("%v\n%s", err, out)
	}
	return string(out)
}

// switchTo points the shop and the reconciler to a database.
func (m *move) switchTo(url string) {
	m.t.Helper()
	m.url = url
	m.super, m.consumer = m.connect("postgres"), m.connect("retail_consumer")
	m.env = append(m.env, "RECONCILER_POSTGRES_URL="+m.login("seckill_reconciler"), "RECONCILER_POSTGRES_MIGRATE_URL="+m.login("seckill_owner"))
}

// serverName returns the name of the current server, which must not be the one that decides.
func (m *move) serverName() string {
	m.t.Helper()
	var shown struct {
		Name string `json:"name"`
	}
	if err := json.Unmarshal([]byte(m.want(3, "postgres", "show", "--output", "json")), &shown); err != nil {
		m.t.Fatal(err)
	}
	return shown.Name
}

// nameTheServer checks that nothing is released yet, and then names the server as the guide says.
func (m *move) nameTheServer() {
	m.t.Helper()
	m.decidesNothing()
	m.shell(strings.ReplaceAll(m.commands("Designating the server"), guideServer, m.serverName()))
}

// decidesNothing checks that the commands refuse the server and name the remedy.
func (m *move) decidesNothing() {
	m.t.Helper()
	m.unsold = append(m.unsold, m.reserve(enqueued, pending))
	before := m.stockOfAll("released_total")
	for _, line := range []string{
		"run --once", "reconcile --deep --repair --yes --output json",
		"sale create --activity " + m.activity + " --sku other --version 1 --total 1 --starts now --ends +1h",
		"sale resume --activity " + m.activity + " --sku " + guideSKU + " --version 1",
		"sale roll --activity " + m.activity,
	} {
		if out, exit, log := m.command(strings.Fields(line)...); exit != 3 || !strings.Contains(out+log, "postgres designate") {
			m.t.Errorf("reconciler %s: exit status %d, want 3 and the remedy\n%s%s", line, exit, out, log)
		}
	}
	if after := m.stockOfAll("released_total"); after != before {
		m.t.Fatalf("%d units were released", after-before)
	}
}

// oldServerIsOut makes orders that the old server cannot see, and runs the reconciler there.
func (m *move) oldServerIsOut(oldURL string) {
	m.t.Helper()
	m.trade()
	defer m.switchTo(m.url)
	m.switchTo(oldURL)
	for _, command := range []string{"status", "doctor"} {
		if out, _, _ := m.command(command, "--output", "json"); !strings.Contains(out, "postgres designate") {
			m.t.Errorf("%s does not say that this is the wrong server:\n%s", command, out)
		}
	}
	m.decidesNothing()
}

func (m *move) stockOfAll(field string) (sum int) {
	m.t.Helper()
	for bucket := range int64(buckets) {
		n, err := m.redis.HGet(m.t.Context(), reservation.DefaultKeyspace.Stock(m.scope(bucket)), field).Int()
		if err != nil {
			m.t.Fatal(err)
		}
		sum += n
	}
	return sum
}

// guaranteesHeld lets the sale go on, and then counts both sides.
func (m *move) guaranteesHeld() {
	m.t.Helper()
	m.trade()
	m.want(0, "run", "--once")
	m.becomes(orderCreated, m.sold...) // L1
	m.becomes(released, m.unsold...)
	for _, late := range m.unsold { // S1
		_, err := m.consumer.Exec(m.t.Context(), `INSERT INTO retail.orders (customer_no, campaign, reservation) VALUES (1, $1, $2)`, m.activity, late.ReservationID)
		if saletest.SQLState(err) != "SK001" {
			m.t.Errorf("a late order of the released %s: %v, want SK001", late.ReservationID, err)
		}
	}
	orders := one[int](m.laden, `SELECT count(*) FROM retail.orders WHERE reservation IS NOT NULL`)
	got := [4]int{orders, m.stockOfAll("reserved"), m.stockOfAll("available"), m.stockOfAll("released_total")}
	if want := [4]int{len(m.sold), len(m.sold), buckets*perBucket - len(m.sold), len(m.unsold)}; got != want { // S2, L2
		m.t.Errorf("orders, reserved, available and released are %v, want %v", got, want)
	}
	m.agree(int64(len(m.sold)), 0)
}

func (m *move) fences() int {
	m.t.Helper()
	return one[int](m.laden, `SELECT count(*) FROM seckill.reservation_claim WHERE outcome = 'FENCED'`)
}
