package render

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

// Sale is one version of a SKU in plain words, with its buckets summed.
type Sale struct {
	reservation.VersionID
	Verdict reconcile.Verdict
	Result  string
	// Numbers are its units, active orders, cancelled orders, undecided reservations and available units. "-" is unknown.
	Numbers []string
}

// SalesHeader titles a table of [Sales]: activity, SKU, version, result, and the numbers.
func SalesHeader(language string) []string {
	t := tally{language: texts.Language(language)}
	return append(t.words("account.activity", "sales.sku", "account.version", "sales.result"), t.titles("TOTAL", "SOLD", "CANCELLED", "UNDECIDED", "AVAILABLE")...)
}

// Sales lists the sales of a report, those that need a check first.
func Sales(r *reconcile.Report, language string) []Sale {
	buckets := map[reservation.VersionID][]reconcile.ScopeReport{}
	troubles := map[reservation.VersionID][]string{}
	var sales []Sale
	for _, s := range r.Scopes {
		id := s.Reservation().VersionID()
		if buckets[id] = append(buckets[id], s); len(buckets[id]) == 1 {
			sales = append(sales, Sale{VersionID: id})
		}
	}
	for _, f := range r.Findings {
		found := texts.KindOfFinding(f.Check, f.Evidence.Postgres)
		if id := f.Scope.Reservation().VersionID(); f.Stands() && f.Severity != reconcile.SeverityInfo && !slices.Contains(troubles[id], found) {
			troubles[id] = append(troubles[id], found)
		}
	}
	for i := range sales {
		s := &sales[i]
		s.Verdict = WorstFirst(buckets[s.VersionID])[0].Verdict
		s.Result, s.Numbers = saleResult(s.Verdict, troubles[s.VersionID]).In(texts.Language(language)), saleNumbers(buckets[s.VersionID])
	}
	slices.SortStableFunc(sales, func(a, b Sale) int {
		return cmp.Compare(slices.Index(verdictOrder, a.Verdict), slices.Index(verdictOrder, b.Verdict))
	})
	return sales
}

func saleResult(verdict reconcile.Verdict, troubles []string) texts.Text {
	parts := []texts.Text{texts.Say(cmp.Or(map[reconcile.Verdict]string{reconcile.VerdictConsistent: "sales.agree", reconcile.VerdictDrift: "sales.differ"}[verdict], "sales.unread"))}
	for _, kind := range troubles {
		parts = append(parts, texts.Kind(kind, texts.About{}).Title)
	}
	if len(parts) == 1 {
		return parts[0]
	}
	return texts.Say("labelled", "label", parts[0], "text", texts.Clauses(parts[1:]...))
}

func saleNumbers(buckets []reconcile.ScopeReport) (cells []string) {
	for _, name := range []string{"initial", "active", "cancelled", "reservation_expiry", "available"} {
		var total int64
		known := true
		for _, b := range buckets {
			numbers := b.Numbers()
			if n := numbers[slices.IndexFunc(numbers, func(n reconcile.NamedNumber) bool { return n.Name == name })].Value; n != nil {
				total += *n
			} else {
				known = false
			}
		}
		if cells = append(cells, strconv.FormatInt(total, 10)); !known {
			cells[len(cells)-1] = "-"
		}
	}
	return cells
}
