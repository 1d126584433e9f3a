package main

import (
	"fmt"
	"time"

	"github.com/seckill/reconciler/internal/dev/devstack/saletest"
	"github.com/seckill/reconciler/reservation"
)

var waysOutOfHalts = []wayOut{
	{kind: "release_storm", cause: "max_release", raisedBy: theDaemon, stage: func(s *troubledShop) {
		s.set("FENCER_MAX_RELEASE_MIN=1")
		s.dueForRelease("ann", "bob")
	}, steps: []step{either(1), skipped, skipped, typed}},
	{kind: "release_storm", cause: "max_release", name: "declined", raisedBy: theDaemon, stage: func(s *troubledShop) {
		s.fill["N"] = "3"
		s.dropMessages(buyers(3))
	}, steps: []step{skipped, skipped, typed}},
	{kind: "release_storm", cause: "max_release", name: "dropped", raisedBy: theDaemon, stage: func(s *troubledShop) {
		s.dropMessages(buyers(3))
	}, steps: []step{byHand((*troubledShop).startConsumer), byHand(func(s *troubledShop) {
		for _, user := range buyers(3) {
			s.awaitOrder(user)
		}
	})}},
	{kind: "dropped_messages", raisedBy: theDaemon, stage: func(s *troubledShop) {
		s.set("FENCER_MAX_RELEASE_MIN=1")
		s.dropFirstDeliveries(buyers(3))
	}, steps: []step{skipped, typed}},
	{kind: "all_rejected", raisedBy: theDaemon, stage: func(s *troubledShop) {
		s.run(exitDone, "sale create $ACTIVITY --sku large --version 1 --total 100 --starts now --ends +1h")
		for _, user := range buyers(100) {
			s.reserve(s.large(), user, reservation.StatusEnqueued, reservation.StatusRejected)
		}
		// Claims cannot be edited, so the last minutes are staged ahead of zoe's order instead of behind it.
		s.sql(`INSERT INTO seckill.reservation_claim (reservation_id, outcome, reason, claimed_at)
			SELECT 'buyer' || n, 'REJECTED', 'bot', now() + n * interval '1 second' FROM generate_series(0, 99) AS n`)
	}, steps: []step{skipped, skipped, skipped, typed}},
	{kind: "rejection_storm", raisedBy: theDaemon, stage: func(s *troubledShop) {
		s.set("FENCER_MAX_RELEASE_MIN=1")
		for _, user := range buyers(5) {
			s.reserve(s.sale, user, reservation.StatusEnqueued, reservation.StatusRejected)
		}
	}, steps: []step{skipped, typed}},
	{kind: "release_storm", cause: "not_refenced", raisedBy: theDaemon, stage: func(s *troubledShop) {
		s.failOverPostgres()
		s.inRedis("hdel", reservation.DefaultKeyspace.Request(s.sale, "ann"), "ann")
	}, steps: []step{typed}},
	{kind: "postgres_changed", raisedBy: theDaemon, stage: func(s *troubledShop) {
		s.failOverPostgres()
		s.run(exitDone, "job pause refence --reason maintenance")
		s.dueForRelease("bob")
	}, steps: []step{typedThen(func(s *troubledShop) { s.run(exitDone, "job resume refence") }), typed}},
	{kind: "postgres_changed", cause: "claims_lost", raisedBy: theDaemon, stage: func(s *troubledShop) {
		s.release("ann")
		s.run(exitDone, "job pause refence --reason maintenance")
		s.sql(`VACUUM FULL seckill.reservation_claim`)
	}, steps: []step{typedThen(func(s *troubledShop) { s.run(exitDone, "job resume refence") }), typed}},
	{kind: "postgres_changed", cause: "other_server", raisedBy: theDaemon, stage: func(s *troubledShop) {
		s.program("run", "--once") // Redis learns which server decides
		s.useNewDatabase()
		s.copySale()
	}, steps: []step{typed, skipped, byHand(func(s *troubledShop) {
		var shown struct{ Name string }
		_, stdout, _ := s.program("postgres", "show", "--output", "json")
		wantJSON(s.t, stdout, &shown)
		s.fill["NAME"] = shown.Name
	})}},
	{kind: "fence_not_ready", raisedBy: theDaemon, stage: func(s *troubledShop) {
		s.sql(`ALTER TABLE shop.orders DISABLE TRIGGER zzz_seckill_order_insert`)
		s.dueForRelease("ann")
	}, steps: []step{
		typed,
		byHand(func(s *troubledShop) { s.sql(`ALTER TABLE shop.orders ENABLE ALWAYS TRIGGER zzz_seckill_order_insert`) }),
		typed,
	}},
	{kind: "control_failed", cause: "no_orders_here", raisedBy: theDaemon, stage: func(s *troubledShop) {
		s.loseOrders("zoe")
		s.sell(buyers(4)...)
		s.loseOrders(buyers(4)...)
		s.dueForRelease("ann")
	}, steps: []step{typed, typedThen(func(s *troubledShop) { s.follow("order_created_without_order", "", skipped, typed) })}},
	{kind: "control_failed", cause: "orders_unclaimed", raisedBy: theDaemon, stage: func(s *troubledShop) {
		s.pastTheTrigger(func() { s.sell("bob") })
		s.dueForRelease("ann")
	}, steps: []step{typed, typed}},
	{kind: "control_failed", cause: "no_messages_here", raisedBy: theDaemon, stage: func(s *troubledShop) {
		s.send(s.route.topic, "other_sale", "stranger")
		s.route = s.newRoute() // the daemon's settings still name the first
		for _, user := range buyers(5) {
			s.sell(user)
			s.send(s.route.topic, "reservation_id", user)
		}
		s.expire("ann", reservation.StatusEnqueued)
		s.send(s.route.topic, "reservation_id", "ann")
	}, steps: []step{byHand(func(s *troubledShop) {
		s.set(s.route.settings()...)
		s.startConsumer()
		s.awaitOrder("ann")
	})}},
	{kind: "control_failed", cause: "message_differs", raisedBy: theDaemon, stage: func(s *troubledShop) {
		s.send(s.route.topic, "reservationId", "zoe")
		s.startConsumerOf("reservationId")
		s.expire("ann")
	}, steps: []step{typedThen(func(s *troubledShop) {
		s.set(`ROCKETMQ_BODY={"reservationId":"${reservation_id}"}`)
		s.awaitOrder("ann")
	})}},
	{kind: "return_storm", raisedBy: theDaemon, stage: func(s *troubledShop) {
		s.set("RETURNS_ENABLED=true", "RETURNS_MAX_RETURN_MIN=1", "RETURNS_MAX_RETURN_PERCENT=1")
		s.sell("ann")
		s.cancel("ann")
		s.cancel("zoe")
	}, steps: []step{typed, typed}},
	{kind: "return_storm", cause: "sold_above_orders", raisedBy: theDaemon, stage: func(s *troubledShop) {
		s.set("RETURNS_ENABLED=true")
		s.sql(`UPDATE shop.stock SET total = 100`) // a surplus, which has room for any return
		s.sell(buyers(7)...)
		s.run(exitDone, "run --once")
		s.sql(`UPDATE shop.orders SET status = 'CANCELLED'`)
	}, steps: []step{typed, byHand(func(s *troubledShop) { s.sql(`UPDATE shop.stock SET sold = 0`) }), typedThen(func(s *troubledShop) {
		s.awaitAvailable(10)
	})}},
	{kind: "returns_waiting", cause: "redis_refused", raisedBy: theDaemon, stage: func(s *troubledShop) {
		s.set("RETURNS_ENABLED=true")
		s.inRedis("copy", reservation.DefaultKeyspace.Stock(s.sale), reservation.DefaultKeyspace.User(s.sale, "zoe"), "replace") // a hash, where a string belongs
		s.cancel("zoe")
	}, steps: []step{typedThen(func(s *troubledShop) {
		s.inRedis("set", reservation.DefaultKeyspace.User(s.sale, "zoe"), "zoe", "keepttl")
		s.awaitAvailable(10)
	}), typed}},
}

