//go:build slow || bench

package examples

import (
	"encoding/json"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/client"
	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/dev/demo"
	"github.com/seckill/reconciler/internal/dev/demo/shop"
	"github.com/seckill/reconciler/internal/dev/devstack"
	"github.com/seckill/reconciler/internal/dev/devstack/saletest"
	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
	"github.com/seckill/reconciler/internal/rocketmq"
	"github.com/seckill/reconciler/reservation"
)

// All examples use these values.
const (
	sku    = "88001"
	secret = "change me"
	tag    = "flash"
)

// sale is an activity on sale, with a database and a topic of its own.
type sale struct {
	client.Sale
	t         *testing.T
	stack     *devstack.Stack
	units     int64
	topic     string
	gateway   string // where a gateway is to listen
	redis     redis.UniversalClient
	db        *pgxpool.Pool
	env       []string // as `make up` writes it
	processes []*process
}

// openShop prepares the services and the environment of a sale, and creates none.
func openShop(t *testing.T, stack *devstack.Stack, redisAddrs []string) *sale {
	t.Helper()
	database := stacktest.Database(t, stack)
	consumerURL := stacktest.LoginURL(t, stack, database, "seckill_consumer")
	login := must(pgx.ParseConfig(consumerURL))
	topic, group := stacktest.Topic(t, stack, 2)
	s := &sale{
		ActivityID: stacktest.Scope(t).ActivityID, SKUID: sku, Version: 1, Secret: []byte(secret),
		t: t, stack: stack, topic: topic, gateway: must(stack.FreeAddr()),
		redis: stacktest.RedisTarget{Addrs: redisAddrs, Cluster: len(redisAddrs) > 1}.Client(t),
		db:    saletest.Pool(t, database),
	}
	s.env = append(slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "RECONCILER_") }),
		"RECONCILER_MODE=act", "RECONCILER_ADMIN_LISTEN=127.0.0.1:0",
		"RECONCILER_REDIS_ADDRS="+strings.Join(redisAddrs, ","), "RECONCILER_POSTGRES_URL="+database,
		"RECONCILER_ROCKETMQ_NAME_SERVERS="+stack.NameServer().Addr(), "RECONCILER_ROCKETMQ_TOPIC="+topic,
		"RECONCILER_ROCKETMQ_CONSUMER_GROUP="+group, "RECONCILER_ROCKETMQ_TAG="+tag,
		"RECONCILER_FENCER_EVERY=500ms", "RECONCILER_FENCER_BACKOFF_MAX=2s", "RECONCILER_FENCER_RECHECK=2s", "RECONCILER_RECONCILE_SETTLE=200ms",
		"SHOP_POSTGRES_URL="+consumerURL, "SHOP_JDBC_URL="+stack.JDBCURL(login.Database, login.User),
	)
	for _, setting := range []string{"REDIS_DIAL_TIMEOUT", "REDIS_COMMAND_TIMEOUT", "POSTGRES_CONNECT_TIMEOUT", "POSTGRES_STATEMENT_TIMEOUT", "LEASE_TTL"} {
		s.env = append(s.env, "RECONCILER_"+setting+"="+stacktest.Patience.String())
	}
	return s
}

func openSale(t *testing.T, stack *devstack.Stack, redisAddrs []string, units, buckets int64) *sale {
	t.Helper()
	s := openShop(t, stack, redisAddrs)
	s.units, s.Buckets = units, buckets
	s.run(stacktest.Program(t), "sale", "create", "--activity", s.ActivityID, "--sku", sku, "--version", "1",
		"--total", strconv.FormatInt(units, 10), "--buckets", strconv.FormatInt(buckets, 10), "--starts", "now", "--ends", "+2h")
	return s
}

// pythonWith installs a library in a new virtual environment, and returns the directory of its programs.
func (s *sale) pythonWith(library string) (bin string) {
	s.t.Helper()

	dir := s.t.TempDir()
	s.run("python3", "-m", "venv", dir)
	s.run(dir+"/bin/pip", "install", "--quiet", "--no-compile", library)

	return dir + "/bin"
}

// run returns the standard output of a command that must succeed.
func (s *sale) run(program string, args ...string) []byte {
	s.t.Helper()
	cmd := exec.CommandContext(s.t.Context(), program, args...)
	cmd.Env, cmd.Stderr = s.env, s.t.Output()
	out, err := cmd.Output()
	if err != nil {
		s.t.Fatalf("%s: %v\n%s", cmd, err, out)
	}
	return out
}

