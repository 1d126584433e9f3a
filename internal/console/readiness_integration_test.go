//go:build integration

package console_test

import (
	"net/http"
	"net/url"
	"testing"
)

func TestThePreviewAndTheOverviewSayWhatTheNextSaleLacks(t *testing.T) {
	t.Parallel()

	s := newShop(t)
	s.exec(`ALTER TABLE shop.stock RENAME TO inventory`)
	v := s.browser(changeToken)
	reads(t, v.page("/"), "Pause activity "+s.spec.ActivityID, "!Next sale")

	next := newSale(s, "tv", "1").with("activity", s.spec.ActivityID+"n").with("starts", "+1h")
	reads(t, v.page(next.page()), "No consumer", "no stock row")

	form := url.Values{"action": {"create"}}
	for name, value := range next {
		form.Set(name, value)
	}
	if status, page := v.submit(next.page(), "/scopes/new", form); status != http.StatusOK {
		t.Fatal(status, page)
	}

	reads(t, v.page("/"), "Next sale: activity "+next["activity"], "not ready", "no stock row", "No consumer")
}
