package buyer

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/seckill/reconciler/client"
	"github.com/seckill/reconciler/internal/demo/answercheck"
)

// Crowd is a set of apps. The zero value is empty. It is safe for concurrent use, but only one goroutine at a time may
// call [Crowd.Continue] and [Crowd.Reload].
type Crowd struct {
	mu      sync.Mutex // never held during a call
	apps    []*app
	reloads int
}

// Arrive makes a new buyer's first attempt.
func (c *Crowd) Arrive(ctx context.Context, shop Shop, r client.Request) answercheck.Answer {
	answer := ask(ctx, shop, r, answercheck.Buy)
	c.Join(r, answer)
	return answer
}

// Join adds a buyer whose first attempt the caller has made.
func (c *Crowd) Join(r client.Request, first answercheck.Answer) {
	a := &app{click: answercheck.Click{ActivityID: r.ActivityID, SKUID: r.SKUID, UserID: r.UserID, RequestID: r.RequestID}}
	first.Call = answercheck.Buy
	a.hear(first)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.apps = append(c.apps, a)
}

// maxRound keeps slow answers from holding up the caller's other work, such as new arrivals.
const maxRound = 300 * time.Millisecond

// Continue makes the next call of the apps that are due, the most overdue first. It starts none after maxRound.
func (c *Crowd) Continue(ctx context.Context, shop Shop) {
	now := time.Now()
	due := c.where(func(a *app) bool { return a.waiting() && !a.due.After(now) })
	slices.SortStableFunc(due, func(a, b *app) int { return a.due.Compare(b.due) })
	for _, a := range due {
		if time.Since(now) >= maxRound {
			return
		}
		c.call(ctx, shop, a, a.next)
	}
}

// Reload has one buyer who holds a unit ask again, as after reloading the page or losing a response. Every third time
// it is the newest such buyer, and otherwise they take turns.
func (c *Crowd) Reload(ctx context.Context, shop Shop, call answercheck.Call) {
	holders := c.where(func(a *app) bool { return a.click.Last().Accepted() })
	if len(holders) == 0 {
		return
	}
	next := len(holders) - 1
	if c.reloads++; c.reloads%3 != 0 {
		next = (c.reloads - c.reloads/3 - 1) % len(holders)
	}
	c.call(ctx, shop, holders[next], call)
}

func (c *Crowd) call(ctx context.Context, shop Shop, a *app, call answercheck.Call) {
	if ctx.Err() != nil {
		return
	}
	answer := ask(ctx, shop, a.request(), call)
	c.mu.Lock()
	defer c.mu.Unlock()
	a.hear(answer)
}

func (c *Crowd) where(matches func(*app) bool) (found []*app) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, a := range c.apps {
		if matches(a) {
			found = append(found, a)
		}
	}
	return found
}

// Clicks lists all clicks with their answers so far.
func (c *Crowd) Clicks() []answercheck.Click { return c.clicks(func(*app) bool { return true }) }

// Waiting lists the clicks whose app is still asking.
func (c *Crowd) Waiting() []answercheck.Click { return c.clicks((*app).waiting) }

func (c *Crowd) clicks(matches func(*app) bool) (found []answercheck.Click) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, a := range c.apps {
		if click := a.click; matches(a) {
			click.Answers = slices.Clip(click.Answers)
			found = append(found, click)
		}
	}
	return found
}

// GiveUp stops the apps that are still asking. It must not run concurrently with [Crowd.Continue].
func (c *Crowd) GiveUp() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, a := range c.apps {
		a.next = ""
	}
}
