package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/seckill/reconciler/internal/dev/devstack/saletest"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/migrations"
	"github.com/seckill/reconciler/reservation"
)

var waysOutOfOrders = []wayOut{
	{kind: "order_scope_mismatch", name: "another owner", stage: (*troubledShop).changeOwner, steps: []step{typed, typed}},
	{kind: "order_scope_mismatch", name: "another size", stage: (*troubledShop).changeSize, steps: []step{typed, typedThen(func(s *troubledShop) {
		s.run(exitDone, "reconcile --repair --yes")
		s.wantStock(s.large(), "ACTIVE", 9, 0)
	})}},
	{kind: "order_scope_mismatch", name: "another size with returns", stage: (*troubledShop).changeSize, steps: []step{typed, typedThen(func(s *troubledShop) {
		s.wantStock(s.large(), "ACTIVE", 10, 0)
		s.set("RETURNS_ENABLED=true")
		s.run(exitDone, "reconcile --repair --yes")
		s.wantStock(s.large(), "ACTIVE", 9, 0)
	})}},
	{kind: "order_scope_mismatch", name: "an owner of another bucket", buckets: 2, stage: (*troubledShop).changeOwnerAndBucket, steps: []step{
		typed, typedThen(func(s *troubledShop) {
			s.cancel("zoe")
			s.set("RETURNS_ENABLED=true")
			s.run(exitDone, "run --once")
			s.wantStock(s.sale, "ACTIVE", 10, 0)
			s.wantStock(s.at(1, 1), "ACTIVE", 10, 0)
		}),
	}},
	{kind: "order_scope_mismatch", name: "an owner of another bucket and a claim without user", buckets: 2, stage: func(s *troubledShop) {
		s.changeOwnerAndBucket()
		s.loseClaims("zoe")
		s.sql(`INSERT INTO seckill.reservation_claim (reservation_id, outcome, order_id) VALUES ('zoe', 'ORDER', 'o-zoe')`)
	}, steps: []step{typed, typedThen(func(s *troubledShop) {
		s.wantStock(s.sale, "ACTIVE", 9, 1)
		s.wantStock(s.at(1, 1), "ACTIVE", 10, 0)
	})}},
	{kind: "order_scope_mismatch", name: "corrected", stage: (*troubledShop).changeOwner, steps: []step{
		typed, skipped, byHand(func(s *troubledShop) { s.sql(`UPDATE shop.orders SET user_id = 'zoe'`) }),
	}},
	{kind: "order_created_without_order", name: "restored", stage: zoeLosesHerOrder, steps: []step{func(s *troubledShop, _ []string) { s.order("zoe") }}},
	{kind: "order_created_without_order", name: "resend", stage: zoeLosesHerOrder, steps: []step{typedThen(func(s *troubledShop) {
		s.startConsumer()
		s.awaitOrder("zoe")
	})}},
	{kind: "order_created_without_order", name: "release", stage: zoeLosesHerOrder, steps: []step{skipped, typedThen(func(s *troubledShop) {
		s.wantStock(s.sale, "ACTIVE", 10, 0)
	})}},
	{kind: "order_created_without_order", name: "accept", stage: zoeLosesHerOrder, steps: []step{skipped, skipped, typed}},
	{kind: "order_missing", name: "restored", stage: (*troubledShop).archive, steps: []step{
		skipped, byHand(func(s *troubledShop) { s.sql(`INSERT INTO shop.orders TABLE shop.archive`) }),
	}},
	{kind: "order_missing", name: "closed", stage: (*troubledShop).archive, steps: []step{skipped, skipped, skipped, typed}},
	{kind: "order_missing", name: "rolled back", stage: func(s *troubledShop) {
		s.sql(`DELETE FROM shop.orders; UPDATE shop.stock SET sold = 0`)
	}, steps: []step{skipped, skipped, typedThen(func(s *troubledShop) { s.wantStock(s.sale, "ACTIVE", 10, 0) })}},
	{kind: "order_missing", name: "accept", stage: (*troubledShop).archive, steps: []step{skipped, skipped, skipped, skipped, typed}},
	{kind: "duplicate_order", stage: func(s *troubledShop) {
		s.sql(`ALTER TABLE shop.orders DROP CONSTRAINT orders_reservation_id_key; DROP INDEX shop.orders_one_active; UPDATE shop.stock SET sold = 2`)
		s.pastTheTrigger(func() {
			s.sql(`INSERT INTO shop.orders SELECT 'o-again', reservation_id, request_id, activity_id, sku_id, activity_version, bucket_id, user_id FROM shop.orders`)
		})
	}, steps: []step{byHand(func(s *troubledShop) { s.cancel("again") }), typed, typed}},
	{kind: "order_after_fence", stage: func(s *troubledShop) {
		s.release("ann")
		s.pastTheTrigger(func() { s.order("ann") })
	}, steps: []step{typed, byHand(func(s *troubledShop) { s.cancel("ann") }), typed}},
	{kind: "order_after_release", name: "kept", stage: (*troubledShop).orderAfterRelease, steps: []step{typed}},
	{kind: "order_after_release", name: "cancelled", stage: (*troubledShop).orderAfterRelease, steps: []step{
		skipped, byHand(func(s *troubledShop) { s.cancel("ann") }),
	}},
	{kind: "order_after_release_pending", raisedBy: noTask, stage: (*troubledShop).orderBeforeRelease, steps: []step{typed}},
	{kind: "order_after_release_pending", cause: "confirm_manual", raisedBy: theDaemon, stage: func(s *troubledShop) {
		s.set("FENCER_CONFIRM=manual")
		s.orderBeforeRelease()
	}, steps: []step{typed}},
	{kind: "order_without_claim", stage: func(s *troubledShop) { s.pastTheTrigger(func() { s.sell("ann") }) }, steps: []step{typed, typed}},
	{kind: "order_renumbered", raisedBy: noTask, stage: func(s *troubledShop) {
		s.inRedis("hset", reservation.DefaultKeyspace.Reservation(s.sale, "zoe"), "order_id", "draft-1")
	}, steps: []step{typed}},
	{kind: "order_without_version", stage: func(s *troubledShop) {
		s.installView("activity_version,", "NULL::bigint AS activity_version,")
		s.run(exitDone, "sale create $SKU --version 2 --total 10 --starts now --ends +1h --force")
		s.loseClaims("zoe")
		s.sql(`INSERT INTO seckill.reservation_claim (reservation_id, outcome, order_id) VALUES ('zoe', 'ORDER', 'o-zoe')`)
		s.failOver(s.sale, "zoe")
		s.fill["VERSION"] = "1"
	}, steps: []step{skipped, typed, typed, typed}},
	{kind: "restore_impossible", stage: func(s *troubledShop) {
		s.installView("request_id,", "NULL::text AS request_id,")
		s.failOver(s.sale, "zoe")
	}, steps: []step{byHand(func(s *troubledShop) { s.installView("", "") }), typed}},
	{kind: "unknown_order_status", stage: func(s *troubledShop) {
		s.sql(`ALTER TABLE shop.orders DROP CONSTRAINT orders_status_check; UPDATE shop.orders SET status = 'SHIPPED'`)
	}, steps: []step{byHand(func(s *troubledShop) {
		s.fill["FILE"] = filepath.Join(s.t.TempDir(), "orders.sql")
		if err := os.WriteFile(s.fill["FILE"], []byte(strings.Replace(ordersView, "'PAID'", "'PAID', 'SHIPPED'", 1)), 0o600); err != nil {
			s.t.Fatal(err)
		}
	})}},
}

