// Command gateway is a whole flash sale gateway: POST /buy with user, request_id and, if
// that may have been sent before, retry=1. It runs on what `make up` started: see the README.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"log"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/apache/rocketmq-client-go/v2"
	"github.com/apache/rocketmq-client-go/v2/primitive"
	"github.com/apache/rocketmq-client-go/v2/producer"
	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/client"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	activity, buckets, listen := flag.String("activity", "10001", "activity"), flag.Int64("buckets", 1, "as given to scope create"), flag.String("listen", "127.0.0.1:8643", "address")
	flag.Parse()
	rdb := must(client.Connect(context.Background(), &redis.UniversalOptions{Addrs: strings.Split(os.Getenv("RECONCILER_REDIS_ADDRS"), ",")}))
	catalog := must(client.NewCatalog(client.Sale{ActivityID: *activity, SKUID: "88001", Version: 1, Buckets: *buckets, Secret: []byte("change me")}))
	gateway := must(client.NewGateway(rdb, catalog, client.Options{QueueWait: 5 * time.Second})) // longer than the stock takes to sell out
	servers := primitive.NewPassthroughResolver(strings.Split(os.Getenv("RECONCILER_ROCKETMQ_NAME_SERVERS"), ","))
	mq := must(rocketmq.NewProducer(producer.WithNsResolver(servers), producer.WithRetry(0))) // a retry would be a second message
	must(0, mq.Start())
	http.HandleFunc("POST /buy", func(w http.ResponseWriter, r *http.Request) {
		request := client.Request{ActivityID: *activity, SKUID: "88001", UserID: r.FormValue("user"), RequestID: r.FormValue("request_id"), Retry: r.FormValue("retry") != ""}
		result, err := gateway.Reserve(r.Context(), request)
		if err != nil {
			log.Print(err)
			_ = json.NewEncoder(w).Encode(client.ResponseTo(err, request.RequestID))
			return
		}
		if key, body, err := result.Message(); err == nil && result.Unsent() {
			message := primitive.NewMessage(os.Getenv("RECONCILER_ROCKETMQ_TOPIC"), body).WithKeys([]string{key}).WithTag(os.Getenv("RECONCILER_ROCKETMQ_TAG"))
			if sent, err := mq.SendSync(context.WithoutCancel(r.Context()), message); err == nil && sent.Status == primitive.SendOK { // even if the user has gone
				_ = gateway.MarkEnqueued(r.Context(), result.Reservation, client.Position(sent.MessageQueue.BrokerName, sent.MessageQueue.QueueId, sent.QueueOffset, sent.OffsetMsgID))
			} else { // the daemon sends every reservation that is not marked ENQUEUED
				_ = gateway.MarkSendUnknown(r.Context(), result.Reservation, "send_failed")
			}
		}
		_ = json.NewEncoder(w).Encode(map[string]any{"code": result.State(), "final": !result.Local, "reservation_id": result.ReservationID})
	})
	log.Print("listening on ", *listen)
	log.Fatal((&http.Server{Addr: *listen, ReadHeaderTimeout: 10 * time.Second}).ListenAndServe())
}
