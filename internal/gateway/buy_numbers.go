package gateway

import (
	"errors"
	"strings"

	"github.com/tidwall/gjson"

	"github.com/seckill/reconciler/client"
	"github.com/seckill/reconciler/reservation"
)

// maxExponentDigits covers every float64. PostgreSQL refuses jsonb with a number such as 1e999999.
const maxExponentDigits = 3

var errHugeExponent = errors.New("rocketmq.body would get a number that PostgreSQL may be unable to store: send none with an exponent beyond 999")

// checkNumbers refuses a request whose message would fail on every delivery while it holds a unit. Only the message
// shows whether a value such as 12e34567 is a number or a text. A nil template is the contract's, which quotes them all.
func checkNumbers(body *reservation.Template, r *client.Request) error {
	if body == nil {
		return nil
	}

	// Package client reports a message that cannot be built.
	text, _ := body.Render(reservation.Reservation{
		ID: "unknown", MessageID: "unknown", Status: reservation.StatusReserved,
		RequestID: r.RequestID, ActivityID: r.ActivityID, SKUID: r.SKUID, UserID: r.UserID, Own: r.Extra,
	})
	if hasHugeExponent(gjson.Parse(text)) {
		return errHugeExponent
	}

	return nil
}

func hasHugeExponent(value gjson.Result) (found bool) {
	if value.Type == gjson.Number {
		_, exponent, _ := strings.Cut(strings.ToLower(value.Raw), "e")
		return len(strings.TrimLeft(exponent, "+-0")) > maxExponentDigits
	}

	if value.Type == gjson.JSON {
		value.ForEach(func(_, member gjson.Result) bool {
			found = hasHugeExponent(member)
			return !found
		})
	}

	return found
}
