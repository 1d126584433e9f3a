// Package fastpass does the early check's work as soon as the facts are known, while a sale's buyers are still there.
//
// The early check reads every undecided reservation in each pass, so it cannot run often. The fast pass follows what is
// new instead: the ids in reservation_expiry, and the claims in PostgreSQL. Both are only hints. A decision rests on a
// fresh read, and takes the early check's path to its effect. Whatever the hints miss is left to the early check.
//
// It has three parts, which run side by side so that none waits for another's service: [Pass.Release], [Pass.Confirm]
// and [Pass.Resend]. None of them fences, stores its tasks or reports waiting buyers.
package fastpass

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/seckill/reconciler/fencer"
	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reservation"
)

// Scopes finds the buckets to work on.
type Scopes interface {
	// Occupied lists the buckets that may have undecided reservations. One that did not answer maps to its error.
	Occupied(ctx context.Context) (map[reservation.Scope]error, error)
	// Check verifies that PostgreSQL is authoritative for the buckets, and sorts them by condition.
	Check(ctx context.Context, scopes []reservation.Scope) (worker.Workable, error)
}

// Redis reads reservations.
type Redis interface {
	worker.Pager
	// NamedPages reads the given reservations, one page for each bucket.
	NamedPages(ctx context.Context, refs []reservation.Ref) []worker.PageReply
}

// Postgres reads the consumer's answers.
type Postgres interface {
	worker.Claims
	ServerTime(ctx context.Context) (time.Time, error)
	// CountAnswers counts the ORDER and REJECTED claims of each second, among the newest limit of each outcome.
	CountAnswers(ctx context.Context, since time.Time, limit int) (map[worker.ClaimSecond]int, error)
	// AnswersIn lists up to limit claims of each of those seconds.
	AnswersIn(ctx context.Context, seconds []worker.ClaimSecond, limit int) ([]worker.Answer, error)
	// BuyersWithOrders returns those of the buyers who have an order for their SKU.
	BuyersWithOrders(ctx context.Context, activityID string, buyers []worker.SKUBuyer) ([]worker.SKUBuyer, error)
}

// Deps are what a [Pass] needs.
type Deps struct {
	Early    worker.Early
	Scopes   Scopes
	Redis    Redis
	Postgres Postgres
	// Messages need only tell whether a message is ABSENT, UNKNOWN or neither.
	Messages  fencer.Messages
	Consumers fencer.Consumers // nil: every message is searched for
	Sends     Sends
	Every     time.Duration // the pause between two runs of each part
}

// Sends is what the sender remembers of earlier attempts.
type Sends interface {
	Refusals(id string) int64
}

// Pass is the fast pass. Its parts may run concurrently, but none may overlap itself. Its memory is never needed for safety.
type Pass struct {
	Deps

	refreshing  chan struct{} // its holder owns the next three fields
	refreshedAt time.Time
	feed        claimFeed
	lister      indexLister

	undecided undecided
	brake     brake
	backlogs  backlogs // owned by [Pass.Resend]
}

// New returns a fast pass that knows nothing yet.
func New(d Deps) *Pass { return &Pass{Deps: d, refreshing: make(chan struct{}, 1)} }

// refresh reads the hints, unless another part has just done so.
func (p *Pass) refresh(ctx context.Context, tally *worker.Tally) {
	select {
	case p.refreshing <- struct{}{}:
		defer func() { <-p.refreshing }()
	case <-ctx.Done():
		return
	}

	if time.Since(p.refreshedAt) < p.Every/4 {
		return
	}
	defer func() { p.refreshedAt = time.Now() }()

	// The claims come first, so that the listing includes their reservations.
	answers, err := p.feed.next(ctx, p.Postgres)
	tally.Failed(err)

	var found listing

	if occupied, err := p.Scopes.Occupied(ctx); err != nil {
		tally.Failed(fmt.Errorf("list scopes: %w", err))
	} else {
		found = p.lister.next(ctx, p.Redis, occupied, p.undecided.count(), tally)
	}

	p.brake.noteOrders(p.undecided.update(found, answers))
}

