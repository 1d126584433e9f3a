package consumer_test

import (
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/seckill/reconciler/internal/dev/devstack"
	"github.com/seckill/reconciler/internal/dev/devstack/saletest"
	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
	"github.com/seckill/reconciler/internal/rocketmq/remoting"
)

const queues = 4

// The SKUs of a [shop].
const (
	stocked = 1 + iota
	lockable
	soldOut
	withoutStockRow
)

// firstUser has enough digits to be found in a log.
const firstUser = 7_654_000_000

const tablesSQL = `
CREATE TABLE orders (id bigserial PRIMARY KEY, activity_id bigint NOT NULL, sku_id bigint NOT NULL, user_id bigint NOT NULL,
	status text NOT NULL DEFAULT 'new', created_at timestamptz NOT NULL DEFAULT now(), reservation_id text, request_id text, activity_version bigint);
CREATE UNIQUE INDEX ON orders (activity_id, sku_id, user_id) WHERE status <> 'cancelled' AND reservation_id IS NOT NULL;
CREATE TABLE stock (activity_id bigint, sku_id bigint, total bigint NOT NULL, sold bigint NOT NULL DEFAULT 0, PRIMARY KEY (activity_id, sku_id));
INSERT INTO stock VALUES (1, 1, 1e9), (1, 2, 1e9), (1, 3, 0);
GRANT ALL ON orders, stock, orders_id_seq TO PUBLIC`

const ordersSQL = `SELECT reservation_id, id AS order_id, request_id, activity_id, sku_id, user_id, created_at, activity_version,
	NULL::bigint AS bucket_id, status <> 'cancelled' AS active FROM orders WHERE reservation_id IS NOT NULL`

// shop has a stock row per sale, an order function, and the consumer.yaml of `adopt plan --consumer`.
type shop struct {
	t        *testing.T
	stack    *devstack.Stack
	db       *pgxpool.Pool // of the superuser
	adminURL string
	loginURL string // the consumer's
	dir      string
	env      []string

	broker       *remoting.Peer
	topic, group string
	tag          string
	buyers       int
	sent         [queues][]string // reservation ids by offset
}

func must(t *testing.T, err error) {
	t.Helper()

	if err != nil {
		t.Fatal(err)
	}
}

func openShop(t *testing.T, stack *devstack.Stack) *shop {
	t.Helper()

	s := &shop{t: t, stack: stack, adminURL: stacktest.EmptyDatabase(t, stack), dir: t.TempDir(), tag: "ORDER", broker: devstack.AdminPeer(stack.Brokers()[0])}
	t.Cleanup(s.broker.Close)
	s.topic, s.group = stacktest.Topic(t, stack, queues)
	s.db = saletest.Pool(t, s.adminURL)
	s.loginURL = stacktest.LimitedLoginURL(t, stack, stacktest.LoginURL(t, stack, s.adminURL, "plain_shop"), 100)

	s.env = slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "RECONCILER_") || strings.HasPrefix(v, "GOGC=") })
	s.set("REDIS_ADDRS="+stack.Redis().Addr(), "REDIS_KEY_PREFIX="+stacktest.Scope(t).ActivityID+":")
	s.useAccount(stack.BrokerAdmin())
	for _, timeout := range []string{"REDIS_DIAL", "REDIS_COMMAND", "POSTGRES_CONNECT", "POSTGRES_STATEMENT", "ROCKETMQ_DIAL", "ROCKETMQ_REQUEST"} {
		s.set(timeout + "_TIMEOUT=" + stacktest.Patience.String())
	}

	function, err := os.ReadFile("testdata/create_order.sql")
	must(t, err)
	s.exec(tablesSQL)
	s.exec(string(function))
	s.adopt()

	return s
}

func (s *shop) adopt() {
	stacktest.AdoptionRoles(s.t, s.stack)

	plan := s.command([]string{"ROCKETMQ_TOPIC=" + s.topic, "ROCKETMQ_CONSUMER_GROUP=" + s.group, "ROCKETMQ_TAG=" + s.tag},
		"adopt", "plan", ".", "--orders", "-", "--gateway", "--consumer", s.parsedLogin().User.Username(), "--postgres", s.adminURL, "--rocketmq", s.stack.NameServer().Addr())
	plan.Stdin = strings.NewReader(ordersSQL)
	s.succeeds(plan)

	s.succeeds(s.command(nil, "adopt", "apply", ".", "--postgres", s.adminURL))
}

