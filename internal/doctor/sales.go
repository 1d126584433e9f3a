package doctor

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/sales"
	"github.com/seckill/reconciler/internal/stores"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reconcile/render"
)

const (
	salesScan       = 10 * time.Second // a person waits for it
	otherSalesNamed = 10
)

// examineSales names the sales that nobody has registered. A search that fails is only a note: the rows of Redis and
// PostgreSQL say what is broken.
func examineSales(ctx context.Context, c config.Config, registry *pgstore.Store) []Row {
	const check = "registered"
	if c.Scopes.Discover == config.DiscoverOff {
		return nil
	}
	redis, err := stores.OpenRedis(ctx, c.Redis)
	if err != nil {
		return nil
	}
	defer redis.Close()
	r := &rows{area: AreaKeys}
	found, err := (&sales.Manager{Redis: redis.Store, Registry: registry}).Find(ctx, sales.FullSearch(salesScan))
	others := 0
	for _, sale := range found.Sales {
		if id := sale.VersionID(); sale.Ours {
			r.add(check, Warning, fmt.Sprintf("%s has orders here and is not registered: nobody settles its stuck reservations or compares its stock", id),
				"run `reconciler scope import "+texts.VersionFlags(id)+"`, or set scopes.discover: import")
		} else if others++; others <= otherSalesNamed {
			r.note(check, render.SaleText(sale.UnregisteredSale).EN)
		}
	}
	if others > otherSalesNamed {
		r.note(check, texts.Say("unregistered.more", "n", others-otherSalesNamed).EN)
	}
	if err = cmp.Or(err, found.NotScanned); err != nil {
		r.note(check, texts.Say("unregistered.unsearched", "why", err.Error()).EN)
	}
	if len(r.list) == 0 {
		r.ok(check, "every sale in Redis is registered")
	}
	return r.list
}
