// Command gateway is a complete flash sale gateway. It runs on what `make up` started: see the README.
// Lookups need SHOP_POSTGRES_URL.
//
// POST /buy reserves a unit, and POST /result says what became of it. Both take user, request_id and optionally sku.
// The optional retry=0 says that a request was never sent before. It is unsafe behind an HTTP client or proxy that repeats requests.
package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"log"
	"math/rand/v2"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/apache/rocketmq-client-go/v2"
	"github.com/apache/rocketmq-client-go/v2/primitive"
	"github.com/apache/rocketmq-client-go/v2/producer"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/client"
	"github.com/seckill/reconciler/reservation"
)

const defaultSKU = "88001"

var instanceID = fmt.Sprintf("%08X", rand.Uint32()) //nolint:gosec // It is no secret.

var (
	activity = flag.String("activity", "10001", "activity")
	buckets  = flag.Int64("buckets", 0, "sell only version 1 of SKU "+defaultSKU+", with this many buckets, as an imported sale needs")
	listen   = flag.String("listen", "127.0.0.1:8643", "address")
)

type shop struct {
	gateway *client.Gateway
	mq      rocketmq.Producer
}

func main() {
	flag.Parse()
	ctx := context.Background()
	rdb := must(client.Connect(ctx, &redis.UniversalOptions{Addrs: strings.Split(os.Getenv("RECONCILER_REDIS_ADDRS"), ",")}))
	options := client.Options{
		KeyPrefix: os.Getenv("RECONCILER_REDIS_KEY_PREFIX"),
		QueueWait: 5 * time.Second,                                        // longer than the stock takes to sell out
		Orders:    must(pgxpool.New(ctx, os.Getenv("SHOP_POSTGRES_URL"))), // lookups take what they say about an order from there
	}
	servers := primitive.NewPassthroughResolver(strings.Split(os.Getenv("RECONCILER_ROCKETMQ_NAME_SERVERS"), ","))
	s := shop{
		gateway: must(client.NewGateway(rdb, newCatalog(ctx, rdb, options.KeyPrefix), options)),
		mq:      must(rocketmq.NewProducer(producer.WithNsResolver(servers), producer.WithRetry(0))), // a retry would be a second message
	}
	must(0, s.mq.Start())
	http.HandleFunc("POST /buy", s.buy)
	http.HandleFunc("POST /result", s.result) // a POST keeps the user out of access logs
	log.Print("listening on ", *listen)
	log.Fatal((&http.Server{Addr: *listen, ReadHeaderTimeout: 10 * time.Second}).ListenAndServe())
}

// newCatalog reads the activity's SKUs, versions and buckets from Redis, unless a sale must be listed.
func newCatalog(ctx context.Context, rdb redis.UniversalClient, keyPrefix string) client.ScopeSource {
	key := []byte(cmp.Or(os.Getenv("SHOP_SALE_SECRET"), "change me"))
	if *buckets == 0 && !lacksBucketCount(ctx, rdb, reservation.Keyspace(keyPrefix)) {
		catalog := must(client.NewRedisCatalog(rdb, client.Activity{ID: *activity, Key: key}))
		must(0, catalog.SetKeyPrefix(keyPrefix))
		return catalog
	}
	listed := must(client.NewCatalog(client.Sale{ActivityID: *activity, SKUID: defaultSKU, Version: 1, Buckets: *buckets, Secret: key}))
	must(0, listed.SetKeyPrefix(keyPrefix))
	go listed.Follow(ctx, rdb, 10*time.Second, func(err error) { log.Print(err) })
	return listed
}

// lacksBucketCount reports whether the default sale is on sale in one bucket without saying so, as an imported one is.
// After an error it reports false: buyers then hear SYSTEM_BUSY, and the log says why.
func lacksBucketCount(ctx context.Context, rdb redis.UniversalClient, keys reservation.Keyspace) bool {
	meta := func(bucket int64) string {
		return keys.Meta(reservation.Scope{ActivityID: *activity, SKUID: defaultSKU, Version: 1, Bucket: bucket})
	}
	first, err := rdb.HMGet(ctx, meta(0), "state", "buckets", "next_version").Result()
	if err != nil || first[0] == nil || first[1] != nil || first[2] != nil {
		return false
	}
	second, err := rdb.Exists(ctx, meta(1)).Result()
	return err == nil && second == 0
}

// buy may die between any two steps: the daemon does the rest. A real shop takes the user from the session.
func (s shop) buy(w http.ResponseWriter, r *http.Request) {
	request := client.Request{
		ActivityID: *activity, SKUID: cmp.Or(r.FormValue("sku"), defaultSKU),
		UserID: r.FormValue("user"), RequestID: r.FormValue("request_id"), FirstAttempt: r.FormValue("retry") == "0",
	}
	result, err := s.gateway.Reserve(r.Context(), request)
	if err != nil {
		answerError(w, err, request.RequestID)
		return
	}
	if result.Unsent() {
		s.send(context.WithoutCancel(r.Context()), result) // even if the buyer has left
	}
	answer(w, map[string]any{"code": result.State(), "final": !result.Local, "reservation_id": result.ReservationID})
}

// send ignores a failed mark, because the daemon sends every reservation that is not marked ENQUEUED.
func (s shop) send(ctx context.Context, result client.Result) {
	key, body, err := result.Message()
	if err != nil {
		log.Print(err)
		return
	}
	message := primitive.NewMessage(os.Getenv("RECONCILER_ROCKETMQ_TOPIC"), body).WithKeys([]string{key}).WithTag(os.Getenv("RECONCILER_ROCKETMQ_TAG"))

	// The client's own ids repeat across containers with the same address and process id. It leaves these digits at zero.
	id := primitive.CreateUniqID()
	message.WithProperty(primitive.PropertyUniqueClientMessageIdKeyIndex, id[:12]+instanceID+id[20:])

	sent, err := s.mq.SendSync(ctx, message)
	if err != nil || sent.Status != primitive.SendOK {
		_ = s.gateway.MarkSendUnknown(ctx, result.Reservation, "send_failed")
		return
	}
	position := client.Position(sent.MessageQueue.BrokerName, sent.MessageQueue.QueueId, sent.QueueOffset, sent.OffsetMsgID)
	_ = s.gateway.MarkEnqueued(ctx, result.Reservation, position)
}

// result is polled until its answer is neither QUEUED nor SYSTEM_BUSY.
func (s shop) result(w http.ResponseWriter, r *http.Request) {
	query := client.Query{
		ActivityID: *activity, SKUID: cmp.Or(r.FormValue("sku"), defaultSKU),
		UserID: r.FormValue("user"), RequestID: r.FormValue("request_id"),
	}
	found, err := s.gateway.Lookup(r.Context(), query)
	if err != nil {
		answerError(w, err, query.RequestID)
		return
	}
	answer(w, map[string]any{"code": found.State, "reservation_id": found.ReservationID})
}

func answer(w http.ResponseWriter, body any) {
	if err := json.NewEncoder(w).Encode(body); err != nil {
		log.Print(err)
	}
}

func answerError(w http.ResponseWriter, err error, requestID string) {
	if !errors.Is(err, client.ErrNotFound) {
		log.Print(err)
	}
	answer(w, client.ResponseTo(err, requestID))
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
