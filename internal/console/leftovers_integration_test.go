//go:build integration

package console_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/seckill/reconciler/internal/stock/sales"
)

func TestProvenUnitsOfARolledVersionArePutOnSale(t *testing.T) {
	t.Parallel()

	s := newShop(t, asOperator(t))
	old := s.sellToo("tee")[0]
	s.sellUnits(old, 6)
	s.operate(func(m *sales.Manager) error {
		_, err := m.Roll(t.Context(), sales.Roll{ActivityID: old.ActivityID, To: 8}, "alice", "new prices")
		return err
	})
	next := old
	next.Version = 8

	s.exec(`SELECT shop.cancel_order(order_id) FROM shop.orders WHERE user_id < 'buyer-7-3'`)

	v := s.browser(changeToken)
	for _, path := range []string{"/", s.activityPath(), versionPath(old), versionPath(next)} {
		reads(t, v.page(path), "has 3 units of cancelled or deleted orders", "Put on sale: 3")
	}
	reads(t, v.page(s.versionPath()), "!cancelled or deleted")
	reads(t, s.browser(readToken).page("/"), "has 3 units", "!Put on sale")

	form := versionPath(next) + "/supply?action=add&"
	if !strings.Contains(v.page("/"), strings.ReplaceAll(form+"units=3&from=7", "&", "&amp;")) {
		t.Error("the button does not lead to the preview")
	}

	for query, want := range map[string]int{"units=4&from=7": http.StatusConflict, "units=1&from=6": http.StatusConflict, "units=1&from=x": http.StatusBadRequest} {
		if status, page, _ := v.get(form + query); status != want || strings.Contains(page, `name="reason"`) {
			t.Errorf("%s: %d, want %d and no form", query, status, want)
		}
	}

	otherTab := v.page(form + "units=1&from=7")
	preview := v.page(form + "units=3&from=7")
	reads(t, preview, "Nothing has changed yet", "Version 7", "Available afterwards 47")

	// The proof vanishes just as the request gets the version's lock. The refusal rolls that back.
	s.exec(`CREATE FUNCTION public.archive() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER AS
		$$ BEGIN DELETE FROM shop.orders WHERE status = 'CANCELLED'; RETURN NULL; END $$;
		CREATE TRIGGER archive AFTER UPDATE OF allocated ON seckill.scope_allocation EXECUTE FUNCTION public.archive()`)
	reads(t, v.press(preview, "add", "cancelled"), "ready to sell. Nothing was changed")
	s.exec(`DROP FUNCTION public.archive CASCADE`)

	reads(t, v.press(preview, "add", "cancelled"), "Stock adjusted")
	reads(t, v.press(preview, "add", "cancelled"), "adjusted only once")
	reads(t, v.page(versionPath(next)), "!cancelled or deleted", "Available 47")

	// A free unit without a cancelled order needs a count, also if an older preview is confirmed.
	s.exec(`SELECT shop.cancel_order(order_id) FROM shop.orders WHERE user_id = 'buyer-7-3'`)
	s.exec(`DELETE FROM shop.orders WHERE status = 'CANCELLED'`)
	reads(t, v.press(otherTab, "add", "cancelled"), "Nothing was changed")
	reads(t, v.page(versionPath(next)), "has 1 unit", "count the goods", "!Put on sale", "Available 47")

	var total int
	if err := s.db.QueryRow(t.Context(), `SELECT sum(total) FROM shop.stock WHERE sku_id = 'tee'`).Scan(&total); total != 50 {
		t.Errorf("the shop has %d units, %v", total, err)
	}
}
