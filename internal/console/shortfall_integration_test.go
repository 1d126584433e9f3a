//go:build integration

package console_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/seckill/reconciler/reservation"
)

func TestAResendBeyondTheShopsStockShowsItsShortfall(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	scope := s.scopeOf("ann")
	var lost []string
	for i := 0; len(lost) < 3; i++ {
		if user := fmt.Sprint("buyer", i); s.scopeOf(user) == scope {
			lost = append(lost, s.reserve(user))
			s.redis.HSet(t.Context(), reservation.DefaultKeyspace.Reservation(scope, lost[len(lost)-1]), "status", "ORDER_CREATED")
		}
	}
	s.redis.Del(t.Context(), reservation.DefaultKeyspace.Index(scope, "send_pending"), reservation.DefaultKeyspace.Index(scope, "reservation_expiry"))
	page := fmt.Sprintf("/tasks/%d", s.ask(scope, "order_created_without_order", "ORDER_CREATED/NONE", lost...))
	if _, err := s.db.Exec(t.Context(), `UPDATE shop.stock SET total = 1`); err != nil {
		t.Fatal(err)
	}

	v := s.browser(changeToken)
	reads(t, v.page(page+"?action=resend"), "short of 2 units")
	if _, body, _ := v.get(page + "?action=resend"); !strings.Contains(body, `name="max"`) {
		t.Errorf("no form to resend as many as fit:\n%s", body)
	}
	api := s.program(changeToken)
	_, seen := api.call(http.MethodGet, "/api/v1"+page+"?action=resend", nil)
	if why := fmt.Sprint(seen["not_proposed"]); !strings.Contains(why, "short of 2 units") || !strings.Contains(why, "?max=1") {
		t.Errorf("the API shows %v", seen)
	}
	status, answer := api.call(http.MethodPost, "/api/v1"+page, map[string]string{"action": "resend", "reason": "restored", "fingerprint": fmt.Sprint(seen["fingerprint"])})
	if status != http.StatusConflict || !strings.Contains(fmt.Sprint(answer), "short of 2 units") {
		t.Errorf("the approval: %d %v", status, answer)
	}
	if _, seen = api.call(http.MethodGet, "/api/v1"+page+"?action=resend&max=1", nil); seen["not_proposed"] != nil && seen["not_proposed"] != "" {
		t.Errorf("as many as fit: %v", seen)
	}
}
