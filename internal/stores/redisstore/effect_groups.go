package redisstore

import (
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

// route is what the chains of one group have in common.
type route struct {
	scope reservation.Scope
	path  [4]reservation.Status // no legal way to an end is longer
	steps int
}

// The sizes of the groups. A buyer may wait 300 µs behind one call, and [lua.MaxFinish] reservations take longer
// on a slow machine. A release takes more commands than an order.
const (
	ReleasesAtOnce = 8
	OrdersAtOnce   = 12
)

func (r route) groupSize() int {
	if r.path[r.steps-1] == reservation.StatusReleased {
		return ReleasesAtOnce
	}
	return OrdersAtOnce
}

// group is one call of finish.lua, in place of a call for each effect of its chains.
type group struct {
	route
	chains  []int // positions among the chains given to Apply
	members []lua.FinishMember
	result  *lua.Result[[]bool]
}

// groupChains packs the chains that finish a reservation into groups, and returns the positions of the others.
func groupChains(chains [][]reservation.Effect) (groups []*group, single []int) {
	open := map[route]*group{}
	for i, chain := range chains {
		r, ok := routeOf(chain)
		if !ok {
			single = append(single, i)
			continue
		}
		g := open[r]
		if g == nil || len(g.chains) == r.groupSize() {
			g = &group{route: r}
			open[r], groups = g, append(groups, g)
		}
		last := &chain[len(chain)-1]
		g.chains = append(g.chains, i)
		g.members = append(g.members, lua.FinishMember{ReservationID: last.ID, OrderID: last.OrderID, UserID: last.UserID, Reason: last.Reason})
	}
	return groups, single
}

// routeOf returns a chain's route, if finish.lua can do everything that the chain asks for.
func routeOf(chain []reservation.Effect) (r route, ok bool) {
	if len(chain) == 0 || len(chain) > len(r.path) {
		return r, false
	}
	r.scope, r.steps = chain[0].Scope, len(chain)
	for i, e := range chain {
		plain := reservation.Effect{Op: reservation.OpTransition, Scope: r.scope, ID: chain[0].ID, To: e.To}
		r.path[i] = e.To
		switch {
		case e.Op == reservation.OpCompensate:
			plain.Op, plain.UserID, plain.Reason = e.Op, e.UserID, e.Reason
			r.path[i] = reservation.StatusReleased
		case e.To == reservation.StatusOrderCreated:
			plain.OrderID = e.OrderID
		case e.To == reservation.StatusReleased: // a transition must never give a unit back
			return r, false
		}
		if e != plain {
			return r, false
		}
	}
	return r, r.path[r.steps-1].Terminal()
}

// collect writes the group's results into applied. It returns the chains that the script did not touch.
func (g *group) collect(chains [][]reservation.Effect, applied [][]reservation.Applied) (untouched []int) {
	finished, err := g.result.Get()
	if lua.Classify(err) == lua.ClassData {
		return g.chains
	}
	for member, i := range g.chains {
		if err == nil && !finished[member] {
			untouched = append(untouched, i)
			continue
		}
		applied[i] = make([]reservation.Applied, g.steps)
		for step, e := range chains[i] {
			a := reservation.Applied{Effect: e, Err: err}
			if err == nil {
				a.Result, a.Status, a.Code = reservation.Changed, g.path[step], lua.TransitionUpdated.String()
				if e.Op == reservation.OpCompensate {
					a.Code = lua.CompensateReleased.String()
				}
			}
			applied[i][step] = a
		}
	}
	return untouched
}
