//go:build integration

package console_test

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/seckill/reconciler/reservation"
)

// An operator chooses the action on the task's page, and a program in the address. Both then approve what they were shown.
func TestChooseAnAction(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	lose := func(user string) (id, page string) {
		id, scope := s.reserve(user), s.scopeOf(user)
		s.redis.HSet(t.Context(), reservation.DefaultKeyspace.Reservation(scope, id), "status", "ORDER_CREATED")
		s.redis.Del(t.Context(), reservation.DefaultKeyspace.Index(scope, "send_pending"), reservation.DefaultKeyspace.Index(scope, "reservation_expiry"))
		return id, fmt.Sprintf("/tasks/%d", s.ask(scope, "order_created_without_order", "ORDER_CREATED/NONE", id))
	}
	id, page := lose("ann")
	v := s.browser(changeToken)
	_, body, _ := v.get(page)
	if resend, release := strings.Index(body, "?action=resend"), strings.Index(body, "?action=release"); resend < 0 || release < resend {
		t.Errorf("the choices:\n%s", body)
	}
	for _, bad := range []string{"?action=refund", "?max=0", "?max=5001"} {
		if status, _, _ := v.get(page + bad); status != http.StatusBadRequest {
			t.Errorf("%s: %d", bad, status)
		}
	}
	if status, _ := v.submit(page+"?action=accept", page, url.Values{"action": {"release"}, "reason": {"x"}}); status != http.StatusConflict {
		t.Errorf("released what was shown as accepted: %d", status)
	}
	reads(t, v.page(page+"?action=release"), "Release 1 unit")
	status, body := v.submit(page+"?action=release", page, url.Values{"action": {"release"}, "reason": {"never paid"}})
	if got := s.redis.HGet(t.Context(), reservation.DefaultKeyspace.Reservation(s.scopeOf("ann"), id), "status").Val(); status != http.StatusOK || got != "RELEASED" {
		t.Errorf("%d, and it is %s\n%s", status, got, body)
	}

	_, page = lose("bob")
	api := s.program(changeToken)
	_, seen := api.call(http.MethodGet, "/api/v1"+page+"?action=accept&max=10", nil)
	status, answer := api.call(http.MethodPost, "/api/v1"+page, map[string]string{"action": "accept", "reason": "a test order", "fingerprint": fmt.Sprint(seen["fingerprint"])})
	if status != http.StatusOK || !strings.Contains(fmt.Sprint(answer), "resolved:true") {
		t.Errorf("%d: %v", status, answer)
	}

	_, body, _ = v.get(fmt.Sprintf("/tasks/%d", s.ask(s.scopeOf("ann"), "dead_letter", "dead_letter")))
	if !strings.Contains(body, `?action=resend#choices">Resend the messages`) || !strings.Contains(body, `aria-current="true" href="/tasks/`) {
		t.Errorf("a dead letter's page does not begin with the resend:\n%s", body)
	}
}
