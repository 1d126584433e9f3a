//go:build slow

package main

import (
	"context"
	"html"
	"io"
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

	"github.com/seckill/reconciler/internal/admin"
	"github.com/seckill/reconciler/internal/dev/devstack"
	"github.com/seckill/reconciler/internal/dev/devstack/faultproxy"
	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
	"github.com/seckill/reconciler/reservation"
)

// stagedFault is a fault in a sale, and the texts that an operator must see about it at first glance.
type stagedFault struct {
	name  string
	stage func(*ownShop) // before the daemon starts
	down  string         // the address variable of a service that fails once the daemon runs

	own  devstack.Options                             // the services that it needs for itself
	fail func(*ownShop, *devstack.Stack) (now func()) // prepares a fault that strikes once the daemon runs

	selling, risk, cause string
	next                 string // the same in both languages
	linked               bool   // the console has a link in the place of that command
	alone                bool   // its consequences must not count as more things to do
}

const (
	stopped    = "1 sale cannot sell."
	stillOpen  = "1 sale is open."
	noOrders   = "Buyers may be getting no orders."
	unsold     = "units remain unsold."
	buyersWait = "buyers may be waiting."
	unchecked  = "The financial risk cannot be checked."
)

var stagedFaults = []stagedFault{
	{
		name: "none", stage: func(s *ownShop) { s.buy(s.at(1, 0), "ann") },
		selling: stillOpen, risk: "No financial risk detected.", cause: "Nothing needs you.",
	},
	{
		name: "pause of unknown origin", stage: func(s *ownShop) {
			s.redis.HSet(s.t.Context(), reservation.DefaultKeyspace.Meta(s.at(1, 0)), "state", "PAUSED")
			s.sql(`UPDATE seckill.scope SET state = 'PAUSED'`) // a difference would be another fault, state_regressed
		},
		selling: stopped, risk: unsold, cause: "The sale is paused", next: "reconciler sale resume $SKU --version 1",
	},
	{
		name: "stock edited by hand", stage: func(s *ownShop) { s.shift(s.at(1, 0), 5, 0) },
		selling: stopped, risk: unsold, cause: "add up", next: "reconciler sale pause $SKU --version 1",
	},
	{
		name: "keys lost", stage: func(s *ownShop) {
			s.inRedis("del", reservation.DefaultKeyspace.Stock(s.at(1, 0)), reservation.DefaultKeyspace.Meta(s.at(1, 0)))
		},
		selling: stopped, risk: unchecked, cause: "lost", alone: true, next: "reconciler task approve --kind config_missing", linked: true,
	},
	{
		name: "replaced too early", stage: func(s *ownShop) {
			s.run(exitDone, "sale create $SKU --version 2 --total 10 --starts +8h --ends +9h --force")
		},
		selling: stopped, risk: unsold, cause: "version 2", next: "reconciler sale list", linked: true,
	},
	{
		name: "sold unit released", stage: func(s *ownShop) {
			scope := s.at(1, 0)
			s.buy(scope, "ann")
			s.inRedis("hset", reservation.DefaultKeyspace.Reservation(scope, "ann"), "status", "RELEASED")
			s.inRedis("hset", reservation.DefaultKeyspace.Stock(scope), "available", 10, "reserved", 0, "released_total", 1)
		},
		selling: stillOpen, risk: "1 order may be a double sale.", cause: "released", next: "reconciler task approve",
	},
	{
		name: "release storm", stage: func(s *ownShop) {
			s.env = append(s.env, "RECONCILER_FENCER_MAX_RELEASE_MIN=1", "RECONCILER_FENCER_LOST_MESSAGE=release")
			s.loseMessages("ann", "bob") // three would put the topic in doubt
		},
		selling: stillOpen, risk: "No overselling detected, but", cause: "Too many buyers have no order", next: "reconciler doctor",
	},
	{
		name: "broker gone", stage: func(s *ownShop) {
			s.env = append(s.env, "RECONCILER_FENCER_ESCALATE_AFTER=1ms")
			s.sql(`INSERT INTO seckill.expected_queue (broker, topic, queues) VALUES ('gone', $1, 1)`, s.getenv("RECONCILER_ROCKETMQ_TOPIC"))
			s.loseMessages("ann")
		},
		selling: stillOpen, risk: buyersWait, cause: "broker", next: "reconciler broker list",
	},
	{
		name: "trigger disabled", stage: func(s *ownShop) { s.sql(`ALTER TABLE public.sales DISABLE TRIGGER USER`) },
		selling: stillOpen, risk: "A safeguard for the stock may not be in effect.", cause: "order trigger", next: "reconciler doctor",
	},
	{
		name: "left in observe", stage: func(s *ownShop) {
			s.run(exitDone, "mode observe --actor dana --reason unsure")
			s.loseMessages("ann")
		},
		selling: stillOpen, risk: buyersWait, cause: "dana", next: "reconciler mode act",
	},
	{
		name: "Redis away", down: "RECONCILER_REDIS_ADDRS",
		selling: "1 sale may be unable to sell.", risk: unchecked, cause: "Redis cannot be read", alone: true, next: "reconciler doctor",
	},
	{
		name: "PostgreSQL away", down: "RECONCILER_POSTGRES_URL",
		selling: noOrders, risk: unchecked, cause: "PostgreSQL cannot be read", next: "reconciler doctor",
	},
	{
		name: "RocketMQ away", down: "RECONCILER_ROCKETMQ_NAME_SERVERS",
		selling: noOrders, risk: buyersWait, cause: "RocketMQ cannot be read", next: "reconciler doctor",
	},
	{
		name: "the address leads to a replica", own: devstack.Options{Postgres: true}, fail: (*ownShop).leadToReplica,
		selling: noOrders, risk: unchecked, cause: "it is a read-only replica", alone: true, next: "PostgreSQL",
	},
	{
		name: "Redis cannot write its disk", own: devstack.Options{Redis: true}, fail: (*ownShop).failSnapshots,
		selling: stopped, risk: buyersWait, cause: "Free up space on the server's disk", next: "MISCONF",
	},
}

