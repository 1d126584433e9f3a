// Package buyer is a buyer's app for tests and the demo. It follows docs/adopt/client.md through the real client
// package, or calls the gateway service, and records every answer for package answercheck.
//
// It starts no goroutines and draws no random numbers, so a simulation can run it as deterministic steps.
package buyer

import (
	"context"
	"time"

	"github.com/seckill/reconciler/client"
	"github.com/seckill/reconciler/internal/demo/answercheck"
)

// Shop is what an app can reach: a [Gateway], a [Fleet] of them, or the [Service].
type Shop interface {
	Buy(ctx context.Context, r client.Request) answercheck.Answer
	Poll(ctx context.Context, r client.Request) answercheck.Answer
}

// An app pauses between calls for an eighth of the time that it has waited so far, within these bounds.
const (
	minPause = time.Second
	maxPause = 15 * time.Second
)

// app is one click. It keeps its request id, marks repeats, repeats a request that got no final answer, and polls once
// it is queued.
type app struct {
	click        answercheck.Click
	next         answercheck.Call // empty when it has stopped asking
	waitingSince time.Time
	due          time.Time
}

func (a *app) request() client.Request {
	return client.Request{ActivityID: a.click.ActivityID, SKUID: a.click.SKUID, UserID: a.click.UserID, RequestID: a.click.RequestID}
}

func (a *app) waiting() bool { return a.next != "" }

// hear records an answer and plans the next call.
func (a *app) hear(answer answercheck.Answer) {
	if !a.waiting() {
		a.waitingSince = answer.Asked
	}
	a.click.Answers = append(a.click.Answers, answer)
	a.due = answer.Heard.Add(min(max(answer.Heard.Sub(a.waitingSince)/8, minPause), maxPause))
	switch {
	case answer.Final:
		a.next = ""
	case answer.Code == answercheck.Queued || answer.Call == answercheck.Poll:
		a.next = answercheck.Poll
	default:
		a.next = answercheck.Repeat
	}
}

// ask makes one call, and times it.
func ask(ctx context.Context, shop Shop, r client.Request, call answercheck.Call) (answer answercheck.Answer) {
	asked := time.Now()
	if call == answercheck.Poll {
		answer = shop.Poll(ctx, r)
	} else {
		r.Retry = call == answercheck.Repeat
		answer = shop.Buy(ctx, r)
	}
	answer.Call, answer.Asked, answer.Heard = call, asked, time.Now()
	return answer
}
