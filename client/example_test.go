package client_test

import (
	"context"
	"encoding/json"
	"errors"
	"log"
	"net/http"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/client"
)

// producer is whatever sends your messages.
type producer interface {
	// Send returns the message's position if the broker answered SendOK.
	// After an error, notStored reports whether the message certainly was not stored.
	Send(ctx context.Context, keys string, body []byte) (position string, notStored bool, err error)
}

// A gateway's handler: reserve, send the message, and record the outcome of the send.
func ExampleGateway() { //nolint:testableexamples // a server; examples/gateway is run by its test
	rdb, err := client.Connect(context.Background(), &redis.UniversalOptions{Addrs: []string{"redis.example.com:6379"}, ReadTimeout: time.Second})
	if err != nil {
		panic(err)
	}
	defer rdb.Close()
	catalog, err := client.NewRedisCatalog(rdb, client.Activity{ID: "10001", Key: []byte("from a vault")})
	if err != nil {
		panic(err)
	}
	orders, err := pgxpool.New(context.Background(), "postgres://my_gateway@db.example.com/shop")
	if err != nil {
		panic(err)
	}
	defer orders.Close()
	// Set QueueWait if the stock may take over a second to sell out: from about 5,000 units on one Redis node.
	gateway, err := client.NewGateway(rdb, catalog, client.Options{Orders: orders, QueueWait: 5 * time.Second})
	if err != nil {
		panic(err)
	}
	defer gateway.Close()
	prometheus.MustRegister(gateway)

	var send producer // yours
	http.HandleFunc("POST /buy", func(w http.ResponseWriter, r *http.Request) {
		// FirstAttempt stays false, because an HTTP client may repeat any request silently.
		request := client.Request{ActivityID: "10001", SKUID: "88001", UserID: r.Header.Get("X-User"), RequestID: r.FormValue("request_id")}
		result, err := gateway.Reserve(r.Context(), request)
		if err != nil {
			w.WriteHeader(http.StatusServiceUnavailable)
			reply(w, client.ResponseTo(err, request.RequestID))
			return
		}
		if result.Unsent() {
			deliver(r.Context(), gateway, send, result)
		}
		reply(w, map[string]any{"code": result.State(), "final": !result.Local}) // QUEUED, SOLD_OUT, …
	})
}

func reply(w http.ResponseWriter, body any) {
	if err := json.NewEncoder(w).Encode(body); err != nil {
		log.Print(err)
	}
}

// deliver never fails the request, because the daemon sends any message that was not sent or marked.
// It ignores the request's cancellation: the reservation exists even if the user has left.
func deliver(ctx context.Context, gateway *client.Gateway, send producer, result client.Result) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 3*time.Second)
	defer cancel()
	key, body, err := result.Message()
	if err != nil {
		return
	}
	switch position, notStored, err := send.Send(ctx, key, body); {
	case err == nil:
		_ = gateway.MarkEnqueued(ctx, result.Reservation, position)
	case notStored: // stays RESERVED, in send_pending
	default:
		_ = gateway.MarkSendUnknown(ctx, result.Reservation, "send_timeout")
	}
}

var errNoStock = errors.New("no stock")

// An order consumer's handler for one message. Returning true acknowledges the message.
func ExampleConsumer() { //nolint:testableexamples // a handler of messages; orders_test.go runs these calls
	var (
		db       *pgxpool.Pool    // a member of role seckill_consumer
		consumer *client.Consumer // of client.NewConsumer
	)
	handle := func(ctx context.Context, body []byte) bool {
		m, err := client.ParseMessage(body)
		if err != nil {
			return false // it ends as a dead letter, which an operator sees
		}
		orderID := "o-" + m.ReservationID
		var claim client.Claim
		err = pgx.BeginFunc(ctx, db, func(tx pgx.Tx) (err error) {
			if claim, err = consumer.Claim(ctx, tx, m, orderID); err != nil || !claim.Won {
				return err // nothing was written: committing is harmless
			}
			return createOrder(ctx, tx, m, orderID)
		})
		if errors.Is(err, errNoStock) { // the order was rolled back: reject the reservation permanently
			claim, err = consumer.Reject(ctx, db, m, "out_of_stock")
		}
		switch {
		case err != nil:
			return false // delivered again
		case claim.Excluded():
			return consumer.MarkRejected(ctx, m, string(claim.Outcome)) == nil
		default:
			return consumer.MarkOrderCreated(ctx, m, claim.OrderID) == nil
		}
	}
	_ = handle
}

// createOrder inserts the order, and deducts a unit if one is left.
func createOrder(ctx context.Context, tx pgx.Tx, m client.Message, orderID string) error {
	if err := insert(ctx, tx, m, orderID); err != nil {
		return err
	}
	tag, err := tx.Exec(ctx, `UPDATE shop.stock SET sold = sold + 1 WHERE activity_id = $1 AND sku_id = $2 AND activity_version = $3 AND sold < total`,
		m.ActivityID, m.SKUID, m.ActivityVersion)
	if err != nil || tag.RowsAffected() > 0 {
		return err
	}

	// A missing row is another error, so that the message is retried until the shop adds the row.
	err = tx.QueryRow(ctx, `SELECT FROM shop.stock WHERE activity_id = $1 AND sku_id = $2 AND activity_version = $3 AND sold >= total`,
		m.ActivityID, m.SKUID, m.ActivityVersion).Scan()
	if err == nil {
		return errNoStock
	}

	return err
}
