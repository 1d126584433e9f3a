//go:build integration

package console_test

import (
	"slices"
	"testing"

	"golang.org/x/net/html"
)

func TestTheTaskOfARefusingFunctionShowsTheShopsReason(t *testing.T) {
	t.Parallel()

	s := newShop(t)
	s.exec(`INSERT INTO seckill.manual_task (id, kind, scope, cause, count, detail) OVERRIDING SYSTEM VALUE
		VALUES (900, 'all_rejected', '` + s.scopeOf("buyer").Tag() + `', 'rejected_by_claim', 90, 'coupon_service_down')`)

	v := s.browser(readToken)
	page := v.page("/tasks/900")
	reads(t, page, "must buy again", "Cause coupon_service_down", "!rejected_by_claim", "!Last error")
	reads(t, v.page("/tasks"), "coupon_service_down", "!rejected_by_claim")

	linksReport := func(a *html.Node) bool { return attribute(a, "href") == "/account?activity="+s.spec.ActivityID }
	if !slices.ContainsFunc(elements(page, "a"), linksReport) {
		t.Error("the task does not link to the sale report")
	}
}
