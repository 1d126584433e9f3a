//go:build slow

package histories

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/daemon"
	"github.com/seckill/reconciler/internal/daemon/notify"
	"github.com/seckill/reconciler/internal/devstack/stacktest"
	"github.com/seckill/reconciler/internal/inspect"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/telemetry"
)

// A day is a history of a shop that is never at rest. The daemon runs its own schedule, with the default settings.
//
// The clock is that of testing/synctest: it stands still while anybody works, and then jumps to the next timer. Redis and
// PostgreSQL are made to read it. So minutes take seconds, and a slow machine changes nothing.
type day struct {
	*world
	tally
	trade

	daemon *daemon.Daemon
	phone  *phone
	began  time.Time
	diary  []string

	errands  []func() // what the person is still to do
	answered []int64  // tasks
}

// The shop and the person act at odd times. No timer of the daemon falls on them, so they never run beside a job.
const shopsOffset, personsOffset = 137*time.Millisecond + 1, 411*time.Millisecond + 3

// liveThrough plays a day, and returns it with the rules that it broke.
func liveThrough(t *testing.T, redisAddr string, h history) (d *day) {
	t.Helper()
	site, phone := newSite(t, redisAddr), newPhone(t)
	// A holder waits on its connection, which would keep the clock from jumping. So the lease is held from outside.
	lease, err := pgstore.AcquireLease(t.Context(), pgstore.LeaseOptions{URL: site.daemon, Holder: "the day", TTL: forever, ConnectTimeout: stacktest.Patience})
	if err != nil {
		t.Fatal(err)
	}
	defer lease.Release(context.WithoutCancel(t.Context()))
	morning := time.Now().Add(24 * time.Hour).Truncate(24 * time.Hour).Add(9 * time.Hour) // Redis lets keys expire by the real clock
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(morning))
		d = &day{world: site.world(t, daySettings(h[0], phone.url)), phone: phone, began: time.Now(), tally: tally{harmed: map[string]bool{}}}
		d.shareClock()
		d.openShop(h[0])
		ctx, stop := context.WithCancel(d.ctx)
		var running sync.WaitGroup
		defer running.Wait()
		defer stop()
		d.openDaemon()
		running.Go(func() { d.must(d.daemon.RunIntercepted(ctx)) })
		running.Go(func() { d.attend(ctx) })
		time.Sleep(shopsOffset)
		for _, s := range h[1:] {
			d.happen(s)
		}
		d.evening()
	})
	return d
}

// daySettings are the defaults, and what the shop has chosen in the first step.
func daySettings(sale step, phone string) config.Config {
	c := config.Default()
	c.Mode, c.Redis.Mode = config.ModeAct, config.RedisStandalone
	// A connection's deadlines run on the real clock.
	c.Redis.DialTimeout, c.Redis.CommandTimeout = stacktest.Patience, stacktest.Patience
	c.Postgres.ConnectTimeout, c.Postgres.StatementTimeout = stacktest.Patience, stacktest.Patience
	c.RocketMQ.DialTimeout = stacktest.Patience // all senders of a process must agree on it
	c.Notify.Webhook.URL, c.Notify.Webhook.Events = phone, config.EventsAll
	c.Returns.Enabled = sale.option("returns") == "on"
	return c
}

