package allocator

import (
	"context"
	"slices"

	"github.com/seckill/reconciler/reservation"
	"github.com/seckill/reconciler/transfer"
)

// Apply is part of [worker.Effects]. A chain that frees a unit gets a taker, as long as its version has any.
//
// It works in rounds, and reads the takers afresh for each. A unit goes on sale only once a reading shows nobody who
// comes first: a taker that somebody else has served meanwhile may have been followed by another.
func (k *Keeper) Apply(ctx context.Context, chains [][]reservation.Effect) [][]reservation.Applied {
	h := k.newHandOver(chains, false)
	h.runPaired(ctx)
	return h.runRest(ctx)
}

// ApplyForOrders runs only the chains whose unit goes to a waiting order. The results of the others are nil.
func (k *Keeper) ApplyForOrders(ctx context.Context, chains [][]reservation.Effect) [][]reservation.Applied {
	h := k.newHandOver(chains, true)
	h.runPaired(ctx)
	return h.results
}

// NeededByOrders returns the indexes of a version's chains that [Keeper.ApplyForOrders] would run now. It leaves
// excess orders waiting: Redis still shows the units that have moved to a later version.
func (k *Keeper) NeededByOrders(ctx context.Context, v reservation.VersionID, chains [][]reservation.Effect, excess int64) (needed []int, _ error) {
	h := k.newHandOver(chains, true)
	queues, err := h.readUnserved(ctx, []reservation.VersionID{v})
	if err != nil || queues[v] == nil {
		return nil, err
	}
	var waiting int64
	for _, t := range queues[v].takers {
		if t.isOrder() {
			waiting++
		}
	}
	for _, p := range h.pair(v, queues[v]) {
		if int64(len(needed)) < waiting-excess {
			needed = append(needed, p.chain)
		}
	}
	return needed, nil
}

func (k *Keeper) newHandOver(chains [][]reservation.Effect, onlyOrders bool) *handOver {
	return &handOver{Keeper: k, chains: chains, onlyOrders: onlyOrders, results: make([][]reservation.Applied, len(chains)), spent: map[name]bool{}}
}

// runPaired runs the chains for which there is a taker.
func (h *handOver) runPaired(ctx context.Context) {
	var versions []reservation.VersionID
	for _, chain := range h.chains {
		if id, frees := freesIn(chain); frees && !slices.Contains(versions, id) {
			versions = append(versions, id)
		}
	}
	h.noteLostOrders(ctx, versions)
	for len(versions) > 0 {
		var err error
		if versions, err = h.round(ctx, versions); err != nil {
			h.failFreeing(err, func(reservation.VersionID) bool { return true })
		}
	}
}

// freesIn returns the version in which the chain frees a unit.
func freesIn(chain []reservation.Effect) (_ reservation.VersionID, frees bool) {
	if len(chain) == 0 {
		return reservation.VersionID{}, false
	}
	last := chain[len(chain)-1]
	return last.Scope.VersionID(), last.Op.FreesUnit()
}

// handOver is one call of [Keeper.Apply].
type handOver struct {
	*Keeper
	chains  [][]reservation.Effect
	results [][]reservation.Applied // nil: the chain is still to be run
	spent   map[name]bool           // takers that were tried and need no more

	onlyOrders bool // withdrawals get no unit
}

// pairing is a chain with the taker of its unit.
type pairing struct {
	chain int
	taker taker
	via   *transfer.Transfer // if the taker is in another bucket
}

// round pairs chains with takers and runs them. It returns the versions that need another round.
func (h *handOver) round(ctx context.Context, versions []reservation.VersionID) (again []reservation.VersionID, _ error) {
	queues, err := h.readUnserved(ctx, versions)
	if err != nil {
		return nil, err
	}
	var pairs []pairing
	for id, q := range queues {
		if paired := h.pair(id, q); len(paired) > 0 {
			pairs, again = append(pairs, paired...), append(again, id)
		}
	}
	if len(pairs) == 0 {
		return nil, nil
	}
	transfers := h.routeAcrossBuckets(pairs)
	if len(transfers) > 0 {
		if err := h.postgres.CreateTransfersFor(ctx, transfers, h.recipients(pairs)); err != nil {
			return nil, err
		}
	}
	h.run(ctx, pairs)
	for _, id := range again {
		if slices.ContainsFunc(transfers, func(t transfer.Transfer) bool { return t.Key == id }) {
			_, _ = h.Filler().Worker.Drive(ctx, transfer.FilterOf(id)) // the job `transfer` repeats and reports what fails
		}
	}
	return again, nil
}