func (s *sale) build(example string) (program string) {
	s.t.Helper()
	program = filepath.Join(s.t.TempDir(), example)
	s.run("go", "build", "-ldflags", "-w", "-o", program, examplesDir+example)
	return program
}

// process is a program that must run until the test kills it.
type process struct {
	*stacktest.Server

	killed bool
}

// ownSession gives a process as large a CPU share as each server, since Linux shares the CPU among sessions (autogroup).
// In the session of all tests, Spring can take minutes to start.
func ownSession() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setsid: true, Pdeathsig: syscall.SIGKILL}
}

// start runs a program until it is killed or the test ends.
func (s *sale) start(program string, args ...string) *process {
	s.t.Helper()

	cmd := exec.Command(program, args...)
	cmd.Env = s.env
	cmd.SysProcAttr = ownSession()

	p := &process{Server: stacktest.StartServer(s.t, cmd)}
	s.processes = append(s.processes, p)

	return p
}

func (p *process) kill() {
	p.killed = true
	p.Kill()
}

const waitLimit = 4 * stacktest.Patience

// await waits for a condition. A process that ends by itself fails the test at once.
func (s *sale) await(what string, holds func() bool) {
	s.t.Helper()
	for deadline := time.Now().Add(waitLimit); !holds(); time.Sleep(100 * time.Millisecond) {
		if time.Now().After(deadline) {
			s.t.Fatal("waited in vain for ", what)
		}
		for _, p := range s.processes {
			select {
			case <-p.Ended():
				if !p.killed {
					s.t.Fatalf("%s has ended", p)
				}
			default:
			}
		}
	}
}

func (s *sale) awaitLog(p *process, text string) {
	s.t.Helper()
	s.await("a log line with "+text, func() bool { return strings.Contains(p.Log(), text) })
}

// requestOf leaves out the characters that only a user id may have.
func requestOf(user string) string { return "q-" + userPunctuation.Replace(user) }

var userPunctuation = strings.NewReplacer("@", "", ".", "", "+", "", ":", "", "/", "", "=", "")

func (s *sale) idOf(user string) string { return s.ReservationID(user, requestOf(user)) }

// field reads a field of the user's reservation, from the key that the Go code computes.
func (s *sale) field(user, name string) string {
	return s.redis.HGet(s.t.Context(), reservation.DefaultKeyspace.Reservation(s.ScopeOf(user), s.idOf(user)), name).Val()
}

func (s *sale) awaitStatus(user, status string) {
	s.t.Helper()
	s.await(user+" to be "+status, func() bool { return s.field(user, "status") == status })
}

// ask posts one request. An unreachable gateway counts as busy.
func (s *sale) ask(path, user, request string) (code string) {
	return s.post(path, url.Values{"user": {user}, "request_id": {request}, "retry": {"1"}})
}

func (s *sale) post(path string, form url.Values) (code string) {
	response, err := http.PostForm("http://"+s.gateway+path, form)
	if err != nil {
		return client.CodeSystemBusy
	}
	defer response.Body.Close()
	var answer struct {
		Code string `json:"code"`
	}
	if json.NewDecoder(response.Body).Decode(&answer) != nil {
		return client.CodeSystemBusy
	}
	return answer.Code
}

// insist repeats a request until it is answered, as a buyer's app does.
func (s *sale) insist(path, user, request string) (code string) {
	for deadline := time.Now().Add(waitLimit); ; time.Sleep(200 * time.Millisecond) {
		if code = s.ask(path, user, request); code != client.CodeSystemBusy || time.Now().After(deadline) || s.t.Context().Err() != nil {
			return code
		}
	}
}

func (s *sale) buy(user string) (code string) { return s.insist("/buy", user, requestOf(user)) }

func (s *sale) count(query string, args ...any) int64 {
	s.t.Helper()
	return saletest.Value[int64](s.t, s.db, "SELECT count(*) FROM "+query, args...)
}

// giveEarlierOrder makes the shop refuse the user's next order.
func (s *sale) giveEarlierOrder(user string) {
	must(s.db.Exec(s.t.Context(), `
		INSERT INTO shop.orders (order_id, request_id, activity_id, sku_id, activity_version, bucket_id, user_id)
		VALUES ($1, 'earlier', $2, $3, 0, 0, $1)`, user, s.ActivityID, sku))
}

