package skulist

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/text/width"
)

// These patterns never select a column. They only decide whether to ask about one, and match the result of [Column.words].
var (
	likeSKU   = regexp.MustCompile(`sku|^id$|编号`)
	variantID = regexp.MustCompile(`(variant|variation|\bspec|\boption|child) ?(id|code|no|number|sku|ref|reference)$|` +
		`(规格|款式|变体|单品|子商品).{0,3}(id|编码|编号|代码|货号)$`)
	skuSuffix = regexp.MustCompile(`sku ?(id|code|no|编码|编号)?$`)
	parentID  = regexp.MustCompile(`parent|supplier|vendor|父|供应商`)

	likeUnits = regexp.MustCompile(`qty|quantity|units|stock|库存|数量|件数`)
	quota     = regexp.MustCompile(`quotas?\b|allocat|allot|^(to sell|for sale)$|限量|限售|配额|名额|投放[量数总库]|(秒杀|活动|抢购|促销)[数量]$`)
	ofSale    = regexp.MustCompile(`\b(sale|sell|deal|event|offer|offered|limited)\b|seckill|flash|promo|campaign|activity|秒杀|活动|促销|抢购|特价|特卖|闪购|大促|报名`)
	amount    = regexp.MustCompile(`qty|quantity|units|stock|inventory|\b(count|total|num|pcs)\b|库存|数量|件数|份数|总数|总量`)
	limit     = regexp.MustCompile(`\b(limit|cap|max|maximum)\b|限购|上限`)
	overall   = regexp.MustCompile(`total|总`)
	perBuyer  = regexp.MustCompile(`per ?(user|buyer|customer|person|member|account|order)|(user|buyer|customer|purchase|order|buy) ?(limit|max|quota)|\bcart\b|` +
		`每人|单人|个人|每单|单笔|(用户|账号)限`)
	// maybePerBuyer is Magento's limit per order, which reads like a quota.
	maybePerBuyer = regexp.MustCompile(`^max sale qty$`)
	warehouse     = regexp.MustCompile(`warehouse|on hand|forecast|available|inventory|in stock|仓|现有|实际|可用`)

	// neverUnits matches what is not a number of units to sell, even if the name mentions stock or the sale.
	neverUnits = regexp.MustCompile(`price|cost|\b(sold|min|minimum|low|safety|threshold|increments|notify|config|manage|is|status|id)\b|out of stock|\?$|是否|已售|销量|预警|起购|安全库存`)
	otherFact  = regexp.MustCompile(`name|date|weight|grams|length|width|height|barcode|discount|\b(time|starts?|ends?|no|ean|upc|gtin|size|year|position|sort|tax|msrp|rrp)\b|` +
		`价|名称|日期|时间|序号|排序|重量|尺码|折扣|金额|成本|条码|限购|\p{Han}id$`)

	camelCase  = regexp.MustCompile(`([a-z])([A-Z])`)
	separators = regexp.MustCompile(`[^\pL\pN?]+`)
)

// words is the name in lower case, with single spaces between its words.
func (c Column) words() string {
	name := strings.ToLower(camelCase.ReplaceAllString(width.Fold.String(c.Name), "$1 $2"))
	return strings.TrimSpace(separators.ReplaceAllString(remark.ReplaceAllString(name, ""), " "))
}

func (c Column) is(pattern *regexp.Regexp) bool { return pattern.MatchString(c.words()) }

// usualBuyerLimit tells a quota from a per-buyer limit where the name does not, as in "Sale limit".
const usualBuyerLimit = 10

func (c Column) exceedsBuyerLimit() bool {
	return slices.ContainsFunc(c.values, func(cell string) bool {
		n, _ := strconv.ParseFloat(groupMarks.Replace(zeroFraction.ReplaceAllString(cell, "")), 64) // text counts as 0
		return n > usualBuyerLimit
	})
}

func (c Column) suggestsQuota() bool {
	switch {
	case c.is(perBuyer), c.is(maybePerBuyer), c.is(neverUnits):
		return false
	case c.is(quota):
		return true
	case c.is(limit):
		return (c.is(ofSale) || c.is(overall)) && c.exceedsBuyerLimit()
	default:
		return c.is(ofSale) && c.is(amount)
	}
}

func (c Column) suggestsStock() bool {
	return unitsNames.has(c.Name) || c.is(likeUnits) && !c.is(limit) && !c.is(perBuyer) && !c.is(neverUnits)
}

// mayHoldUnits is false for a known column, such as a price.
func (c Column) mayHoldUnits() bool {
	known := skuNames.has(c.Name) || c.is(variantID) || c.is(neverUnits) || c.is(perBuyer) || c.is(otherFact)
	return c.hasNumbers() && (!known || c.suggestsQuota() || c.suggestsStock())
}
