package allocator

import (
	"context"

	"github.com/seckill/reconciler/internal/rules/ledger"
	"github.com/seckill/reconciler/internal/transfer"
	"github.com/seckill/reconciler/reconcile/stockcount"
)

// Outlook is a version once the stock rule has closed its gap.
type Outlook struct {
	Total     int64 // without the withheld units
	Available int64
	Withheld  int64
}

// Quota is the version's total as pages and reports show it, with the withheld units.
func (o Outlook) Quota() int64 { return o.Total + o.Withheld }

// Count is a version's offer with its books, from which outlooks follow.
type Count struct {
	stockcount.Offer

	books                transfer.Books
	movable              bool // the count is complete, so the rule can act on it
	resells, followsDown bool
}

// Count reads a version for its outlooks. It changes nothing.
func (al *Allocator) Count(ctx context.Context, books transfer.Books) (Count, error) {
	offers, err := al.Counter().Offers(ctx, stockcount.OfferAsk{VersionID: books.Version.Key, Books: books})
	if err != nil {
		return Count{}, err
	}

	r, err := al.reading(ctx, books, offers[0])
	sells := books.Buckets[0].TimeMS < books.Version.EndsAt.UnixMilli()

	return Count{Offer: r.Offer, books: books, movable: sells && r.Check() == nil, resells: al.resells(), followsDown: al.settings().FollowsDown()}, err
}

// Withdrawable is the withheld units that a withdrawal can take: all but those that queued buyers still hold.
func (c Count) Withdrawable() int64 { return max(c.Withheld-c.stillOut(), 0) }

// stillOut is the units that the level and booked withdrawals are waiting for.
func (c Count) stillOut() int64 {
	units := c.books.Untaken()
	for _, p := range c.books.Pairs() {
		if owes(p) {
			units -= p.InTransit()
		}
	}
	return max(units, 0)
}

// Lacking is the units that are withheld, or will be once the grace is over.
func (c Count) Lacking() int64 {
	if !c.movable {
		return max(c.Withheld, 0)
	}
	return max(c.Withheld, 0) + max(-c.Gap(), 0)
}

// After returns the outlook after a stock adjustment. goods is by how much that changes the shop's row.
//
// A quota of 100 has 20 orders and 5 withheld units, so 75 are available. If the shop has 130 free, adding 50 leaves 130.
func (c Count) After(r transfer.SupplyRequest, goods int64) Outlook {
	after := c.Offer
	after.Quota += r.Units
	after.Withheld -= r.FromWithheld
	if c.Row != nil {
		after.Row = new(*c.Row)
		after.Row.Total += goods
		after.Row.Free += goods
	}

	var move ledger.Move
	if c.movable {
		move = after.Move(after.Gap(), c.resells)
	}
	if !after.MayWithhold(move.Withhold, c.followsDown) {
		move.Withhold = 0
	}
	after.Withheld += move.Withhold - move.Restore

	available := after.Units() - c.Units() + move.Return - c.stillOut()
	for _, bucket := range c.books.Buckets {
		available += max(bucket.Available, 0)
	}

	return Outlook{Total: after.Units(), Available: max(available, 0), Withheld: max(after.Withheld, 0)}
}

// Outlook returns the version after the plan, without its returns.
func (p Plan) Outlook() Outlook {
	available := p.Units() - p.books.Untaken()
	for _, bucket := range p.books.Buckets {
		available += max(bucket.Available, 0)
	}

	withheld := p.Seen.Withheld + p.Withhold - p.Restore

	return Outlook{Total: p.Seen.Units() + p.Units(), Available: max(available, 0), Withheld: max(withheld, 0)}
}
