//go:build integration

package console_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reservation"
)

//nolint:gosmopolitan // the Chinese pages are read too
func TestPagesSayWhatResellingWaitsFor(t *testing.T) {
	t.Parallel()
	s := newShop(t, func(c *config.Config) { c.Returns.Enabled = true })
	id := s.reserveFor("buyer", time.Hour)
	s.buy(t, "buyer", id)
	s.redis.HSet(t.Context(), reservation.DefaultKeyspace.Reservation(s.scopeOf("buyer"), id), "status", "ORDER_CREATED", "order_id", "o-"+id)
	s.exec(`UPDATE shop.orders SET status = 'CANCELLED'`)
	s.exec(`UPDATE shop.stock SET sold = 3`)
	other := s.sell(reservation.Scope{ActivityID: s.spec.ActivityID, SKUID: "88002"}, 7, 10, 1).Scopes()[0]

	const heading = "Cancelled orders that still hold a unit"
	const numbers = "your table has 197 free, and Redis offers 199"
	v := s.browser(readToken)
	reads(t, v.page(s.versionPath()), heading, "fewer units free", numbers)
	if strings.Contains(v.page(versionPath(other)), heading) {
		t.Error("the page of another SKU shows the wait")
	}

	// Releases before 0.12.0 have stored such tasks.
	task := s.ask(s.spec.Scopes()[0], reservation.TaskReturnsWaiting, "sold_above_orders", "sold 3, active orders 0, difference +3")
	v.header.Set("Accept-Language", "zh-CN")
	for path, want := range map[string]string{s.versionPath(): texts.Sample(numbers).ZH, fmt.Sprintf("/tasks/%d", task): "已售计数 3，有效订单 0，相差 +3"} {
		page := v.page(path)
		reads(t, page, want)
		if found := english(strings.ReplaceAll(page, s.spec.ActivityID, "10001")); found != nil {
			t.Errorf("%s: %q", path, found)
		}
	}
}