// shareClock makes Redis and this one database read the day's clock. In between two settings PostgreSQL's creeps on by a
// thousandth of the real time, so that one statement is still later than another.
func (d *day) shareClock() {
	d.exec(`
		CREATE UNLOGGED SEQUENCE public.clock;
		GRANT SELECT ON public.clock TO PUBLIC;
		DO $$ DECLARE name text; column_default record; BEGIN
			FOREACH name IN ARRAY ARRAY['now', 'clock_timestamp', 'statement_timestamp'] LOOP
				EXECUTE format('ALTER FUNCTION pg_catalog.%I() RENAME TO %I', name, 'real_' || name);
				EXECUTE format($f$CREATE FUNCTION pg_catalog.%I() RETURNS timestamptz LANGUAGE sql %s SECURITY DEFINER
					RETURN to_timestamp(pg_sequence_last_value('public.clock') / 1e6 + extract(epoch FROM %I()) / 1000)$f$,
					name, CASE name WHEN 'clock_timestamp' THEN 'VOLATILE' ELSE 'STABLE' END, 'real_' || name);
			END LOOP;
			FOR column_default IN SELECT adrelid::regclass AS of, attname, pg_get_expr(adbin, adrelid) AS is
				FROM pg_attrdef JOIN pg_attribute ON (attrelid, attnum) = (adrelid, adnum) WHERE pg_get_expr(adbin, adrelid) LIKE '%real\_%' LOOP
				EXECUTE format('ALTER TABLE %s ALTER %I SET DEFAULT %s', column_default.of, column_default.attname, replace(column_default.is, 'real_', ''));
			END LOOP;
		END $$`)
	var oneCall sync.Mutex // the daemon's jobs run side by side
	d.redis.beforeCall = func() (after func()) {
		oneCall.Lock()
		if now := time.Now(); !now.Equal(d.redis.now) {
			d.redis.setClock(now)
			d.exec(`SELECT setval('public.clock', $1 - (extract(epoch FROM real_clock_timestamp()) * 1000)::bigint)`, now.UnixMicro())
		}
		return oneCall.Unlock
	}
	d.redis.beforeCall()()
}

func (d *day) openDaemon() {
	log := slog.New(slog.NewTextHandler(diaryWriter{d}, &slog.HandlerOptions{Level: slog.LevelWarn}))
	var err error
	if d.daemon, err = daemon.Open(d.ctx, daemon.Options{Config: d.settings, Logger: log, Metrics: telemetry.NewMetrics("histories")}); err != nil {
		d.t.Fatal(err)
	}
	p := d.processes["A"]
	p.daemon, p.work = d.daemon, &work{step: step{"run"}, calls: map[string]int{}}
	d.daemon.Intercept(p, p)
}

// diaryWriter takes the daemon's warnings.
type diaryWriter struct{ *day }

func (w diaryWriter) Write(line []byte) (int, error) {
	_, text, _ := strings.Cut(strings.TrimSpace(string(line)), " ")
	w.notef("daemon: %s", text)
	return len(line), nil
}

func (d *day) notef(format string, args ...any) {
	d.diary = append(d.diary, fmt.Sprintf("%7s  %.400s", time.Since(d.began).Truncate(time.Second), fmt.Sprintf(format, args...)))
}

func (d *day) report() string {
	return fmt.Sprintf("%s\n%s\n%s", strings.Join(d.diary, "\n"), d.figures(), strings.Join(d.breaks, "\n"))
}

// pass lets so much time go by, second by second.
func (d *day) pass(span time.Duration) {
	for range span / time.Second {
		d.redis.beforeCall()()
		d.played = append(d.played, step{"second"})
		d.trading()
		d.processes["A"].work.since = len(d.played) + 1 // a pass takes no time, so none has begun before what has just happened
		if d.second()%5 == 0 {
			d.look()
		}
		time.Sleep(time.Second)
	}
}

func (d *day) second() int { return int(time.Since(d.began) / time.Second) }

// personsPace is how often the person looks at the phone.
const personsPace = 30

// attend is a person who does errands, and who deals with the open tasks only when called.
func (d *day) attend(ctx context.Context) {
	for time.Sleep(personsOffset); ctx.Err() == nil; time.Sleep(time.Second) {
		for len(d.errands) > 0 {
			errand := d.errands[0]
			d.errands = d.errands[1:]
			errand()
		}
		if d.second()%personsPace == 0 && d.phone.rings() {
			d.answer()
		}
	}
}

// phone is the webhook, of which only the calls count.
type phone struct {
	url   string
	mu    sync.Mutex
	calls []notify.Headline
}

func newPhone(t *testing.T) *phone {
	t.Helper()
	p := &phone{}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Connection", "close") // an idle connection would keep the clock from jumping
		var e notify.HeadlineEvent
		if json.NewDecoder(r.Body).Decode(&e) == nil && e.Event == notify.EventHeadline {
			p.mu.Lock()
			defer p.mu.Unlock()
			p.calls = append(p.calls, e.Headline)
		}
	}))
	t.Cleanup(server.Close)
	p.url = server.URL
	return p
}

func (p *phone) heard() []notify.Headline {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.calls)
}

// rings reports whether a call has gone out whose end has not.
func (p *phone) rings() bool {
	calls := p.heard()
	return len(calls) > 0 && calls[len(calls)-1].Level != inspect.Good
}
