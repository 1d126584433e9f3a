//go:build slow

package fiveshops_test

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/internal/devstack"
	"github.com/seckill/reconciler/internal/devstack/stacktest"
)

// sender hands a message to RocketMQ.
type sender func(key string, body []byte) error

// buyBefore is a gateway with a plain counter.
func buyBefore(ctx context.Context, rdb redis.Scripter, send sender, user string) (string, error) {
	answer, err := rdb.Eval(ctx, `
		if redis.call('SISMEMBER', KEYS[2], ARGV[1]) == 1 then return 'USER_ALREADY_RESERVED' end
		if tonumber(redis.call('GET', KEYS[1])) <= 0 then return 'SOLD_OUT' end
		redis.call('DECR', KEYS[1])
		redis.call('SADD', KEYS[2], ARGV[1])
		return 'QUEUED'`, []string{"stock:88001", "buyers:88001"}, user).Text()
	if err != nil || answer != "QUEUED" {
		return answer, err
	}
	return answer, send(user, []byte(user)) // if this fails, nothing remembers it
}

// ownKeys keeps the counter's plain keys apart from those of other tests.
type ownKeys struct {
	redis.Scripter
	prefix string
}

func (o ownKeys) Eval(ctx context.Context, script string, keys []string, args ...any) *redis.Cmd {
	return o.Scripter.Eval(ctx, script, []string{o.prefix + keys[0], o.prefix + keys[1]}, args...)
}

func TestSlowComingFromAPlainCounter(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	s := openWith(t, `CREATE TABLE orders (id bigserial PRIMARY KEY, activity_id text NOT NULL, sku_id text NOT NULL, user_id text NOT NULL,
		status text NOT NULL DEFAULT 'new', created_at timestamptz NOT NULL DEFAULT now())`, `SELECT FROM message`)
	stacktest.AdoptionRoles(s.t, s.stack)
	_, topic, group := s.sellByMessages(1) // for a topic whose consumer has run
	s.keys = "counter-" + s.keys           // under which Redis has no sale
	s.set("REDIS_KEY_PREFIX="+string(s.keys), "ROCKETMQ_TOPIC="+topic, "ROCKETMQ_CONSUMER_GROUP="+group)
	blocks := s.codeBlocks("adopt/plain-counter.md")
	typed := func(block string) (out string) {
		for line := range strings.Lines(s.withAddresses(block, s.url, s.url)) {
			out, _ = s.run(0, strings.Fields(line)[1:]...)
		}
		return out
	}
	lost := func(string, []byte) error { return errors.New("the gateway dies") }

	// The last sale with the counter loses a unit, and nothing can tell.
	s.must(s.redis.Set(ctx, string(s.keys)+"stock:88001", 2, stacktest.Patience).Err())
	counter := ownKeys{s.redis, string(s.keys)}
	_, err := buyBefore(ctx, counter, func(_ string, body []byte) error {
		_, err := s.db.Exec(ctx, `INSERT INTO orders (activity_id, sku_id, user_id) VALUES ('10001', '88001', $1)`, string(body))
		return err
	}, "ann")
	s.must(err)
	_, _ = buyBefore(ctx, counter, lost, "bob")
	if answer, err := buyBefore(ctx, counter, lost, "cy"); answer != "SOLD_OUT" || s.number(s.db, `SELECT count(*) FROM orders`) != 1 {
		t.Fatalf("the third buyer of two units hears %q, %v", answer, err)
	}
	_, said := s.run(3, append([]string{"check"}, s.addresses()...)...)
	s.wantSaid(said, "the data contract", "docs/adopt/plain-counter.md")

	s.exec(blocks["sql"][0])
	s.write("orders.sql", blocks["sql"][1])
	typed(blocks["sh"][0])
	s.wantQuestions("That is right before your first sale")
	s.decide()
	s.wantSaid(typed(blocks["sh"][1]), "Installed.")
	s.set("MODE=act")
	typed(blocks["sh"][2])

	// The second buyer's gateway reaches no broker, and is killed.
	for _, buyer := range [][2]string{{"ann", s.stack.NameServer().Addr()}, {"bob", stacktest.DeadAddr(t)}} {
		user, nameServer := buyer[0], buyer[1]
		addr, service := s.startGateway(nameServer)
		stacktest.Await(t, user+" is queued", func() bool { return s.curl(addr, strings.ReplaceAll(blocks["sh"][3], "ann", user)) == "QUEUED" })
		stacktest.Await(t, "the first buyer's message", func() bool { return len(s.orderMessages(topic)) == 1 })
		service.Kill()
	}
	s.daemon(func() {
		stacktest.Await(t, "the daemon sends what the gateway did not", func() bool {
			messages := s.orderMessages(topic)
			for _, m := range slices.Concat(messages, messages) { // each is delivered again
				_, err := s.db.Exec(ctx, blocks["sql"][2], m.ActivityID, m.SKUID, m.UserID, m.ReservationID, m.RequestID)
				if failure, ok := errors.AsType[*pgconn.PgError](err); !ok || failure.Code != "SK001" && failure.Code != "SK002" {
					s.must(err)
				}
			}
			return slices.ContainsFunc(messages, func(m orderMessage) bool { return m.UserID == "bob" })
		})
		addr, _ := s.startGateway(s.stack.NameServer().Addr())
		for _, user := range []string{"ann", "bob"} {
			poll := strings.NewReplacer("ann", user, "reserve", "lookup").Replace(blocks["sh"][3])
			stacktest.Await(t, user+" hears of the order", func() bool { return s.curl(addr, poll) == "ORDER_CREATED" })
		}
	})
	if n := s.number(s.db, `SELECT count(*) FROM orders WHERE activity_id = '10002'`); n != 2 {
		t.Errorf("two buyers have %d orders", n)
	}
	s.wantSaid(typed(blocks["sh"][4]), "consistent: 1 scope")
}

