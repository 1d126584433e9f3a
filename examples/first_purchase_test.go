//go:build slow

package examples

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/seckill/reconciler/internal/devstack"
	"github.com/seckill/reconciler/internal/devstack/stacktest"
)

var fencedBlock = regexp.MustCompile("(?ms)^```(\\w+)\n(.*?)^```$")

// snippetsOf returns a page's code blocks by language.
func snippetsOf(page string) map[string][]string {
	blocks := map[string][]string{}
	for _, block := range fencedBlock.FindAllStringSubmatch(string(must(os.ReadFile("../docs/adopt/"+page))), -1) {
		blocks[block[1]] = append(blocks[block[1]], block[2])
	}
	return blocks
}

// The page's sale has a fixed name, so it gets a Redis of its own. The test stands in for `make up`, and moves the
// service to a free port.
func TestSlowFirstPurchase(t *testing.T) {
	t.Parallel()
	page := snippetsOf("first-purchase.md")
	if diff := cmp.Diff(page, snippetsOf("first-purchase.zh-CN.md")); diff != "" {
		t.Fatalf("-English +Chinese:\n%s", diff)
	}
	tools := devstack.Packages{
		"curl": "curl", "jq": "jq", "openssl": "openssl", "python3": "python3",
		"default-jdk-headless": "javac", "libgoogle-gson-java": "/usr/share/java/gson.jar",
	}
	must(0, must(devstack.NewInstaller("", t.Output())).EnsurePackages(t.Context(), tools))
	stack := stacktest.PartlyOwn(t, devstack.Options{Redis: true})
	s := openShop(t, stack, []string{stack.Redis().Addr()})
	s.env = slices.Concat(s.env, stacktest.PatientGateway(), []string{
		"SHOP_POSTGRES_URL=" + s.lookupLogin(), "RECONCILER_GATEWAY_LISTEN=" + s.gateway, "RECONCILER_GATEWAY_METRICS_LISTEN=127.0.0.1:0",
	})
	terminal := s.typeSetup(strings.Join(page["sh"][:3], ""))

	for i, program := range []struct{ language, file, user string }{{"bash", "buy.sh", "alice"}, {"java", "Buy.java", "bob"}, {"python", "buy.py", "carol"}} {
		must(0, os.WriteFile(filepath.Join(terminal.dir, program.file), []byte(page[program.language][0]), 0o600))
		command := page["sh"][3+i]
		proxy, calls := unreliableProxy(t, s.gateway)
		printed := terminal.enter(command, "GATEWAY_URL="+proxy)
		order, created := strings.CutPrefix(printed, "ORDER_CREATED ")
		if !created || s.count("shop.orders WHERE user_id = $1 AND order_id = $2", program.user, order) != 1 || calls.Load() <= int64(len(mishaps)) {
			t.Errorf("%s prints %q after %d calls", program.file, printed, calls.Load())
		}
		if again := terminal.enter(command); again != printed {
			t.Errorf("%s prints %q for a second click", program.file, again)
		}
		if printed := terminal.enter(command, "GATEWAY_TOKEN=outdated"); !strings.HasPrefix(printed, "UNAUTHORIZED ") {
			t.Errorf("%s prints %q with a wrong token", program.file, printed)
		}

		impatient := strings.Replace(page[program.language][0], "120", "4", 1)
		must(0, os.WriteFile(filepath.Join(terminal.dir, program.file), []byte(impatient), 0o600))
		outage, calls := endlessOutage(t)

		// Pauses of at least 0.25, 0.5, 1, 2 and 4 seconds leave room for five calls.
		if printed := terminal.enter(command, "GATEWAY_URL="+outage); printed != "UNDECIDED" || calls.Load() > 5 {
			t.Errorf("in an outage, %s prints %q after %d calls", program.file, printed, calls.Load())
		}
	}
}

// terminal is the reader's shell after the setup.
type terminal struct {
	t   *testing.T
	dir string
	env []string
}

