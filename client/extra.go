package client

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/seckill/reconciler/reservation"
)

// MessageOptions describe how a gateway builds and sends its order messages. Every field is optional.
type MessageOptions struct {
	// ExtraFields are the names that [Request].Extra may have. None may be a field of the contract.
	ExtraFields []string
	// Check returns an error if no message can be built from the reservation that a request would make. Its id,
	// version, bucket and times are stand-ins. Such a request is refused, like one with bad extra fields.
	Check func(reservation.Reservation) error
	// SendRoom returns how many more messages the gateway can send in time. Requests of [Gateway.Reserve] beyond that
	// wait in their bucket's queue before they reserve. It is called under a lock, and must not block.
	SendRoom func() int
	// MaxSendWait, if positive, is how long SendRoom may delay a request. It then reserves anyway, and its message may
	// be left to the daemon. With a value below [Options].QueueWait, no request is shed for the send backlog.
	MaxSendWait time.Duration
}

// clone never returns nil.
func (m *MessageOptions) clone() *MessageOptions {
	if m == nil {
		return &MessageOptions{}
	}
	return &MessageOptions{ExtraFields: slices.Clone(m.ExtraFields), Check: m.Check, SendRoom: m.SendRoom, MaxSendWait: m.MaxSendWait}
}

// The limits that reserve.lua sets for extra fields.
const (
	maxExtraFields = 8
	maxExtraBytes  = 256
)

var extraName = regexp.MustCompile(`^[A-Za-z0-9_.:-]{1,128}$`)

func validateExtraNames(names []string) error {
	for _, name := range names {
		if !extraName.MatchString(name) || slices.Contains(reservation.Fields, name) {
			return fmt.Errorf("ExtraFields has %.140q: want 1 to 128 of A-Z a-z 0-9 _ . : - and no field of the contract", name)
		}
	}
	return nil
}

// checkMessage returns why the request's order message could not be built. Its error shows no value.
func (g *Gateway) checkMessage(r Request) error {
	count := 0
	for name, value := range r.Extra.All() {
		switch count++; {
		case slices.Contains(reservation.Fields, name):
			return fmt.Errorf("extra field %q is a field of the contract: remove it", name)
		case !slices.Contains(g.o.Messages.ExtraFields, name):
			return fmt.Errorf("extra field %.64q is not used by the order message: remove it", name)
		case len(value) > maxExtraBytes || !utf8.ValidString(value):
			return fmt.Errorf("extra field %q: want at most %d bytes of UTF-8", name, maxExtraBytes)
		case strings.ContainsRune(value, 0):
			return fmt.Errorf("extra field %q has a NUL character, which PostgreSQL cannot store: remove it", name)
		case count > maxExtraFields:
			return fmt.Errorf("there are more than %d extra fields", maxExtraFields)
		}
	}
	if g.o.Messages.Check == nil {
		return nil
	}
	const id = "reservationidisnotknownyet"
	return g.o.Messages.Check(reservation.Reservation{
		ID: id, MessageID: "reserve-order:" + id + ":v1", RequestID: r.RequestID, ActivityID: r.ActivityID, SKUID: r.SKUID, UserID: r.UserID,
		Status: reservation.StatusReserved, SchemaVersion: schemaVersion, Own: r.Extra,
	})
}

// refuseUnlessReserved answers a request that may not reserve. An earlier attempt may have had other extra fields, or
// met other templates, so a retry is refused only once a lookup has shown that it has no reservation.
func (g *Gateway) refuseUnlessReserved(ctx context.Context, t *try, why error) {
	r := t.answer.Request
	if !r.FirstAttempt {
		found, err := g.lookup(ctx, r.query())
		if busy, ok := errors.AsType[*BusyError](err); ok {
			t.answer.Err = busy
			return
		}
		if outcome := (place{found: found, err: err}); err == nil && outcome.rank() > rankRefused {
			t.replay(found)
			return
		}
	}
	t.answer.Err = &RefusedError{r.RequestID, CodeInvalidRequest, why}
}
