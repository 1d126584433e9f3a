package gateway

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"

	"github.com/seckill/reconciler/client"
	"github.com/seckill/reconciler/reservation"
)

// step is what a call of [pathBuy] does.
type step int

const (
	stepFirst step = iota // it reserves, and no call has come before
	stepRetry             // it reserves, and an earlier call may have done so or may still arrive
	stepPoll              // a unit was reserved, so it only looks up
)

var stepNames = [...]string{stepFirst: "first", stepRetry: "retry", stepPoll: "poll"}

// The backoff doubles with each setback, from 0.25-0.5 seconds to 4-8 seconds.
const (
	firstBackoffMS = 250
	maxSetbacks    = 4
)

// progress is how far a click has come. The service keeps no state, so the app carries it as `resume`. That text needs
// no signature, because it only chooses among calls that the same user may make anyway.
type progress struct {
	step     step
	setbacks int    // SYSTEM_BUSY answers in a row
	earlier  string // the reservation of the user's earlier click, if that is the one to poll
}

// resume is STEP[.SETBACKS[.EARLIER]].
func (p *progress) resume() string {
	switch name := stepNames[p.step]; {
	case p.earlier != "":
		return fmt.Sprintf("%s.%d.%s", name, p.setbacks, p.earlier)
	case p.setbacks > 0:
		return fmt.Sprintf("%s.%d", name, p.setbacks)
	default:
		return name
	}
}

// parseProgress takes an unknown text for a retry. An error would stop a buyer who may hold a unit.
func parseProgress(resume string) progress {
	if resume == "" {
		return progress{step: stepFirst}
	}

	name, rest, _ := strings.Cut(resume, ".")
	count, earlier, _ := strings.Cut(rest, ".")

	setbacks, err := strconv.Atoi(cmp.Or(count, "0"))
	if err != nil || setbacks < 0 || setbacks > maxSetbacks {
		return progress{step: stepRetry}
	}

	if name == stepNames[stepPoll] && (earlier == "" || reservation.ValidateID(earlier) == nil) {
		return progress{step: stepPoll, setbacks: setbacks, earlier: earlier}
	}

	return progress{step: stepRetry, setbacks: setbacks}
}

// advance applies the app's decision table to the answer of a purchase or a lookup, which then says stop or repeat.
func (p *progress) advance(answer *response) {
	switch {
	case answer.Next == client.NextPoll:
		p.step = stepPoll
	case answer.Next == client.NextRepeat:
		p.step = stepRetry
	case answer.Final && answer.Code != codeAlreadyReserved, p.step == stepFirst:
		return
	default:
		// The buyer may still get an order: Redis has not stored this refusal, or has lost the reservation, or a poll
		// has found that an earlier click holds a unit. Another purchase settles each of them.
		p.step = stepRetry
		p.earlier = ""
		answer.withheldCode = answer.Code
		answer.Code = client.CodeSystemBusy
		answer.Final = false
		answer.ReservationID = ""
	}

	if answer.Code == client.CodeSystemBusy {
		backoff := int64(firstBackoffMS) << p.setbacks
		answer.RetryAfterMS += backoff + rand.Int64N(backoff) //nolint:gosec // jitter is no secret
		p.setbacks = min(p.setbacks+1, maxSetbacks)
	} else {
		p.setbacks = 0
	}

	answer.Next = client.NextRepeat
	answer.Resume = p.resume()
}
