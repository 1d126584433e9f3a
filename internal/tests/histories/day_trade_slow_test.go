//go:build slow

package histories

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/seckill/reconciler/internal/demo/shop"
	"github.com/seckill/reconciler/reservation"
)

// trade is what the shop does all day, whatever else happens.
type trade struct {
	version   int64 // on sale
	unchanged bool  // the consumer knows nothing of Redis or claims
	unpaid    int64 // orders that are cancelled in each wave

	consumerDown  bool
	nobodyCancels bool      // the shop's job that cancels unpaid orders is down
	fate          string    // of the gateway's sends
	loseNext      bool      // the broker loses the next message
	hurryUntil    time.Time // an order is cancelled each second
	ambush        func()    // it happens when Redis next offers a unit, before a buyer takes it
}

// wave is the number of seconds between two runs of the shop's job that cancels unpaid orders.
const wave = 45

// openShop plays the first step: sale units=30 buckets=2 [returns=on] [consumer=unchanged] [unpaid=3].
func (d *day) openShop(sale step) {
	d.play(sale)
	d.trade = trade{version: 1, unchanged: sale.option("consumer") == "unchanged", unpaid: sale.number("unpaid")}
}

// trading is one second: orders are cancelled, a buyer comes, and the consumer works.
func (d *day) trading() {
	if d.second()%wave == wave-1 && !d.nobodyCancels {
		for range d.unpaid {
			d.cancelOne(1)
		}
	}
	if time.Now().Before(d.hurryUntil) {
		d.cancelOne(1)
	}
	if d.ambush != nil && d.offered() > 0 && d.free() > 0 {
		d.ambush()
		d.ambush = nil
	}
	d.buy()
	for _, r := range d.purchases {
		if m := first(r.messages, (*message).due); m != nil && !d.consumerDown {
			d.consume(r, m)
		}
	}
}

func (d *day) buy() {
	d.buyers++
	outcome := d.reserve(stepf("reserve r%[1]d user=%[1]d version=%d", d.buyers, d.version).with("send", d.fate))
	if r := d.purchases[len(d.purchases)-1]; strings.HasPrefix(outcome, "QUEUED") {
		d.queued++
		if d.loseNext {
			r.messages, d.loseNext = nil, false
		}
	} else {
		d.purchases = d.purchases[:len(d.purchases)-1]
	}
}

func (d *day) consume(r *purchase, m *message) {
	var refused bool
	if d.unchanged {
		refused = d.consumeUnchanged(r, m)
	} else {
		refused = deliver(d.world, step{"deliver", r.name, "to=claiming"}, r) == string(shop.EventRejected)
	}
	if refused {
		d.countRefusal(r)
	}
}

// consumeUnchanged takes stock and writes the order. Without stock it acknowledges the message, and tells nobody.
func (d *day) consumeUnchanged(r *purchase, m *message) (refused bool) {
	if d.verdicts()[r.id].ordered() {
		m.state = reservation.MessageConsumed
		return false
	}
	tag, err := d.shop.Exec(d.ctx, `
		WITH taken AS (UPDATE shop.stock SET sold = sold + 1 WHERE activity_version = $1 AND sold < total RETURNING activity_id, sku_id)
		INSERT INTO shop.orders (order_id, reservation_id, request_id, activity_id, sku_id, activity_version, bucket_id, user_id)
		SELECT 'o-' || $2, $3, $2, activity_id, sku_id, $1, $4, $5 FROM taken`, r.scope.Version, r.name, r.id, r.scope.Bucket, r.user)
	m.delivered(err == nil, time.Now().UnixMilli())
	return err == nil && tag.RowsAffected() == 0
}

// oldest is the oldest purchase whose order has this status.
func (d *day) oldest(status string, fits func(*purchase) bool) *purchase {
	ids := column[string](d.world, `SELECT reservation_id FROM shop.orders WHERE status = $1`, status)
	return first(d.purchases, func(r *purchase) bool { return slices.Contains(ids, r.id) && (fits == nil || fits(r)) })
}

func (d *day) cancelOne(restock int) string {
	r := d.oldest("CREATED", nil)
	if r == nil {
		return skipped("no unpaid order")
	}
	return r.name + " " + cancelOrder(d.world, step{"cancel", r.name, fmt.Sprint("restock=", restock)}, r)
}

// offered is what Redis has for buyers.
func (d *day) offered() (units int64) {
	for _, scope := range d.scopes(fmt.Sprint("v", d.version)) {
		available, _ := d.redis.HGet(d.ctx, scope.StockKey(), "available").Int64()
		units += available
	}
	return units
}

// free is what the shop has left, in all versions.
func (d *day) free() int64 {
	return column[int64](d.world, `SELECT sum(total - sold)::bigint FROM shop.stock`)[0]
}
