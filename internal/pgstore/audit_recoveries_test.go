package pgstore_test

import (
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/pgstore"
)

func TestOnlyASumOfRecoveriesIsDatedByItsPeriod(t *testing.T) {
	t.Parallel()

	db := newDatabase(t)
	yesterday := time.Now().Add(-24 * time.Hour).Truncate(time.Second)

	for action, backdated := range map[string]bool{pgstore.ActionReleased: true, pgstore.ActionResent: true, "orders_placed": false} {
		entry := pgstore.AuditEntry{Actor: "ann", Action: action, Scope: db.scope.Tag(), Detail: map[string]any{"first_at": yesterday, "last_at": yesterday}}
		if err := db.store.Audit(t.Context(), entry); err != nil {
			t.Fatal(err)
		}

		groups, err := db.store.AuditGroups(t.Context(), pgstore.AuditFilter{Action: action, Limit: 10})
		if err != nil || len(groups) != 1 {
			t.Fatalf("%s: %+v: %v", action, groups, err)
		}

		if g := groups[0]; g.First.Equal(yesterday) != backdated || g.Last.Equal(yesterday) != backdated {
			t.Errorf("%s is dated from %s to %s", action, g.First, g.Last)
		}
	}
}
