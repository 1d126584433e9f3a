package fiveshops_test

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/seckill/reconciler/internal/devstack"
	"github.com/seckill/reconciler/internal/devstack/stacktest"
)

// haveRoles makes the roles that a plan would make. Other tests use them, so no undo.sql may drop them.
func (s *shop) haveRoles() {
	s.t.Helper()
	server := s.connect(s.stack.PostgresURL("postgres", "postgres"))
	_, err := server.Exec(s.t.Context(), `SELECT pg_advisory_lock(hashtext('fiveshops'))`)
	s.must(errors.Join(err,
		devstack.EnsureLogin(s.t.Context(), server, "seckill_reconciler", "seckill_daemon", "seckill_operator"),
		devstack.EnsureLogin(s.t.Context(), server, "seckill_owner"),
		devstack.EnsureRole(s.t.Context(), server, "seckill_installer", "NOLOGIN"),
		devstack.EnsureRole(s.t.Context(), server, "seckill_consumer", "NOLOGIN"),
		server.Close(s.t.Context())))
}

// tool runs a program of PostgreSQL.
func (s *shop) tool(name string, args ...string) (string, error) {
	cmd := exec.CommandContext(s.t.Context(), filepath.Join(s.stack.PostgresPrograms(), name), args...)
	cmd.Dir = s.dir
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func (s *shop) structure() string {
	s.t.Helper()
	dump, err := s.tool("pg_dump", "--schema-only", "--create", s.url)
	if err != nil {
		s.t.Fatal(err, dump)
	}
	return regexp.MustCompile(`(?m)^\\(un)?restrict .*$`).ReplaceAllString(dump, "") // its key is random
}

func (s *shop) wantStructure(want string) {
	s.t.Helper()
	if diff := cmp.Diff(want, s.structure()); diff != "" {
		s.t.Errorf("the structure has changed (-before +after):\n%s", diff)
	}
}

func (s *shop) planned(name string) string {
	s.t.Helper()
	text, err := os.ReadFile(filepath.Join(s.dir, "adoption", name))
	s.must(err)
	return string(text)
}

// undo runs undo.sql as carelessly as one can: psql goes on after an error.
func (s *shop) undo(url string, confirmed bool) string {
	s.t.Helper()
	if confirmed {
		s.write("adoption/undo.sql", strings.Replace(s.planned("undo.sql"), "-- SET ", "SET ", 1))
	}
	out, err := s.tool("psql", "-X", "-f", "adoption/undo.sql", url)
	if err != nil || confirmed && strings.Contains(out, "ERROR") {
		s.t.Fatal(err, out)
	}
	return out
}

func sqlState(err error) string {
	if refused, ok := errors.AsType[*pgconn.PgError](err); ok {
		return refused.Code
	}
	return ""
}

func TestAdoptionRefusesWhatNobodyHasDecided(t *testing.T) {
	t.Parallel()
	s := open(t, stacktest.Shared(t), plain, 100)
	s.haveRoles()
	s.sell(6)
	before := s.structure()
	plan, apply := append([]string{"adopt", "plan", "adoption"}, s.addresses()...), []string{"adopt", "apply", "adoption", "--postgres", s.url}
	out, _ := s.run(0, plan...)
	s.wantSaid(out, "Found the orders in", "2 things are for you to decide", "adoption/orders.sql:2: Which orders are cancelled?", "messages were not found")
	_, said := s.run(1, plan...)
	s.wantSaid(said, "adoption/config.yaml exists")
	_, said = s.run(1, apply[:3]...)
	s.wantSaid(said, "--postgres is missing")
	_, said = s.run(1, apply...)
	s.wantSaid(said, "nothing was changed", "adoption/orders.sql:2:", "adoption/config.yaml:")
	s.wantStructure(before)

	for _, name := range []string{"orders.sql", "config.yaml"} {
		s.write("adoption/"+name, regexp.MustCompile(`(?m)^.*DECIDE:.*\n`).ReplaceAllString(s.planned(name), ""))
	}
	s.set("ROCKETMQ_NAME_SERVERS=" + stacktest.DeadAddr(t))
	_, said = s.run(3, apply...)
	s.wantSaid(said, "the database is prepared, but")
	_, said = s.run(1, append([]string{"adopt", "plan", "another"}, s.addresses()...)...)
	s.wantSaid(said, "adopted already")

	s.reserve(3)
	out, _ = s.run(0, "reconcile", "--config", "adoption/config.yaml")
	s.wantSaid(out, "consistent: ", "; 3 reservations are overdue\n", "Next: send the message")

	s.exec(`SELECT seckill.reject_reservation('refused', 'test')`)
	installed := s.structure()
	s.wantSaid(s.undo(s.url, false), "1 reservations are FENCED or REJECTED", "Backing out")
	s.wantStructure(installed)
	s.undo(s.url, true)
	s.wantStructure(before)
}
