//go:build slow

package histories

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/seckill/reconciler/internal/devstack/figurecheck"
	"github.com/seckill/reconciler/internal/devstack/stacktest"
)

// judgeFigures compares what people see of each activity with the shop's tables and the buyers' answers.
func (c *campaign) judgeFigures() {
	c.setClocks()
	product := figurecheck.Product{
		Page:    func(path string) (string, error) { return c.request(c.console, path, nil) },
		Command: c.runProgram,
	}
	for _, activityID := range []string{"a0", "a1"} {
		shop := figurecheck.Shop{DB: c.db, ActivityID: activityID, Opened: map[string]int64{}, OnSale: map[string]int64{}, Clicks: c.front.apps.Clicks()}
		shop.Ended = c.ended(activityID)
		shop.LostUnstored = c.lostUnstored[activityID]
		for _, a := range c.chosen(stepf("count activity=%s", activityID)) {
			shop.Opened[a.sku] = a.opened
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

		product.AwaitOverview = func(upToDate func() bool) { c.awaitOverview(activityID, upToDate) }
		differences := figurecheck.Check(c.ctx, shop, product)
		c.expectf(len(differences) == 0, "figures: a figure differs from the count: %s: %s", activityID, strings.Join(differences, "\n"))
	}
}

// awaitOverview waits for the hourly reconciliation of an activity that ended over an hour ago. The overview must then
// keep the new count.
func (c *campaign) awaitOverview(activityID string, upToDate func() bool) {
	if !c.ended(activityID) || time.Since(c.endedAt[activityID]) <= time.Hour {
		return
	}

	for deadline := time.Now().Add(time.Hour); !upToDate() && time.Now().Before(deadline); {
		c.pass(time.Minute)
	}

	c.pass(twoReconciliations)
	c.setClocks()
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
