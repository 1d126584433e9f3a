package main

import (
	"github.com/seckill/reconciler/internal/dev/devstack/saletest"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

var waysOutOfStock = []wayOut{
	{kind: "config_missing", name: "rebuilt", buckets: 2, raisedBy: theDaemon, stage: (*troubledShop).loseActivity, steps: []step{typed, typed}},
	{kind: "config_missing", name: "restored", stage: func(s *troubledShop) {
		s.inRedis("rename", reservation.DefaultKeyspace.Stock(s.sale), reservation.DefaultKeyspace.Stock(s.sale)+":backup")
	}, steps: []step{skipped, typed, byHand(func(s *troubledShop) {
		s.inRedis("rename", reservation.DefaultKeyspace.Stock(s.sale)+":backup", reservation.DefaultKeyspace.Stock(s.sale))
	})}},
	{kind: "config_missing", name: "given up", stage: func(s *troubledShop) {
		s.inRedis("del", reservation.DefaultKeyspace.Stock(s.sale), reservation.DefaultKeyspace.Meta(s.sale))
		s.run(exitIncomplete, "sale show $SKU --version 1")
	}, steps: []step{skipped, typed, skipped, typedThen(func(s *troubledShop) {
		s.run(exitDone, "sale show $SKU --version 1")
		s.sql(`UPDATE shop.stock SET total = sold`)
		s.run(exitDone, "sale create $SKU --version 2 --total 9 --starts now --ends +1h")
	})}},
	{kind: "invariant_broken", stage: func(s *troubledShop) { s.shift(s.sale, 5, 0) }, steps: []step{typed, typed, typed}},
	{kind: "invariant_broken", name: "closed", stage: func(s *troubledShop) {
		s.shift(s.sale, 5, 0)
		s.run(exitDone, "sale close $SKU --version 1 --reason over")
	}, steps: []step{skipped, skipped, skipped, typed}},
	{kind: "allocation_mismatch", stage: (*troubledShop).addStockByHand, steps: []step{typed, typed, skipped, typed}},
	{kind: "allocation_mismatch", name: "restored", stage: (*troubledShop).loseAddition, steps: []step{typed, skipped, typed, typedThen(func(s *troubledShop) {
		s.wantStock(s.sale, "ACTIVE", 1, 12)
	})}},
	{kind: "count_drift", cause: "held_units_for_sale", stage: func(s *troubledShop) { s.shift(s.sale, 1, -1) }, steps: []step{typed, typed, typed}},
	{kind: "count_drift", cause: "units_held_by_nobody", stage: func(s *troubledShop) { s.shift(s.sale, -1, 1) }, steps: []step{typed, typed, typed}},
	{kind: "count_drift", cause: "beside_deficit", stage: func(s *troubledShop) {
		s.failOver(s.sale, "zoe")
		s.inRedis("hset", reservation.DefaultKeyspace.Request(s.sale, "zoe"), "zoe", "10|zoe|-1|ORDER_CANCELLED|zoe") // returned, and paid late
		s.shift(s.sale, -10, 10)
	}, steps: []step{typed, typed, typed}},
	{kind: "deficit", stage: func(s *troubledShop) {
		s.set("FENCER_ESCALATE_AFTER=1ms")
		s.oversell()
	}, steps: []step{typed, byHand(func(s *troubledShop) { s.takeBackSurplus() })}},
	{kind: "oversold", stage: (*troubledShop).oversell, steps: []step{typed, byHand((*troubledShop).takeBackSurplus), skipped, typed}},
	{kind: "offers_too_many", name: "approved", stage: (*troubledShop).loseGoodsUnfollowed, steps: []step{
		typedThen(func(s *troubledShop) { s.wantStock(s.sale, "ACTIVE", 3, 1) }),
	}},
	{kind: "offers_too_many", name: "corrected", raisedBy: theDaemon, stage: (*troubledShop).loseGoodsUnfollowed, steps: []step{
		skipped, byHand(func(s *troubledShop) { s.sql(`UPDATE shop.stock SET total = 10`) }),
	}},
	{kind: "offers_too_many", name: "followed", raisedBy: theDaemon, stage: func(s *troubledShop) {
		s.set("STOCK_FOLLOW=off", "RETURNS_ENABLED=true")
		s.showFree(3)
	}, steps: []step{skipped, skipped, byHand(func(s *troubledShop) { s.set("STOCK_FOLLOW=down") })}},
	{kind: "offers_too_many", cause: "no_stock_row", name: "added", raisedBy: theDaemon, stage: (*troubledShop).forgetStockRow, steps: []step{
		byHand(func(s *troubledShop) { saletest.Stock(s.t, s.db, s.large(), 10) }),
	}},
	{kind: "offers_too_few", stage: func(s *troubledShop) {
		s.sql(`INSERT INTO seckill.manual_task (kind, scope, cause, count) VALUES ('offers_too_few', $1, 'followed_units_free', 1)`, s.sale.Tag())
	}, steps: []step{byHand((*troubledShop).keepDaemonRunning)}},
	{kind: "offers_too_few", cause: "earlier_round", name: "added", raisedBy: theDaemon, stage: (*troubledShop).cancelInEarlierRound, steps: []step{
		typedThen(func(s *troubledShop) {
			s.run(exitDone, "sale supply $SKU --version 2 --add 1 --reason earlier-round-v2-1")
		}),
	}},
	{kind: "offers_too_few", cause: "earlier_round", name: "dismissed", raisedBy: theDaemon, stage: (*troubledShop).cancelInEarlierRound, steps: []step{skipped, typed}},
	{kind: "sold_mismatch", cause: "below", stage: func(s *troubledShop) { s.sql(`UPDATE shop.stock SET sold = 0`) }, steps: []step{
		skipped, byHand(func(s *troubledShop) { s.sql(`UPDATE shop.stock SET sold = 1`) }), typed,
	}},
	{kind: "sold_mismatch", cause: "beyond_total", stage: func(s *troubledShop) {
		s.sql(`ALTER TABLE shop.stock DROP CONSTRAINT stock_check; UPDATE shop.stock SET total = 0`)
	}, steps: []step{typed, byHand(func(s *troubledShop) { s.sql(`UPDATE shop.stock SET total = 10`) }), typed}},
	{kind: "cancelled_order_holds_stock", name: "returns", raisedBy: noTask, stage: func(s *troubledShop) { s.cancel("zoe") }, steps: []step{
		byHand(func(s *troubledShop) {
			s.set("RETURNS_ENABLED=true")
			s.run(exitDone, "run --once")
		}),
	}},
	{kind: "cancelled_order_holds_stock", cause: "sold_out", name: "accept", raisedBy: theDaemon, about: "a:", stage: (*troubledShop).sellOutAndCancel, steps: []step{typed}},
	{kind: "cancelled_order_holds_stock", cause: "sold_out", name: "returns", raisedBy: theDaemon, stage: (*troubledShop).sellOutAndCancel, steps: []step{
		func(s *troubledShop, _ []string) { s.set("RETURNS_ENABLED=true") },
	}},
	{kind: "state_regressed", stage: func(s *troubledShop) { s.inRedis("hset", reservation.DefaultKeyspace.Meta(s.sale), "state", "PAUSED") }, steps: []step{typed, skipped, either(2)}},
	{kind: "times_changed", stage: func(s *troubledShop) {
		s.sql(`UPDATE seckill.scope SET imported = true`)
		s.inRedis("hincrby", reservation.DefaultKeyspace.Meta(s.sale), "retention_until_ms", 60_000)
	}, steps: []step{typed, byHand(func(s *troubledShop) {
		s.inRedis("hincrby", reservation.DefaultKeyspace.Meta(s.sale), "retention_until_ms", -60_000)
	})}},
	{kind: "times_changed", name: "kept longer", stage: func(s *troubledShop) {
		s.sql(`UPDATE seckill.scope SET imported = true, retention_until = retention_until - interval '1 minute'`)
	}, steps: []step{skipped, skipped, typed}},
	{kind: "unregistered_scope", cause: "no_order_yet", raisedBy: theDaemon, stage: func(s *troubledShop) {
		s.sql(`UPDATE seckill.scope SET imported = true`)
		s.sale = s.at(2, 0)
		saletest.Provision(s.t, saletest.Scripts(s.t, s.redis), s.sale, 10)
		saletest.Stock(s.t, s.db, s.sale, 10)
		s.inRedis("set", "seckill:activity:"+s.sale.ActivityID+":current_version", 2, "keepttl")
		s.expire("ann")
		s.startConsumer()
	}, steps: []step{typedThen(func(s *troubledShop) { s.awaitOrder("ann") })}},
	{kind: "unregistered_scope", cause: "registration_lost", raisedBy: theDaemon, stage: func(s *troubledShop) {
		s.run(exitDone, "run --once") // Redis learns which server decides
		s.sql(`DELETE FROM seckill.scope; DELETE FROM seckill.scope_allocation`)
	}, steps: []step{typed, typed}},
	{kind: "unregistered_scope", cause: "on_sale", stage: func(s *troubledShop) {
		saletest.Provision(s.t, saletest.Scripts(s.t, s.redis), s.at(2, 0), 10)
		saletest.Stock(s.t, s.db, s.at(2, 0), 10)
		s.inRedis("set", "seckill:activity:"+s.sale.ActivityID+":current_version", 2, "keepttl")
	}, steps: []step{typed}},
	{kind: "unregistered_scope", cause: "orders", stage: func(s *troubledShop) {
		s.sql(`INSERT INTO shop.orders SELECT 'o-old', 'old', 'old', activity_id, sku_id, 7, 0, 'old' FROM shop.orders`)
	}, steps: []step{skipped, typed}},
	{kind: "stuck_transfer", raisedBy: noTask, buckets: 2, stage: func(s *troubledShop) {
		s.set("TRANSFER_STUCK_AFTER=1ms")
		s.sendUnitsOff()
	}, steps: []step{typed, typed}},
	{kind: "transfer_conflict", cause: "sum", buckets: 2, stage: func(s *troubledShop) {
		s.planTransfer()
		s.addStockByHand()
	}, steps: []step{typed, typed, typed}},
	{kind: "transfer_conflict", cause: "marker", buckets: 2, stage: func(s *troubledShop) {
		s.sendUnitsOff()
		s.inRedis("hset", reservation.DefaultKeyspace.Transfer(s.sale, s.fill["TRANSFER"]), "amount", 9)
	}, steps: []step{typed, byHand(func(s *troubledShop) {
		s.inRedis("hset", reservation.DefaultKeyspace.Transfer(s.sale, s.fill["TRANSFER"]), "amount", 2)
	})}},
	{kind: "transfer_stranded", raisedBy: theDaemon, buckets: 2, stage: func(s *troubledShop) {
		s.sendUnitsOff()
		s.inRedis("del", reservation.DefaultKeyspace.Stock(s.at(1, 1)), reservation.DefaultKeyspace.Meta(s.at(1, 1)))
		s.run(exitDone, "sale close $SKU --version 1 --bucket 1 --reason lost")
	}, steps: []step{typed, typed}},
}

// loseGoodsUnfollowed loses more units than the daemon may withhold without an approval.
func (s *troubledShop) loseGoodsUnfollowed() {
	s.set("STOCK_FOLLOW=off")
	s.sql(`UPDATE shop.stock SET total = 4`)
}

func (s *troubledShop) addStockByHand() {
	s.inRedis("hincrby", reservation.DefaultKeyspace.Stock(s.sale), "initial", 2)
	s.shift(s.sale, 2, 0)
}

// loseAddition sells added stock, and then loses its record as a restore does. The shop has since made up for its orders.
func (s *troubledShop) loseAddition() {
	s.run(exitDone, "sale supply $SKU --version 1 --add 3 --reason delivery")
	s.sell(buyers(11)...)
	s.sql(`DELETE FROM seckill.stock_supply; UPDATE seckill.scope SET added = 0; UPDATE shop.stock SET total = sold`)
	s.fill["N"] = "3"
}

// oversell lets Redis lose zoe's reservation and sell all units to others, where neither the shop's total nor the quota stops it.
func (s *troubledShop) oversell() {
	s.failOver(s.sale, "zoe")
	s.sql(`UPDATE shop.stock SET total = 11`)
	saletest.BeyondQuota(s.t, s.db, func() { s.sell(buyers(10)...) })
}

func (s *troubledShop) sellOutAndCancel() {
	s.sell(buyers(9)...)
	s.cancel("zoe")
}

func (s *troubledShop) takeBackSurplus() {
	s.cancel("zoe")
	s.sql(`UPDATE shop.stock SET total = 10`)
}

// planTransfer journals a transfer of two units from bucket 0 to bucket 1.
func (s *troubledShop) planTransfer() {
	s.t.Helper()
	s.run(exitDone, "transfer create $SKU --version 1 --from 0 --to 1 --units 2 --reason uneven")
	var id string
	if err := s.db.QueryRow(s.t.Context(), `SELECT transfer_id FROM seckill.bucket_transfer`).Scan(&id); err != nil {
		s.t.Fatal(err)
	}
	s.fill["TRANSFER"] = id
}

// sendUnitsOff makes only the first leg of a transfer.
func (s *troubledShop) sendUnitsOff() {
	s.t.Helper()
	s.planTransfer()
	batch := saletest.Scripts(s.t, s.redis).Batch()
	batch.TransferOut(s.sale, lua.TransferOutArgs{TransferID: s.fill["TRANSFER"], Target: 2, Mode: lua.OutWhole})
	if err := batch.Run(s.t.Context()); err != nil {
		s.t.Fatal(err)
	}
	s.wantStock(s.sale, "ACTIVE", 7, 1)
}

// forgetStockRow adds a SKU that the shop's stock table lacks.
func (s *troubledShop) forgetStockRow() {
	s.run(exitDone, "sale create $ACTIVITY --sku large --version 1 --total 10 --starts now --ends +1h")
	s.sql(`DELETE FROM shop.stock WHERE sku_id = 'large'`)
}

// cancelInEarlierRound sells out a rolled sale, and then moves the unit of a cancelled order to the new version's row.
func (s *troubledShop) cancelInEarlierRound() {
	s.run(exitDone, "sale roll $ACTIVITY --reason longer")
	s.sale = s.at(2, 0)
	s.sell(buyers(9)...)

	s.cancel("zoe")
	s.sql(`UPDATE shop.stock SET total = total + CASE activity_version WHEN 1 THEN -1 ELSE 1 END`)
}
