package doctor

import (
	"strings"

	"github.com/seckill/reconciler/internal/stores/pgstore"
)

// PurchaseLimits judges the order tables' unique indexes. No row is broken or unread, because a shop may enforce the
// limit elsewhere, or want a stricter one.
func PurchaseLimits(limits []pgstore.PurchaseLimit, err error, reselling bool) []Row {
	const (
		check  = "purchase-limit"
		remedy = "use a unique index on activity, SKU and user that leaves out cancelled orders (docs/adopt/adopting.md#one-order-per-buyer)"
	)
	r := &rows{area: AreaPostgres}
	if err != nil {
		r.note(check, "could not be read: "+err.Error())
	}
	for _, l := range limits {
		strands := reselling && len(l.WithCancelled) > 0
		if strands {
			r.add(check, Warning, "the unique index "+strings.Join(l.WithCancelled, ", ")+
				" includes cancelled orders: a buyer who cancels and buys again is queued and gets no order", remedy)
		}
		switch {
		case l.Missing():
			r.note(check, l.WhyMissing())
		case len(l.Enforced) == 0:
			r.note(check, "cannot tell from the indexes of "+l.Table+" whether earlier buyers are refused after a roll (docs/adopt/adopting.md#one-order-per-buyer)")
		case !strands:
			r.ok(check, strings.Join(l.Enforced, ", ")+" refuses earlier buyers after a roll")
		}
	}
	return r.list
}
