package skulist_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/seckill/reconciler/internal/sales/skulist"
	"github.com/seckill/reconciler/internal/texts"
)

// outcome says whether a sheet needs a choice, is doubted, or is read without a question.
func outcome(text string) string {
	list, err := skulist.Read(strings.NewReader(text), skulist.Choice{})
	switch refused, ok := errors.AsType[*skulist.Error](err); {
	case ok && refused.NeedsChoice:
		return "choose"
	case err != nil:
		return err.Error()
	case !list.Doubt.IsZero():
		return "doubt " + list.UnitsColumn.Name
	default:
		return list.SKUColumn.Name + "," + list.UnitsColumn.Name
	}
}

func TestASecondNumericColumn(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ others, nextToStock, nextToUnits string }{
		{"限量,秒杀总量,活动名额,抢购数,总限购,特价库存,seckill_count,flashPromotionCount,Quota,Allocation,Promo qty,Deal units,Sale limit,Qty to sell", "choose", "choose"},
		{"Qty,Total,库存,Forecasted Quantity", "choose", "SKU,Units"},
		{"Black Friday qty,Member stock,双11库存", "choose", "doubt Units"},
		{"max_sale_qty,Limited,Kontingent,Limit,Points,Quotation,活动天数", "doubt Stock", "doubt Units"},
		{"Price,Sale price,秒杀价,Promo discount,活动ID,Weight (g),活动销量,In stock?,Low stock amount,out_of_stock_qty", "SKU,Stock", "SKU,Units"},
		{"限购数量,每人限量,Quota per user,Limit per customer,Purchase limit,max_cart_qty,min_sale_qty", "SKU,Stock", "SKU,Units"},
	} {
		for other := range strings.SplitSeq(c.others, ",") {
			for units, want := range map[string]string{"Stock": c.nextToStock, "Units": c.nextToUnits} {
				for _, layout := range []string{"SKU,%s,%s\na,5000,100", "%[2]s;SKU;%[1]s\n100;a;5000"} {
					text := fmt.Sprintf(layout, units, other)
					if got := outcome(text); got != want {
						t.Errorf("%q: %s, want %s", text, got, want)
					}
					if got, err := readColumns(text, skulist.Choice{Units: other}); got != "a=100" {
						t.Errorf("%q with a choice: %q, %v", text, got, err)
					}
				}
			}
		}
	}
}

func TestASecondIDColumn(t *testing.T) {
	t.Parallel()
	for other := range strings.SplitSeq("规格编码,规格ID,Variant ID,variation_id,Child SKU,平台SKU", ",") {
		for id, want := range map[string]string{"商品编码": "choose", "Product ID": "choose", "Item": "choose", "SKU": "SKU,Qty"} {
			if got := outcome(id + "," + other + ",Qty\np,v,5"); got != want {
				t.Errorf("%s next to %s: %s, want %s", id, other, got, want)
			}
		}
	}
	for _, other := range []string{"Variant name", "Variant Barcode", "规格", "Parent SKU", "Category ID"} {
		if got := outcome("Product ID," + other + ",Qty\np,v,5"); got != "Product ID,Qty" {
			t.Errorf("next to %s: %s", other, got)
		}
	}
}

func TestChosenColumns(t *testing.T) {
	t.Parallel()
	const german = "Herbst\nArtikel,Text,Menge\na,rot; blau,7"
	for _, c := range []struct{ text, sku, units, want string }{
		{german, "", "", `"Artikel", "Text", "Menge"`},
		{german, "artikel", "MENGE", "a=7"},
		{german, "1", "3", "a=7"},
		{german, "1", "none", "a=50"},
		{german, "1", "4", `no column "4"`},
		{german, "Artikel", "1", "two different columns"},
		{german, "Nummer", "Menge", `The columns are "Artikel", "Text", "Menge"`},
		{"7,x,a\n8,y,b", "3", "1", "a=7 b=8"},
		{"EAN\n88001", "EAN", "", "88001=50"},
		{"SKU,Other,Units,1111\nx,a,1,7", "Other", "1111", "a=7"},
		{"SKU,Qty,Qty\na,1,7", "", "Qty", `2 ("Qty"), 3 ("Qty")`},
		{"SKU,Qty,Qty\na,1,7", "", "3", "a=7"},
		{"default_code,type,uom,qty_available\na,product,Units,7.0", "1", "4", "a=7"},
		{"商品ID,规格ID,库存,限量,配额\n1,2,3,4,5", "", "", "\"商品ID\", \"规格ID\".\nChoose the column that holds the units to sell. Candidates: \"库存\", \"限量\", \"配额\""},
	} {
		if got, err := readColumns(c.text, skulist.Choice{SKU: c.sku, Units: c.units}); got != c.want && !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%+v: %q, %v", c, got, err)
		}
	}
}

func TestSuspectIDs(t *testing.T) {
	t.Parallel()
	for want, ids := range map[string]string{
		"rounded": "6901230000000 1234567890123450 123456789012345000",
		"date":    "1-Mar Mar-01 12-Dec-26 2026-03-01 01.03.2026",
		"heading": "EAN Artikelnummer",
		"":        "88000 100000 6901234567890 1234567890123456 0017 20260301",
	} {
		for id := range strings.FieldsSeq(ids) {
			list, err := skulist.Read(strings.NewReader(id+"\n88001\n88002"), skulist.Choice{})
			if got := texts.Sentences(list.Warnings...).EN; err != nil || !strings.Contains(got, want) || want == "" && got != "" {
				t.Errorf("%s: %q, %v; want %q", id, got, err, want)
			}
		}
	}
}
