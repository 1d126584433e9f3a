package reconcile

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"
)

// turn is what the next run with a deadline needs to know of a SKU.
type turn struct {
	readAt time.Time
	still  []standstill // of its scopes, if it may rest
}

// The first round of a run with a deadline begins no further group once this part of the time is used. The rest is
// for the rounds, walks and repairs that give a verdict to what was read.
const (
	firstRoundShare    = 0.8
	firstRoundDisputed = 0.5 // if it has seen a contradiction
)

var errPutOff = errors.New("not compared in the time of this run: the next one goes on from here")

// The order in which a run with a deadline reads SKUs.
const (
	rankRepaired = iota
	rankRunning
	rankOther
)

func (r *run) rank(k *skuReading) int {
	rank := rankOther
	for _, s := range k.Scopes {
		v := s.Version
		switch {
		case r.options.also[s.Scope] != nil:
			return rankRepaired
		case !s.Closed() && !r.began.Before(v.StartsAt) && r.began.Before(v.EndsAt):
			rank = rankRunning
		}
	}
	return rank
}

// inTurn puts running sales first. Among equals, those that have waited longest come first.
func (r *run) inTurn(readings []*skuReading) {
	slices.SortStableFunc(readings, func(a, b *skuReading) int {
		return cmp.Or(cmp.Compare(r.rank(a), r.rank(b)), r.options.turns[nameOf(a.SKU)].readAt.Compare(r.options.turns[nameOf(b.SKU)].readAt))
	})
}

// takeTurn reports whether the first round still has time for a group, and notes who had their turn. However long
// the running sales take, one group of them and one of the others is read.
func (r *run) takeTurn(ctx context.Context, g group) bool {
	if r.round > 1 || !r.options.limited(ctx) {
		return true
	}
	share := firstRoundShare
	if len(r.open) > 0 {
		share = firstRoundDisputed
	}
	deadline, _ := ctx.Deadline()
	now, rank := r.source.now(), r.rank(g[len(g)-1])
	late := now.Sub(r.began).Seconds() > share*deadline.Sub(r.began).Seconds()
	if ctx.Err() != nil || late && r.hadTurn[rank] {
		for _, k := range g {
			r.putOff[nameOf(k.SKU)] = true
		}
		return false
	}
	r.hadTurn[rank] = true
	for _, k := range g {
		r.turns[nameOf(k.SKU)] = turn{readAt: now}
	}
	return true
}

// nextTurns is what the next run needs to know of the SKUs that are still registered.
func (r *run) nextTurns() map[skuName]turn {
	if r.skus == nil {
		return r.options.turns
	}
	next := make(map[skuName]turn, len(r.skus))
	for _, sku := range r.skus {
		next[nameOf(sku)] = r.options.turns[nameOf(sku)]
	}
	maps.Copy(next, r.turns)
	r.noteStandstills(next)
	return next
}