// TestSlowStagedFaults reads the first three lines of `status` and the top of the overview, beside a running daemon. Each fault
// must also lead to a call that says the same.
func TestSlowStagedFaults(t *testing.T) {
	t.Parallel()
	topic, group := stacktest.Topic(t, stacktest.Shared(t), 1)
	for _, f := range stagedFaults {
		t.Run(f.name, func(t *testing.T) {
			t.Parallel()
			stack := stacktest.Shared(t)
			if f.fail != nil {
				stack = stacktest.PartlyOwn(t, f.own)
			}
			s := newOwnShopOn(t, stack, 1)
			s.sql(`DROP VIEW seckill.stock_evidence`) // it has no row for this sale, which would be a second fault
			s.env = append(s.env, "RECONCILER_ROCKETMQ_TOPIC="+topic, "RECONCILER_ROCKETMQ_CONSUMER_GROUP="+group)
			fail := func() {}
			switch {
			case f.down != "":
				fail = s.behindProxy(f.down)
			case f.fail != nil:
				fail = f.fail(s, stack)
			default:
				f.stage(s)
			}
			notifications := s.takeNotifications()
			overview := s.startDaemon()
			fail()

			both := []string{strings.Replace(f.next, "$SKU", "--activity "+s.scope.ActivityID+" --sku "+s.scope.SKUID, 1)}
			if f.selling == stopped {
				both = append(both, s.scope.ActivityID)
			}
			english := append([]string{f.selling, f.risk, f.cause}, both...)
			if f.alone {
				english = append(english, "1 thing needs you.")
			}
			for i, read := range []func(language string) string{s.topOfStatus, overview} {
				if i > 0 && f.linked {
					english, both = slices.DeleteFunc(english, func(text string) bool { return text == f.next }), both[1:]
				}
				t.Log(awaitText(t, func() string { return read("en") }, english...))
				chinese := awaitText(t, func() string { return read("zh-Hans") }, append(both, "。")...)
				if strings.Contains(chinese, f.selling) || strings.Contains(chinese, f.risk) {
					t.Errorf("not translated: %s", chinese)
				}
			}
			if f.next != "" {
				awaitText(t, notifications, "needs you.", f.selling, f.cause)
			} else if heard := notifications(); heard != "" {
				t.Errorf("somebody was called: %s", heard)
			}
		})
	}
}

// takeNotifications gives the daemon a chat channel, and returns a reader of all that it was sent.
func (s *ownShop) takeNotifications() func() string {
	var heard output
	chat := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { _, _ = io.Copy(&heard, r.Body) }))
	s.t.Cleanup(chat.Close)
	s.env = append(s.env, "RECONCILER_NOTIFY_SLACK_URL="+chat.URL, "RECONCILER_NOTIFY_EVERY=300ms")
	return heard.String
}

func awaitText(t *testing.T, read func() string, wanted ...string) string {
	t.Helper()
	for deadline := time.Now().Add(stacktest.Patience); ; time.Sleep(200 * time.Millisecond) {
		text := read()
		if !slices.ContainsFunc(wanted, func(want string) bool { return !strings.Contains(text, want) }) {
			return text
		}
		if time.Now().After(deadline) {
			t.Fatalf("want %q in:\n%s", wanted, text)
		}
	}
}

func (s *ownShop) topOfStatus(language string) string {
	_, stdout, _ := s.program("status", "--lang", language)
	lines := strings.Split(stdout, "\n")
	return strings.Join(lines[:min(3, len(lines))], "\n")
}

