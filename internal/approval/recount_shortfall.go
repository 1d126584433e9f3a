package approval

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
	"github.com/seckill/reconciler/transfer"
)

// coverShortfall handles a bucket whose reservations and orders hold more units than it has. Its version is oversold
// only if the other buckets cannot make up for that. Otherwise they offer units that are already sold.
func (a *Approver) coverShortfall(r *Recounting, books transfer.Books, scope reservation.Scope) error {
	held, initial := r.Becomes.Reserved, r.Becomes.Initial
	if held <= initial {
		return nil
	}
	advice, coverable := shortfallAdvice(books, scope, held)
	_, acceptsTransfers := soundStock(r.Seen, initial)
	switch {
	case coverable && !acceptsTransfers: // this recount repairs the counters, and the next one gets the units
		r.Becomes = Stock{Initial: initial, Reserved: initial}
	case coverable && a.config.Transfer.FillDeficit == config.FillAuto:
		r.Incoming, r.Becomes = held-initial, Stock{Initial: held, Reserved: held}
	default:
		return notNow(advice)
	}
	return nil
}

// shortfallAdvice says what an operator can do about a shortfall, and whether the other buckets have enough units.
func shortfallAdvice(books transfer.Books, scope reservation.Scope, held int64) (_ texts.Text, coverable bool) {
	initial := books.Expected(scope.Bucket)
	var spare, fullest, most int64
	for _, id := range slices.Sorted(maps.Keys(books.Buckets)) {
		if available := books.Buckets[id].Available; id != scope.Bucket && available > 0 {
			if spare += available; available > most {
				fullest, most = id, available
			}
		}
	}
	if held > initial+spare {
		return texts.Say("recount.oversold", "n", held, "initial", initial, "spare", spare), false
	}
	return texts.Say("recount.transfer", "n", held, "initial", initial, "flags", texts.VersionFlags(scope.VersionID()),
		"from", fullest, "to", scope.Bucket, "units", min(held-initial, most)), true
}

// soundStock parses a stock, and reports whether it adds up to initial. Transfers avoid any other.
func soundStock(seen lua.StockText, initial int64) (s Stock, sound bool) {
	var errs [4]error
	s.Initial, errs[0] = reservation.ParseNumber(seen.Initial)
	s.Available, errs[1] = reservation.ParseNumber(seen.Available)
	s.Reserved, errs[2] = reservation.ParseNumber(seen.Reserved)
	s.ReleasedTotal, errs[3] = reservation.ParseNumber(cmp.Or(seen.ReleasedTotal, "0"))
	return s, cmp.Or(errs[:]...) == nil && s.Initial == initial && s.Available+s.Reserved == initial
}

// fetchIncoming transfers a recount's incoming units to its paused bucket, and returns the stock that it must then find.
// If they do not all arrive, it sets the result.
func (a *Approver) fetchIncoming(ctx context.Context, r *Result) (_ lua.StockText, arrived bool) {
	e := r.Expected.Recount
	if e.Incoming == 0 {
		return e.Seen, true
	}
	if err := a.fillDeficit(ctx, r.Scope, e.Incoming); err != nil {
		r.failed(err)
		return e.Seen, false
	}
	books, err := a.books(ctx, r.Scope)
	if err != nil {
		r.failed(err)
		return e.Seen, false
	}
	if books.Expected(r.Scope.Bucket) < e.Becomes.Initial {
		advice, _ := shortfallAdvice(books, r.Scope, e.Becomes.Reserved)
		r.set(Moved, advice)
		return e.Seen, false
	}
	stock, _ := soundStock(e.Seen, e.Becomes.Initial-e.Incoming)
	stock.Initial, stock.Available = e.Becomes.Initial, stock.Available+e.Incoming
	expected := stock.text()
	expected.ReleasedTotal = e.Seen.ReleasedTotal // it may be absent
	return expected, true
}