// awaitGuarantees waits until every reservation has ended. It checks the guarantees without the daemon's code, and then
// asks the daemon too.
func (s *sale) awaitGuarantees() {
	s.t.Helper()
	activity := shop.Activity{ActivityID: s.ActivityID, SKUID: sku, Version: s.Version, Buckets: s.Buckets, Total: s.units}
	for _, scope := range activity.Scopes() {
		s.await("the reservations of "+scope.Tag()+" to end", func() bool {
			open, err := s.redis.ZCard(s.t.Context(), reservation.DefaultKeyspace.Index(scope, reservation.ReservationExpiry)).Result()
			return err == nil && open == 0
		})
	}
	if broken := must(demo.Snapshot(s.t.Context(), s.redis, s.db, activity)).Check(true, nil); len(broken) > 0 {
		s.t.Errorf("broken promises: %v", broken)
	}
	var report struct {
		Verdict string `json:"verdict"`
		Scopes  []any  `json:"scopes"`
	}
	out := s.run(stacktest.Program(s.t), "reconcile", "--deep", "--wait", "1m", "--output", "json")
	if err := json.Unmarshal(out, &report); err != nil || report.Verdict != "consistent" || len(report.Scopes) != len(activity.Scopes()) {
		s.t.Errorf("reconcile --deep: %v\n%s", err, out)
	}
}

// refuseForWantOfStock lets the user buy while only Redis has units. The unit must come back.
func (s *sale) refuseForWantOfStock(user string) {
	s.t.Helper()
	ctx := s.t.Context()
	before := s.available()

	// Once the shortage is committed, the daemon may withhold every unit. Until then, the consumer waits for the row.
	err := pgx.BeginFunc(ctx, s.db, func(tx pgx.Tx) error {
		must(tx.Exec(ctx, `UPDATE shop.stock SET total = sold`))
		s.buy(user)
		return nil
	})
	if err != nil {
		s.t.Fatal(err)
	}
	s.awaitStatus(user, "RELEASED")

	must(s.db.Exec(ctx, `UPDATE shop.stock SET total = $1`, s.units))
	s.await("the units to be on sale again", func() bool {
		return s.count(`seckill.scope_allocation AS a, seckill.quota_of(a) AS q WHERE q.withheld > 0`) == 0 && s.available() >= before
	})
}

func (s *sale) available() (units int64) {
	activity := shop.Activity{ActivityID: s.ActivityID, SKUID: sku, Version: s.Version, Buckets: s.Buckets}
	for _, scope := range activity.Scopes() {
		units += must(s.redis.HGet(s.t.Context(), reservation.DefaultKeyspace.Stock(scope), "available").Int64())
	}
	return units
}

// messageOf returns the message that the daemon would send for the user's reservation.
func (s *sale) messageOf(user string) rocketmq.Outgoing {
	s.t.Helper()
	scope, id := s.ScopeOf(user), s.idOf(user)
	m := reservation.NewMember(scope, id, s.redis.HGetAll(s.t.Context(), reservation.DefaultKeyspace.Reservation(scope, id)).Val())
	if m.Missing || m.Malformed != nil {
		s.t.Fatalf("the reservation of %s: %+v", user, m)
	}
	return rocketmq.Outgoing{MessageID: reservation.MessageID(id), Tag: tag, Body: must(reservation.NewOrderMessage(m.Reservation).Marshal())}
}

func (s *sale) send(messages ...rocketmq.Outgoing) {
	s.t.Helper()
	settings := config.Default()
	saletest.Patient(&settings)
	settings.RocketMQ.NameServers = []string{s.stack.NameServer().Addr()}
	settings.RocketMQ.Topic = s.topic
	sender := must(rocketmq.NewSender(settings.RocketMQ))
	defer sender.Close(s.t.Context())
	for _, result := range sender.Send(s.t.Context(), messages) {
		if result.Err != nil {
			s.t.Fatal(result.Err)
		}
	}
}

// errorProxy stands before the sale's Redis. After answerOnce, it replaces the reply of the next script that has run.
func (s *sale) errorProxy() (addr string, answerOnce func(errorReply string)) {
	var next atomic.Pointer[string]
	addr = stacktest.RedisProxy(s.t, s.stack.Redis().Addr(), func(command []string, pass func() string) string {
		reply := pass()
		if strings.HasPrefix(command[0], "eval") && strings.HasPrefix(reply, "*") {
			if instead := next.Swap(nil); instead != nil {
				return "-" + *instead + "\r\n"
			}
		}
		return reply
	})
	return addr, func(errorReply string) { next.Store(&errorReply) }
}
