package client_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/seckill/reconciler/client"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

// shown is a marked reservation as Redis holds it.
type shown struct {
	Status, OrderID, ErrorCode, Position, MessageID string
	Pending, Expiry                                 bool
}

func (s *sale) shown(r client.Result) shown {
	s.t.Helper()
	ctx := s.t.Context()
	hash, err := s.rdb.HGetAll(ctx, reservation.DefaultKeyspace.Reservation(r.Scope, r.ReservationID)).Result()
	s.must(err)
	in := func(index reservation.Index) bool {
		members, err := s.rdb.ZRange(ctx, reservation.DefaultKeyspace.Index(r.Scope, index), 0, -1).Result()
		s.must(err)
		return slices.Contains(members, r.ReservationID)
	}
	return shown{
		Status: hash["status"], OrderID: hash["order_id"], ErrorCode: hash["error_code"], Position: hash["mq_position"], MessageID: hash["message_id"],
		Pending: in(reservation.SendPending), Expiry: in(reservation.ReservationExpiry),
	}
}

const position = "broker-a,1,2,00"

// The consumer gets the message before the gateway has marked the send.
// The consumer takes every step itself, and the gateway's late mark changes nothing.
func TestFastConsumer(t *testing.T) {
	t.Parallel()
	for _, target := range []string{"standalone", "cluster"} {
		t.Run(target, func(t *testing.T) {
			t.Parallel()
			s := on(t, target, 4, 100)
			ctx, rdb := t.Context(), s.connect()
			g := s.gateway(rdb, client.Options{})
			c, err := client.NewConsumer(rdb, client.ConsumerOptions{Timeout: patient})
			s.must(err)
			for _, unknown := range []bool{false, true} {
				for _, rejects := range []bool{false, true} {
					r := s.accept(g, fmt.Sprintf("u-%t-%t", unknown, rejects))
					m := reservation.NewOrderMessage(r.Reservation)
					want := shown{Status: "ORDER_CREATED", OrderID: "o-1", MessageID: m.MessageID}
					mark := func() error { return c.MarkOrderCreated(ctx, m, "o-1") }
					if unknown {
						s.must(g.MarkSendUnknown(ctx, r.Reservation, "send_timeout"))
						want.ErrorCode = "send_timeout" // left by the send
					}
					if rejects {
						want = shown{Status: "REJECTED", ErrorCode: "out_of_stock", MessageID: m.MessageID, Expiry: true}
						mark = func() error { return c.MarkRejected(ctx, m, "out_of_stock") }
					}
					for i, step := range []func() error{
						mark, mark,
						func() error { return g.MarkEnqueued(ctx, r.Reservation, position) },
						func() error { return g.MarkSendUnknown(ctx, r.Reservation, "late") },
						mark,
					} {
						if err := step(); err != nil {
							t.Errorf("unknown %t, rejects %t: step %d: %v", unknown, rejects, i, err)
						}
						if diff := cmp.Diff(want, s.shown(r)); diff != "" {
							t.Errorf("unknown %t, rejects %t: after step %d (-want +got):\n%s", unknown, rejects, i, diff)
						}
					}
				}
			}
		})
	}
}

// The consumer's marks do not change a reservation that the daemon is releasing, whatever the consumer has seen.
// Nor do they change a reservation that has another message id.
func TestFastConsumerTakesNothingBack(t *testing.T) {
	t.Parallel()
	s := on(t, "standalone", 1, 100)
	ctx, rdb := t.Context(), s.connect()
	g := s.gateway(rdb, client.Options{})
	c, err := client.NewConsumer(rdb, client.ConsumerOptions{Timeout: patient})
	s.must(err)
	marks := func(m client.Message) map[string]error {
		return map[string]error{"ordered": c.MarkOrderCreated(ctx, m, "o-1"), "rejected": c.MarkRejected(ctx, m, "x")}
	}

	releasing := s.accept(g, "alice")
	s.transition(releasing, lua.TransitionArgs{Target: reservation.StatusReleasePending})
	released := s.accept(g, "bob")
	s.release(released)
	for _, r := range []client.Result{releasing, released} {
		before := s.shown(r)
		for name, err := range marks(reservation.NewOrderMessage(r.Reservation)) {
			if err != nil {
				t.Errorf("%s: marked as %s: %v", before.Status, name, err)
			}
		}
		if diff := cmp.Diff(before, s.shown(r)); diff != "" {
			t.Errorf("%s (-before +after):\n%s", before.Status, diff)
		}
	}

	other := s.accept(g, "carol")
	before := s.shown(other)
	m := reservation.NewOrderMessage(other.Reservation)
	m.MessageID = "reserve-order:other:v1"
	for name, err := range marks(m) {
		if err == nil {
			t.Errorf("marked as %s by another message", name)
		}
	}
	if diff := cmp.Diff(before, s.shown(other)); diff != "" {
		t.Errorf("by another message (-before +after):\n%s", diff)
	}
}