func (s *shop) parsedLogin() *url.URL {
	login, err := url.Parse(s.loginURL)
	must(s.t, err)

	return login
}

func (s *shop) edit(name, pattern, replacement string) {
	file := filepath.Join(s.dir, name)
	text, err := os.ReadFile(file)
	must(s.t, err)
	must(s.t, os.WriteFile(file, regexp.MustCompile(pattern).ReplaceAll(text, []byte(replacement)), 0o600))
}

func variables(settings []string) (prefixed []string) {
	for _, setting := range settings {
		prefixed = append(prefixed, "RECONCILER_"+setting)
	}

	return prefixed
}

// set changes the settings of all later commands.
func (s *shop) set(settings ...string) { s.env = append(s.env, variables(settings)...) }

func (s *shop) useAccount(a devstack.Account) {
	s.set("ROCKETMQ_ACCESS_KEY="+a.AccessKey, "ROCKETMQ_SECRET_KEY="+a.SecretKey)
}

func (s *shop) command(settings []string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(s.t.Context(), stacktest.Program(s.t), args...)
	cmd.Dir = s.dir
	cmd.Env = slices.Concat(s.env, variables(settings))

	return cmd
}

func (s *shop) succeeds(cmd *exec.Cmd) string {
	s.t.Helper()

	out, err := cmd.CombinedOutput()
	if err != nil {
		s.t.Fatalf("%s: %v\n%s", cmd, err, out)
	}

	return string(out)
}

func (s *shop) exec(sql string) {
	s.t.Helper()
	saletest.Exec(s.t, s.db, sql)
}

// waitLongForLocks lets a test keep a message in progress with a lock, and keeps a busy host from causing retries.
func (s *shop) waitLongForLocks() {
	s.exec(`ALTER FUNCTION seckill.place_order_within RENAME TO inner_place_order_within;
		CREATE FUNCTION seckill.place_order_within(jsonb, text, integer) RETURNS text
		LANGUAGE sql AS 'SELECT seckill.inner_place_order_within($1, $2, 30000)'`)
}

func (s *shop) orders() int { return saletest.Value[int](s.t, s.db, `SELECT count(*) FROM orders`) }

func orderMessage(id string, sku, buyer int) []byte {
	return fmt.Appendf(nil, `{"schema_version":1,"message_id":%[1]q,"reservation_id":%[1]q,"request_id":%[1]q,"activity_id":"1","sku_id":"%d",`+
		`"user_id":"%d","activity_version":1,"bucket_id":0,"reserved_at_ms":1790000000000}`, id, sku, firstUser+buyer)
}

// send stores the messages of new buyers, spread over the first broker's queues.
func (s *shop) send(sku, buyers int) (ids []string) {
	s.t.Helper()

	var messages [queues][]remoting.Message

	for range buyers {
		s.buyers++
		id := fmt.Sprintf("R%025d", s.buyers)
		queue := s.buyers % queues
		body := orderMessage(id, sku, s.buyers)

		ids = append(ids, id)
		s.sent[queue] = append(s.sent[queue], id)
		messages[queue] = append(messages[queue], remoting.Message{
			Group: "test", Topic: s.topic, Queue: int32(queue), Body: body, Properties: map[string]string{remoting.PropertyTags: s.tag, remoting.PropertyKeys: id},
		})
	}

	for _, ofQueue := range messages {
		for batch := range slices.Chunk(ofQueue, 256) {
			_, err := s.broker.SendBatch(s.t.Context(), batch)
			must(s.t, err)
		}
	}

	return ids
}

func (s *shop) withoutOutcome(ids []string) []string {
	return saletest.Column[string](s.t, s.db, `SELECT unnest($1::text[]) EXCEPT SELECT reservation_id FROM orders
		EXCEPT SELECT reservation_id COLLATE "default" FROM seckill.reservation_claim WHERE outcome = 'REJECTED'`, ids)
}

