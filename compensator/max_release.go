package compensator

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reservation"
)

// MaxRelease bounds the releases of a scope, so that a wrong consumer group or topic cannot cancel a sale.
type MaxRelease struct {
	Percent float64       // of what the scope had reserved when the window began
	Min     int64         // always allowed
	Window  time.Duration // its length, on PostgreSQL's clock
}

// Allows returns the whole budget of a window in which givenBack units were released. They count because they were
// still reserved when the window began.
func (m MaxRelease) Allows(reserved, released int64) int64 {
	return max(m.Min, int64(float64(reserved+released)*m.Percent/100))
}

// ReleaseUse is how much of its budget a scope has used.
type ReleaseUse struct {
	Fenced int64 // in the window, and since the last halt was lifted
	Halted bool  // a release_storm task is open
	// ByLimit means that max_release is the only cause of the halt.
	ByLimit bool
}

// Stock reads how many units scopes have reserved, one reading for each.
type Stock interface {
	Reserved(ctx context.Context, scopes []reservation.Scope) []Reserved
}

// Reserved is how many units a scope has reserved, or why that is not known.
type Reserved struct {
	Units int64 // includes the units that cancelled orders have returned
	Err   error
	// Broken means that the stock is missing or damaged, so no retry helps.
	Broken bool
}

// SetMax changes the bound from the next call of Fence on.
func (g *FenceGate) SetMax(m MaxRelease) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.Max = m
	g.credits = nil
	g.counts = nil
}

func rejected(c *worker.Case) bool {
	return c.Input.Member.Reservation.Status == reservation.StatusRejected
}

// inferred reports whether a release counts toward the limit: neither the consumer nor an operator has asked for it,
// and PostgreSQL would still take its order.
func inferred(c worker.Case) bool { return !c.BeyondLimit && !rejected(&c) && !c.RejectsForQuota() }

// recordRejections precedes the fence, so that a crash in between cannot make a rejection count.
func (g *FenceGate) recordRejections(ctx context.Context, cases []worker.Case) error {
	var ids []string
	for i := range cases {
		if rejected(&cases[i]) {
			ids = append(ids, cases[i].Member().ID)
		}
	}
	if len(ids) == 0 {
		return nil
	}
	return g.Claims.RecordRejections(ctx, ids, g.Max.Window)
}

// exempts reports whether a release needs no budget, and no other cause halts it. Every halt stops the daemon's
// own rejections.
func (u ReleaseUse) exempts(c worker.Case) bool {
	passesHalt := u.ByLimit && !c.RejectsForQuota()
	return !inferred(c) && (passesHalt || !u.Halted)
}

// admit returns the cases within the budget. If any exceed it, it opens the task that halts the scope.
func (g *FenceGate) admit(ctx context.Context, cases []worker.Case, fenced *Fenced, tally *worker.Tally) ([]worker.Case, error) {
	scopes := worker.ScopesOf(cases)
	if g.spendCredit(ctx, scopes, cases) {
		return cases, nil
	}
	g.underWay = slices.DeleteFunc(g.underWay, release.ended)
	use, left, err := g.readBudgets(ctx, scopes, cases, tally)
	if err != nil {
		return nil, err
	}
	admitted := make([]worker.Case, 0, len(cases))
	storm := worker.NewTally()
	for _, c := range g.undecided(ctx, cases, left, fenced, tally) {
		s := c.Member().Scope
		switch budget, known := left[s]; {
		case !known:
			fenced.Unknown = append(fenced.Unknown, c)
		case use[s].exempts(c):
			admitted = append(admitted, c)
		case budget > 0:
			left[s]--
			admitted = append(admitted, c)
		default:
			fenced.Halted = append(fenced.Halted, c)
			if !use[s].Halted {
				storm.Task(s, reservation.TaskReleaseStorm, "max_release", c.Member().ID)
			}
		}
	}
	g.grantCredit(use, left)
	// Store the halt now. At the end of the pass it could reopen one that an operator has just lifted.
	worker.Finish(ctx, g.Tasks, storm)
	tally.Failed(storm.Err())
	return admitted, nil
}

// undecided returns the cases that still need a fence. Where the budget is short, it reads the claims
// again: what another worker has decided meanwhile needs no budget.
func (g *FenceGate) undecided(ctx context.Context, cases []worker.Case, left map[reservation.Scope]int64, fenced *Fenced, tally *worker.Tally) []worker.Case {
	wanted := wantedBudgets(cases)
	short := func(c worker.Case) bool {
		budget, known := left[c.Member().Scope]
		return known && wanted[c.Member().Scope] > budget
	}
	var ids []string
	for _, c := range cases {
		if short(c) {
			ids = append(ids, c.Member().ID)
		}
	}
	if len(ids) == 0 {
		return cases
	}
	orders := worker.ReadOrders(ctx, g.Claims, ids, tally)
	return slices.DeleteFunc(slices.Clone(cases), func(c worker.Case) bool {
		if !short(c) {
			return false
		}
		switch state := orders.Of(c.Member()).State; state {
		case reservation.OrderNone:
			return false
		case reservation.OrderUnknown:
			fenced.Unknown = append(fenced.Unknown, c)
		case reservation.OrderFenced:
			fenced.Won = append(fenced.Won, c)
		default:
			fenced.Lost = append(fenced.Lost, c)
		}
		return true
	})
}

