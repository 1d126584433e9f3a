package gateway

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"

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

// seekTime is how long a queued click whose reservation Redis has lost waits for its message to become an order.
const seekTime = time.Minute

// progress is how far a click has come. The service keeps no state, so the app carries it as `resume`. That text needs
// no signature, because it only chooses among calls that the same user may make anyway.
//
// If Redis loses a queued click's reservation, the click buys again at once. If that is refused, its first message may
// still become an order, so it seeks that order for [seekTime] before the refusal is final.
type progress struct {
	step     step
	setbacks int    // SYSTEM_BUSY answers in a row
	earlier  string // the reservation of the user's earlier click, if that is the one to poll

	lost      bool  // with stepRetry: the click has been queued
	seekUntil int64 // with stepPoll: the Unix time until which it seeks its order; 0: it does not
}

// The names of those two states in `resume`.
const (
	resumeLost = "lost"
	resumeSeek = "seek-" // followed by seekUntil
)

func (p *progress) seeks() bool { return p.seekUntil > 0 }

// resume is NAME[.SETBACKS[.EARLIER]].
func (p *progress) resume() string {
	name := stepNames[p.step]

	switch {
	case p.lost:
		name = resumeLost
	case p.seeks():
		name = resumeSeek + strconv.FormatInt(p.seekUntil, 10)
	}

	switch {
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

	seekUntil := parseSeek(name)

	switch {
	case earlier != "" && reservation.ValidateID(earlier) != nil:
		return progress{step: stepRetry, setbacks: setbacks}
	case name == stepNames[stepPoll], seekUntil > 0:
		return progress{step: stepPoll, setbacks: setbacks, earlier: earlier, seekUntil: seekUntil}
	case name == resumeLost:
		return progress{step: stepRetry, setbacks: setbacks, earlier: earlier, lost: true}
	default:
		return progress{step: stepRetry, setbacks: setbacks}
	}
}

// parseSeek returns 0 unless the name is that of a click which seeks its order.
func parseSeek(name string) int64 {
	text, seeks := strings.CutPrefix(name, resumeSeek)
	if !seeks {
		return 0
	}

	until, _ := reservation.ParseNumber(text) // 0 after an error

	return until
}

// advance applies the app's decision table to the answer of a purchase or a lookup, which then says stop or repeat.
func (p *progress) advance(answer *response, now time.Time) {
	switch {
	case answer.Code == string(client.StateQueued):
		p.poll()
	case answer.Next != client.NextStop: // SYSTEM_BUSY: the same call is made again
		p.step = max(p.step, stepRetry)
	case p.step == stepFirst, isOutcome(answer.Code), !p.doubts(answer, now):
		return
	default:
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

// poll follows the reservation that has just been found queued.
func (p *progress) poll() {
	if p.step != stepPoll { // the click has a reservation of its own now
		p.earlier = ""
	}

	*p = progress{step: stepPoll, earlier: p.earlier}
}

// isOutcome reports whether the code says what became of a reservation. Any other final code says that there is none.
func isOutcome(code string) bool {
	switch client.State(code) {
	case client.StateOrderCreated, client.StateOrderCancelled, client.StateReleasing, client.StateReleased:
		return true
	default:
		return false
	}
}

// doubts reports whether the buyer may still get an order despite a refusal or NOT_FOUND. It then chooses the step that
// settles this.
func (p *progress) doubts(answer *response, now time.Time) bool {
	seekLimit := now.Add(seekTime).Unix() + 1 // rounded up

	switch {
	case p.seeks() && now.Unix() < p.seekUntil:
		p.seekUntil = min(p.seekUntil, seekLimit) // another instance's clock may be ahead
	case answer.Code == codeAlreadyReserved && !p.lost: // another click holds a unit, and a purchase turns to that one
		*p = progress{step: stepRetry, setbacks: p.setbacks}
	case p.seeks() && !answer.Final: // no order has come, and a purchase gets the refusal stored
		*p = progress{step: stepRetry, setbacks: p.setbacks}
	case p.seeks():
		return false
	case p.step == stepPoll && !answer.Final: // Redis has lost the reservation
		p.step = stepRetry
		p.lost = true
	case answer.Final && (p.lost || p.step == stepPoll): // it was queued, and can no longer reserve
		*p = progress{step: stepPoll, setbacks: p.setbacks, earlier: p.earlier, seekUntil: seekLimit}
	default: // a retry is repeated until Redis has stored its refusal
		return !answer.Final
	}

	return true
}
