//go:build integration

package status

import (
	"strings"
	"testing"

	"github.com/seckill/reconciler/internal/dev/devstack/saletest"
	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
	"github.com/seckill/reconciler/lua"
)

func TestARollIsRecognizedBeforeTheCopyOfTheRegistryShowsIt(t *testing.T) {
	t.Parallel()

	for _, state := range []lua.State{lua.StatePaused, lua.StateClosed} {
		shop := saletest.NewShop(t, stacktest.Shared(t), "seckill_daemon")
		f := healthy()
		f.Postgres = shop.PostgresStore()

		old := f.Scopes[0].Scope
		saletest.Register(t, shop.DB.Config().ConnString(), old, 10, 10)
		saletest.Exec(t, shop.DB, `UPDATE seckill.scope_allocation SET successor = 2, roll_flags = '--buckets 4'`)
		for i := range f.Snapshots {
			f.Snapshots[i].State = state
		}

		if err := f.readRolls(t.Context()); err != nil {
			t.Fatal(err)
		}
		if next := f.summary().Next.Detail.EN; !strings.Contains(next, "sale roll --activity a --version 2") {
			t.Errorf("%s: %s", state, next)
		}
	}
}
