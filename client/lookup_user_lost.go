package client

import (
	"context"
	"slices"

	"github.com/seckill/reconciler/internal/rules/purchase"
	"github.com/seckill/reconciler/reservation"
)

// activeOrders returns the buyer's active orders in retained versions, from a read that has been answered.
func (g *Gateway) activeOrders(ctx context.Context, s *search, read *pollRead) (orders []*holding) {
	g.learnRetentions(ctx, s, len(read.ordered) > 0)

	for _, id := range read.ordered {
		p, searched := s.placeOfOrder(id, read.records[id])
		if !searched || !g.retentions.retained(p.sale) {
			continue
		}

		one := searchAt(p, s.query, id)
		one.apply(read.records)

		if found := one.best(); found.rank() == rankOrdered {
			orders = append(orders, &holding{place: *found})
		}
	}

	return orders
}

// learnRetentions asks the registry about missing versions that this gateway has never seen, because an expired version
// looks like a lost one. The registry may lack it too, so visitors without an order ask only now and then.
func (g *Gateway) learnRetentions(ctx context.Context, s *search, hasOrder bool) {
	neverSeen := func(p place) bool { return p.absent && p.age == earlier && g.retentions.until(p.sale.key()).IsZero() }

	if !slices.ContainsFunc(s.places, neverSeen) {
		return
	}

	if q := s.query; hasOrder || g.retentionReads.Allow() {
		g.rememberRetentions(g.readRegistry(ctx, q, pollWait), skuKey{q.ActivityID, q.SKUID})
	}
}

// placeOfOrder finds the version in which the buyer's order was reserved. If the shop's tables have no version, the
// request id shows it. If they have neither, the newest missing version is assumed, or else the newest that had
// started when the order was claimed.
func (s *search) placeOfOrder(id string, record reservation.Record) (_ place, searched bool) {
	o := purchase.Of(record)
	reservedIn := func(p place) bool {
		switch {
		case o.Version >= 0:
			return p.sale.Version == o.Version
		case o.RequestID != "":
			return p.sale.ReservationID(s.query.UserID, o.RequestID) == id
		default:
			return p.incomplete && p.age != later
		}
	}

	places := s.newestFirst()

	i := slices.IndexFunc(places, func(p place) bool { return p.userKey == id })
	if i < 0 {
		i = slices.IndexFunc(places, reservedIn)
	}

	if i < 0 && o.Version < 0 && o.RequestID == "" && record.Claim != nil {
		claimedMS := record.Claim.ClaimedAt.UnixMilli()
		i = slices.IndexFunc(places, func(p place) bool { return p.age != later && p.startsAtMS > 0 && p.startsAtMS <= claimedMS })
	}

	if i < 0 {
		return place{}, false
	}

	return places[i], true
}

// lookupLostSale answers a lookup by user while the bucket on sale is missing. That bucket may hide a reservation, which
// only an active order outranks. A drained bucket hides none, so the orders settle the lookup if they can be read.
func (g *Gateway) lookupLostSale(ctx context.Context, s *search) (Found, error) {
	read := &pollRead{buyer: s.query.buyer(), askedOnce: true}

	if g.polls.try(ctx, read) {
		if order := bestHolding(g.activeOrders(ctx, s, read)); order != nil {
			return order.found, nil
		}

		if s.over && !s.hasHiddenOrder(read) {
			return Found{}, ErrNotFound
		}
	}

	return Found{}, s.places[0].busy(s.query, errBucketMissing)
}

func (s *search) hasUserKey() bool {
	return slices.ContainsFunc(s.places, func(p place) bool { return p.userKey != "" })
}

// hasHiddenOrder reports whether a claim shows an order of the buyer in a lost version, which the order view lacks. The shop
// may have archived it.
func (s *search) hasHiddenOrder(read *pollRead) bool {
	return slices.ContainsFunc(read.ordered, func(id string) bool {
		p, searched := s.placeOfOrder(id, read.records[id])

		return searched && p.incomplete && len(read.records[id].Orders) == 0
	})
}