// Idle frees the hints once they are outdated. Call it instead of a part while there is nothing to do.
func (p *Pass) Idle() {
	select {
	case p.refreshing <- struct{}{}:
		defer func() { <-p.refreshing }()
	default:
		return
	}

	if time.Since(p.refreshedAt) > claimWindow {
		p.feed = claimFeed{}
		p.lister = indexLister{}
		p.undecided.reset()
	}
}

// read returns the reservations that Redis could read, without evidence.
func (p *Pass) read(ctx context.Context, refs []reservation.Ref, tally *worker.Tally) []reservation.Input {
	policy := p.Early.Policy()
	inputs := make([]reservation.Input, 0, len(refs))

	for _, page := range p.Redis.NamedPages(ctx, refs) {
		if page.Err != nil {
			tally.Unread(page.Scope, page.Err, page.Damaged)
			continue
		}

		for _, m := range page.Members {
			m.ExpiryScoreMS = m.Reservation.ExpiresAtMS // at least that, so an effect that fails moves no score
			inputs = append(inputs, reservation.Input{Member: m, NowMS: page.NowMS, Policy: policy})
		}
	}

	return inputs
}

// keepOpen returns the reservations that wait for the consumer's answer, and stops following the others. An expired one
// belongs to the fencer.
func (p *Pass) keepOpen(inputs []reservation.Input) []reservation.Input {
	open, others := worker.Split(inputs, func(in *reservation.Input) bool {
		m := &in.Member
		waits := m.Reservation.Status == reservation.StatusEnqueued || m.Reservation.Status.Unsent()

		return !m.Missing && m.Malformed == nil && waits && in.NowMS < m.Reservation.ExpiresAtMS
	})
	p.undecided.finish(refsOf(others))

	return open
}

// withOrders returns the reservations of the buckets that may be changed, with PostgreSQL's evidence.
func (p *Pass) withOrders(ctx context.Context, inputs []reservation.Input, tally *worker.Tally) []reservation.Input {
	if len(inputs) == 0 {
		return nil
	}

	scopes := make([]reservation.Scope, len(inputs))
	ids := make([]string, len(inputs))

	for i := range inputs {
		scopes[i] = inputs[i].Member.Scope
		ids[i] = inputs[i].Member.ID
	}

	checked, err := p.Scopes.Check(ctx, scopes)
	if err != nil {
		tally.Failed(fmt.Errorf("check the scopes: %w", err))
		return nil
	}

	workable := map[reservation.Scope]bool{}
	for _, scope := range checked.Scopes {
		workable[scope] = checked.Unanswered[scope] == nil
	}

	orders := worker.ReadOrders(ctx, p.Postgres, ids, tally)
	for i := range inputs {
		inputs[i].Orders = orders.Of(inputs[i].Member)
	}

	return slices.DeleteFunc(inputs, func(in reservation.Input) bool { return !workable[in.Member.Scope] })
}

// mayAct also respects a pause of the early check, whose work this is.
func (p *Pass) mayAct(ctx context.Context) bool {
	return !p.Early.Actor.Observe.Now(ctx) && !p.Early.Paused(ctx, worker.JobEarlyCheck)
}

func refOf(in *reservation.Input) reservation.Ref {
	return reservation.Ref{Scope: in.Member.Scope, ID: in.Member.ID}
}

func refsOf(inputs []reservation.Input) []reservation.Ref {
	refs := make([]reservation.Ref, len(inputs))
	for i := range inputs {
		refs[i] = refOf(&inputs[i])
	}

	return refs
}

func refsOfCases(cases []worker.Case) []reservation.Ref {
	refs := make([]reservation.Ref, len(cases))
	for i := range cases {
		refs[i] = refOf(&cases[i].Input)
	}

	return refs
}
