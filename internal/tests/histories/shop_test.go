package histories

import (
	"cmp"
	"context"
	"time"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/daemon"
	"github.com/seckill/reconciler/internal/sales"
	"github.com/seckill/reconciler/reservation"
)

// A variant is an option of the step "sale" in which shops differ. Without the option a shop is the plainest one.
type variant struct {
	option string
	values []string // each as often as it is drawn
}

// settingVariants are settings of the daemon, and the size of the shop's stock row.
var settingVariants = []variant{
	{"follow", []string{"", "down"}},
	{"fill", []string{"", "off"}},
	{"spare", []string{"", "", "500"}}, // units that the shop's row has beyond those of the sale
}

// simulationVariants are the ways in which the shop of a simulation is built and trades.
var simulationVariants = []variant{
	{"returns", []string{"", "on", "on", "on"}},
	{"view", []string{"", "", "", "", "", "none"}},         // there is no seckill.stock_evidence
	{"table", []string{"", "", "", "own"}},                 // the daemon may not write the shop's stock table
	{"maker", []string{"", "", "", "tool"}},                // the shop's own tool writes sales into Redis
	{"consumer", []string{"", "unchanged"}},                // it knows nothing of claims, and does not mark its orders in Redis
	{"declines", []string{"", "", "", "", "", "1", "7"}},   // buyers in ten
	{"pace", []string{"", "", "2"}},                        // messages that the consumer takes in a second
	{"unpaid", []string{"", "", "3", "10"}},                // orders that are cancelled in each wave
	{"restock", []string{"", "", "", "", "late", "never"}}, // when a cancelled order's unit goes back into the shop's stock
	{"expiry", []string{"", "", "2m"}},                     // of a reservation
	{"polls", []string{"", "5s", "5s", "5s", "5s", "5s"}},  // the pause of the four workers, whose idle passes are most of what a simulation costs
	{"person", []string{"", "", "slow"}},
}

func (d *dice) vary(sale step, variants []variant) step {
	for _, v := range variants {
		sale = sale.with(v.option, pick(d, v.values...))
	}
	return sale
}

// has reports whether the world's shop has this variant.
func (w *world) has(option, value string) bool { return w.played[0].option(option) == value }

// expiry is how long the gateway lets a reservation live.
func (w *world) expiry() time.Duration { return w.span(cmp.Or(w.played[0].option("expiry"), "15m")) }

// configure applies the variants that are settings.
func (w *world) configure(s step) {
	w.settings.Returns.Enabled = w.has("returns", "on")
	w.settings.Stock.Follow = cmp.Or(s.option("follow"), w.settings.Stock.Follow)
	w.settings.Transfer.FillDeficit = cmp.Or(s.option("fill"), config.FillAuto)
	w.settings.Scanner.Unsent = cmp.Or(s.option("unsent"), w.settings.Scanner.Unsent)
	w.settings.Fencer.LostMessage = cmp.Or(s.option("lost_message"), w.settings.Fencer.LostMessage)
	if s.option("polls") != "" {
		c, pause := &w.settings, w.span(s.option("polls"))
		c.Scanner.Every, c.Fencer.Every, c.Compensator.Every, c.Transfer.Every = pause, pause, pause, pause
	}
}

func (w *world) createSale(s step) string {
	w.configure(s)
	spec := saleOf(1, s.number("units"), s.number("buckets"))
	return w.inDaemon(operatorName, s, func(ctx context.Context, d *daemon.Daemon) (any, error) {
		if w.has("maker", "tool") {
			w.writeSale(spec)
			w.must(manager(d).ImportCounted(ctx, spec.Scopes()[0].VersionID(), operatorName))
		} else {
			w.must(manager(d).CreateAll(ctx, []sales.Spec{spec}, operatorName, nil))
		}
		w.ledger = ledger{first: 1, granted: spec.Total}
		w.exec(`UPDATE shop.stock SET total = total + $1`, s.number("spare"))
		if w.has("orders", "versionless") {
			w.adoptOrders()
			w.followAdjustments()
		}
		if w.has("table", "own") {
			w.exec(`DELETE FROM seckill.reference_version`)
		}
		if w.has("view", "none") {
			w.exec(`ALTER VIEW seckill.stock_evidence RENAME TO hidden_stock`)
		}
		return "done", nil
	})
}

func saleOf(version, units, buckets int64) sales.Spec {
	now := time.Now().Truncate(time.Millisecond)
	return sales.Spec{
		ActivityID: activity, SKUID: sku, Version: version, Total: units, Buckets: buckets, AllowSmall: true,
		StartsAt: now, EndsAt: now.AddDate(0, 1, 0), Retention: sales.DefaultRetention,
	}
}

// writeSale is the shop's own tool. It opens a version as docs/reference/contract.md says, and tells nobody.
func (w *world) writeSale(spec sales.Spec) {
	retention := spec.EndsAt.Add(spec.Retention).UnixMilli()
	for _, scope := range spec.Scopes() {
		units := (spec.Total + spec.Buckets - 1 - scope.Bucket) / spec.Buckets
		w.redis.writeByHand("hset", scope.MetaKey(), "activity_id", activity, "sku_id", sku, "bucket_id", scope.Bucket, "version", scope.Version,
			"state", "ACTIVE", "starts_at_ms", spec.StartsAt.UnixMilli(), "ends_at_ms", spec.EndsAt.UnixMilli(), "retention_until_ms", retention, "schema_version", 1)
		w.redis.writeByHand("hset", scope.StockKey(), "initial", units, "available", units, "reserved", 0, "released_total", 0)
		w.redis.writeByHand("pexpireat", scope.MetaKey(), retention)
		w.redis.writeByHand("pexpireat", scope.StockKey(), retention)
	}
	w.redis.writeByHand("set", reservation.CurrentVersionKey(activity), spec.Version)
	w.exec(`INSERT INTO shop.stock VALUES ($1, $2, $3, $4)`, activity, sku, spec.Version, spec.Total)
}
