package client_test

import (
	"errors"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seckill/reconciler/client"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

func TestWhatTheAppDoesNext(t *testing.T) {
	t.Parallel()
	accepted := func(status reservation.Status) client.Result {
		return client.Result{ReservationID: "r", Reservation: reservation.Reservation{Status: status}}
	}
	bought, polled := client.ReplyToReserve, func(state client.State, err error) client.Reply {
		return client.ReplyToLookup(client.Query{}, client.Found{State: state}, err)
	}
	soldOut := lua.ReserveReply{Code: lua.ReserveSoldOut}
	for _, tc := range []struct {
		got   client.Reply
		code  string
		next  client.Next
		final bool
	}{
		{bought(accepted(reservation.StatusReserved), nil), "QUEUED", client.NextPoll, false},
		{bought(accepted(reservation.StatusSendUnknown), nil), "QUEUED", client.NextPoll, false},
		{bought(accepted(reservation.StatusOrderCreated), nil), "ORDER_CREATED", client.NextStop, true},
		{bought(accepted(reservation.StatusRejected), nil), "RELEASING", client.NextStop, true},
		{bought(client.Result{ReserveReply: soldOut}, nil), "SOLD_OUT", client.NextStop, true},
		{bought(client.Result{ReserveReply: soldOut, Local: true}, nil), "SOLD_OUT", client.NextStop, false},
		{bought(client.Result{}, &client.BusyError{}), "SYSTEM_BUSY", client.NextRepeat, false},
		{bought(client.Result{}, errors.New("unknown")), "SYSTEM_BUSY", client.NextRepeat, false},
		{bought(client.Result{}, &client.RefusedError{Code: client.CodeNotOnSale}), "NOT_ON_SALE", client.NextStop, true},
		{bought(client.Result{}, &client.RefusedError{Code: client.CodeInvalidRequest}), "INVALID_REQUEST", client.NextStop, false},
		{polled(client.StateQueued, nil), "QUEUED", client.NextPoll, false},
		{polled(client.StateOrderCancelled, nil), "ORDER_CANCELLED", client.NextStop, true},
		{polled("", &client.BusyError{}), "SYSTEM_BUSY", client.NextPoll, false},
		{polled("", client.ErrNotFound), "NOT_FOUND", client.NextStop, false},
		{client.ReplyToLookup(client.Query{}, client.Found{SaleOver: true}, client.ErrNotFound), "NOT_FOUND", client.NextStop, true},
	} {
		if got := tc.got; got.Code != tc.code || got.Next != tc.next || got.Final != tc.final || (got.RetryAfterMS == 0) != (tc.next == client.NextStop) {
			t.Errorf("%+v, want %s, %s, final %t, and a pause unless it stops", got, tc.code, tc.next, tc.final)
		}
	}
}

func TestPausesSpreadAndGrow(t *testing.T) {
	t.Parallel()
	pauses := map[int64]bool{}
	for i := range 1000 {
		pause := client.ReplyToLookup(client.Query{RequestID: strconv.Itoa(i)}, client.Found{}, &client.BusyError{}).RetryAfterMS
		if pauses[pause] = true; pause < 750 || pause > 1250 {
			t.Errorf("a busy buyer pauses for %d ms", pause)
		}
	}
	if len(pauses) < 300 {
		t.Errorf("1000 busy buyers come back at only %d different times", len(pauses))
	}
	synctest.Test(t, func(t *testing.T) {
		for age, want := range map[time.Duration]int64{-time.Hour: 500, 0: 500, 16 * time.Second: 2000, time.Hour: 5000} {
			found := client.Found{State: client.StateQueued, Reservation: reservation.Reservation{ReservedAtMS: time.Now().Add(-age).UnixMilli()}}
			if got := client.ReplyToLookup(client.Query{}, found, nil).RetryAfterMS; got != want {
				t.Errorf("queued for %s: pauses for %d ms, want %d", age, got, want)
			}
		}
	})
}
