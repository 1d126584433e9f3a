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
		for _, user := range buyers(8) { // an order may arrive too early in a pass to count as new
			if len(s.openTasks()) == 0 {
				s.orderElsewhere(user)
			}
		}
	}, steps: []step{byHand(func(s *troubledShop) { s.sell("ann") })}},
	{kind: "leaked_reservation", stage: func(s *troubledShop) {
		s.reserve(s.sale, "ann", reservation.StatusEnqueued)
		s.inRedis("del", s.sale.ReservationKey("ann"), s.sale.UserKey("ann"), s.sale.IndexKey(reservation.ReservationExpiry))
	}, steps: []step{typed, typed, typed}},
	{kind: "orphan_member", stage: func(s *troubledShop) {
		s.reserve(s.sale, "ann", reservation.StatusEnqueued)
		s.inRedis("del", s.sale.ReservationKey("ann"))
	}, steps: []step{typed, typed}},
	{kind: "orphan_member", name: "of nobody", stage: func(s *troubledShop) {
		s.reserve(s.sale, "ann", reservation.StatusEnqueued)
		s.inRedis("del", s.sale.ReservationKey("ann"))
		s.inRedis("hdel", s.sale.RequestKey("ann"), "ann")
	}, steps: []step{skipped, typed, typedThen(func(s *troubledShop) {
		if !s.has("seckill.reservation_claim", "ann") {
			s.t.Error("it was given up without a fence")
		}
		s.follow("count_drift", "units_held_by_nobody", typed, typed, typed)
		s.wantStock(s.sale, "ACTIVE", 9, 1)
	})}},
	{kind: "malformed_reservation", stage: func(s *troubledShop) {
		s.inRedis("hset", s.sale.ReservationKey("zoe"), "send_count", "once")
	}, steps: []step{typed, byHand(func(s *troubledShop) { s.inRedis("hset", s.sale.ReservationKey("zoe"), "send_count", 1) })}},
	{kind: "leftover_member", raisedBy: noTask, stage: func(s *troubledShop) {
		s.reserve(s.sale, "ann", reservation.StatusEnqueued)
		s.order("ann")
		s.inRedis("hset", s.sale.ReservationKey("ann"), "status", "ORDER_CREATED")
	}, steps: []step{typed}},
	{kind: "unindexed_reservation", raisedBy: noTask, stage: func(s *troubledShop) {
		s.expire("ann")
		s.inRedis("del", s.sale.IndexKey(reservation.SendPending), s.sale.IndexKey(reservation.ReservationExpiry))
		s.startConsumer()
	}, steps: []step{typed}},
	{kind: "status_behind", raisedBy: noTask, stage: func(s *troubledShop) {
		s.reserve(s.sale, "ann", reservation.StatusEnqueued)
		s.order("ann")
		s.inRedis("hset", s.sale.ReservationKey("ann"), "updated_at_ms", time.Now().Add(-5*time.Minute).UnixMilli()) // a daemon would be overdue
	}, steps: []step{typed}},
	{kind: "release_without_claim", raisedBy: noTask, stage: func(s *troubledShop) { s.releaseInRedis("ann") }, steps: []step{typed}},
	{kind: "missing_ttl", raisedBy: noTask, stage: func(s *troubledShop) {
		s.fill["KEY"], s.fill["RETENTION_UNTIL_MS"] = s.sale.ReservationKey("zoe"), s.redis.HGet(s.t.Context(), s.sale.MetaKey(), "retention_until_ms").Val()
		s.inRedis("persist", s.fill["KEY"])
	}, steps: []step{typed}},
	{kind: "request_result_mismatch", stage: func(s *troubledShop) {
		s.inRedis("hdel", s.sale.RequestKey("zoe"), "zoe")
		s.fill["REQUEST"] = "zoe"
	}, steps: []step{typed, typed}},
	{kind: "user_marker_mismatch", name: "lost", raisedBy: noTask, stage: func(s *troubledShop) { s.inRedis("del", s.sale.UserKey("zoe")) }, steps: []step{typed}},
	{kind: "user_marker_mismatch", name: "left over", stage: func(s *troubledShop) {
		s.release("ann")
		s.inRedis("set", s.sale.UserKey("ann"), "ann", "ex", 3600)
	}, steps: []step{typed, typed, typed}},
	{kind: "environment", raisedBy: noTask, about: "synchronous_commit", stage: func(s *troubledShop) {
		s.setSynchronousCommit("off")
	}, steps: []step{typedThen(func(s *troubledShop) { s.setSynchronousCommit("on") })}},
}

func (s *troubledShop) setSynchronousCommit(value string) {
	s.sql(`ALTER DATABASE ` + pgx.Identifier{s.db.Config().ConnConfig.Database}.Sanitize() + ` SET synchronous_commit = ` + value)
}

// orderElsewhere makes an order that this Redis has never seen, and waits until the daemon has restored it.
func (s *troubledShop) orderElsewhere(user string) {
	s.order(user)
	s.await(func() error { return s.redis.HGet(s.t.Context(), s.sale.ReservationKey(user), "status").Err() })
}
