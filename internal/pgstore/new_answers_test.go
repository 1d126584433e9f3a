//go:build integration

package pgstore_test

import (
	"testing"

	"github.com/seckill/reconciler/internal/dev/devstack/saletest"
)

func TestAnOpenTransactionLiesBetweenTheOldestAndTheNext(t *testing.T) {
	t.Parallel()

	db := newDatabase(t)
	consumer := connect(t, db.url)

	before, err := db.store.Transactions(t.Context())
	if err != nil {
		t.Fatal(err)
	}

	exec(t, consumer, `BEGIN`)
	id := saletest.Value[uint64](t, consumer, `SELECT pg_current_xact_id()::text::bigint`)

	during, err := db.store.Transactions(t.Context())
	if err != nil || id < before.Next || id < during.Oldest || id >= during.Next {
		t.Errorf("transaction %d began between %+v and %+v: %v", id, before, during, err)
	}
}
