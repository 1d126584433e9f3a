//go:build integration

package main

import (
	"strings"
	"testing"

	"github.com/seckill/reconciler/migrations"
)

func TestStatusSaysHowToSellAUnitCancelledAfterTheEnd(t *testing.T) {
	t.Parallel()

	s := newOwnShop(t, 1)
	s.sql(`ALTER TABLE public.sales ADD active boolean NOT NULL DEFAULT true`)

	_, err := migrations.InstallEvidence(t.Context(), s.db.Config().ConnString(), `SELECT rid AS reservation_id, id AS order_id, rid AS request_id,
		act AS activity_id, sku AS sku_id, v AS activity_version, b AS bucket_id, rid AS user_id, active, at AS created_at FROM public.sales`, nil)
	if err != nil {
		t.Fatal(err)
	}

	s.buy(s.scope, strings.Fields("u0 u1 u2 u3 u4 u5 u6 u7 u8 u9")...)
	s.run(exitDone, "sale reschedule $SKU --version 1 --ends now --reason over")
	s.sql(`UPDATE public.sales SET active = false WHERE rid = 'u0'`)
	s.run(exitDone, "reconcile")

	const notice = "1 unit came back to a sale that has ended"

	if _, out, _ := s.program("status"); strings.Contains(out, notice) {
		t.Errorf("without reselling, another hour sells nothing:\n%s", out)
	}

	s.env = append(s.env, "RECONCILER_RETURNS_ENABLED=true")
	if _, out, _ := s.program("status"); !strings.Contains(out, notice) || !strings.Contains(out, "--ends +1h") {
		t.Errorf("want %q and the command:\n%s", notice, out)
	}
}