// pair gives each open chain of the version a taker, from its own bucket if there is one.
func (h *handOver) pair(id reservation.VersionID, q *queue) (pairs []pairing) {
	takers := slices.DeleteFunc(q.takers, func(t taker) bool { return h.skips(t) })
	paired, fill := map[int]bool{}, h.fillsDeficit()
	for _, across := range []bool{false, true} {
		for i, chain := range h.chains {
			if in, frees := freesIn(chain); !frees || in != id || h.results[i] != nil || paired[i] {
				continue
			}
			from := chain[0].Scope
			at := slices.IndexFunc(takers, func(t taker) bool {
				return t.scope == from || across && q.reaches(from, t, fill)
			})
			if at < 0 {
				continue
			}
			pairs, paired[i] = append(pairs, pairing{chain: i, taker: takers[at]}), true
			if takers[at].lacks--; takers[at].lacks == 0 {
				takers = slices.Delete(takers, at, at+1)
			}
		}
	}
	return pairs
}

func (h *handOver) skips(t taker) bool { return h.spent[t.name()] || h.onlyOrders && !t.isOrder() }

// routeAcrossBuckets plans one transfer for each two buckets between which units are handed over.
func (h *handOver) routeAcrossBuckets(pairs []pairing) (transfers []transfer.Transfer) {
	routes := map[[2]reservation.Scope]*transfer.Transfer{}
	for i, p := range pairs {
		from, to := h.chains[p.chain][0].Scope, p.taker.scope
		if from == to {
			continue
		}
		route := [2]reservation.Scope{from, to}
		if routes[route] == nil {
			routes[route] = new(h.route(from, to, 0))
		}
		pairs[i].via = routes[route]
		pairs[i].via.Amount++
	}
	for _, t := range routes {
		transfers = append(transfers, *t)
	}
	return transfers
}

// route is the journal row of units that are handed over to a taker in another bucket.
func (k *Keeper) route(from, to reservation.Scope, units int64) transfer.Transfer {
	return transfer.Transfer{
		ID: transfer.NewID(), Key: from.VersionID(), Donor: from.Bucket, Receiver: to.Bucket, Amount: units,
		State: transfer.Planned, Reason: transfer.ReasonDeficit, CreatedBy: k.actor,
	}
}

// legOf is the taker that carries units out of their bucket by a route.
func legOf(route transfer.Transfer) taker {
	return taker{scope: route.DonorScope(), leg: reservation.TakerLeg{TransferID: route.ID, Target: route.Amount}, lacks: route.Amount, route: true}
}

func (h *handOver) run(ctx context.Context, pairs []pairing) {
	chains := make([][]reservation.Effect, len(pairs))
	for i, p := range pairs {
		if p.via != nil {
			p.taker = legOf(*p.via)
		}
		chains[i] = slices.Clone(h.chains[p.chain])
		chains[i][len(chains[i])-1].Takers = p.taker.asTakers()
	}
	failures := map[reservation.VersionID]error{}
	for i, applied := range h.effects.Apply(ctx, chains) {
		p, last := pairs[i], applied[len(applied)-1]
		// An order in another bucket may refuse its unit there. It must not draw one in every round.
		if last.Handed.Needless || p.via != nil && p.taker.isOrder() && last.Result == reservation.Changed {
			h.spent[p.taker.name()] = true
		}
		if last.Handed.Needless {
			continue
		}
		if h.results[p.chain] = applied; last.Result == reservation.Failed {
			failures[p.taker.scope.VersionID()] = last.Err
		}
	}
	for id, err := range failures { // each further round would wait for the same timeout
		h.failFreeing(err, func(in reservation.VersionID) bool { return in == id })
	}
}

// failFreeing fails the open chains that free a unit in the chosen versions. Their callers try again.
func (h *handOver) failFreeing(err error, chosen func(reservation.VersionID) bool) {
	for i, chain := range h.chains {
		if in, frees := freesIn(chain); frees && h.results[i] == nil && chosen(in) {
			for _, e := range chain {
				h.results[i] = append(h.results[i], reservation.Applied{Effect: e, Err: err})
			}
		}
	}
}

// runRest runs the chains that have no taker.
func (h *handOver) runRest(ctx context.Context) [][]reservation.Applied {
	var at []int
	var rest [][]reservation.Effect
	for i, chain := range h.chains {
		if h.results[i] == nil {
			at, rest = append(at, i), append(rest, chain)
		}
	}
	if len(rest) > 0 {
		for i, applied := range h.effects.Apply(ctx, rest) {
			h.results[at[i]] = applied
		}
	}
	return h.results
}