func (s *shop) awaitOutcomes(ids []string) {
	s.t.Helper()
	stacktest.Eventually(s.t, func() int { return len(s.withoutOutcome(ids)) })
}

// acknowledged lists the messages that the group's stored offsets have passed.
func (s *shop) acknowledged() (ids []string) {
	for queue, sent := range s.sent {
		offset, _, err := s.broker.ConsumerOffset(s.t.Context(), s.group, s.topic, int32(queue))
		must(s.t, err)

		ids = append(ids, sent[:offset]...)
	}

	return ids
}

// wantNoneSkipped requires that each acknowledged message has an outcome by now, or was sent back for a retry.
func (s *shop) wantNoneSkipped() {
	s.t.Helper()

	for _, id := range s.withoutOutcome(s.acknowledged()) {
		stacktest.Await(s.t, id+", which is acknowledged without an outcome, is retried", func() bool { return slices.Contains(s.retried(), id) })
	}
}

// awaitAll waits until every message has an outcome and is acknowledged.
func (s *shop) awaitAll() {
	s.t.Helper()

	all := slices.Concat(s.sent[:]...)
	s.awaitOutcomes(all)
	stacktest.Await(s.t, "all offsets are stored", func() bool { return len(s.acknowledged()) == len(all) })

	sold := saletest.Value[int](s.t, s.db, `SELECT sum(sold)::bigint FROM stock`)
	if sold != s.orders() {
		s.t.Errorf("%d units are sold for %d orders", sold, s.orders())
	}
}

// retried lists the reservations in the group's retry topic.
func (s *shop) retried() (got []string) {
	for offset := int64(0); ; {
		pulled, err := s.broker.Pull(s.t.Context(), "%RETRY%"+s.group, 0, offset, 32)
		must(s.t, err)
		if len(pulled.Records) == 0 {
			break
		}

		offset = pulled.NextBegin
		for _, record := range pulled.Records {
			got = append(got, record.Properties[remoting.PropertyKeys])
		}
	}

	slices.Sort(got)

	return slices.Compact(got)
}

func (s *shop) wantRetried(want []string) {
	s.t.Helper()

	// A repeat can place the order before the retry is due.
	stacktest.Eventually(s.t, func() string {
		if got := s.retried(); len(got) < len(want) {
			return fmt.Sprintf("only the retries %v have arrived. Delivered and stored, by delay level: %s", got, s.delayQueues())
		}

		return ""
	})

	if got := s.retried(); !slices.Equal(got, want) {
		s.t.Errorf("RocketMQ retried %v, want %v", got, want)
	}
}

var delayQueueOffsets = regexp.MustCompile(`"scheduleMessageOffset_\d+":"\d+,\d+"`)

// delayQueues tells a retry that is stuck in the broker from one that never got there.
func (s *shop) delayQueues() []string {
	reply, err := s.broker.Do(s.t.Context(), remoting.RequestBrokerRuntimeInfo, nil, nil)
	must(s.t, err)

	return delayQueueOffsets.FindAllString(string(reply.Body), -1)
}

// Requests of mqadmin.
const (
	requestUpdateTopic = 17
	requestUpdateGroup = 200
)

// Permissions of a topic.
const (
	writeOnly = "2"
	readOnly  = "4"
	readWrite = "6"
)

func (s *shop) updateTopic(topic string, queues int, permission string) {
	_, err := s.broker.Do(s.t.Context(), requestUpdateTopic, map[string]string{
		"topic": topic, "defaultTopic": "TBW102", "readQueueNums": strconv.Itoa(queues), "writeQueueNums": strconv.Itoa(queues),
		"perm": permission, "topicFilterType": "SINGLE_TAG", "topicSysFlag": "0", "order": "false",
	}, nil)
	must(s.t, err)
}

// updateGroup resets the group's other settings.
func (s *shop) updateGroup(setting string, value any) {
	_, err := s.broker.Do(s.t.Context(), requestUpdateGroup, nil, fmt.Appendf(nil, `{"groupName":%q,%q:%v}`, s.group, setting, value))
	must(s.t, err)
}