func (s *shop) startGateway(nameServer string) (addr string, service *stacktest.Server) {
	s.t.Helper()
	addr = stacktest.FreeAddr(s.t)
	cmd := s.command("gateway")
	cmd.Env = slices.Concat(cmd.Env, stacktest.GatewaySettings(addr, "the shop's key"), stacktest.PatientGateway(), []string{
		"RECONCILER_REDIS_ADDRS=" + s.stack.Redis().Addr(), "RECONCILER_ROCKETMQ_NAME_SERVERS=" + nameServer,
		"RECONCILER_SCANNER_SEND_GRACE=" + stacktest.Patience.String(),
	})
	return addr, stacktest.StartGateway(s.t, cmd)
}

// curl runs a call of the service, and returns the reply's code.
func (s *shop) curl(addr, command string) (code string) {
	s.t.Helper()
	stacktest.Tool(s.t, "curl", "curl")
	cmd := s.process("sh", "-c", command)
	cmd.Env = append(slices.Clip(s.env), "GATEWAY_URL=http://"+addr, "GATEWAY_TOKEN="+stacktest.GatewayToken)
	out, err := cmd.Output()
	var reply struct {
		Code string `json:"code"`
	}
	s.must(errors.Join(err, json.Unmarshal(out, &reply)))
	return reply.Code
}

// orderMessage is what the page's consumer reads.
type orderMessage struct {
	ActivityID    string `json:"activity_id"`
	SKUID         string `json:"sku_id"`
	UserID        string `json:"user_id"`
	ReservationID string `json:"reservation_id"`
	RequestID     string `json:"request_id"`
}

// orderMessages returns the topic's messages for the page's sale.
func (s *shop) orderMessages(topic string) (messages []orderMessage) {
	s.t.Helper()
	for _, service := range s.stack.Brokers() {
		broker := devstack.AdminPeer(service)
		pulled, err := broker.Pull(s.t.Context(), topic, 0, 0, 32)
		broker.Close()
		s.must(err)
		for _, record := range pulled.Records {
			var m orderMessage
			if json.Unmarshal(record.Body, &m) == nil && m.ActivityID == "10002" {
				messages = append(messages, m)
			}
		}
	}
	return messages
}