// loseMessages leaves reservations that expired ten minutes ago, and whose messages no broker has.
func (s *ownShop) loseMessages(users ...string) {
	scope, expired := s.at(1, 0), time.Now().Add(-10*time.Minute).UnixMilli()
	for _, user := range users {
		s.reserve(scope, user, reservation.StatusEnqueued)
		s.inRedis("hset", reservation.DefaultKeyspace.Reservation(scope, user), "reserved_at_ms", expired-1000, "expires_at_ms", expired)
		s.inRedis("zadd", reservation.DefaultKeyspace.Index(scope, reservation.ReservationExpiry), expired, user)
	}
}

func (s *ownShop) getenv(name string) (value string) {
	for _, variable := range s.env {
		if after, ok := strings.CutPrefix(variable, name+"="); ok {
			value = after
		}
	}
	return value
}

var localAddress = regexp.MustCompile(`127\.0\.0\.1:\d+`)

// behindProxy routes the service in the variable through a proxy, so that it can fail for this shop alone.
func (s *ownShop) behindProxy(variable string) (fail func()) {
	s.t.Helper()
	proxy := s.proxyFor(variable)
	return func() {
		proxy.Set(faultproxy.Faults{Refuse: true})
		proxy.Reset()
	}
}

func (s *ownShop) proxyFor(variable string) *faultproxy.Proxy {
	s.t.Helper()
	value := s.getenv(variable)
	proxy, err := faultproxy.Start(localAddress.FindString(value))
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(proxy.Close)
	s.env = append(s.env, variable+"="+localAddress.ReplaceAllString(value, proxy.Addr()))
	return proxy
}

// leadToReplica lets PostgreSQL's address lead to a standby, as a name does that a failover has left behind.
func (s *ownShop) leadToReplica(stack *devstack.Stack) (now func()) {
	proxy := s.proxyFor("RECONCILER_POSTGRES_URL")
	standby, err := stack.StartStandby(s.t.Context())
	if err != nil {
		s.t.Fatal(err)
	}
	return func() {
		proxy.MoveTo(standby.Addr())
		proxy.Reset()
	}
}

// failSnapshots puts a folder in the place of Redis's snapshot. Redis then answers as it does when its disk is full.
func (s *ownShop) failSnapshots(*devstack.Stack) (now func()) {
	return func() {
		setting := func(name string) string { return s.redis.ConfigGet(s.t.Context(), name).Val()[name] }
		if err := os.Mkdir(filepath.Join(setting("dir"), setting("dbfilename")), 0o700); err != nil {
			s.t.Fatal(err)
		}
		s.inRedis("config", "set", "save", "3600 1", "stop-writes-on-bgsave-error", "yes")
		s.inRedis("bgsave")
		s.t.Cleanup(func() { s.redis.ConfigSet(context.WithoutCancel(s.t.Context()), "save", "") }) // or it would refuse to stop
	}
}

// startDaemon returns once the daemon has compared both sides. overview reads the text at the top of its console.
func (s *ownShop) startDaemon() (overview func(language string) string) {
	t := s.t
	t.Helper()
	token, hash := admin.NewToken()
	var log output
	cmd := exec.CommandContext(t.Context(), "reconciler", "run")
	cmd.Dir, cmd.Stderr = t.TempDir(), &log
	cmd.Env = append(slices.Clone(s.env), "RECONCILER_ADMIN_LISTEN=127.0.0.1:0", "RECONCILER_ADMIN_READ_TOKEN_SHA256="+hash.String(),
		"RECONCILER_LEASE_TTL=10m", "RECONCILER_FENCER_EVERY=300ms", "RECONCILER_FENCER_SETTLE=1ms", "RECONCILER_RECONCILE_QUICK=@every 500ms")
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if _ = cmd.Wait(); t.Failed() {
			t.Log(log.String())
		}
	})
	_, listening, _ := strings.Cut(awaitText(t, log.String, "msg=listening"), "msg=listening")
	awaitText(t, func() (jobs string) {
		_ = s.db.QueryRow(t.Context(), `SELECT string_agg(name, ' ') FROM seckill.job WHERE last_finished_at IS NOT NULL`).Scan(&jobs)
		return jobs
	}, "reconcile-quick")
	return func(language string) string {
		request, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+localAddress.FindString(listening), nil)
		request.Header = http.Header{"Authorization": {"Bearer " + token}, "Accept-Language": {language}}
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		defer response.Body.Close()
		page, _ := io.ReadAll(response.Body)
		top := regexp.MustCompile(`(?s)<div[^>]* id="headline".*?</div>`).FindString(string(page))
		return strings.Join(strings.Fields(html.UnescapeString(regexp.MustCompile(`<[^>]*>`).ReplaceAllString(top, ""))), " ")
	}
}