// typeSetup runs the commands, whose background jobs last until the test ends.
func (s *sale) typeSetup(commands string) terminal {
	s.t.Helper()
	commands, found := strings.CutPrefix(commands, "make up && . .run/env\n")
	if !found {
		s.t.Fatalf("the page begins with:\n%s", commands)
	}
	checkout := s.t.TempDir()
	bin, environment := filepath.Join(checkout, ".bin"), filepath.Join(checkout, "environment")
	must(0, os.Mkdir(bin, 0o700))
	must(0, os.Symlink(stacktest.Program(s.t), filepath.Join(bin, "reconciler")))
	must(0, os.Symlink(s.build("consumer"), filepath.Join(bin, "consumer")))
	script := strings.ReplaceAll(commands, "127.0.0.1:8644", s.gateway) + fmt.Sprintf("env -0 >%q\necho typed\nwait", environment)
	s.env = append(s.env, "TMPDIR="+checkout)
	shell := s.start("bash", "-ec", fmt.Sprintf("cd %q\n", checkout)+script)
	s.t.Cleanup(func() {
		_ = syscall.Kill(-shell.cmd.Process.Pid, syscall.SIGKILL)
		for _, log := range must(filepath.Glob(checkout + "/*/*.log")) {
			if s.t.Failed() {
				s.t.Logf("%s:\n%s", log, must(os.ReadFile(log)))
			}
		}
	})
	s.awaitLog(shell, "typed")
	dir := filepath.Dir(must(filepath.Glob(checkout + "/*/gateway.yaml"))[0])
	return terminal{s.t, dir, strings.Split(strings.TrimSuffix(string(must(os.ReadFile(environment))), "\x00"), "\x00")}
}

func (term terminal) enter(command string, variables ...string) (printed string) {
	term.t.Helper()
	ctx, cancel := context.WithTimeout(term.t.Context(), waitLimit)
	defer cancel()
	cmd := exec.CommandContext(ctx, "bash", "-c", "exec "+command)
	cmd.Dir, cmd.Env, cmd.Stderr = term.dir, slices.Concat(term.env, variables), term.t.Output()
	out, err := cmd.Output()
	if err != nil {
		term.t.Fatalf("%s: %v\n%s", command, err, out)
	}
	return strings.TrimSpace(string(out))
}

// mishaps replace the replies to an app's first calls.
var mishaps = []struct {
	reachesService bool
	reply          func(http.ResponseWriter)
}{
	{false, func(w http.ResponseWriter) {
		io.WriteString(w, `{"code":"SYSTEM_BUSY","next":"repeat","retry_after_ms":10,"final":false}`)
	}},
	{false, func(w http.ResponseWriter) { http.Error(w, "<h1>Bad Gateway</h1>", http.StatusBadGateway) }},
	{false, func(w http.ResponseWriter) { http.Error(w, `{"message":"slow down"}`, http.StatusTooManyRequests) }},
	{true, func(http.ResponseWriter) { panic(http.ErrAbortHandler) }}, // with a new request id, the buyer would be refused
	{true, func(w http.ResponseWriter) {
		io.WriteString(w, `{"code":"QUEUED","next":"poll","retry_after_ms":10,"final":false}`)
	}},
}

// unreliableProxy plays the mishaps, and then forwards the calls, which must be polls.
func unreliableProxy(t *testing.T, service string) (proxyURL string, calls *atomic.Int64) {
	t.Helper()
	calls = new(atomic.Int64)
	forward := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: service})
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		call := int(calls.Load())
		if polls := call >= len(mishaps); polls != (r.URL.Path == "/v1/lookup") {
			t.Errorf("call %d goes to %s", call, r.URL.Path)
		}
		if call >= len(mishaps) {
			calls.Add(1)
			forward.ServeHTTP(w, r)
			return
		}
		if mishaps[call].reachesService {
			reply := httptest.NewRecorder()
			if forward.ServeHTTP(reply, r); !strings.Contains(reply.Body.String(), "reservation_id") { // the service is not selling yet
				http.Error(w, "try again", http.StatusBadGateway)
				return
			}
		}
		calls.Add(1)
		mishaps[call].reply(w)
	}))
	t.Cleanup(proxy.Close)
	return proxy.URL, calls
}

// endlessOutage answers with SYSTEM_BUSY and with a proxy's error page in turn.
func endlessOutage(t *testing.T) (serverURL string, calls *atomic.Int64) {
	t.Helper()

	calls = new(atomic.Int64)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/v1/reserve" {
			t.Errorf("a purchase without an answer is followed by a call of %s", r.URL.Path)
		}

		call := calls.Add(1)
		mishaps[call%2].reply(w)
	}))
	t.Cleanup(server.Close)

	return server.URL, calls
}
