//go:build integration

package pgstore_test

import (
	"errors"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/transfer"
	"github.com/seckill/reconciler/reconcile/stockcount"
)

// The roll must hear that it may try again. Anybody else must wait for the roll.
func TestAnOutdatedCorrectionOfAVersionThatARollHasNotOpened(t *testing.T) {
	t.Parallel()

	db := newDatabase(t)
	sellingIn(t, db, 1, 1, time.Hour)
	next := sellingIn(t, db, 2, 1, time.Hour)
	rows(t, db.url, `UPDATE seckill.scope_allocation SET successor = 2 WHERE activity_version = 1 RETURNING sku_id`)

	for _, ownRoll := range []bool{true, false} {
		outdated := pgstore.StockCorrection{Key: next, Seen: stockcount.Offer{Revision: 99}, Opening: ownRoll}
		refusals, err := db.store.CommitCorrections(t.Context(), "ann", outdated)
		if err != nil {
			t.Fatal(err)
		}

		if !errors.Is(refusals[0], transfer.ErrSupplyRefused) || errors.Is(refusals[0], pgstore.ErrCorrectedMeanwhile) != ownRoll {
			t.Errorf("made by the roll: %t, refused with: %v", ownRoll, refusals[0])
		}
	}
}