// wantedBudgets is how much of each scope's budget the cases need.
func wantedBudgets(cases []worker.Case) map[reservation.Scope]int64 {
	wanted := map[reservation.Scope]int64{}
	for _, c := range cases {
		if inferred(c) {
			wanted[c.Member().Scope]++
		}
	}

	return wanted
}

// settledBudgets is [FenceGate.budgets] once no release under way can matter to it.
func (g *FenceGate) settledBudgets(
	ctx context.Context, scopes []reservation.Scope, use map[reservation.Scope]ReleaseUse, wanted int, tally *worker.Tally,
) (map[reservation.Scope]int64, error) {
	left := g.budgets(ctx, scopes, use, tally)

	waited, err := g.awaitReleases(ctx, left, wanted)
	if err != nil {
		return nil, fmt.Errorf("wait for the releases under way: %w", err)
	}
	if waited {
		left = g.budgets(ctx, slices.Collect(maps.Keys(left)), use, tally)
	}

	return left, nil
}

// budgets is how many fences each scope has left. Scopes with unreadable stock are absent.
func (g *FenceGate) budgets(ctx context.Context, scopes []reservation.Scope, use map[reservation.Scope]ReleaseUse, tally *worker.Tally) map[reservation.Scope]int64 {
	left := map[reservation.Scope]int64{}
	for i, reserved := range g.Stock.Reserved(ctx, scopes) {
		s := scopes[i]
		switch {
		case use[s].Halted:
			left[s] = 0
		case reserved.Err != nil:
			tally.Unread(s, fmt.Errorf("how much %s has reserved: %w", s, reserved.Err), reserved.Broken)
			if reserved.Broken {
				tally.Task(s, reservation.TaskInvariantBroken, "stock_unreadable", "")
			}
		default:
			left[s] = g.Max.Allows(reserved.Units, use[s].Fenced) - use[s].Fenced
		}
	}
	return left
}

// A release is a batch that was fenced, and whose units may still count as reserved.
type release struct {
	scopes   []reservation.Scope
	units    int
	released <-chan struct{}
}

func (r release) ended() bool {
	select {
	case <-r.released:
		return true
	default:
		return false
	}
}

// awaitReleases waits for the releases under way in scopes so near their limit that it could matter.
// It reports whether there were any.
func (g *FenceGate) awaitReleases(ctx context.Context, left map[reservation.Scope]int64, wanted int) (waited bool, _ error) {
	margin := int64(wanted)
	for _, r := range g.underWay {
		margin += 2 * int64(r.units) // half of what is left may become credit
	}
	for _, r := range g.underWay {
		if slices.ContainsFunc(r.scopes, func(s reservation.Scope) bool { return left[s] > 0 && left[s] < margin }) {
			select {
			case <-r.released:
				waited = true
			case <-ctx.Done():
				return false, ctx.Err()
			}
		}
	}
	return waited, nil
}

// A credit is a number of fences that a scope may have without a new count. Counting before every batch
// would make a mass release slower with each one. Only a scope that is far from its limit gets credit.
type credit struct {
	fences  int64
	expires time.Time
}

const (
	cheapCount = 2000 // up to so many fences are always counted
	creditTime = 5 * time.Second
)

// grantCredit grants at most half of the budget that is left. The rest allows for approvals in other processes.
func (g *FenceGate) grantCredit(use map[reservation.Scope]ReleaseUse, left map[reservation.Scope]int64) {
	if g.credits == nil {
		g.credits = map[reservation.Scope]credit{}
	}
	for scope := range use {
		delete(g.credits, scope)
	}
	counted := fencesIn(use)
	if counted <= cheapCount {
		return
	}
	for scope, budget := range left {
		g.credits[scope] = credit{min(budget/2, counted), time.Now().Add(creditTime)}
	}
}

// spendCredit reports whether credit covers all the cases. Halts and damaged stock are still looked for.
func (g *FenceGate) spendCredit(ctx context.Context, scopes []reservation.Scope, cases []worker.Case) bool {
	maps.DeleteFunc(g.credits, func(_ reservation.Scope, c credit) bool { return time.Now().After(c.expires) })
	for _, k := range cases {
		c := g.credits[k.Member().Scope]
		if c.fences <= 0 {
			return false
		}
		c.fences--
		g.credits[k.Member().Scope] = c
	}
	use, err := g.Claims.ReleaseUse(ctx, scopes, 0) // an empty window has nothing to count
	return err == nil && !slices.ContainsFunc(scopes, func(s reservation.Scope) bool { return use[s].Halted }) &&
		!slices.ContainsFunc(g.Stock.Reserved(ctx, scopes), func(r Reserved) bool { return r.Err != nil })
}
