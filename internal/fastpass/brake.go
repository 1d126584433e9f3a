package fastpass

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reservation"
)

type sku struct{ activityID, id string }

func skuOf(s reservation.Scope) sku { return sku{s.ActivityID, s.SKUID} }

// brakeMemory is how long a SKU without orders and fast releases is remembered.
const brakeMemory = 24 * time.Hour

// brake leaves a SKU's releases to the early check while they only lead to further refusals. Otherwise a unit that the
// shop lacks, or a consumer that refuses everybody, would disappoint a new buyer every second.
//
// Ann is refused, and her unit is released at once. Bob reserves after that and is refused too, and the SKU has had no
// order in between. The brake then engages until the next order. It does not if Bob already has an order, which explains
// his refusal. It is safe for concurrent use.
type brake struct {
	mu   sync.Mutex
	skus map[sku]sinceOrder
}

// sinceOrder is what has happened to a SKU since its last order.
type sinceOrder struct {
	orderSeenAt time.Time
	changedAt   time.Time
	releasedMS  int64 // Redis time of the first fast release; 0: there was none
	engaged     bool
}

func (b *brake) set(of sku, s sinceOrder) {
	if b.skus == nil {
		b.skus = map[sku]sinceOrder{}
	}

	s.changedAt = time.Now()
	b.skus[of] = s
}

func (b *brake) noteOrders(ordered map[sku]bool) {
	b.mu.Lock()
	defer b.mu.Unlock()

	for of := range ordered {
		b.set(of, sinceOrder{orderSeenAt: time.Now()})
	}

	maps.DeleteFunc(b.skus, func(_ sku, s sinceOrder) bool { return time.Since(s.changedAt) > brakeMemory })
}

// noteReleases takes reservations as they are after a release that began at that time.
func (b *brake) noteReleases(after []reservation.Input, began time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()

	for i := range after {
		m := &after[i].Member
		s := b.skus[skuOf(m.Scope)]

		if m.Reservation.Status == reservation.StatusReleased && !s.orderSeenAt.After(began) {
			atMS := m.Reservation.UpdatedAtMS
			s.releasedMS = min(cmp.Or(s.releasedMS, atMS), atMS)
			b.set(skuOf(m.Scope), s)
		}
	}
}

func (b *brake) engaged() map[sku]bool {
	b.mu.Lock()
	defer b.mu.Unlock()

	engaged := map[sku]bool{}

	for of, s := range b.skus {
		if s.engaged {
			engaged[of] = true
		}
	}

	return engaged
}

// admit judges new refusals, and returns those that may be released now.
func (b *brake) admit(ctx context.Context, orders Postgres, refused []worker.Case, tally *worker.Tally) []worker.Case {
	unjudged := map[string]bool{}

	for activity, buyers := range b.refusedAgain(refused) {
		served, err := orders.BuyersWithOrders(ctx, activity, slices.Collect(maps.Keys(buyers)))
		if err != nil {
			unjudged[activity] = true
			tally.Failed(err)

			continue
		}

		for _, buyer := range served {
			delete(buyers, buyer)
		}

		for buyer := range buyers {
			b.engage(sku{activity, buyer.SKUID})
		}
	}

	engaged := b.engaged()
	_, admitted := worker.Split(refused, func(c *worker.Case) bool {
		of := skuOf(c.Input.Member.Scope)
		return engaged[of] || unjudged[of.activityID]
	})

	return admitted
}

// refusedAgain returns, by activity, the buyers who reserved after a fast release that no order has followed.
func (b *brake) refusedAgain(refused []worker.Case) map[string]map[worker.SKUBuyer]bool {
	b.mu.Lock()
	defer b.mu.Unlock()

	buyers := map[string]map[worker.SKUBuyer]bool{}

	for i := range refused {
		m := &refused[i].Input.Member
		of := skuOf(m.Scope)

		if releasedMS := b.skus[of].releasedMS; releasedMS == 0 || m.Reservation.ReservedAtMS < releasedMS {
			continue
		}

		if buyers[of.activityID] == nil {
			buyers[of.activityID] = map[worker.SKUBuyer]bool{}
		}

		buyers[of.activityID][worker.SKUBuyer{SKUID: of.id, UserID: m.Reservation.UserID}] = true
	}

	return buyers
}

func (b *brake) engage(of sku) {
	b.mu.Lock()
	defer b.mu.Unlock()

	if s := b.skus[of]; s.releasedMS != 0 { // an order may have come meanwhile
		s.engaged = true
		b.set(of, s)
	}
}
