//go:build integration

package main

import (
	"testing"

	"github.com/seckill/reconciler/migrations"
	"github.com/seckill/reconciler/reservation"
)

const moveUnits = "transfer create $SKU --version 1 --from 0 --to 1 --reason test --units "

func TestTransfersAreNotChangedOnAnotherPostgres(t *testing.T) {
	t.Parallel()
	s := newOwnShop(t, 2)
	s.run(exitDone, moveUnits+"1")
	var id string
	if err := s.db.QueryRow(t.Context(), `SELECT transfer_id FROM seckill.bucket_transfer`).Scan(&id); err != nil {
		t.Fatal(err)
	}
	s.inRedis("set", reservation.DefaultKeyspace.Postgres(s.at(1, 1)), "another server", "ex", 3600)
	for _, line := range []string{moveUnits + "1", "transfer cancel --reason test " + id, "rebalance --apply --watch 0s"} {
		s.run(exitIncomplete, line, "is not authoritative")
	}
	s.run(exitDone, "transfer show "+id)
}

func TestAUnitIsKeptBackForAnOrderOfAnUnknownVersion(t *testing.T) {
	t.Parallel()
	s := newOwnShop(t, 2)
	s.run(exitDone, createSecond)
	s.sql(`INSERT INTO public.sales VALUES ('1', 'lost', $1, $2, NULL, 0)`, s.scope.ActivityID, s.scope.SKUID)
	s.run(exitFailed, moveUnits+"10 --wait", "can spare 9 units")
	s.run(exitDone, moveUnits+"9 --wait")
	s.wantStock(s.at(1, 0), "ACTIVE", 1, 0)
}

func TestNothingIsProvedBesideASwappedTable(t *testing.T) {
	t.Parallel()
	s := newOwnShop(t, 2)
	s.sql(`ALTER TABLE public.sales RENAME TO retired; CREATE TABLE public.sales (LIKE public.retired)`)
	for _, line := range []string{"reconcile", "reconcile --checks order_after_release,lost_reservation"} {
		s.run(exitIncomplete, line, "public.retired")
	}
	s.run(exitFailed, moveUnits+"1", "public.retired")
	s.run(exitFailed, "sale roll $ACTIVITY", "reconciliation failed (incomplete)")
}

func TestASecondVersionIsCreatedWhileTheViewIsSuspended(t *testing.T) {
	t.Parallel()
	s := newOwnShop(t, 1)
	if _, err := migrations.SuspendEvidence(t.Context(), s.db.Config().ConnString(), nil); err != nil {
		t.Fatal(err)
	}
	s.run(exitDone, createSecond)
	s.wantStock(s.at(2, 0), "ACTIVE", 10, 0)
}
