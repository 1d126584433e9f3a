package render

import (
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reconcile"
)

// otherSalesNamed is how many sales of other environments a person is shown.
const otherSalesNamed = 5

// UnregisteredTexts says which sales were not compared because nobody has registered them.
func UnregisteredTexts(r *reconcile.Report) (lines []texts.Text) {
	others := 0
	for _, sale := range r.Unregistered {
		if !sale.Ours {
			others++
		}
		if others <= otherSalesNamed {
			lines = append(lines, SaleText(sale))
		}
	}
	if more := max(others-otherSalesNamed, 0) + r.UnregisteredOmitted; more > 0 {
		lines = append(lines, texts.Say("unregistered.more", "n", more))
	}
	if r.UnregisteredUnsearched != "" {
		lines = append(lines, texts.Say("unregistered.unsearched", "why", r.UnregisteredUnsearched))
	}
	return lines
}

// SaleText says whose an unregistered sale is, and what to do about it.
func SaleText(sale reconcile.UnregisteredSale) texts.Text {
	name, flags := sale.VersionID().String(), texts.VersionFlags(sale.VersionID())
	switch {
	case sale.Ours:
		return texts.Say("unregistered.ours", "sale", name, "flags", flags)
	case sale.NotOurs == reconcile.OtherPostgres:
		return texts.Say("unregistered.other_postgres", "sale", name)
	default:
		return texts.Say("unregistered.no_order", "sale", name, "flags", flags)
	}
}

// ourUnregistered are the sales that belong into a list of what is wrong.
func ourUnregistered(r *reconcile.Report) (ours []reconcile.UnregisteredSale) {
	for _, sale := range r.Unregistered {
		if sale.Ours {
			ours = append(ours, sale)
		}
	}
	return ours
}
