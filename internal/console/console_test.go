package console_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/redis/go-redis/v9"
	"go.uber.org/goleak"

	"github.com/seckill/reconciler/internal/admin"
	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/console"
	"github.com/seckill/reconciler/internal/daemon"
	"github.com/seckill/reconciler/internal/devstack/apitest"
	"github.com/seckill/reconciler/internal/devstack/saletest"
	"github.com/seckill/reconciler/internal/devstack/servicetest"
	"github.com/seckill/reconciler/internal/devstack/stacktest"
	"github.com/seckill/reconciler/internal/stock/sales"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/telemetry"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

func TestMain(m *testing.M) {
	// The RocketMQ client's cache starts a goroutine when its package is loaded. The client also leaves goroutines
	// behind when it is shut down.
	stacktest.RunWithoutLeaks(m,
		goleak.IgnoreAnyFunction("github.com/patrickmn/go-cache.(*janitor).Run"),
		goleak.IgnoreAnyFunction("github.com/apache/rocketmq-client-go/v2/primitive.WithRecover"))
}

const (
	readToken   = "a-token-that-reads"
	changeToken = "a-token-that-changes"
)

// asOperator gives the daemon's login both roles, as the package does. Only an operator may raise the shop's stock.
func asOperator(t *testing.T) func(*config.Config) {
	t.Helper()
	return func(c *config.Config) {
		c.Postgres.URL = stacktest.LoginURL(t, stacktest.Shared(t), c.Postgres.URL, "seckill_daemon", "seckill_operator")
	}
}

// patient raises all time limits and the lease's TTL. These tests check the content of pages, not their speed.
func patient(c *config.Config) {
	saletest.Patient(c)
	c.Lease.TTL, c.Admin.CheckTimeout = time.Hour, stacktest.Patience
}

func hashed(token string) string {
	sum := sha256.Sum256([]byte(token))
	return hex.EncodeToString(sum[:])
}

// shop is a sale of two buckets with a console over it, on real services.
type shop struct {
	t      *testing.T
	spec   sales.Spec
	daemon *daemon.Daemon
	redis  redis.UniversalClient
	db     *pgxpool.Pool // as the superuser
	base   string        // of the console's addresses
	ids    []string
	routes []string // the patterns that the console serves

	operator string // the login of an operator
}

// newShop makes a shop on the shared services, and applies the changes to its settings.
func newShop(t *testing.T, changes ...func(*config.Config)) *shop {
	t.Helper()
	stack := stacktest.Shared(t)
	database := stacktest.Database(t, stack)
	topic, group := stacktest.Topic(t, stack, 2)
	c := config.Default()
	c.Mode = config.ModeAct
	c.Redis.Addrs = []string{stack.Redis().Addr()}
	c.Postgres.URL = stacktest.LoginURL(t, stack, database, "seckill_daemon")
	c.RocketMQ.NameServers = []string{stack.NameServer().Addr()}
	c.RocketMQ.Topic, c.RocketMQ.ConsumerGroup = topic, group
	c.Scanner.SendGrace, c.Fencer.Settle, c.Reconcile.Settle = time.Millisecond, time.Millisecond, time.Millisecond
	c.Admin.ReadTokenSHA256, c.Admin.ChangeTokenSHA256 = hashed(readToken), hashed(changeToken)
	patient(&c)
	for _, change := range changes {
		change(&c)
	}
	if err := c.Validate(); err != nil {
		t.Fatal(err)
	}
	s := &shop{t: t}
	var err error
	if s.db, err = pgxpool.New(t.Context(), database); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.db.Close)
	s.redis = redis.NewUniversalClient(lua.ClientOptions(&redis.UniversalOptions{Addrs: c.Redis.Addrs, DialTimeout: stacktest.Patience, ReadTimeout: stacktest.Patience}))
	t.Cleanup(func() { _ = s.redis.Close() })
	s.daemon, err = daemon.Open(t.Context(), daemon.Options{Config: c, Logger: slog.New(slog.DiscardHandler), Metrics: telemetry.NewMetrics("test")})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.daemon.Close(context.WithoutCancel(t.Context())) })
	s.operator = stacktest.LoginURL(t, stack, database, "seckill_operator")
	s.spec = s.sell(stacktest.Scope(t), 7, 200, 2)
	s.serve(c)
	return s
}

// sell puts a SKU on sale as an operator does.
func (s *shop) sell(scope reservation.Scope, version, total, buckets int64) sales.Spec {
	s.t.Helper()
	now := time.Now()
	spec := sales.Spec{
		ActivityID: scope.ActivityID, SKUID: scope.SKUID, Version: version, Total: total, Buckets: buckets,
		StartsAt: now.Add(-time.Minute), EndsAt: now.Add(time.Hour), Retention: sales.DefaultRetention,
	}
	s.operate(func(m *sales.Manager) error { return m.CreateAll(s.t.Context(), []sales.Spec{spec}, "test", nil) })
	return spec
}