// The gateway's mark, the daemon's own send and every delivery of the message race on each reservation.
// In any order, it ends in the status that PostgreSQL decided, and only in the indexes that fit that status.
func TestMarksRace(t *testing.T) {
	t.Parallel()
	const users = 200
	s := on(t, "cluster", 4, 4*users)
	ctx, rdb := t.Context(), s.connect()
	g := s.gateway(rdb, client.Options{})
	c, err := client.NewConsumer(rdb, client.ConsumerOptions{Timeout: patient})
	s.must(err)
	var all []client.Result
	for i := range users {
		all = append(all, s.accept(g, fmt.Sprintf("u-%d", i)))
	}
	consume := func(i int) error {
		m := reservation.NewOrderMessage(all[i].Reservation)
		if i%2 == 0 {
			return c.MarkOrderCreated(ctx, m, "o-"+m.UserID)
		}
		return c.MarkRejected(ctx, m, "out_of_stock")
	}
	note := func(i int) error {
		if i%3 == 0 {
			return g.MarkSendUnknown(ctx, all[i].Reservation, "send_timeout")
		}
		return g.MarkEnqueued(ctx, all[i].Reservation, position)
	}
	walks := map[string]func(i int) error{
		"gateway": note, "consumer": consume, "second delivery": consume, "daemon": func(i int) error { return s.sendAgain(ctx, all[i]) },
	}
	for i := range all {
		var walkers sync.WaitGroup
		for name, walk := range walks {
			walkers.Go(func() {
				if err := walk(i); err != nil {
					t.Errorf("%s of %d: %v", name, i, err)
				}
			})
		}
		walkers.Wait()
	}
	for i, r := range all {
		got := s.shown(r)
		want := shown{Status: "ORDER_CREATED", OrderID: "o-" + r.Request.UserID}
		if i%2 == 1 {
			want = shown{Status: "REJECTED", Expiry: true}
		}
		want.ErrorCode, want.Position, want.MessageID = got.ErrorCode, got.Position, r.Reservation.MessageID
		if diff := cmp.Diff(want, got); diff != "" || got.Position != "" && got.Position != position {
			t.Errorf("%d (-want +got):\n%s\n%+v", i, diff, got)
		}
	}
}

// sendAgain makes the Redis writes of a send by the daemon.
// It records the send first, provided that the status is unchanged, and the outcome afterwards.
func (s *sale) sendAgain(ctx context.Context, r client.Result) error {
	status, err := s.rdb.HGet(ctx, reservation.DefaultKeyspace.Reservation(r.Scope, r.ReservationID), "status").Result()
	if err != nil || !reservation.Status(status).Unsent() {
		return err
	}
	before := s.scripts.Batch()
	written := before.RecordSend(r.Scope, lua.RecordSendArgs{ReservationID: r.ReservationID, Expected: reservation.Status(status), Kind: lua.SendFirst})
	_ = before.Run(ctx)
	if reply, err := written.Get(); err != nil || reply.Code != lua.RecordSendRecorded {
		return err
	}
	after := s.scripts.Batch()
	noted := after.Transition(r.Scope, lua.TransitionArgs{ReservationID: r.ReservationID, Target: reservation.StatusEnqueued, Position: position})
	_ = after.Run(ctx)
	_, err = noted.Get()
	return err
}

// transition changes a reservation's status as another process would.
func (s *sale) transition(r client.Result, args lua.TransitionArgs) {
	s.t.Helper()
	args.ReservationID = r.ReservationID
	batch := s.scripts.Batch()
	moved := batch.Transition(r.Scope, args)
	s.must(batch.Run(s.t.Context()))
	if reply, err := moved.Get(); err != nil || reply.Code != lua.TransitionUpdated {
		s.t.Fatalf("%s: %+v, %v", args.Target, reply, err)
	}
}
