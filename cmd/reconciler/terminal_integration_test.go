//go:build integration

package main

import (
	"io"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"unicode"

	"github.com/creack/pty"
	"github.com/mattn/go-runewidth"

	"github.com/seckill/reconciler/reservation"
)

// inTerminal returns what a terminal of some width receives from a command, whatever its exit status.
func (s *ownShop) inTerminal(columns uint16, line string) string {
	s.t.Helper()

	activity := "--activity " + s.scope.ActivityID
	line = strings.NewReplacer("$ACTIVITY", activity, "$SKU", activity+" --sku "+s.scope.SKUID).Replace(line)

	cmd := exec.CommandContext(s.t.Context(), "reconciler", strings.Fields(line)...)
	cmd.Env = append(cmd.Env, s.env...)
	cmd.Env = append(cmd.Env, "NO_COLOR=1", "RECONCILER_LOG_LEVEL=error")
	cmd.Dir = s.t.TempDir()

	screen, err := pty.StartWithSize(cmd, &pty.Winsize{Rows: 24, Cols: columns})
	if err != nil {
		s.t.Fatal(err)
	}
	defer screen.Close()

	received, _ := io.ReadAll(screen) // it ends with EIO
	_ = cmd.Wait()

	return strings.ReplaceAll(string(received), "\r\n", "\n")
}

func TestCommandsFitATerminal(t *testing.T) {
	t.Parallel()

	s := newTroubledShop(t, 2)
	s.orderAfterRelease()
	s.reserve(s.at(1, 0), "bea", reservation.StatusEnqueued)
	s.run(exitDone, "sale supply $SKU --version 1 --add 2 --reason delivery")
	s.run(exitDrift, "reconcile --deep $ACTIVITY")
	s.sql(`INSERT INTO seckill.manual_task (kind, scope, cause, count) VALUES ('order_after_release', $1, 'RELEASED/ORDER', 1)`, s.sale.Tag())

	// A line may be too wide only if it is one command or one id.
	unbreakable := regexp.MustCompile("^ *(\\S*|\\W?`[^`]*`\\S*|reconciler .*)$")

	for _, line := range []string{
		"status --all", "status --lang zh-Hans", "show user zoe", "show user bea", "doctor", "config show", "mode show",
		"sale list", "sale show $ACTIVITY", "sale close $ACTIVITY --dry-run", "sale roll $ACTIVITY --dry-run",
		"sale create $SKU --version 2 --total 5 --starts +1h --ends +2h --dry-run", "sale supply --add 1",
		"task list", "task show 1", "audit list", "job list", "transfer list", "rebalance --plan",
		"report list", "report show latest", "report sale $ACTIVITY", "report sale $ACTIVITY --released",
		"migrate status", "postgres show", "broker list", "purge --plan",
	} {
		for _, columns := range []uint16{80, 100} {
			shown := s.inTerminal(columns, line)
			t.Logf("%s, at %d columns:\n%s", line, columns, shown)

			for row := range strings.SplitSeq(shown, "\n") {
				if runewidth.StringWidth(row) > int(columns) && !unbreakable.MatchString(row) {
					t.Errorf("%s is wider than %d columns: %s", line, columns, row)
				}
			}
		}
	}

	if shown := s.inTerminal(100, "show user zoe"); !regexp.MustCompile(`(?m)^redis +status +ORDER_CREATED$`).MatchString(shown) {
		t.Errorf("show user prints no table:\n%s", shown)
	}
}

func TestUsersTextControlsNoTerminalInAnyFormat(t *testing.T) {
	t.Parallel()

	const reason = "risk\x1b[2J\u009b1m\u202e"

	s := newTroubledShop(t, 1)
	s.reserve(s.at(1, 0), "rob", reservation.StatusEnqueued, reservation.StatusRejected)
	s.sql(`SELECT seckill.reject_reservation('rob', $1)`, reason)
	s.sql(`INSERT INTO seckill.audit_log (actor, action, scope, reason) VALUES ($1, 'scope_hold', $2, $1)`, reason, s.at(1, 0).Tag())
	s.run(exitDone, "run --once")

	lines := []string{"show user rob", "show user rob -o json", "audit list", "audit list -o json"}
	for _, format := range []string{"table", "json", "csv", "markdown", "html"} {
		lines = append(lines, "report sale $ACTIVITY --released -o "+format)
	}

	controls := func(r rune) bool { return !unicode.IsGraphic(r) && !strings.ContainsRune("\n\t\uFEFF", r) }
	for _, line := range lines {
		if shown := s.inTerminal(200, line); !strings.Contains(shown, "risk") || strings.ContainsFunc(shown, controls) {
			t.Errorf("%s: %q", line, shown)
		}
	}

	s.run(exitDone, "report sale $ACTIVITY --released -o csv", reason) // a pipe keeps the bytes
}
