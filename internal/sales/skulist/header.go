package skulist

import (
	"regexp"
	"slices"
	"strings"
	"unicode"

	"golang.org/x/text/width"

	"github.com/seckill/reconciler/internal/texts"
)

// names maps normalized names to their rank. A column of a higher rank wins over one of a lower rank.
type names map[string]int

func ranked(ascending ...string) names {
	all := names{}
	for i, group := range ascending {
		for name := range strings.FieldsSeq(group) {
			all[name] = i + 1
		}
	}
	return all
}

var (
	skuNames = ranked(
		"item product article code barcode 商品 编码 条码 条形码 商品条码",
		"itemid itemno itemcode itemnumber productid productno productcode productnumber articleid articleno articlenumber "+
			"商品id 商品编码 商品编号 商品代码 商品货号 产品编码 产品编号 商家编码 货号",
		"sku skus skuid skuno skucode skunumber productsku itemsku sellersku variantsku sku编码 sku编号 sku代码 sku号 商品sku",
	)
	unitsNames = ranked(
		"units qty quantity stock inventory total count pcs available totalunits totalqty totalquantity totalstock stockqty stockquantity "+
			"数量 库存 件数 总量 总数 库存数 库存量 库存数量 总库存 商品数量 可售库存 可售数量",
		"saleunits saleqty salequantity salestock 秒杀库存 秒杀数量 活动库存 活动数量 投放数量",
	)
	totalLabels = ranked("total totals sum subtotal grandtotal totalunits totalqty 合计 总计 小计 共计 汇总 总数 总和 总共")

	// notUnits matches the numeric columns that are known not to hold units.
	notUnits = regexp.MustCompile(`price|cost|name|date|^(no|id)$|价|名称|日期|时间|序号`)
	// likeUnits and likeSKU match unknown names that may be the right column, such as "Promo qty" next to "Stock".
	likeUnits     = regexp.MustCompile(`qty|quantity|units|stock|quota|allocat|库存|数量|件数|配额|名额`)
	likeSKU       = regexp.MustCompile(`sku|^id$|编号`)
	purchaseLimit = regexp.MustCompile(`limit|peruser|perbuyer|限购`)
	// remark leaves out "(万)" and "(boxes)", which change the meaning of the numbers.
	remark = regexp.MustCompile(`\((pcs|units|required|件|个|台|必填)\)`)
)

func (n names) rank(cell string) int { return n[normalize(cell)] }

func (n names) has(cell string) bool { return n.rank(cell) > 0 }

// normalize ignores case, width, spaces and punctuation.
func normalize(cell string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsLetter(r) || unicode.IsDigit(r) {
			return r
		}
		return -1
	}, remark.ReplaceAllString(strings.ToLower(width.Fold.String(cell)), ""))
}

// column returns the header's column of the highest rank, or -1. A tie is an error, and so is a generic name
// next to a rival.
func (n names) column(header row, rival func(normalized string) bool) (int, error) {
	ranks := make([]int, len(header.cells))
	for i, cell := range header.cells {
		ranks[i] = n.rank(cell)
	}
	highest := slices.Max(ranks)
	if highest == 0 {
		return -1, nil
	}
	first := slices.Index(ranks, highest)
	for i, cell := range header.cells {
		if i != first && (ranks[i] == highest || highest == 1 && rival(normalize(cell))) {
			return -1, refuse(texts.Say("list.two_columns", "line", header.line, "first", quote(header.cells[first]), "second", quote(cell)))
		}
	}
	return first, nil
}

func suggestsUnits(normalized string) bool {
	return likeUnits.MatchString(normalized) && !purchaseLimit.MatchString(normalized)
}

// headerWithin is the number of rows that are searched for a header.
const headerWithin = 20

// findHeader returns the first row that names both SKUs and units (score 2), or else only SKUs (1), or else -1 (0).
func findHeader(rows []row) (index, score int) {
	index = -1
	for i, r := range rows[:min(len(rows), headerWithin)] {
		switch {
		case !slices.ContainsFunc(r.cells, skuNames.has):
		case slices.ContainsFunc(r.cells, unitsNames.has):
			return i, 2
		case index < 0 && !slices.ContainsFunc(r.cells, numeric):
			index, score = i, 1
		}
	}
	return index, score
}
