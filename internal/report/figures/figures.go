// Package figures defines the numbers that a shop sees of a SKU, and adds them up across its versions.
//
// [Join] holds the arithmetic. The sale report gives it exact counts of each version, and [Read] gives it those that
// are cheap enough for a page. Units that move between versions are neither added nor withdrawn.
package figures

import (
	"time"

	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/internal/worker"
)

// Figures are the numbers of a version, a SKU or several SKUs. The zero value is the empty sum.
type Figures struct { //nolint:recvcheck // templates call Omission on values
	Units  Units
	Buyers Buyers
	// CountedAt is when the oldest of its order counts was taken. Without any, it is zero, and cancelled orders count as
	// sold while they hold a unit.
	CountedAt time.Time
	// UnknownStatus is the counted orders that are neither sold nor cancelled, because the order view lacks their status.
	UnknownStatus int64
}

// Add adds other figures to f.
func (f *Figures) Add(other Figures) {
	f.Units.Add(other.Units)
	f.Buyers.Add(other.Buyers)
	f.UnknownStatus += other.UnknownStatus
	if !other.CountedAt.IsZero() && (f.CountedAt.IsZero() || other.CountedAt.Before(f.CountedAt)) {
		f.CountedAt = other.CountedAt
	}
}

// Omission says which orders the sold units leave out. It is zero if there are none.
func (f Figures) Omission() texts.Text {
	if f.UnknownStatus == 0 {
		return texts.Text{}
	}

	return texts.Say("status.unknown_status", "n", f.UnknownStatus)
}

// Units is Offered + Added - Withdrawn = Sold + HeldByCancelled + HeldForWaiting + Left + Unexplained.
type Units struct { //nolint:recvcheck // templates call Total on values
	Offered         Count `json:"offered"`
	Added           Count `json:"added"`
	Withdrawn       Count `json:"withdrawn"`
	Sold            Count `json:"sold"`
	HeldByCancelled Count `json:"held_by_cancelled"`
	HeldForWaiting  Count `json:"held_for_waiting"`
	Left            Count `json:"left"`
	Unexplained     Count `json:"unexplained"`
	Paid            Count `json:"paid"` // of those sold
	Unpaid          Count `json:"unpaid"`
	// Withheld is the part of Withdrawn that is off sale because the shop lacks it, as when staff sold a unit. Pages and
	// reports show it as a line of its own.
	Withheld Count `json:"sold_without_order"`
	// PaidBeyondQuota is the part of Added that no operator has added: late payments took these units from the shop's other
	// stock. Only a sale report counts them, and shows them as a line of its own.
	PaidBeyondQuota Count `json:"paid_beyond_quota"`
	// Archived is the part of Unexplained that is held by orders which the shop has archived or deleted: their claims
	// prove them, but the order view lacks them. Only a sale report counts them, and shows them as a line of its own.
	Archived Count `json:"archived"`
}

// Total is the units that there were to sell. It includes the withheld ones, although Withdrawn has them too.
func (u Units) Total() Count { return Sum(u.forOrders(), u.Withheld) }

// forOrders is the units that orders could get.
func (u Units) forOrders() Count { return Sum(u.Offered, u.Added).Minus(u.Withdrawn) }

// Add adds other units to u, and works out the remainder.
func (u *Units) Add(other Units) {
	addEach(u.parts(), other.parts())
	u.Unexplained = u.forOrders().Minus(Sum(u.Sold, u.HeldByCancelled, u.HeldForWaiting, u.Left))
}

func (u *Units) parts() []*Count {
	return []*Count{&u.Offered, &u.Added, &u.Withdrawn, &u.Sold, &u.HeldByCancelled, &u.HeldForWaiting, &u.Left, &u.Paid, &u.Unpaid, &u.Withheld, &u.PaidBeyondQuota, &u.Archived}
}

// Buyers is Queued = Ordered + Cancelled + Refused + Released + Waiting + Unexplained. It counts reservations.
type Buyers struct {
	Queued      Count            `json:"queued"`
	Ordered     Count            `json:"ordered"`
	Cancelled   Count            `json:"cancelled"`
	Refused     Count            `json:"refused"`
	Released    Count            `json:"released"`
	Waiting     Count            `json:"waiting"`
	Unexplained Count            `json:"unexplained"`
	Archived    Count            `json:"archived"` // the part of Unexplained whose orders the shop has archived or deleted
	RefusedBy   map[string]Count `json:"refused_by_reason"`
	ReleasedBy  map[string]Count `json:"released_by_reason"`
	TurnedAway  Count            `json:"turned_away"` // requests that Redis refused, not those that a gateway answered itself; counted only on request
}

// Add adds other buyers to b, and works out how many were queued.
func (b *Buyers) Add(other Buyers) {
	addEach(b.parts(), other.parts())
	b.Queued = Sum(b.Ordered, b.Cancelled, b.Refused, b.Released, b.Waiting, b.Unexplained)
	b.RefusedBy = addReasons(b.RefusedBy, other.RefusedBy)
	b.ReleasedBy = addReasons(b.ReleasedBy, other.ReleasedBy)
}

func (b *Buyers) parts() []*Count {
	return []*Count{&b.Ordered, &b.Cancelled, &b.Refused, &b.Released, &b.Waiting, &b.Unexplained, &b.Archived, &b.TurnedAway}
}

func addEach(to, more []*Count) {
	for i, n := range to {
		*n = Sum(*n, *more[i])
	}
}

func addReasons(to, more map[string]Count) map[string]Count {
	if to == nil {
		to = map[string]Count{}
	}
	for reason, n := range more {
		to[reason] += n
	}
	return to
}

// causeMarkedRefusal is why the daemon releases a reservation that the shop has refused in Redis alone.
const causeMarkedRefusal = "release_pending"

// IsRefusal reports whether a release with this cause follows the shop's refusal, in PostgreSQL or in Redis alone.
// Its buyer counts as refused, not as released.
func IsRefusal(cause string) bool {
	return cause == worker.RecoveredRejected || cause == causeMarkedRefusal
}
