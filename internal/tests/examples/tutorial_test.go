//go:build slow

package examples

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/devstack"
	"github.com/seckill/reconciler/internal/devstack/stacktest"
)

// A step is a command of the tutorial, and the output that the page shows for it.
type step struct{ command, output string }

var (
	consoleBlock = regexp.MustCompile("(?ms)^```console\n(.*?)^```$")
	definition   = regexp.MustCompile(`^\w+(\(\) \{|='[^']*'$)`)
	onlyLooks    = regexp.MustCompile(`^\$RECONCILER (show|scope show|status|report sale) `)
)

func readTutorial() (steps []step) {
	for _, block := range consoleBlock.FindAllStringSubmatch(string(must(os.ReadFile(repository+"docs/learn/tutorial.md"))), -1) {
		for line := range strings.Lines(block[1]) {
			if command, is := strings.CutPrefix(line, "$ "); is {
				steps = append(steps, step{command: strings.TrimSpace(command)})
			} else if more, is := strings.CutPrefix(line, "> "); is {
				steps[len(steps)-1].command += "\n" + strings.TrimSpace(more)
			} else {
				steps[len(steps)-1].output += line
			}
		}
	}
	return steps
}

// shows reports whether the output is what the page shows. An ellipsis stands for a part of a line, or alone for any
// lines. The width of columns does not count.
func (s step) shows(output string) bool {
	var pattern, got strings.Builder
	for line := range strings.Lines(s.output) {
		if line == "…\n" {
			pattern.WriteString(`(.*\n)*`)
		} else {
			pattern.WriteString(strings.ReplaceAll(regexp.QuoteMeta(strings.Join(strings.Fields(line), " ")), "…", ".*") + "\n")
		}
	}
	for line := range strings.Lines(output) {
		got.WriteString(strings.Join(strings.Fields(line), " ") + "\n")
	}
	return regexp.MustCompile("^" + pattern.String() + "$").MatchString(got.String())
}

// The page's sale has a fixed name, so it gets a Redis of its own. The daemon's waits are the default ones.
func TestSlowTutorial(t *testing.T) {
	t.Parallel()
	stack := stacktest.PartlyOwn(t, devstack.Options{Redis: true})
	s := openShop(t, stack, []string{stack.Redis().Addr()})
	root := must(filepath.Abs(repository))
	scratch := t.TempDir()

	// As `make up` does.
	must(s.db.Exec(t.Context(), string(must(os.ReadFile(examplesDir+"sql/create_reference_order.sql")))))
	settings := fmt.Appendf(nil, `consumer: {postgres_url: %q, function: create_reference_order, metrics_listen: ""}`, s.db.Config().ConnString())
	must(0, os.WriteFile(filepath.Join(scratch, devstack.ConsumerFile), settings, 0o600))

	prelude := fmt.Sprintf("cd %q; RECONCILER=%q; REDIS_CLI='redis-cli -p %d'; PSQL='%s %s'\n", root, stacktest.Program(t),
		stack.Redis().Port(), filepath.Join(stack.PostgresPrograms(), "psql"), s.db.Config().ConnString())
	steps := readTutorial()
	if len(steps) < 10 {
		t.Fatalf("the tutorial has only %d commands", len(steps))
	}
	for _, step := range steps {
		command := strings.NewReplacer(".bin/", scratch+"/", ".run/", scratch+"/").Replace(step.command)
		if background, is := strings.CutSuffix(command, "&"); is {
			s.start("bash", "-c", prelude+"exec env "+background)
		} else if definition.MatchString(command) {
			prelude += command + "\n"
		} else {
			s.follow(step, prelude+command)
		}
	}
}

// follow runs a step. One that only looks is repeated until the daemon has done its work.
func (s *sale) follow(step step, script string) {
	s.t.Helper()
	for end := time.Now().Add(3 * stacktest.Patience); ; time.Sleep(time.Second) {
		cmd := exec.CommandContext(s.t.Context(), "bash", "-c", script)
		cmd.Env = s.env
		output, err := cmd.CombinedOutput()
		if err == nil && step.shows(string(output)) {
			s.t.Logf("$ %s\n%s", step.command, output)
			return
		}
		if !onlyLooks.MatchString(step.command) || time.Now().After(end) {
			s.t.Fatalf("$ %s\n%s(%v)\nThe tutorial shows:\n%s", step.command, output, err, step.output)
		}
	}
}
