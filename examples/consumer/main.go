// Command consumer turns order messages into orders of the reference shop.
// It runs on what `make up` started: see the README.
package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"github.com/apache/rocketmq-client-go/v2"
	"github.com/apache/rocketmq-client-go/v2/consumer"
	"github.com/apache/rocketmq-client-go/v2/primitive"
	"github.com/apache/rocketmq-client-go/v2/rlog"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/client"
	"github.com/seckill/reconciler/reservation"
)

const (
	uniqueViolation = "23505"
	messageTimeout  = 30 * time.Second // frees a handler whose connection fell silent in a failover
)

var errOutOfStock = errors.New("out of stock")

type shop struct {
	db       *pgxpool.Pool
	contract *client.Consumer
}

func main() {
	rlog.SetLogLevel("error")
	redisOptions := &redis.UniversalOptions{Addrs: strings.Split(os.Getenv("RECONCILER_REDIS_ADDRS"), ",")}
	s := shop{
		db:       must(pgxpool.New(context.Background(), os.Getenv("SHOP_POSTGRES_URL"))),
		contract: must(client.OpenConsumer(redisOptions, client.ConsumerOptions{KeyPrefix: os.Getenv("RECONCILER_REDIS_KEY_PREFIX")})),
	}
	mq := must(rocketmq.NewPushConsumer(
		consumer.WithNameServer(strings.Split(os.Getenv("RECONCILER_ROCKETMQ_NAME_SERVERS"), ",")),
		consumer.WithGroupName(os.Getenv("RECONCILER_ROCKETMQ_CONSUMER_GROUP")),
		consumer.WithConsumeFromWhere(consumer.ConsumeFromFirstOffset), // a new group must not skip what is sold already
	))
	tag := consumer.MessageSelector{Type: consumer.TAG, Expression: cmp.Or(os.Getenv("RECONCILER_ROCKETMQ_TAG"), "*")}
	must(0, mq.Subscribe(os.Getenv("RECONCILER_ROCKETMQ_TOPIC"), tag, s.consume))
	must(0, mq.Start())
	log.Print("waiting for order messages")
	select {} // it may be killed at any moment
}

func (s shop) consume(ctx context.Context, deliveries ...*primitive.MessageExt) (consumer.ConsumeResult, error) {
	for _, d := range deliveries {
		if err := s.handle(ctx, d.Body); err != nil {
			log.Printf("%s is delivered again: %v", d.GetKeys(), err)
			return consumer.ConsumeRetryLater, nil
		}
	}
	return consumer.ConsumeSuccess, nil
}

// handle lets PostgreSQL decide, and then tells Redis. It is safe to repeat.
func (s shop) handle(ctx context.Context, body []byte) error {
	ctx, cancel := context.WithTimeout(ctx, messageTimeout)
	defer cancel()
	m, err := client.ParseMessage(body)
	if err != nil {
		return err
	}
	claim, err := s.order(ctx, m)
	if violation, ok := errors.AsType[*pgconn.PgError](err); ok && violation.Code == uniqueViolation {
		claim, err = s.resolveConflict(ctx, m, violation)
	} else if errors.Is(err, errOutOfStock) {
		claim, err = s.contract.Reject(ctx, s.db, m, "out_of_stock")
	} else if errors.Is(client.ClaimError(err), client.ErrSaleIsFull) { // from the commit
		claim, err = s.contract.Reject(ctx, s.db, m, client.ReasonSaleIsFull)
	}
	if err != nil {
		return err
	}
	log.Printf("reservation %s: %s %s", m.ReservationID, claim.Outcome, claim.OrderID)
	if claim.Excluded() {
		err = s.contract.MarkRejected(ctx, m, "no_order")
	} else {
		err = s.contract.MarkOrderCreated(ctx, m, claim.OrderID)
	}
	if err != nil { // acknowledge anyway: PostgreSQL has decided
		log.Printf("cannot mark reservation %s; the daemon catches up: %v", m.ReservationID, err)
	}
	return nil
}

// order commits claim, order and stock together, or none of them.
func (s shop) order(ctx context.Context, m client.Message) (claim client.Claim, err error) {
	err = pgx.BeginFunc(ctx, s.db, func(tx pgx.Tx) error {
		if claim, err = s.contract.Claim(ctx, tx, m, rand.Text()); err != nil || !claim.Won {
			return err
		}
		if _, err := tx.Exec(ctx, `
			INSERT INTO shop.orders (order_id, reservation_id, request_id, activity_id, sku_id, activity_version, bucket_id, user_id)
			VALUES ($1, $2, $3, $4, $5, $6, $7, $8)`,
			claim.OrderID, m.ReservationID, m.RequestID, m.ActivityID, m.SKUID, m.ActivityVersion, m.BucketID, m.UserID); err != nil {
			return err
		}
		deducted, err := tx.Exec(ctx, `
			UPDATE shop.stock SET sold = sold + 1
			WHERE activity_id = $1 AND sku_id = $2 AND activity_version = $3 AND sold < total`,
			m.ActivityID, m.SKUID, m.ActivityVersion)
		if err == nil && deducted.RowsAffected() == 0 {
			return whyNotDeducted(ctx, tx, m)
		}
		return err
	})
	return claim, err
}

// whyNotDeducted tells zero stock from a missing row, which the shop can still add. A refusal would be permanent.
func whyNotDeducted(ctx context.Context, tx pgx.Tx, m client.Message) error {
	var soldOut bool
	err := tx.QueryRow(ctx, `
		SELECT EXISTS (SELECT FROM shop.stock WHERE activity_id = $1 AND sku_id = $2 AND activity_version = $3 AND sold >= total)`,
		m.ActivityID, m.SKUID, m.ActivityVersion).Scan(&soldOut)

	switch {
	case err != nil:
		return err
	case soldOut:
		return errOutOfStock
	default:
		return fmt.Errorf("SKU %s has no stock row, or was just restocked", m.SKUID)
	}
}

// resolveConflict decides from the orders what a unique violation means. The index name in the error cannot tell: a
// duplicate violates several indexes, and a partitioned table reports the partition's.
func (s shop) resolveConflict(ctx context.Context, m client.Message, violation *pgconn.PgError) (client.Claim, error) {
	existing := client.Claim{Outcome: reservation.OutcomeOrder}
	err := s.db.QueryRow(ctx, `SELECT order_id FROM shop.orders WHERE reservation_id = $1`, m.ReservationID).Scan(&existing.OrderID)
	if !errors.Is(err, pgx.ErrNoRows) {
		return existing, err
	}

	var buyerHasOrder bool
	err = s.db.QueryRow(ctx, `
		SELECT EXISTS (SELECT FROM shop.orders WHERE activity_id = $1 AND sku_id = $2 AND user_id = $3 AND status <> 'CANCELLED')`,
		m.ActivityID, m.SKUID, m.UserID).Scan(&buyerHasOrder)

	switch {
	case err != nil:
		return client.Claim{}, err
	case buyerHasOrder:
		return s.contract.Reject(ctx, s.db, m, "user_has_order")
	default: // not the buyer's fault: a stale id sequence, for example
		return client.Claim{}, violation
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
