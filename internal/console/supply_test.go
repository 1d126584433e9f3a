package console_test

import (
	"net/http"
	"net/url"
	"strings"
	"testing"
)

func TestStockIsAddedAndWithdrawn(t *testing.T) {
	t.Parallel()
	s := newShop(t, asOperator(t))
	v, form := s.browser(changeToken), s.versionPath()+"/supply?action="
	preview := v.page(form + "add&units=050")
	reads(t, preview, "Add stock: 50", "Nothing has changed yet", "Available afterwards 250")
	reads(t, v.press(preview, "add", " "), "Say why")
	reads(t, v.page(s.versionPath()), "Available 200")
	reads(t, v.press(preview, "add", "a second delivery"), "The stock is changed")
	reads(t, v.press(preview, "add", "a second delivery"), "changed only once")
	reads(t, v.press(v.page(form+"withdraw&units=20"), "withdraw", "damaged"), "The stock is changed")
	reads(t, v.page(s.versionPath()), "Available 230", "-10", "alice damaged", "+25", "alice a second delivery")
	var total int
	if err := s.db.QueryRow(t.Context(), `SELECT total FROM shop.stock`).Scan(&total); total != 230 {
		t.Errorf("the shop has %d units, %v", total, err)
	}

	for query, want := range map[string]int{
		"add&units=0": 400, "add&units=-5": 400, "add&units=0x10": 400, "add&units=10,000": 400, "burn&units=1": 400,
		"withdraw&units=231": 409, "add&units=9223372036854775807": 409,
	} {
		if status, page, _ := v.get(form + query); status != want || strings.Contains(page, `name="reason"`) {
			t.Errorf("%s: %d, want %d and no form", query, status, want)
		}
	}
	if status, _ := s.browser(readToken).submit("/jobs", form+"add&units=1", url.Values{"reason": {"x"}}); status != http.StatusForbidden {
		t.Errorf("a reader adds stock: %d", status)
	}
	preview = v.page(form + "add&units=1")
	v.press(v.page("/"), "observe", "looking")
	reads(t, v.press(preview, "add", "x"), "mode is observe")
	reads(t, v.page(s.versionPath()), "Available 230")
}

func TestShopWithItsOwnStockTableIsToldWhatToDo(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	s.exec(`DROP TABLE shop.stock CASCADE`)
	v, form := s.browser(changeToken), s.versionPath()+"/supply?action="
	_, refused, _ := v.get(form + "add&units=10")
	reads(t, refused, "First raise the total", "I have raised")
	reads(t, v.press(v.page(form+"add&units=10&total_raised=1"), "add", "x"), "The stock is changed", "210")
	reads(t, v.press(v.page(form+"withdraw&units=4"), "withdraw", "x"), "206", "lower the total")
}
