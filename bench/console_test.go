package bench

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/admin"
	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
)

// A visitor reads the console of a daemon that it has started.
type visitor struct {
	*shop

	address, token string
	process        *exec.Cmd
}

func (s *shop) visitConsole() visitor {
	free := must(new(net.ListenConfig).Listen(s.ctx, "tcp", "127.0.0.1:0"))
	check(free.Close())
	token, hashed := admin.NewToken()
	v := visitor{s, free.Addr().String(), token, exec.CommandContext(s.ctx, stacktest.Program(s.t), "run")}
	v.process.Env = append(s.environment("ADMIN_READ_TOKEN_SHA256="+hashed.String()), "RECONCILER_ADMIN_LISTEN="+v.address)
	v.process.Dir, v.process.SysProcAttr = s.t.TempDir(), &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	check(v.process.Start())
	s.await("the console", func() bool {
		_, err := v.get("/jobs")
		return err == nil
	})
	return v
}

func (v visitor) leave() {
	check(v.process.Process.Signal(syscall.SIGTERM))
	_ = v.process.Wait() // its exit status is not measured
}

func (v visitor) get(path string) (page string, err error) {
	request := must(http.NewRequestWithContext(v.ctx, http.MethodGet, "http://"+v.address+path, nil))
	request.Header.Set("Authorization", "Bearer "+v.token)
	reply, err := http.DefaultClient.Do(request)
	if err != nil {
		return "", err
	}
	defer reply.Body.Close()
	body, err := io.ReadAll(reply.Body)
	if reply.StatusCode != http.StatusOK {
		return "", fmt.Errorf("%s: status %d: %s", path, reply.StatusCode, body)
	}
	return string(body), err
}

// secondsFor ends the test unless the page has the text: a page that has given up must not count as fast.
func (v visitor) secondsFor(path, text string) float64 {
	began := time.Now()
	page := must(v.get(path))
	seconds := time.Since(began).Seconds()
	if !strings.Contains(page, text) || strings.Contains(page, "events may be missing") {
		v.t.Fatalf("after %.1f s, %s is incomplete or lacks %q", seconds, path, text)
	}
	return seconds
}

// measureTimeline starts a daemon for each trial, because a daemon reuses its count of the orders.
func (s *shop) measureTimeline(activity string, orders int) {
	seconds := make([]float64, turns)
	for i := range seconds {
		v := s.visitConsole()
		seconds[i] = v.secondsFor("/activities/"+activity, "Opened")
		v.leave()
	}
	record(s.t, result{
		work: "Timeline after a rebuild with " + figure(float64(orders), "orders"), unit: "s", value: quantile(seconds, 0.5), turns: seconds,
		aim:   bound{atMost: 1},
		does:  "The first load of the activity's page, with its 200 SKUs.",
		limit: "It reads each order, its claim, and the audit entry of its restore.",
	})
}

func TestAuditPage(t *testing.T) {
	defer failOnPanic(t)

	s := newShop(t)
	// In each campaign, the daemon releases units of 200 SKUs every 10 s, and an operator holds them all every 200 s.
	addCampaigns := func(from, to int) {
		must(s.db.Exec(s.ctx, `
			INSERT INTO seckill.audit_log (at, actor, action, scope, command_id, detail)
			SELECT now() - (11 - day) * interval '1 day' + round * interval '10 s', CASE WHEN held THEN 'ann' ELSE 'reconciler' END,
			       CASE WHEN held THEN 'scope_hold' ELSE 'units_released' END, format('a:day%s:s:sku%s:v:1:b:0', day, sku),
			       CASE WHEN held THEN day || '-' || round END, CASE WHEN held THEN '{}' ELSE '{"count": 3, "cause": "message_lost"}' END::jsonb
			FROM generate_series($1::int, $2::int) AS day, generate_series(1, 210) AS round, generate_series(1, 200) AS sku,
			     LATERAL (SELECT round % 20 = 0) AS r (held)
			ORDER BY day, round, sku`, from, to))
		must(s.db.Exec(s.ctx, `VACUUM ANALYZE seckill.audit_log`))
	}
	v := s.visitConsole()
	defer v.leave()
	load := func() []float64 {
		seconds := make([]float64, turns)
		for i := range seconds {
			seconds[i] = v.secondsFor("/audit", "Put repairs on hold in 200 SKUs")
		}
		return seconds
	}
	addCampaigns(1, 1)
	small := medianOf("with 42,000 entries", load())
	small.want = bound{atMost: 2}
	addCampaigns(2, 10)
	large := load()
	record(t, result{
		work: "Audit page with 420,000 entries", unit: "s", value: quantile(large, 0.5), turns: large, beside: []reference{small},
		does: "The first page, without a filter. Most entries are the daemon's releases in 200 SKUs.",
	})
}
