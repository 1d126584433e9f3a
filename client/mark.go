package client

import (
	"context"
	"errors"
	"fmt"

	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

// Sent is the outcome of sending a reservation's message.
type Sent struct {
	Reservation reservation.Reservation
	Outcome     reservation.SendOutcome // the zero value counts as unknown
	Position    string                  // mq_position of an acknowledged send: broker,queueId,queueOffset,offsetMsgId; "" if not known
	Cause       string                  // of an unknown outcome, a stable name
}

// MarkEnqueued notes that the broker acknowledged the message (SendOK, and no
// other status). position may be empty.
func (g *Gateway) MarkEnqueued(ctx context.Context, r reservation.Reservation, position string) error {
	return g.Mark(ctx, []Sent{{Reservation: r, Outcome: reservation.SendStored, Position: position}})
}

// MarkSendUnknown notes that nobody knows whether the broker has the message: a
// timeout, a lost connection, a status other than SendOK. The daemon sends it
// again; the gateway need not.
func (g *Gateway) MarkSendUnknown(ctx context.Context, r reservation.Reservation, cause string) error {
	return g.Mark(ctx, []Sent{{Reservation: r, Outcome: reservation.SendUnknown, Cause: cause}})
}

// Mark records the outcomes of several sends. A message that was certainly not stored stays RESERVED, and the
// daemon sends it. It is no error if a fast consumer has already moved the reservation on.
//
// Mark takes at most [Options].Timeout and runs even if ctx has ended. After an error, neither send again nor undo
// anything: the daemon finds out what happened.
func (g *Gateway) Mark(ctx context.Context, sent []Sent) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), g.o.Timeout)
	defer cancel()
	if batcher := g.batcherFor(sent); batcher != nil {
		var marks []mark
		batcher.run(ctx, g.scripts, min(markLinger, g.o.Timeout/10), func(b *lua.Batch) { marks = g.addMarks(b, sent) })
		return markErrors(marks)
	}
	batch := g.scripts.Batch()
	return runMarks(ctx, batch, g.addMarks(batch, sent))
}

func (g *Gateway) addMarks(batch *lua.Batch, sent []Sent) (marks []mark) {
	for _, s := range sent {
		args := lua.TransitionArgs{ReservationID: s.Reservation.ID, MessageID: s.Reservation.MessageID}
		switch s.Outcome {
		case reservation.SendStored:
			args.Target, args.Position = reservation.StatusEnqueued, s.Position
		case reservation.SendRefused, reservation.SendUnavailable, reservation.SendWithheld:
			continue
		default:
			args.Target, args.ErrorCode = reservation.StatusSendUnknown, s.Cause
			args.NextRetryMS = s.Reservation.ReservedAtMS + g.o.RetryAfter.Milliseconds()
		}
		marks = append(marks, addMark(batch, s.Reservation.Scope(), args))
	}
	return marks
}

type mark struct {
	args   lua.TransitionArgs
	result *lua.Result[lua.TransitionReply]
}

func addMark(b *lua.Batch, scope reservation.Scope, args lua.TransitionArgs) mark {
	return mark{args, b.Transition(scope, args)}
}

// runMarks runs the batch. NOT_FOUND is benign, and so is ILLEGAL_TRANSITION: a
// consumer that was faster, or the daemon, has taken the reservation further on.
func runMarks(ctx context.Context, b *lua.Batch, marks []mark) error {
	if len(marks) == 0 {
		return nil
	}
	_ = b.Run(ctx) // each call has its own error
	return markErrors(marks)
}

func markErrors(marks []mark) error {
	var errs []error
	for _, m := range marks {
		_, err := m.reply()
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

func (m mark) reply() (lua.TransitionReply, error) {
	reply, err := m.result.Get()
	if err == nil && reply.Code == lua.TransitionIDConflict {
		err = errors.New("it has another message or order already")
	}
	if err != nil {
		return reply, fmt.Errorf("mark reservation %s as %s: %w", m.args.ReservationID, m.args.Target, err)
	}
	return reply, nil
}

// Position formats a producer's send result as mq_position. It lets the daemon find the message without a search.
func Position(broker string, queueID int, queueOffset int64, offsetMessageID string) string {
	return fmt.Sprintf("%s,%d,%d,%s", broker, queueID, queueOffset, offsetMessageID)
}