const ordersView = `SELECT reservation_id, order_id, request_id, activity_id, sku_id, activity_version, bucket_id, user_id,
	CASE WHEN status IN ('CREATED', 'PAID') THEN true WHEN status = 'CANCELLED' THEN false END AS active, created_at
	FROM shop.orders WHERE reservation_id IS NOT NULL`

// installView installs the shop's view of its orders, with one text replaced.
func (s *troubledShop) installView(text, by string) {
	s.t.Helper()
	if _, err := migrations.InstallEvidence(s.t.Context(), s.db.Config().ConnString(), strings.Replace(ordersView, text, by, 1), nil); err != nil {
		s.t.Fatal(err)
	}
}

func (s *troubledShop) changeOwner() { s.sql(`UPDATE shop.orders SET user_id = 'friend'`) }

func (s *troubledShop) large() reservation.Scope {
	return reservation.Scope{ActivityID: s.sale.ActivityID, SKUID: "large", Version: 1}
}

// changeSize moves zoe's order to another SKU. The shop's counters follow.
func (s *troubledShop) changeSize() {
	s.run(exitDone, "sale create $ACTIVITY --sku large --version 1 --total 10 --starts now --ends +1h")
	s.sql(`UPDATE shop.orders SET sku_id = 'large'; UPDATE shop.stock SET sold = 1 - sold`)
}

// changeOwnerAndBucket is an edit in a shop whose orders and claims name no bucket, so that only the user tells it.
func (s *troubledShop) changeOwnerAndBucket() {
	s.installView("bucket_id,", "NULL::bigint AS bucket_id,")
	s.loseClaims("zoe")
	s.sql(`INSERT INTO seckill.reservation_claim (reservation_id, outcome, order_id, user_id) VALUES ('zoe', 'ORDER', 'o-zoe', 'zoe')`)
	friends := buyers(64)
	s.sql(`UPDATE shop.orders SET user_id = $1`, friends[slices.IndexFunc(friends, func(user string) bool {
		return reservation.BucketOf(s.sale.ActivityID, s.sale.SKUID, user, 2) == 1
	})])
}

func (s *troubledShop) archive() {
	s.sql(`CREATE TABLE shop.archive AS TABLE shop.orders; DELETE FROM shop.orders`)
}

// loseOrders takes orders back with their claims and their stock, as a failover of PostgreSQL does.
func (s *troubledShop) loseOrders(users ...string) {
	for _, user := range users {
		s.cancel(user)
		s.sql(`DELETE FROM shop.orders WHERE reservation_id = $1`, user)
		s.loseClaims(user)
	}
}

func zoeLosesHerOrder(s *troubledShop) { s.loseOrders("zoe") }

func (s *troubledShop) orderAfterRelease() {
	s.releaseInRedis("ann")
	s.order("ann")
}

// releaseInRedis leaves a released reservation whose fence PostgreSQL has lost, unnoticed.
func (s *troubledShop) releaseInRedis(user string) {
	s.t.Helper()
	s.reserve(s.sale, user, reservation.StatusReleasePending)
	batch := saletest.Scripts(s.t, s.redis).Batch()
	batch.Compensate(s.sale, lua.CompensateArgs{ReservationID: user, UserID: user, Reason: "message_lost"})
	if err := batch.Run(s.t.Context()); err != nil {
		s.t.Fatal(err)
	}
}

func (s *troubledShop) orderBeforeRelease() {
	s.reserve(s.sale, "ann", reservation.StatusReleasePending)
	s.order("ann")
}