func (s *troubledShop) awaitAvailable(units int64) {
	s.await(func() error {
		available, err := s.redis.HGet(s.t.Context(), reservation.DefaultKeyspace.Stock(s.sale), "available").Int64()
		return saletest.Replied(available, err, available == units)
	})
}

// showFree replaces the stock view with one that has so many free units.
func (s *troubledShop) showFree(units int) {
	s.sql(fmt.Sprintf(`DROP VIEW seckill.stock_evidence;
		CREATE VIEW seckill.stock_evidence AS SELECT activity_id, sku_id, %d AS free FROM shop.stock;
		GRANT SELECT ON seckill.stock_evidence TO seckill_daemon, seckill_operator`, units))
}

// dropMessages leaves more expired reservations than the limit allows, whose messages the consumer has acknowledged unread.
func (s *troubledShop) dropMessages(users []string) {
	s.set("FENCER_MAX_RELEASE_MIN=1")
	sentAt := time.Now().Add(-2 * time.Minute).UnixMilli()
	for _, user := range users {
		s.expire(user, reservation.StatusEnqueued)
		s.inRedis("hset", reservation.DefaultKeyspace.Reservation(s.sale, user), "reserved_at_ms", sentAt, "updated_at_ms", sentAt)
		s.send(s.route.topic, "reservation_id", user)
	}
	dropped := 0
	s.consumes = func([]byte) { dropped++ }
	s.await(func() error { return saletest.Replied(dropped, nil, dropped >= len(users)) })
}

