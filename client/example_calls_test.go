//nolint:testableexamples // most need servers; the package's tests run the same calls
package client_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/client"
)

// One address is enough, for a single server or a cluster.
func ExampleConnect() {
	rdb, err := client.Connect(context.Background(), &redis.UniversalOptions{
		Addrs:    []string{"redis.example.com:6379"},
		Username: "seckill-gateway",
		Password: os.Getenv("REDIS_PASSWORD"),
	})
	if err != nil {
		log.Fatal(err)
	}
	defer rdb.Close()
}

// With several versions of an activity, Use or Follow chooses the one on sale.
func ExampleNewCatalog() {
	catalog, err := client.NewCatalog(
		client.Sale{ActivityID: "10001", SKUID: "88001", Version: 7, Secret: []byte("one secret")},
		client.Sale{ActivityID: "10001", SKUID: "88001", Version: 8, Buckets: 4, Secret: []byte("another")},
	)
	if err != nil {
		log.Fatal(err)
	}
	catalog.Use("10001", 8)
	sale, err := catalog.Sale("10001", "88001")
	fmt.Println(sale.Version, sale.Buckets, err)
	// Output: 8 4 <nil>
}

// A large sale takes longer to sell out than the default wait of one second.
func ExampleNewGateway() {
	var (
		rdb     redis.UniversalClient // from client.Connect
		catalog *client.Catalog       // from client.NewCatalog
		orders  client.Querier        // a pool of connections to PostgreSQL's primary
	)
	gateway, err := client.NewGateway(rdb, catalog, client.Options{Orders: orders, QueueWait: 5 * time.Second})
	if err != nil {
		log.Fatal(err)
	}
	defer gateway.Close()
}

// After SYSTEM_BUSY, repeat the request with the same id.
func ExampleGateway_Reserve() {
	var gateway *client.Gateway // from client.NewGateway
	ctx := context.Background()
	request := client.Request{ActivityID: "10001", SKUID: "88001", UserID: "alice", RequestID: "q-1"}
	result, err := gateway.Reserve(ctx, request)
	if err != nil && client.ResponseTo(err, request.RequestID).Retryable {
		time.Sleep(500 * time.Millisecond)
		result, err = gateway.Reserve(ctx, request)
	}
	switch {
	case err != nil:
		fmt.Println(client.ResponseTo(err, request.RequestID).Code)
	case result.Unsent():
		fmt.Println("QUEUED: send the order message now") // see MarkEnqueued
	default:
		fmt.Println(result.State())
	}
}

var mq producer // yours

// Send the order message once, and record the outcome. After any failure the daemon completes the purchase.
func ExampleGateway_MarkEnqueued() {
	var (
		gateway *client.Gateway // from client.NewGateway
		result  client.Result   // from Reserve, with Unsent true
	)
	ctx := context.Background()
	key, body, err := result.Message()
	if err != nil {
		log.Fatal(err)
	}
	position, _, err := mq.Send(ctx, key, body)
	if err == nil {
		err = gateway.MarkEnqueued(ctx, result.Reservation, position)
	} else {
		err = gateway.MarkSendUnknown(ctx, result.Reservation, "send_failed")
	}
	if err != nil {
		log.Print(err)
	}
}

// A buyer who was told QUEUED polls for the order.
func ExampleGateway_Lookup() {
	var gateway *client.Gateway // from client.NewGateway
	query := client.Query{ActivityID: "10001", SKUID: "88001", UserID: "alice", RequestID: "q-1"}
	switch found, err := gateway.Lookup(context.Background(), query); {
	case errors.Is(err, client.ErrNotFound):
		fmt.Println("no such request")
	case err != nil:
		fmt.Println(client.ResponseTo(err, query.RequestID).Code)
	default:
		fmt.Println(found.State, found.OrderID)
	}
}

func ExampleResponseTo() {
	fmt.Printf("%+v\n", client.ResponseTo(&client.BusyError{Kind: client.KindOverloaded}, "q-1"))
	// Output: {Code:SYSTEM_BUSY Retryable:true RequestID:q-1}
}
