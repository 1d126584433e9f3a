package fencer

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/pass"
	"github.com/seckill/reconciler/reservation"
)

// MaxRelease bounds the releases of one scope in a window: a wrong consumer
// group or topic must not cancel a sale (protocol §3).
type MaxRelease struct {
	Percent float64       // of what the scope had reserved when the window began
	Min     int64         // always allowed
	Window  time.Duration // its length, on PostgreSQL's clock
}

// allows is the number of fences that a scope may have in one window.
// Reserved units at the window's start are those reserved now and those
// released since.
func (m MaxRelease) allows(reserved, fenced int64) int64 {
	return max(m.Min, int64(float64(reserved+fenced)*m.Percent/100))
}

// ReleaseUse is how much of its budget a scope has used.
type ReleaseUse struct {
	Fenced int64 // in the window, and since the last halt was lifted
	Halted bool  // a release_storm task is open
}

// Stock reads how many units scopes have reserved, one reading for each.
type Stock interface {
	Reserved(ctx context.Context, scopes []reservation.Scope) []Reserved
}

// Reserved is how many units a scope has reserved, or why that is not known.
type Reserved struct {
	Units int64
	Err   error
	// Broken: Redis answered, and what it holds is no stock. No retry helps.
	Broken bool
}

// SetMax changes the bound from the next call of Fence on.
func (g *Gate) SetMax(m MaxRelease) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.Max = m
}

// admit holds back what exceeds a scope's budget, and opens the task that is
// the halt.
func (g *Gate) admit(ctx context.Context, cases []pass.Case, fenced *Fenced, tally *pass.Tally) ([]pass.Case, error) {
	scopes := pass.ScopesOf(cases)
	use, err := g.Claims.ReleaseUse(ctx, scopes, g.Max.Window)
	if err != nil {
		return nil, fmt.Errorf("read how much was released lately: %w", err)
	}
	left := g.budgets(ctx, scopes, use, tally)
	var admitted []pass.Case
	storm := pass.NewTally()
	for _, c := range g.undecided(ctx, cases, left, fenced, tally) {
		s := c.Member().Scope
		switch budget, known := left[s]; {
		case !known:
			fenced.Unknown = append(fenced.Unknown, c)
		case budget > 0:
			left[s]--
			admitted = append(admitted, c)
		default:
			fenced.Halted = append(fenced.Halted, c)
			if !use[s].Halted {
				storm.Task(s, TaskReleaseStorm, "max_release", c.Member().ID)
			}
		}
	}
	// It is written before anything else happens, and not at the pass's end: a
	// person may have lifted it by then.
	pass.Finish(ctx, g.Tasks, storm)
	tally.Failed(storm.Err())
	return admitted, nil
}

// undecided gives the cases that need a fence. Where a scope has more of them
// than budget, those that were decided since their evidence was read go to
// fenced, and take none of it: another worker or instance was faster.
func (g *Gate) undecided(ctx context.Context, cases []pass.Case, left map[reservation.Scope]int64, fenced *Fenced, tally *pass.Tally) []pass.Case {
	wanted := map[reservation.Scope]int64{}
	for _, c := range cases {
		wanted[c.Member().Scope]++
	}
	short := func(c pass.Case) bool {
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
	orders := pass.ReadOrders(ctx, g.Claims, ids, tally)
	return slices.DeleteFunc(slices.Clone(cases), func(c pass.Case) bool {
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

// budgets is how many fences each scope has left; a scope whose stock cannot
// be read has none and is not in it, and holds up no other.
func (g *Gate) budgets(ctx context.Context, scopes []reservation.Scope, use map[reservation.Scope]ReleaseUse, tally *pass.Tally) map[reservation.Scope]int64 {
	left := map[reservation.Scope]int64{}
	for i, reserved := range g.Stock.Reserved(ctx, scopes) {
		s := scopes[i]
		switch {
		case use[s].Halted:
			left[s] = 0
		case reserved.Err != nil:
			tally.Unread(s, fmt.Errorf("how much %s has reserved: %w", s, reserved.Err), reserved.Broken)
			if reserved.Broken {
				tally.Task(s, TaskInvariantBroken, "stock_unreadable", "")
			}
		default:
			left[s] = g.Max.allows(reserved.Units, use[s].Fenced) - use[s].Fenced
		}
	}
	return left
}
