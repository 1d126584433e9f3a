package pgstore_test

import (
	"slices"
	"testing"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/devstack/stacktest"
	"github.com/seckill/reconciler/internal/stores/pgstore"
)

func TestLackedRights(t *testing.T) {
	t.Parallel()
	stack := stacktest.Shared(t)
	url := stacktest.Database(t, stack)
	lacked := func(role string) []string {
		settings := config.Default().Postgres
		settings.URL, settings.ConnectTimeout = stacktest.LoginURL(t, stack, url, role), stacktest.Patience
		store, err := pgstore.Open(t.Context(), settings)
		if err != nil {
			t.Fatal(err)
		}
		defer store.Close()
		rights, err := store.LackedRights(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		return rights
	}
	for _, role := range []string{"seckill_daemon", "seckill_operator"} {
		if rights := lacked(role); len(rights) > 0 {
			t.Errorf("%s lacks %q", role, rights)
		}
	}
	rights := lacked("pg_read_all_data")
	if !slices.Contains(rights, "INSERT on seckill.audit_log") || !slices.Contains(rights, "EXECUTE on seckill.fence_reservations") {
		t.Errorf("a reader lacks only %q", rights)
	}
}
