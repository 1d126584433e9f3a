//go:build slow

package histories

import (
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/demo/shop"
)

// failQueues has the consumer drop the messages of some queues, while buyers arrive in waves a minute apart. No operator
// acts until all have expired. The verdict counts buyers, and knows nothing of SKUs or buckets.
func (c *campaign) failQueues(s step) {
	c.awaitAnswers()
	c.judgeQuiet()
	limit := c.settings.Fencer.MaxRelease
	allowed := func(buyers int) int { return max(int(limit.Min), int(float64(buyers)*limit.Percent/100)) }
	buyers, dropped := c.dropByQueue(s)
	tolerable := len(dropped)+len(c.declined) <= allowed(buyers)
	lost := 0
	for _, r := range dropped {
		if c.redis.status(r) == "RELEASED" {
			c.declined[r] = true
			lost++
		}
	}
	c.notef("%d buyers, %d dropped, %d lost", buyers, len(dropped), lost)
	ofActivity := slices.DeleteFunc(slices.Clone(c.purchases), func(r *purchase) bool { return r.scope.ActivityID != s.option("activity") })
	c.expectf(lost <= allowed(len(ofActivity)), "queue: too many buyers lose their purchase without an approval: %d of %d", lost, len(ofActivity))
	if lost < len(dropped) {
		c.expectf(!tolerable, "calls: releases within the limit are halted: %d of %d", len(dropped), buyers)
		allClear := slices.ContainsFunc(c.phone.heard()[c.firstNewNotification():], func(one notification) bool { return one.Level == good })
		c.expectf(!allClear, "calls: an all-clear while buyers are unanswered: %d", len(dropped)-lost)
		c.resendAfterNotification(s)
	}
	c.judgeQuiet()
	if lost > 0 {
		c.limitUsedUntil = time.Now().Add(limit.Window)
	}
}

// firstNewNotification is the place of the first notification that no incident accounts for yet.
func (c *campaign) firstNewNotification() int {
	notifications, at := c.phone.heard(), c.notificationsJudged
	for at < len(notifications) && notifications[at].Level == good {
		at++
	}
	return at
}

// dropByQueue returns once the last reservation has expired. The gateway sends to the queues in turn.
func (c *campaign) dropByQueue(s step) (buyers int, dropped []*purchase) {
	for range s.number("waves") {
		for _, r := range c.crowd(s.with("expiry", "90s"), int(s.number("buyers"))) {
			if int64(buyers)%s.number("queues") < s.number("faulty") {
				c.mishandle(r, shop.Dropped)
				dropped = append(dropped, r)
			} else {
				c.consume(r)
			}
			buyers++
		}
		c.pass(time.Minute)
	}
	c.pass(time.Minute)
	return buyers, dropped
}
