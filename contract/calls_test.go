package contract

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/client"
	"github.com/seckill/reconciler/internal/dev/devstack"
	"github.com/seckill/reconciler/internal/dev/devstack/saletest"
	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

// The sale is in the year 2100, since Redis expires its keys by the real clock.
const (
	starts    int64 = 4102444800000
	during          = starts + 60_000
	ends            = starts + 3_600_000
	retention       = ends + 7*24*3_600_000
)

var scripts = []any{
	object{
		"script": "lua/reserve.lua", "callers": []string{"gateway"},
		"keys":  strings.Fields("meta stock req:<shard> user:<user_id> resv:<reservation_id> send_pending reservation_expiry soldout"),
		"argv":  strings.Fields("request_id reservation_id activity_id sku_id user_id activity_version reservation_ttl_ms schema_version bucket_id message_id now_ms times"),
		"reply": strings.Fields("code reservation_id remaining status replay reserved_at_ms expires_at_ms"),
		"note": "The last argument is optional: the word times. The last two values come only with it, for code 0 with replay 0. " +
			"Names and values of up to 8 extra fields may follow it.",
	},
	object{
		"script": "lua/transition.lua", "callers": []string{"gateway", "consumer"},
		"keys":  strings.Fields("resv:<reservation_id> send_pending reservation_expiry"),
		"argv":  strings.Fields("reservation_id target now_ms next_retry_at_ms message_id order_id error_code mq_position"),
		"reply": strings.Fields("code status_before target"),
		"note":  "The last argument is optional.",
	},
}

// call is a plain command or a script.
type call struct {
	About   string   `json:"about"`
	Command []any    `json:"command,omitempty"`
	Script  string   `json:"script,omitempty"`
	Keys    []string `json:"keys,omitempty"`
	Argv    []any    `json:"argv,omitempty"`
	Reply   any      `json:"reply"`
}

// vectors.json and the .lua files must be enough to replay the sale, as a client in another language would.
func TestCallsPlayWithoutPackageLua(t *testing.T) {
	var vectors struct {
		Calls []call `json:"calls"`
	}
	decoder := json.NewDecoder(strings.NewReader(read(t, file)))
	decoder.UseNumber()
	if err := decoder.Decode(&vectors); err != nil || len(vectors.Calls) == 0 {
		t.Fatalf("%d calls, %v", len(vectors.Calls), err)
	}
	rdb := emptyRedis(t)
	for _, c := range vectors.Calls {
		var got *redis.Cmd
		if c.Script == "" {
			got = rdb.Do(t.Context(), c.Command...)
		} else {
			got = rdb.Eval(t.Context(), read(t, "../"+c.Script), c.Keys, c.Argv...)
		}
		if fmt.Sprint(got.Val()) != fmt.Sprint(c.Reply) {
			t.Errorf("%s: %v, %v; want %v", c.About, got.Val(), got.Err(), c.Reply)
		}
	}
}

