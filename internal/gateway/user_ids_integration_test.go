//go:build integration

package gateway

import (
	"fmt"
	"testing"

	"github.com/seckill/reconciler/reservation"
)

// The harness also checks that no id with "alice" reaches the log or the metrics.
func TestUserIDsWithPunctuationReachTheConsumerUnchanged(t *testing.T) {
	t.Parallel()

	users := []string{"alice.lee+1@example.com", "+8613800000000", "gid://shop/alice/7", "=alice="}
	sale := onSale(t, int64(len(users)))
	s := start(t, sale.settings)

	owners := map[string]string{}
	for i, user := range users {
		click := fmt.Sprintf(`{"activity_id":%q,"sku_id":%q,"user_id":%q,"request_id":"r%d","extra":[]}`, sale.scope.ActivityID, sale.scope.SKUID, user, i)
		owners[s.want(pathReserve, click, "200 QUEUED poll").ReservationID] = user
		s.want(pathLookup, click, "200 QUEUED poll")
	}

	for _, sent := range sale.awaitMessages(sale.settings.RocketMQ.Topic, len(users)) {
		message, err := reservation.ParseOrderMessage([]byte(sent.Body))
		must(t, err)

		if want := owners[message.ReservationID]; message.UserID != want {
			t.Errorf("the message names %q, want %q", message.UserID, want)
		}
	}
}