// dropFirstDeliveries leaves reservations whose early resend is due, and a consumer that orders on that second delivery.
func (s *troubledShop) dropFirstDeliveries(users []string) {
	for _, user := range users {
		s.reserve(s.sale, user, reservation.StatusEnqueued)
		s.send(s.route.topic, "reservation_id", user)
	}

	dropped := 0
	s.consumes = func([]byte) { dropped++ }
	s.await(func() error { return saletest.Replied(dropped, nil, dropped >= len(users)) })

	sentAt := time.Now().Add(-reservation.UsualWait).UnixMilli()
	for _, user := range users {
		s.inRedis("hset", reservation.DefaultKeyspace.Reservation(s.sale, user), "reserved_at_ms", sentAt, "updated_at_ms", sentAt)
	}

	s.startConsumer()
}

// dueForRelease leaves reservations that the daemon will fence and release.
func (s *troubledShop) dueForRelease(users ...string) {
	for _, user := range users {
		s.expire(user, reservation.StatusReleasePending)
	}
}

// loseClaims deletes claims, as only a PostgreSQL that loses commits can.
func (s *troubledShop) loseClaims(user string) {
	s.sql(`BEGIN; SET LOCAL seckill.purging = on; DELETE FROM seckill.reservation_claim WHERE reservation_id = '` + user + `'; COMMIT`)
}

// release has the daemon release a new reservation of the user.
func (s *troubledShop) release(user string) {
	s.dueForRelease(user)
	s.run(exitDone, "run --once")
}

// failOverPostgres releases ann's reservation, and then loses its fence to a server on another timeline.
func (s *troubledShop) failOverPostgres() {
	s.release("ann")
	s.loseClaims("ann")
	s.sql(`UPDATE seckill.server_identity SET timeline = timeline + 1`)
}

// copySale gives a new database the sale and its order, as a move of the shop does.
func (s *troubledShop) copySale() {
	saletest.Register(s.t, s.url, s.sale, 10)
	saletest.Stock(s.t, s.db, s.sale, 10)
	s.order("zoe")
}
