//go:build slow

package histories

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/seckill/reconciler/internal/sales"
)

const (
	// rollOverhead is how long a roll may lock buyers out once the queue is empty, however many SKUs it has.
	rollOverhead = 10 * time.Second
	// drainLimit is how long a roll of shop.stock waits for a buyer who gets no answer.
	drainLimit = 30 * time.Second
	// earlyCheck is how long the daemon takes to confirm an order that the consumer did not mark in Redis.
	earlyCheck = 30 * time.Second
)

func (c *campaign) rollActivity(s step) {
	if c.ended[s.option("activity")] {
		return
	}
	roll := func(ctx context.Context, m *sales.Manager) error {
		_, err := m.Roll(ctx, sales.Roll{ActivityID: s.option("activity"), Reconcile: c.settings.Reconcile}, person, reason)
		return err
	}
	c.pass(backOnSale - time.Since(c.paidAt)) // an order that still waits for a unit when its version closes needs an operator
	if slices.ContainsFunc(c.chosen(s), func(a *article) bool { return a.byName }) {
		outcome := c.attempt(s.with("killed", ""), roll)
		c.expectf(strings.Contains(outcome, "--reopen "), "pause: a roll does not refuse a paused SKU: %s", outcome)
		c.judgeStates()
	}
	c.resumeAll(s)
	if queued := s.number("queued"); queued > 0 {
		c.crowd(s, int(queued))
	}
	if c.has("table", "own") {
		c.timeRoll(s, roll)
		eachArticle((*campaign).moveStockRow)(c, s)
	}
	if s.option("abandoned") != "" {
		c.abandonRoll(s, roll)
	} else {
		c.timeRoll(s, roll)
	}
	for _, a := range c.chosen(s) {
		a.pauses = pauses{}
	}
}

// timeRoll runs one step of a roll. Before it pauses the sale, it may wait for declined buyers and confirm findings once.
func (c *campaign) timeRoll(s step, roll operation) {
	allowed, awaitsExpiry := c.allowedLockout(), c.hasDeclined()
	began := time.Now()
	c.lockout = 0
	c.command(s, roll)
	took := time.Since(began)
	c.expectf(c.lockout <= allowed, "roll: buyers are locked out too long: %s instead of %s", c.lockout, allowed)
	c.expectf(awaitsExpiry || took <= allowed+c.settings.Reconcile.Settle, "roll: it takes too long: %s", took)
}

func (c *campaign) hasDeclined() bool {
	return slices.ContainsFunc(c.unanswered(), func(r *purchase) bool { return c.declined[r] })
}

func (c *campaign) allowedLockout() time.Duration {
	if !c.has("table", "own") && c.hasDeclined() {
		return rollOverhead + drainLimit
	}
	queue := time.Duration(int64(len(c.backlog()))/c.sale.number("pace")) * time.Second
	unmarked := func(r *purchase) bool { return !c.declined[r] && c.redis.status(r) == "ENQUEUED" }
	if c.has("table", "own") && c.has("consumer", "unchanged") && slices.ContainsFunc(c.purchases, unmarked) {
		queue = max(queue, earlyCheck)
	}
	return rollOverhead + queue
}

// moveStockRow is the shop's part of a roll. Units that cancelled orders still hold stay with the old version.
func (c *campaign) moveStockRow(a *article, _ step) {
	old, verdicts := c.current(a), c.verdicts()
	for _, r := range c.purchases {
		if r.scope.VersionID() == old && verdicts[r.id].cancelled() && c.redis.status(r) != "" {
			a.granted--
		}
	}
	c.exec(`
		WITH capped AS (UPDATE shop.stock SET total = sold WHERE sku_id = $1 AND activity_version = $2)
		INSERT INTO shop.stock SELECT activity_id, sku_id, $2 + 1, total - sold FROM shop.stock WHERE sku_id = $1 AND activity_version = $2`,
		a.sku, old.Version)
}

// abandonRoll leaves the old version closed until somebody is notified: PostgreSQL fails to move the stock, or the
// operator forgets the second step.
func (c *campaign) abandonRoll(s step, roll operation) {
	c.judgeQuiet()
	if !c.has("table", "own") {
		c.exec(`
			CREATE FUNCTION shop.time_out() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER AS $$ BEGIN
				ASSERT EXISTS (SELECT FROM seckill.scope WHERE activity_id = NEW.activity_id AND state <> 'CLOSED'), 'timeout';
				RETURN NEW;
			END $$;
			CREATE TRIGGER time_out BEFORE INSERT OR UPDATE OF total ON shop.stock FOR EACH ROW EXECUTE FUNCTION shop.time_out()`)
		c.notef("abandoned: %s", c.attempt(s, roll))
		c.exec(`DROP FUNCTION shop.time_out CASCADE`)
	}
	c.awaitCall(time.Minute, critical, "scope roll --activity "+s.option("activity"))
	c.command(s, roll)
	c.awaitRecovery()
}
