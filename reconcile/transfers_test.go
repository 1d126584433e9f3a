package reconcile_test

import (
	"fmt"
	"time"

	"github.com/seckill/reconciler/reservation"
	"github.com/seckill/reconciler/transfer"
)

// filler moves units for repairs.
func (s *sale) filler(drift transfer.Drift) *transfer.Filler {
	return &transfer.Filler{
		Planner: &transfer.Planner{Journal: s.orders, Stocks: s.stocks, Drift: drift},
		Worker:  &transfer.Worker{Journal: s.orders, Stocks: s.stocks, Drift: drift, Tasks: s.orders},
		Actor:   "test",
	}
}

// plan journals a transfer.
func (s *sale) plan(donor, receiver, amount int64) transfer.Transfer {
	s.t.Helper()
	row := transfer.Transfer{
		ID: transfer.NewID(), Key: transfer.KeyOf(s.scopes[0]), Donor: donor, Receiver: receiver, Amount: amount,
		State: transfer.Planned, Reason: "test", CreatedBy: "test",
	}
	if err := s.orders.CreateTransfers(s.t.Context(), []transfer.Transfer{row}); err != nil {
		s.t.Fatal(err)
	}
	return row
}

// out runs the first leg, and no other.
func (s *sale) out(row transfer.Transfer) {
	s.t.Helper()
	o := s.stocks.MoveUnits(s.t.Context(), []transfer.Move{{Scope: row.DonorScope(), TransferID: row.ID, Leg: transfer.LegOut, Target: row.Amount}})[0]
	if o.Err != nil || !o.Changed {
		s.t.Fatalf("OUT: %+v", o)
	}
}

// aged makes row and marker as old as if nobody had driven the transfer.
func (s *sale) aged(row transfer.Transfer) {
	s.t.Helper()
	s.exec(`UPDATE seckill.bucket_transfer SET updated_at = updated_at - interval '1 hour' WHERE transfer_id = $1`, row.ID)
	s.do("hincrby", row.DonorScope().TransferKey(row.ID), "updated_at_ms", -time.Hour.Milliseconds())
}

func (s *sale) available(bucket int) int64 {
	s.t.Helper()
	n, err := s.redis.HGet(s.t.Context(), s.scopes[bucket].StockKey(), "available").Int64()
	if err != nil {
		s.t.Fatal(err)
	}
	return n
}

// leaveNothing reserves the given number of a bucket's units for new users.
func (s *sale) leaveNothing(bucket int, units int64) {
	s.t.Helper()
	bookings := make([]booking, units)
	for i := range bookings {
		user := fmt.Sprintf("x%d", i)
		scope := s.scopes[bucket]
		bookings[i] = booking{scope, reservation.NewID([]byte("secret"), scope.ActivityID, scope.SKUID, user, user), user}
	}
	if err := reserveAll(s.t.Context(), s.stocks.Writer(), bookings); err != nil {
		s.t.Fatal(err)
	}
}
