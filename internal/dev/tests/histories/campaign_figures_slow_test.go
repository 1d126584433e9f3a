//go:build slow

package histories

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/seckill/reconciler/internal/dev/devstack/figurecheck"
	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
)

// judgeFigures compares what people see of each activity with the shop's tables and the buyers' answers.
func (c *campaign) judgeFigures() {
	c.setClocks()
	product := figurecheck.Product{
		Page:    func(path string) (string, error) { return c.request(c.console, path, nil) },
		Command: c.runProgram,
	}

	var lagging []figurecheck.Shop

	for _, activityID := range []string{"a0", "a1"} {
		shop := c.shopOf(activityID)
		c.expectSameFigures(shop, figurecheck.Check(c.ctx, shop, product))

		if shop.OverviewMayLag {
			lagging = append(lagging, shop)
		}
	}

	// This comes last, so that no other figure gets the extra time.
	if len(lagging) > 0 {
		c.judgeLaggingOverviews(lagging, product)
	}
}

func (c *campaign) shopOf(activityID string) figurecheck.Shop {
	shop := figurecheck.Shop{DB: c.db, ActivityID: activityID, Opened: map[string]int64{}, OnSale: map[string]int64{}, Clicks: c.front.apps.Clicks()}
	shop.AddedAgain = c.addedAgain
	shop.PaidBeyondQuota = map[string]int64{}
	shop.OnSaleAtLoss = c.onSaleAtLoss
	shop.Ended = c.ended(activityID)
	shop.LostUnstored = c.lostUnstored[activityID]
	shop.OverviewMayLag = shop.Ended && time.Since(c.endedAt[activityID]) > time.Hour

	for _, a := range c.chosen(stepf("count activity=%s", activityID)) {
		shop.Opened[a.sku] = a.opened
		shop.PaidBeyondQuota[a.sku] = a.notAdded
		shop.OnSale[a.sku], _ = c.available(c.current(a))
	}

	for _, r := range c.purchases {
		if r.scope.ActivityID != activityID {
			continue
		}
		if c.rejected[r] {
			shop.Refused++
		}
		if c.forgotten[r] {
			shop.Forgotten++
		}
	}

	return shop
}

// judgeLaggingOverviews waits for the hourly reconciliation of activities that ended over an hour ago. The overview must
// then keep the new counts.
func (c *campaign) judgeLaggingOverviews(shops []figurecheck.Shop, product figurecheck.Product) {
	differs := func(shop figurecheck.Shop) bool { return len(figurecheck.CheckOverviewSold(c.ctx, shop, product)) > 0 }

	deadline := time.Now().Add(time.Hour)
	for slices.ContainsFunc(shops, differs) && time.Now().Before(deadline) {
		c.pass(time.Minute)
	}

	c.pass(twoReconciliations)
	c.setClocks()

	for _, shop := range shops {
		shop.OverviewMayLag = false
		c.expectSameFigures(shop, figurecheck.Check(c.ctx, shop, product))
	}
}

func (c *campaign) expectSameFigures(shop figurecheck.Shop, differences []string) {
	c.expectf(len(differences) == 0, "figures: a figure differs from the count: %s: %s", shop.ActivityID, strings.Join(differences, "\n"))
}

// runProgram runs a command that does not depend on the time, since the program does not share the simulation's clock.
func (c *campaign) runProgram(args ...string) (string, error) {
	program := stacktest.Program(c.t)
	cmd := exec.CommandContext(c.ctx, program, args...)
	patience := stacktest.Patience.String()
	cmd.Dir, cmd.Env = filepath.Dir(program), []string{
		"RECONCILER_POSTGRES_URL=" + c.settings.Postgres.URL, "RECONCILER_REDIS_ADDRS=" + c.settings.Redis.Addrs[0],
		"RECONCILER_ROCKETMQ_NAME_SERVERS=" + c.settings.RocketMQ.NameServers[0],
		"RECONCILER_REDIS_DIAL_TIMEOUT=" + patience, "RECONCILER_REDIS_COMMAND_TIMEOUT=" + patience,
		"RECONCILER_POSTGRES_CONNECT_TIMEOUT=" + patience, "RECONCILER_POSTGRES_STATEMENT_TIMEOUT=" + patience,
	}
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%w: %s", err, &stderr)
	}
	return string(out) + stderr.String(), err
}
