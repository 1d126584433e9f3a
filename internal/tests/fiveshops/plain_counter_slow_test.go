//go:build slow

package fiveshops_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/client"
	"github.com/seckill/reconciler/internal/devstack/stacktest"
	"github.com/seckill/reconciler/reservation"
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

// The next two functions stand in docs/adopt/plain-counter.md, word for word.

func buy(ctx context.Context, gateway *client.Gateway, send sender, user, request string) (client.State, error) {
	result, err := gateway.Reserve(ctx, client.Request{ActivityID: "10002", SKUID: "88001", UserID: user, RequestID: request, Retry: true})
	if err != nil {
		return "", err // answer SYSTEM_BUSY; the buyer repeats the same request id
	}
	if key, body, err := result.Message(); err == nil && result.Unsent() && send(key, body) == nil {
		_ = gateway.MarkEnqueued(ctx, result.Reservation, "") // without this mark, the daemon sends the message
	}
	return result.State(), nil
}

func consume(ctx context.Context, db *pgx.Conn, body []byte) error {
	m, err := client.ParseMessage(body)
	if err != nil {
		return err
	}
	_, err = db.Exec(ctx, `INSERT INTO orders (activity_id, sku_id, user_id, reservation_id, request_id) VALUES ($1, $2, $3, $4, $5)`,
		m.ActivityID, m.SKUID, m.UserID, m.ReservationID, m.RequestID)
	if err = client.ClaimError(err); errors.Is(err, client.ErrExcluded) || errors.Is(err, client.ErrOtherOrder) {
		return nil // the unit was released, or the message is a repeat: acknowledge it
	}
	return err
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
	s.haveRoles()
	_, topic, group := s.sellByMessages(1) // for a topic whose consumer has run
	s.keys = "counter-" + s.keys           // under which Redis has no sale
	s.set("REDIS_KEY_PREFIX="+string(s.keys), "ROCKETMQ_TOPIC="+topic, "ROCKETMQ_CONSUMER_GROUP="+group)
	blocks := s.codeBlocks("adopt/plain-counter.md")
	source, err := os.ReadFile("plain_counter_slow_test.go")
	s.must(err)
	if s.wantSaid(string(source), blocks["go"]...); len(blocks["go"]) != 2 {
		t.Errorf("the page has %d blocks of Go", len(blocks["go"]))
	}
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
	_, err = buyBefore(ctx, counter, func(_ string, body []byte) error {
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

	catalog, err := client.NewCatalog(client.Sale{ActivityID: "10002", SKUID: "88001", Version: 1, Buckets: 1, Secret: []byte("a secret of this sale")})
	s.must(err)
	s.must(catalog.SetKeyPrefix(string(s.keys)))
	gateway, err := client.NewGateway(s.redis, catalog, client.Options{KeyPrefix: string(s.keys), Budget: stacktest.Patience, SoldOutTTL: -1})
	s.must(err)
	defer gateway.Close()
	var unsent []byte
	for user, send := range map[string]sender{
		"ann": func(_ string, body []byte) error {
			return errors.Join(consume(ctx, s.db, body), consume(ctx, s.db, body)) // delivered twice
		},
		"bob": func(key string, body []byte) error { unsent = body; return lost(key, body) },
	} {
		if state, err := buy(ctx, gateway, send, user, "q-"+user); err != nil || state != "QUEUED" {
			t.Fatalf("%s hears %q, %v", user, state, err)
		}
	}
	m, err := client.ParseMessage(unsent)
	s.must(err)
	bob := reservation.Reservation{ID: m.ReservationID, ActivityID: m.ActivityID, SKUID: m.SKUID, Version: m.ActivityVersion}
	s.daemon(func() {
		s.becomes(reservation.StatusEnqueued, bob) // the daemon has sent what the gateway did not
		s.must(consume(ctx, s.db, unsent))
		stacktest.Eventually(s.t, func() error {
			if n := s.redis.ZCard(ctx, s.keys.Index(bob.Scope(), reservation.ReservationExpiry)).Val(); n > 0 {
				return fmt.Errorf("%d reservations are undecided", n)
			}
			return nil
		})
	})
	if n := s.number(s.db, `SELECT count(*) FROM orders WHERE activity_id = '10002'`); n != 2 {
		t.Errorf("two buyers have %d orders", n)
	}
	s.wantSaid(typed(blocks["sh"][3]), "consistent: 1 scope")
}