// operate runs one command with an operator's login.
func (s *shop) operate(command func(*sales.Manager) error) {
	s.t.Helper()
	registry, err := pgstore.Open(s.t.Context(), saletest.Postgres(s.operator))
	if err != nil {
		s.t.Fatal(err)
	}
	defer registry.Close()
	if err := command(servicetest.New(s.t, s.daemon.Redis, registry).Sales); err != nil {
		s.t.Fatal(err)
	}
}

func (s *shop) serve(c config.Config) {
	s.t.Helper()
	auth, err := console.NewAuth(c.Admin, s.daemon.Postgres)
	if err != nil {
		s.t.Fatal(err)
	}
	if err := auth.Prepare(s.t.Context()); err != nil {
		s.t.Fatal(err)
	}
	pages, err := console.New(console.Options{
		Daemon: s.daemon, Auth: auth, Hasher: telemetry.NewUserHasher("key"), Patience: stacktest.Patience,
		Log: slog.New(slog.NewTextHandler(s.t.Output(), &slog.HandlerOptions{Level: slog.LevelError})),
	})
	if err != nil {
		s.t.Fatal(err)
	}
	server := admin.New(admin.Options{Listen: "127.0.0.1:0", Public: auth.Public(), Logger: slog.New(slog.DiscardHandler)})
	s.routes = nil
	pages.Register(recording{server, &s.routes})
	if err := server.Start(s.t.Context()); err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { _ = server.Stop(context.WithoutCancel(s.t.Context())) })
	s.base = "http://" + server.Addr()
}

// recording notes the patterns that it passes on.
type recording struct {
	console.Server

	patterns *[]string
}

func (r recording) Handle(pattern string, h http.Handler) {
	*r.patterns = append(*r.patterns, pattern)
	r.Server.Handle(pattern, h)
}

// scopeOf is the user's bucket.
func (s *shop) scopeOf(user string) reservation.Scope {
	return s.spec.Scopes()[reservation.BucketOf(s.spec.ActivityID, s.spec.SKUID, user, s.spec.Buckets)]
}

// reserve makes a reservation of the user, which expires at once.
func (s *shop) reserve(user string) string { return s.reserveFor(user, time.Millisecond) }

// reserveFor makes a reservation of the user that expires after ttl.
func (s *shop) reserveFor(user string, ttl time.Duration) string {
	s.t.Helper()
	id := saletest.NewPurchase(s.scopeOf(user), user, "q-"+user).Reserve(s.t, saletest.Scripts(s.t, s.redis), ttl)
	s.ids = append(s.ids, id)
	return id
}

// orphan makes a reservation whose hash is gone. It also lets the daemon open a task for it and a reconciliation find it.
func (s *shop) orphan() (id string, task int64) {
	s.t.Helper()
	id = s.reserve("orphan-user")
	if err := s.redis.Del(s.t.Context(), s.scopeOf("orphan-user").ReservationKey(id)).Err(); err != nil {
		s.t.Fatal(err)
	}
	s.daemon.Once(s.t.Context())
	tasks, err := s.daemon.Postgres.Tasks.List(s.t.Context(), pgstore.TaskFilter{Kinds: []string{"orphan_member"}, States: pgstore.Unresolved})
	if err != nil || len(tasks) != 1 {
		s.t.Fatalf("tasks of orphans: %v, %v; want one", tasks, err)
	}
	return id, tasks[0].ID
}

// ask opens a task, as a worker does.
func (s *shop) ask(scope reservation.Scope, kind, cause string, sample ...string) int64 {
	s.t.Helper()
	return saletest.Value[int64](s.t, s.db, `INSERT INTO seckill.manual_task (kind, scope, cause, count, sample) VALUES ($1, $2, $3, 1, $4) RETURNING id`,
		kind, scope.Tag(), cause, append([]string{}, sample...))
}

// visitor is a browser, or an API client if it has a bearer token.
type visitor struct {
	s      *shop
	client *http.Client
	header http.Header
}

func (s *shop) browser(token string) *visitor {
	s.t.Helper()
	v := s.stranger()
	status, body, _ := v.post("/login", url.Values{"token": {token}, "actor": {"alice"}})
	if status != http.StatusOK || !strings.Contains(body, "alice") {
		s.t.Fatalf("signing in: %d\n%s", status, body)
	}
	return v
}

func (s *shop) stranger() *visitor {
	jar, err := cookiejar.New(nil)
	if err != nil {
		s.t.Fatal(err)
	}
	transport := &http.Transport{}
	s.t.Cleanup(transport.CloseIdleConnections)
	return &visitor{s: s, client: &http.Client{Jar: jar, Transport: transport, Timeout: 2 * stacktest.Patience}, header: http.Header{}}
}

