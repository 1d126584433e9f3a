package figures

import (
	"context"

	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/transfer"
	"github.com/seckill/reconciler/reservation"
)

// Stock is what PostgreSQL has recorded of one SKU's units.
//
// Besides an operator's additions and withdrawals, there are three kinds of stock adjustments:
//
//   - Carried units came from a rolled version after the roll. Below zero, they were repaid to it for late payments.
//   - Withheld units left Redis because the shop counts them as sold without an order. They may be put back.
//   - Followed units left or entered Redis to match the free stock of the shop's row.
type Stock struct {
	pgstore.SKUStock

	Rows map[reservation.VersionID]pgstore.ShopCounter // set by [ReadShopRows]
}

// ReadShopRows reads the rows of the stock view that [Join] needs. For most sales it needs none, and sends no query.
func ReadShopRows(ctx context.Context, store *pgstore.Store, stocks []*Stock) error {
	var needed []reservation.VersionID
	for _, stock := range stocks {
		versions := pgstore.SplitScopes(stock.Scopes, reservation.Scope.VersionID)
		for _, buckets := range versions {
			id := buckets[0].Scope.VersionID()
			// The view may show a shared row only under a rolled version.
			if stock.needsRow(buckets) || stock.wasRolledTwice(buckets[0]) || stock.sharesRow(id.Version) || len(stock.sharingWith(id.Version)) > 0 {
				needed = append(needed, id)
			}
		}
	}

	if needed == nil {
		return nil
	}

	rows, err := store.ShopCounters(ctx, needed)
	for _, stock := range stocks {
		stock.Rows = rows
	}

	return err
}

// needsRow reports whether only the shop's counter can tell how many units a version sold without an order.
func (s Stock) needsRow(buckets []pgstore.RegisteredScope) bool {
	version := buckets[0].Scope.Version
	_, lowered := s.adjusted(version, transfer.Followed)
	putBack, withheld := s.adjusted(version, transfer.Withheld)

	return lowered > 0 || (withheld > putBack && Ended(buckets))
}

// adjusted returns the units that stock adjustments of one kind put into a version, and those that they took out.
func (s Stock) adjusted(version int64, kind transfer.SupplyKind) (in, out Count) {
	for _, adjustment := range s.Adjustments {
		if adjustment.Version == version && adjustment.Kind == kind {
			in += Count(max(adjustment.Units, 0))
			out += Count(max(-adjustment.Units, 0))
		}
	}

	return in, out
}

// carriedFrom counts the units that went from a rolled version to later ones after the roll, less those repaid to it.
func (s Stock) carriedFrom(version int64) (units Count) {
	for _, adjustment := range s.Adjustments {
		if adjustment.Kind == transfer.Carried && adjustment.From == version {
			units += Count(adjustment.Units)
		}
	}

	return units
}

// explainsAdjustments is false if the SKU has stock adjustments, and their kinds were not read.
func (s Stock) explainsAdjustments() bool {
	for _, b := range s.Scopes {
		if b.Added+b.Withdrawn > 0 {
			return len(s.Adjustments) > 0
		}
	}
	return true
}
