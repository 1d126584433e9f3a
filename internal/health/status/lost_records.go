package status

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/report/salereport"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reservation"
)

// losses lists the searched sales that have lost their reservations, whether or not they were rebuilt since.
// It needs PostgreSQL.
func (i *Inspector) losses(ctx context.Context, searched []candidate, unread *[]Unread) []salereport.Loss {
	var opened []pgstore.RegisteredScope
	for _, c := range searched {
		if !c.registered.ConfirmedAt.IsZero() {
			opened = append(opened, c.registered)
		}
	}
	if opened == nil {
		return nil
	}

	missing := map[reservation.VersionID]bool{}
	for k, stock := range i.Stores.Redis.Snapshots(ctx, pgstore.ScopesOf(opened)) {
		if stock.Err == nil && !stock.Configured() {
			missing[opened[k].Scope.VersionID()] = true
		}
	}

	losses, err := i.SaleReports.Losses(ctx, opened, missing)
	addUnread(unread, SourcePostgres, err)

	return losses
}

// mayBeAffectedBy reports whether the loss may hide a purchase that the user asks about. It hides none if a report names the
// sale's buyers, or if the user has an active order of that SKU. Nor does it concern a user whose purchases are all in other
// activities, one of them after the loss.
func (f UserFinding) mayBeAffectedBy(loss salereport.Loss) bool {
	inActivity := false
	var newest time.Time

	for _, e := range f.Reservations {
		if e.Scope.ActivityID == loss.ActivityID && e.Scope.SKUID == loss.SKUID && hasActiveOrder(e.Record) {
			return false
		}

		p := salereport.PurchaseOf(e.Input.Member, e.Record)
		inActivity = inActivity || e.Scope.ActivityID == loss.ActivityID
		newest = slices.MaxFunc([]time.Time{newest, p.ReservedAt, p.DecidedAt}, time.Time.Compare)
	}

	return !loss.Reported && (inActivity || !newest.After(loss.Until))
}

// notFound does not deny a purchase whose record may have been lost.
func notFound(what string, unknown []texts.Text) error {
	if len(unknown) > 0 {
		return fmt.Errorf("%w in the records that are left. %s", pgstore.ErrNotFound, texts.Sentences(unknown...))
	}
	return fmt.Errorf("%s: %w", what, pgstore.ErrNotFound)
}