// deaf is a connection that ignores write errors. A server may answer and hang up before it has read a request that is
// too large.
type deaf struct{ net.Conn }

func (d deaf) Write(b []byte) (int, error) {
	_, _ = d.Conn.Write(b)
	return len(b), nil
}

// insistent returns the visitor with a new deaf connection for each request.
func (v *visitor) insistent() *visitor {
	transport := &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := (&net.Dialer{}).DialContext(ctx, network, addr)
		return deaf{conn}, err
	}}
	return &visitor{s: v.s, client: &http.Client{Transport: transport, Timeout: v.client.Timeout}, header: v.header}
}

func (s *shop) program(token string) *visitor {
	v := s.stranger()
	v.client.Jar = nil
	v.header.Set("Authorization", "Bearer "+token)
	v.header.Set(admin.ActorHeader, "ci")
	return v
}

func (v *visitor) do(method, path, contentType string, body []byte) (int, string, http.Header) {
	v.s.t.Helper()
	r, err := http.NewRequestWithContext(v.s.t.Context(), method, v.s.base+path, bytes.NewReader(body))
	if err != nil {
		v.s.t.Fatal(err)
	}
	maps.Copy(r.Header, v.header)
	if contentType != "" {
		r.Header.Set("Content-Type", contentType)
	}
	answer, err := v.client.Do(r)
	if err != nil {
		v.s.t.Fatal(err)
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	if err != nil {
		v.s.t.Fatal(err)
	}
	apitest.Check(v.s.t, r, body, answer, text)
	return answer.StatusCode, string(text), answer.Header
}

func (v *visitor) get(path string) (int, string, http.Header) {
	return v.do(http.MethodGet, path, "", nil)
}

func (v *visitor) post(path string, form url.Values) (int, string, http.Header) {
	return v.do(http.MethodPost, path, "application/x-www-form-urlencoded", []byte(form.Encode()))
}

// call makes an API request and decodes the answer, which is one JSON object.
func (v *visitor) call(method, path string, fields map[string]string) (int, map[string]any) {
	v.s.t.Helper()
	var body []byte
	kind := ""
	if fields != nil {
		body = encode(v.s.t, fields)
		kind = "application/json"
	}
	status, text, _ := v.do(method, path, kind, body)
	var value map[string]any
	if err := json.Unmarshal([]byte(text), &value); err != nil {
		v.s.t.Fatalf("%s %s: %v in %s", method, path, err, text)
	}
	return status, value
}

func encode(t *testing.T, fields map[string]string) []byte {
	t.Helper()
	body, err := json.Marshal(fields)
	if err != nil {
		t.Fatal(err)
	}
	return body
}

var formToken = regexp.MustCompile(`name="form_token" value="([A-Z0-9]+)"`)

// submit sends a form of a page, with the hidden fields that it has.
func (v *visitor) submit(page, to string, form url.Values) (int, string) {
	v.s.t.Helper()
	_, body, _ := v.get(page)
	if m := formToken.FindStringSubmatch(body); m != nil {
		form.Set("form_token", m[1])
	}
	if m := regexp.MustCompile(`name="fingerprint" value="([^"]+)"`).FindStringSubmatch(body); m != nil {
		form.Set("fingerprint", m[1])
	}
	status, text, _ := v.post(to, form)
	return status, text
}

func (s *shop) versionPath() string { return versionPath(s.spec.Scopes()[0]) }

func versionPath(of reservation.Scope) string {
	return fmt.Sprintf("/scopes/%s/%s/%d", of.ActivityID, of.SKUID, of.Version)
}

// audited reports whether the audit trail has the action under the actor's name.
func (s *shop) audited(action, actor string) bool {
	s.t.Helper()
	var n int
	if err := s.db.QueryRow(s.t.Context(), `SELECT count(*) FROM seckill.audit_log WHERE action = $1 AND actor = $2`, action, actor).Scan(&n); err != nil {
		s.t.Fatal(err)
	}
	return n > 0
}

// buy creates the order of a reservation, as the consumer does.
func (s *shop) buy(t *testing.T, user, id string) {
	t.Helper()
	if _, err := s.db.Exec(t.Context(), `
		WITH created AS (
			INSERT INTO shop.orders (order_id, reservation_id, request_id, activity_id, sku_id, activity_version, bucket_id, user_id)
			VALUES ('o-' || $1, $1, 'q-' || $2, $3, $4, $5, $6, $2) RETURNING 1)
		UPDATE shop.stock SET sold = sold + 1 FROM created WHERE activity_id = $3 AND sku_id = $4 AND activity_version = $5`,
		id, user, s.spec.ActivityID, s.spec.SKUID, s.spec.Version, s.scopeOf(user).Bucket); err != nil {
		t.Fatal(err)
	}
}
