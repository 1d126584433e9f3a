package reconcile

import (
	"context"
	"hash/maphash"
	"slices"

	"github.com/seckill/reconciler/reservation"
)

// maxMet bounds [metMembers] to 2 MiB. Scopes that do not fit are walked after the orders.
const maxMet = 1 << 18

// metMembers are the members that the walk over the request shards has met under their own request. It keeps 64 bits
// of each, seeded anew for each walk. So a member is taken for another with a chance below one in 10^13.
// A nil *metMembers keeps nothing.
type metMembers struct {
	seed   maphash.Seed
	hashes []uint64 // sorted before has is called
}

func (m *metMembers) add(q MemberQuery) {
	if m != nil && len(m.hashes) < maxMet {
		m.hashes = append(m.hashes, maphash.Comparable(m.seed, q.Ref))
	}
}

func (m *metMembers) has(q MemberQuery) (found bool) {
	if m != nil {
		_, found = slices.BinarySearch(m.hashes, maphash.Comparable(m.seed, q.Ref))
	}
	return found
}

// walkLargeScopes reads the request shards of large scopes ahead of the orders. The walk over the orders then need
// not ask Redis again for the members met here. A quick run may run out of time, so it reads the orders first: they
// show what can be oversold.
func (p *setPass) walkLargeScopes(ctx context.Context, scopes []reservation.Scope) error {
	if !p.options.Deep {
		return nil
	}
	p.met = &metMembers{seed: maphash.MakeSeed()}
	room := int64(maxMet)
	for _, s := range scopes {
		if p.large(s) && p.size(s) <= room && !p.targets[s].Failed() {
			room -= p.size(s)
			if err := p.walkResults(ctx, s); err != nil {
				return err
			}
		}
	}
	slices.Sort(p.met.hashes)
	return nil
}

// walkedAhead reports whether the orders are being read, and the scope's request shards were read before them.
func (p *setPass) walkedAhead(s reservation.Scope) bool {
	return p.met != nil && p.walked.scope(s).Shard >= reservation.RequestShards
}