// MoveUnits is part of [transfer.Stocks]. Units that come into a bucket go to takers first, and on sale only once a
// reading shows that nobody waits any more.
func (k *Keeper) MoveUnits(ctx context.Context, moves []transfer.Move) []transfer.Outcome {
	outcomes := make([]transfer.Outcome, len(moves))
	var at []int
	var rest []transfer.Move
	for i, m := range moves {
		if m.Leg == transfer.LegIn && !m.Second {
			outcomes[i] = k.handIn(ctx, m)
		}
		if outcomes[i].Err == nil && !outcomes[i].Contradicts {
			at, rest = append(at, i), append(rest, m)
		}
	}
	for i, o := range k.stocks.MoveUnits(ctx, rest) {
		o.Changed = o.Changed || outcomes[at[i]].Changed
		outcomes[at[i]] = o
	}
	return outcomes
}

// handIn brings in as many of a move's units as takers wait for. It raises the marker for one taker at a time, in the
// script that serves it. It ends once a round has neither raised the marker nor found a taker that needs no unit.
func (k *Keeper) handIn(ctx context.Context, m transfer.Move) (result transfer.Outcome) {
	spent, progress := map[name]bool{}, int64(-1)
	for {
		takers, in, err := k.takersOf(ctx, m, spent, progress)
		if result.Err = err; err != nil || len(takers) == 0 {
			return result
		}
		progress = in + int64(len(spent))
		switch o := k.raiseFor(ctx, m, in, takers, spent); {
		case o.Err != nil || o.Contradicts:
			return o
		case o.Changed:
			result.Changed = true
		}
	}
}

// raiseFor is one round of [Keeper.handIn], with a marker that stands at in.
func (k *Keeper) raiseFor(ctx context.Context, m transfer.Move, in int64, takers []taker, spent map[name]bool) (result transfer.Outcome) {
	for _, t := range takers {
		step := m
		step.Target, step.Takers = min(in+t.lacks, m.Target), t.asTakers()
		o := k.stocks.MoveUnits(ctx, []transfer.Move{step})[0]
		if o.Handed.Needless { // somebody else has served it, so the units stay outside
			if !t.route {
				spent[t.name()] = true
			}
			continue
		}
		if in = step.Target; !o.Changed || in == m.Target { // unchanged: it failed, or another worker is ahead
			o.Changed = o.Changed || result.Changed
			return o
		}
		result.Changed = true
	}
	return result
}

// takersOf reads who waits for the units of a move, and how many of those are in already. Units that are added to the
// version were no bucket's before, so they also go to the takers of other buckets, by a transfer.
func (k *Keeper) takersOf(ctx context.Context, m transfer.Move, spent map[name]bool, progress int64) (here []taker, in int64, _ error) {
	q, err := k.queueFor(ctx, m)
	if err != nil || q == nil {
		return nil, 0, err
	}
	books := q.version.Keep(k.ReadTransfers(ctx, q.version.Queries()))
	bucket := books.Buckets[m.Scope.Bucket]
	if in = bucket.Markers[m.TransferID].Amount; bucket.Err != nil || in >= m.Target || in+int64(len(spent)) <= progress {
		return nil, in, bucket.Err
	}
	here = slices.DeleteFunc(slices.Clone(q.takers), func(t taker) bool { return t.scope != m.Scope || spent[t.name()] })
	added := slices.ContainsFunc(q.version.Transfers, func(t transfer.Transfer) bool { return t.ID == m.TransferID && t.IsSupply() })
	if len(here) > 0 || !added {
		return here, in, nil
	}
	to, lacks := q.unservedElsewhere(m.Scope, books)
	if lacks == 0 {
		return nil, in, nil
	}
	route := k.route(m.Scope, to, min(lacks, m.Target-in))
	return []taker{legOf(route)}, in, k.postgres.CreateTransfers(ctx, []transfer.Transfer{route})
}

// unservedElsewhere finds another bucket whose takers lack more units than it has, or has on their way to it.
func (q *queue) unservedElsewhere(from reservation.Scope, books transfer.Books) (to reservation.Scope, lacks int64) {
	unserved := map[int64]int64{}
	for _, p := range books.Pairs() {
		unserved[p.Transfer.Receiver] -= max(p.InTransit(), 0)
	}
	for _, t := range q.takers {
		unserved[t.scope.Bucket] += t.lacks
	}
	for _, t := range q.takers {
		if lacks = unserved[t.scope.Bucket] - books.Buckets[t.scope.Bucket].Available; t.scope != from && lacks > 0 && q.reaches(from, t, true) {
			return t.scope, lacks
		}
	}
	return to, 0
}
