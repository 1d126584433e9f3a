package doctor

import (
	"fmt"

	"github.com/seckill/reconciler/internal/probe"
)

// supplies checks that the shop's total has followed what was added and withdrawn.
func (r *rows) supplies(p probe.Postgres) {
	const name = "supplies"
	if p.SuppliesErr != nil {
		r.unread(name, p.SuppliesErr, "see whether the login may read seckill.stock_evidence")
		return
	}
	for _, v := range p.Supplies {
		has := fmt.Sprintf("%s has %d units (%d added, %d withdrawn)", v.VersionID, v.Total, v.Added, v.Withdrawn)
		switch {
		case v.Unfinished > 0:
			r.add(name, Warning, has+", but a supply is not finished, so Redis sells another number",
				"see `reconciler transfer list --open`; the daemon finishes it in mode act")
		case !v.Visible:
			r.ok(name, has+"; your stock table cannot be compared without seckill.stock_evidence")
		case v.InShop < v.Total:
			r.add(name, Warning, fmt.Sprintf("%s, but the shop's total is %d: the last buyers will be queued and then refused", has, v.InShop),
				"if the goods exist, raise the shop's total; if not, run `reconciler scope supply --follow --activity ACTIVITY --sku SKU --version N --reason why`")
		case v.InShop > v.Total && v.Withdrawn > 0:
			r.add(name, Warning, fmt.Sprintf("%s, but the shop's total is %d: after a failover, withdrawn units could be sold", has, v.InShop),
				fmt.Sprintf("lower the total in your stock table to %d", v.Total))
		default:
			r.ok(name, has)
		}
	}
}
