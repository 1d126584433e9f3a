//go:build integration

package main

import (
	"fmt"
	"testing"

	"github.com/seckill/reconciler/internal/dev/devstack/saletest"
	"github.com/seckill/reconciler/reservation"
)

// Each activity has too few silent buyers to halt alone, so they halt as a consumer group.
func TestOneApprovalReleasesTheDeclinedBuyersOfAllActivities(t *testing.T) {
	t.Parallel()
	s := newTroubledShop(t, 1)
	const activities = 3
	prefix := s.scope.ActivityID
	sales := map[string]reservation.Scope{} // by declined buyer
	for _, user := range buyers(activities) {
		s.scope.ActivityID = prefix + user
		s.sale = s.at(1, 0)
		s.run(exitDone, "sale create $SKU --version 1 --total 10 --buckets 1 --starts now --ends +1h")
		s.sell("before-" + user)
		s.dropMessages([]string{user})
		sales[user] = s.sale
	}
	s.keepDaemonRunning()
	awaitHalts := func(want int) {
		s.await(func() error {
			var halts int
			err := s.db.QueryRow(t.Context(), `SELECT count(*) FROM seckill.manual_task WHERE kind = 'release_storm' AND state = 'open'`).Scan(&halts)
			return saletest.Replied(halts, err, halts == want)
		})
	}
	awaitHalts(activities)

	const approve = "task approve --kind release_storm --reason declined --yes"
	s.run(exitFailed, approve, "--activity", "--max")
	s.run(exitDone, approve+" --max 1")
	awaitHalts(activities - 1)
	s.run(exitDone, fmt.Sprint(approve, " --max ", activities))
	for user, sale := range sales {
		s.await(func() error {
			status, err := s.redis.HGet(t.Context(), reservation.DefaultKeyspace.Reservation(sale, user), "status").Result()
			return saletest.Replied(status, err, status == string(reservation.StatusReleased))
		})
	}
	awaitHalts(0)
}
