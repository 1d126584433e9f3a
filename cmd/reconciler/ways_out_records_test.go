package main

import (
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/reservation"
)

var waysOutOfRecords = []wayOut{
	{kind: "lost_reservation", raisedBy: noTask, stage: func(s *troubledShop) { s.failOver(s.sale, "zoe") }, steps: []step{typed}},
	{kind: "lost_reservation", cause: "other_redis", raisedBy: theDaemon, stage: func(s *troubledShop) {
		s.keepDaemonRunning()
		for _, user := range buyers(3) { // the first loss, and two recurrences
			s.orderElsewhere(user)
		}
	}, steps: []step{byHand(func(s *troubledShop) { s.sell("ann") })}},
	{kind: "leaked_reservation", stage: func(s *troubledShop) {
		s.reserve(s.sale, "ann", reservation.StatusEnqueued)
		s.inRedis("del", reservation.DefaultKeyspace.Reservation(s.sale, "ann"), reservation.DefaultKeyspace.User(s.sale, "ann"), reservation.DefaultKeyspace.Index(s.sale, reservation.ReservationExpiry))
	}, steps: []step{typed, typed, typed}},
	{kind: "orphan_member", stage: func(s *troubledShop) {
		s.reserve(s.sale, "ann", reservation.StatusEnqueued)
		s.inRedis("del", reservation.DefaultKeyspace.Reservation(s.sale, "ann"))
	}, steps: []step{typed, typed}},
	{kind: "orphan_member", name: "of nobody", stage: func(s *troubledShop) {
		s.reserve(s.sale, "ann", reservation.StatusEnqueued)
		s.inRedis("del", reservation.DefaultKeyspace.Reservation(s.sale, "ann"))
		s.inRedis("hdel", reservation.DefaultKeyspace.Request(s.sale, "ann"), "ann")
	}, steps: []step{skipped, typed, typedThen(func(s *troubledShop) {
		if !s.has("seckill.reservation_claim", "ann") {
			s.t.Error("it was given up without a fence")
		}
		s.follow("count_drift", "units_held_by_nobody", typed, typed, typed)
		s.wantStock(s.sale, "ACTIVE", 9, 1)
	})}},
	{kind: "malformed_reservation", stage: func(s *troubledShop) {
		s.inRedis("hset", reservation.DefaultKeyspace.Reservation(s.sale, "zoe"), "send_count", "once")
	}, steps: []step{typed, byHand(func(s *troubledShop) {
		s.inRedis("hset", reservation.DefaultKeyspace.Reservation(s.sale, "zoe"), "send_count", 1)
	})}},
	{kind: "leftover_member", raisedBy: noTask, stage: func(s *troubledShop) {
		s.reserve(s.sale, "ann", reservation.StatusEnqueued)
		s.order("ann")
		s.inRedis("hset", reservation.DefaultKeyspace.Reservation(s.sale, "ann"), "status", "ORDER_CREATED")
	}, steps: []step{typed}},
	{kind: "unindexed_reservation", raisedBy: noTask, stage: func(s *troubledShop) {
		s.expire("ann")
		s.inRedis("del", reservation.DefaultKeyspace.Index(s.sale, reservation.SendPending), reservation.DefaultKeyspace.Index(s.sale, reservation.ReservationExpiry))
		s.startConsumer()
	}, steps: []step{typed}},
	{kind: "status_behind", raisedBy: noTask, stage: func(s *troubledShop) {
		s.reserve(s.sale, "ann", reservation.StatusEnqueued)
		s.order("ann")
		s.inRedis("hset", reservation.DefaultKeyspace.Reservation(s.sale, "ann"), "updated_at_ms", time.Now().Add(-5*time.Minute).UnixMilli()) // a daemon would be overdue
	}, steps: []step{typed}},
	{kind: "release_without_claim", raisedBy: noTask, stage: func(s *troubledShop) { s.releaseInRedis("ann") }, steps: []step{typed}},
	{kind: "missing_ttl", raisedBy: noTask, stage: func(s *troubledShop) {
		s.fill["KEY"] = reservation.DefaultKeyspace.Reservation(s.sale, "zoe")
		s.fill["RETENTION_UNTIL_MS"] = s.redis.HGet(s.t.Context(), reservation.DefaultKeyspace.Meta(s.sale), "retention_until_ms").Val()
		s.inRedis("persist", s.fill["KEY"])
	}, steps: []step{typed}},
	{kind: "request_result_mismatch", stage: func(s *troubledShop) {
		s.inRedis("hdel", reservation.DefaultKeyspace.Request(s.sale, "zoe"), "zoe")
		s.fill["REQUEST"] = "zoe"
	}, steps: []step{typed, typed}},
	{kind: "user_marker_mismatch", name: "lost", raisedBy: noTask, stage: func(s *troubledShop) { s.inRedis("del", reservation.DefaultKeyspace.User(s.sale, "zoe")) }, steps: []step{typed}},
	{kind: "user_marker_mismatch", name: "left over", stage: func(s *troubledShop) {
		s.release("ann")
		s.inRedis("set", reservation.DefaultKeyspace.User(s.sale, "ann"), "ann", "ex", 3600)
	}, steps: []step{typed, typed, typed}},
	{kind: "environment", raisedBy: noTask, about: "synchronous_commit", stage: func(s *troubledShop) {
		s.setSynchronousCommit("off")
	}, steps: []step{typedThen(func(s *troubledShop) { s.setSynchronousCommit("on") })}},
}

func (s *troubledShop) setSynchronousCommit(value string) {
	s.sql(`ALTER DATABASE ` + pgx.Identifier{s.db.Config().ConnConfig.Database}.Sanitize() + ` SET synchronous_commit = ` + value)
}

// orderElsewhere makes an order that this Redis has never seen, and waits for the end of the pass that restores it.
// The orders that one pass finds count as one loss.
func (s *troubledShop) orderElsewhere(user string) {
	s.order(user)
	s.await(func() error {
		return s.redis.HGet(s.t.Context(), reservation.DefaultKeyspace.Reservation(s.sale, user), "status").Err()
	})
	restored := time.Now()
	s.await(func() error {
		return s.db.QueryRow(s.t.Context(), `SELECT FROM seckill.job WHERE name = 'reconcile-quick' AND last_finished_at > $1`, restored).Scan()
	})
}