// recordSale records a sale that produces every reply code of both scripts.
func recordSale(t *testing.T) []any {
	t.Helper()
	s := sampleScopes[0]
	r := &recorder{t: t, scope: s, redis: emptyRedis(t)}
	r.redis.AddHook(stacktest.AroundPipelines(r.around))
	r.runner = saletest.Scripts(t, r.redis)
	alice, bob := idOf("alice", "q-1"), idOf("bob", "q-3")

	r.reserve("no such sale", "alice", "q-1", during)
	r.command("open a sale of one bucket; its secret is: "+secret, "HSET", reservation.DefaultKeyspace.Meta(s), "activity_id", activity, "sku_id", sku, "bucket_id", 0,
		"version", s.Version, "state", "ACTIVE", "starts_at_ms", starts, "ends_at_ms", ends, "retention_until_ms", retention, "schema_version", 1)
	r.command("with three units", "HSET", reservation.DefaultKeyspace.Stock(s), "initial", 3, "available", 3, "reserved", 0, "released_total", 0)
	r.reserve("too early", "alice", "q-early", starts-1)
	r.reserve("too late", "alice", "q-late", ends)
	r.reserve("accepted", "alice", "q-1", during)
	r.command("its stored result", "HGET", reservation.DefaultKeyspace.Request(s, "q-1"), "q-1")
	r.reserve("repeated", "alice", "q-1", during)
	r.command("what to read after a replay", "HMGET", reservation.DefaultKeyspace.Reservation(s, alice), "status", "reserved_at_ms")
	r.reserve("the same user again", "alice", "q-2", during)
	r.reserve("another user's request id", "bob", "q-1", during)
	r.reserve("an id outside ASCII", "müller", "q-3", during)
	r.reserve("an id that is too long", "bob", longestID+"x", during)
	r.reserve("a second buyer", "bob", "q-3", during)
	r.script("without the last argument", "reserve", func(b *lua.Batch) { b.Reserve(s, arguments("carol", "q-4", during)) })
	r.reserve("sold out", "dave", "q-5", during)
	r.command("lose a stored result", "HDEL", reservation.DefaultKeyspace.Request(s, "q-3"), "q-3")
	r.reserve("repeated after its result was lost", "bob", "q-3", during)

	const position = "broker-a,3,1207,7F00000100002A9F00000000000A4F10"
	r.mark("sent", alice, lua.TransitionArgs{Target: reservation.StatusEnqueued, Position: position})
	r.mark("ordered", alice, lua.TransitionArgs{Target: reservation.StatusOrderCreated, OrderID: "o-1"})
	r.mark("delivered twice", alice, lua.TransitionArgs{Target: reservation.StatusOrderCreated, OrderID: "o-1"})
	r.mark("the send timed out", bob, lua.TransitionArgs{Target: reservation.StatusSendUnknown, NextRetryMS: during + 1000, ErrorCode: "send_failed"})
	r.mark("rejected before it is marked as sent", bob, lua.TransitionArgs{Target: reservation.StatusRejected, ErrorCode: "out_of_stock"})
	r.mark("another message id", bob, lua.TransitionArgs{Target: reservation.StatusEnqueued, MessageID: reservation.MessageID(alice)})
	r.mark("the consumer marks it as sent", bob, lua.TransitionArgs{Target: reservation.StatusEnqueued})
	r.mark("rejected", bob, lua.TransitionArgs{Target: reservation.StatusRejected, ErrorCode: "out_of_stock"})
	r.mark("no such reservation", idOf("dave", "q-5"), lua.TransitionArgs{Target: reservation.StatusEnqueued})

	r.script("the daemon, and nobody else, returns the unit of a cancelled order", "return", func(b *lua.Batch) {
		b.Return(s, lua.ReturnArgs{ReservationID: alice, RequestID: "q-1", UserID: "alice", UpdatedAtMS: during})
	})
	r.reserve("repeated after its order was cancelled", "alice", "q-1", during)

	r.reserveWith("an extra field with a name of the contract", "grace", "q-10", map[string]string{"status": "ORDER_CREATED"})
	r.reserveWith("with extra fields", "grace", "q-10", map[string]string{"address_id": "17", "note": "北门"})
	r.reserveWith("repeated with other values", "grace", "q-10", map[string]string{"address_id": "18"})
	r.command("the first attempt's values stay", "HMGET", reservation.DefaultKeyspace.Reservation(s, idOf("grace", "q-10")), "address_id", "note")

	r.command("occupy a reservation id", "HSET", reservation.DefaultKeyspace.Reservation(s, idOf("erin", "q-6")), "user_id", "frank")
	r.reserve("another user's reservation id", "erin", "q-6", during)
	r.command("damage the stock", "HSET", reservation.DefaultKeyspace.Stock(s), "available", 9)
	r.reserve("the stock does not add up", "erin", "q-7", during)
	r.command("pause", "HSET", reservation.DefaultKeyspace.Meta(s), "state", "PAUSED")
	r.reserve("paused", "erin", "q-8", during)
	r.command("damage the version", "HSET", reservation.DefaultKeyspace.Meta(s), "version", s.Version+1)
	r.reserve("another version", "erin", "q-9", during)
	r.reserve("a user id with all its punctuation passes the check of arguments", "id:/a.b+c@d=", "q-11", during)
	r.reserve("a request id may not have that punctuation", "erin", "q.12", during)

	r.scope.SKUID = "SW10002.1"
	r.reserve("a SKU with a dot passes the check of arguments; this one has no sale", "erin", "q-13", during)

	return r.calls
}

