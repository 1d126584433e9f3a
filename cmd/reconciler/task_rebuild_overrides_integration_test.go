//go:build integration

package main

import (
	"testing"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/rocketmq"
)

// No consumer ever passes these messages.
func TestARebuildGetsPastMessagesThatAreNoOrders(t *testing.T) {
	t.Parallel()
	s := newTroubledShop(t, 1)
	s.set("ROCKETMQ_TAG=order")
	settings := config.Default().RocketMQ
	settings.NameServers, settings.Topic, settings.Tag = []string{s.stack.NameServer().Addr()}, s.route.topic, "paid"
	sender, err := rocketmq.NewSender(settings)
	if err != nil {
		t.Fatal(err)
	}
	defer sender.Close(t.Context())
	s.await(func() error {
		return sender.Send(t.Context(), []rocketmq.Outgoing{{MessageID: "paid-1", Key: "paid-1", Body: []byte("{}")}})[0].Err
	})
	s.loseActivity()
	s.run(exitDone, rebuildCommand+" --yes", "Rebuilt and verified 1 of 1")

	s.send(s.route.topic, "reservation_id", "ann") // without the tag, but with an order's key
	s.loseActivity()
	s.run(exitDone, "sale pause $ACTIVITY --reason price", "a rebuild will not open them")
	s.run(exitFailed, "task approve --kind config_missing --reason flushed --yes --ignore-backlog", "--activity")
	s.run(exitDone, rebuildCommand+" --yes --ignore-backlog", "Rebuilt and verified 1 of 1")
	s.wantStock(s.sale, "PAUSED", 9, 1)
	s.run(exitDone, "audit list --action rebuild_backlog_ignored", "flushed")
}
