//go:build integration

package console_test

import (
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
)

func TestSKUsAreUploaded(t *testing.T) {
	t.Parallel()
	s := newShop(t, asOperator(t))
	v, sale := s.browser(changeToken), newSale(s, "replaced", "7")
	status, page := v.upload(sale, "SKU,Qty\na,1\n<b>,2\nc,many\n")
	reads(t, page, "Nothing was created", `line 3, SKU "<b>"`, `line 4, SKU "c"`)
	if status != http.StatusBadRequest || !slices.Equal(marked(page), []string{"file"}) {
		t.Errorf("bad rows: %d, and %v is marked", status, marked(page))
	}
	insistent := v.insistent()
	insistent.client.Jar = v.client.Jar
	if status, _ := insistent.upload(sale, strings.Repeat("a\n", 1<<20)); status != http.StatusRequestEntityTooLarge {
		t.Errorf("a file of 2 MiB: %d", status)
	}
	_, page = v.upload(sale, "\ufeffSKU,Price,Qty\r\na,9.90,70\r\nb,5,20\r\nTotal,,90\r\n")
	reads(t, page, "2 SKUs", "a 70 b 20", `Ignored columns: "Price"`)
	reads(t, v.press(page, "create", ""), "Change applied")
	if s.count(`shop.stock WHERE (sku_id, total) IN (('a', 70), ('b', 20))`) != 2 || s.count(`shop.stock`) != 3 {
		t.Error("the stock differs from the preview")
	}
}

func TestAGBKListNeedsItsEncoding(t *testing.T) {
	t.Parallel()
	s := newShop(t, asOperator(t))
	const sheet = "SKU,Stock,\xc3\xeb\xc9\xb1\xbf\xe2\xb4\xe6\r\na,5000,70\r\n" // 秒杀库存
	v := s.browser(changeToken)
	api := s.program(changeToken)

	status, page := v.upload(newSale(s, "", "7"), sheet)
	reads(t, page, "not encoded in UTF-8", "select GBK")
	if status != http.StatusBadRequest || !slices.Equal(marked(page), []string{"encoding"}) {
		t.Errorf("%d, and %v is marked", status, marked(page))
	}

	_, page = v.upload(newSale(s, "", "7").with("encoding", "gbk"), sheet)
	if !strings.Contains(page, `value="gbk" selected`) {
		t.Error("the preview forgets the choice")
	}
	reads(t, v.press(page, "create", ""), "Change applied", `70 units from column "秒杀库存"`)

	api.answers("/scopes", newSale(s, sheet, "7"), http.StatusBadRequest, "column 3 is unreadable", "to UTF-8")
	api.answers("/scopes", newSale(s, sheet, "7").with("sku_column", "1").with("units_column", "3"), http.StatusOK, "total_units:70")

	for language, want := range map[string]bool{"en": false, "zh-Hans": true} {
		_, page, _ := v.post("/language", url.Values{"language": {language}, "next": {"/scopes/new"}})
		if got := strings.Contains(page, `value="gbk" selected`); got != want {
			t.Errorf("%s preselects GBK: %t", language, got)
		}
	}
}

func TestColumnsAreChosenAndCorrectionsNamed(t *testing.T) {
	t.Parallel()
	s := newShop(t, asOperator(t))
	const sheet = "商品编号,<b>,库存,限量\na,x,5000,100\nb.5,y,3000,50\n"
	v, api := s.browser(changeToken), s.program(changeToken)
	_, page := v.upload(newSale(s, "", "7"), sheet)
	reads(t, page, `Candidates: "库存", "限量"`, "2. <b> (x | y)", "4. 限量 (100 | 50)")
	_, page = v.upload(newSale(s, "", "7").with("units_column", "限量"), sheet)
	page = v.press(page, "create", "")
	reads(t, page, "Change applied", `2 SKUs from column "商品编号", with a total of 150 units from column "限量"`, "cannot sell b.5", "stays in the sale: sku")

	api.answers("/scopes", newSale(s, sheet, "7"), http.StatusBadRequest, "units_column")
	api.answers("/scopes", newSale(s, sheet, "7").with("units_column", "4"), http.StatusOK, "total_units:150", "units_column:限量", `"sku":["sku"]`)
	api.answers("/scopes", newSale(s, "SKU,Qty,Points\na,100,3", "7"), http.StatusOK, `could also be in "Points"`)

	reads(t, v.press(v.press(page, "close", ""), "close", "removed"), "The sale is closed")
	if s.count(`seckill.scope WHERE (state = 'CLOSED') <> (sku_id = 'sku')`) > 0 {
		t.Error("the button has not closed exactly the omitted SKU")
	}
	_, page = v.upload(newSale(s, "", "7").with("units_column", "限量"), sheet)
	reads(t, page, "!in the sale:")
}