// recorder records the commands that package lua sends to Redis, and their replies.
type recorder struct {
	t      *testing.T
	scope  reservation.Scope
	redis  redis.UniversalClient
	runner *lua.Runner
	last   redis.Cmder
	calls  []any
}

func (r *recorder) around(_ context.Context, commands []redis.Cmder, send func() error) error {
	err := send()
	r.last = commands[len(commands)-1]
	return err
}

func arguments(user, request string, now int64) lua.ReserveArgs {
	id := idOf(user, request)
	return lua.ReserveArgs{
		RequestID: request, UserID: user, ReservationID: id, MessageID: reservation.MessageID(id), TTLMS: 900_000, SchemaVersion: 1, NowMS: now,
	}
}

func (r *recorder) reserve(about, user, request string, now int64) {
	r.script(about, "reserve", func(b *lua.Batch) { b.ReserveTimed(r.scope, arguments(user, request, now)) })
}

func (r *recorder) reserveWith(about, user, request string, extra map[string]string) {
	args := arguments(user, request, during)
	args.Extra = reservation.NewOwnFields(extra)
	r.script(about, "reserve", func(b *lua.Batch) { b.ReserveTimed(r.scope, args) })
}

func (r *recorder) mark(about, id string, args lua.TransitionArgs) {
	args.ReservationID, args.NowMS = id, during
	if args.MessageID == "" {
		args.MessageID = reservation.MessageID(id)
	}
	r.script(about, "transition", func(b *lua.Batch) { b.Transition(r.scope, args) })
}

func (r *recorder) script(about, name string, add func(*lua.Batch)) {
	r.last = nil
	batch := r.runner.Batch()
	add(batch)
	err := batch.Run(r.t.Context())
	sent, ok := r.last.(interface{ Val() any })
	if err != nil || !ok || r.last.Err() != nil {
		r.t.Fatalf("%s: %v, %v", about, r.last, err)
	}
	words := asText(r.last.Args()) // EVALSHA, the script's hash, the number of keys, the keys, the arguments
	keys, _ := strconv.Atoi(fmt.Sprint(words[2]))
	c := call{About: about, Script: "lua/" + name + ".lua", Argv: words[3+keys:], Reply: sent.Val()}
	for _, key := range words[3 : 3+keys] {
		c.Keys = append(c.Keys, fmt.Sprint(key))
	}
	r.calls = append(r.calls, c)
}

func (r *recorder) command(about string, words ...any) {
	reply, err := r.redis.Do(r.t.Context(), words...).Result()
	if err != nil {
		r.t.Fatalf("%s: %v", about, err)
	}
	r.calls = append(r.calls, call{About: about, Command: asText(words), Reply: reply})
}

func asText(words []any) (texts []any) {
	for _, word := range words {
		texts = append(texts, fmt.Sprint(word))
	}
	return texts
}

// emptyRedis starts a server, since the vectors' keys are the same in every run.
func emptyRedis(t *testing.T) redis.UniversalClient {
	t.Helper()
	addr := stacktest.Own(t, devstack.Options{Redis: true}).Redis().Addr()
	rdb := redis.NewUniversalClient(client.RedisOptions(&redis.UniversalOptions{Addrs: []string{addr}, ReadTimeout: stacktest.Patience}))
	t.Cleanup(func() { _ = rdb.Close() })
	return rdb
}

func read(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
