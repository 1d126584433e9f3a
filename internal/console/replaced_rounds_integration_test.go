//go:build integration

package console_test

import (
	"html"
	"strings"
	"testing"

	"github.com/seckill/reconciler/internal/sales"
)

func TestPagesAdviseAddingTheUnitsOfARolledVersion(t *testing.T) {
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
		reads(t, v.page(path), "Earlier rounds have 3 cancelled orders", "Units added since: 0", "44 free")
	}
	reads(t, v.page(s.versionPath()), "!Earlier rounds")
	reads(t, s.browser(readToken).page("/"), "Earlier rounds have 3 cancelled orders")

	s.exec(`UPDATE shop.stock SET total = total - 3 WHERE (sku_id, activity_version) = ('tee', 7)`)

	advised := versionPath(next) + "/supply?action=add&reason=earlier-round-v8-1&units=3"
	if !strings.Contains(html.UnescapeString(v.page(versionPath(next))), advised) {
		t.Errorf("no button leads to %s", advised)
	}
	preview := v.page(advised)
	if !strings.Contains(preview, `value="earlier-round-v8-1"`) {
		t.Error("the form lacks the advised reason")
	}
	reads(t, v.press(preview, "add", "earlier-round-v8-1"), "Stock adjusted")
	reads(t, v.page(versionPath(next)), "!in an earlier round", "Units added since: 3", "Available 47")
	reads(t, v.page(s.activityPath()), "Sold 3 Total: 250")

	var total int
	if err := s.db.QueryRow(t.Context(), `SELECT sum(total) FROM shop.stock WHERE sku_id = 'tee'`).Scan(&total); total != 50 {
		t.Errorf("the shop has %d units, %v", total, err)
	}
}
