package doctor

import (
	"context"

	"github.com/seckill/reconciler/internal/stores/pgstore"
)

// examineReturns checks that returns can see whether the shop has its stock back.
func examineReturns(ctx context.Context, store *pgstore.Store) []Row {
	r := &rows{area: AreaPostgres}
	visible, err := store.HasStockView(ctx)
	if err != nil {
		r.unread("returns", err, "grant seckill_daemon SELECT on seckill.stock_evidence")
		return r.list
	}
	r.judge("returns", visible, "seckill.stock_evidence shows whether the shop has its stock back", Warning,
		"nothing shows that a cancellation gives the shop's stock back; if it does not, buyers of returned units are queued and then refused",
		"create the view seckill.stock_evidence (docs/adopt/adopting.md)")
	return r.list
}
