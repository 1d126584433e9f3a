package transfer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reservation"
)

// Shop stands for the shop's stock in PostgreSQL, in place of a bucket's number.
// A transfer from it adds stock to the version, and a transfer to it withdraws stock.
const Shop int64 = -1

// SupplyKind says why a stock adjustment was made. It is empty for stock that an operator adds or withdraws.
type SupplyKind string

// The kinds of stored stock adjustments that have kept Redis in line with the shop.
const (
	// Withheld is stored by releases before 0.13.0. Such units are off sale because the shop lacks them, and an addition has restored them.
	Withheld SupplyKind = "withheld"
	// Followed is stored by releases before 0.12.0. Such units count as withheld, or beyond those as added.
	Followed SupplyKind = "followed"
	// Carried is stored by those releases too. Such units have moved between the quotas of a rolled version and a later one.
	Carried SupplyKind = "carried"
)

// IsSupply reports whether one side of the transfer is the [Shop].
func (t Transfer) IsSupply() bool { return t.Donor == Shop || t.Receiver == Shop }

// Scope is a stock adjustment's bucket, or the donor of a transfer between buckets.
func (t Transfer) Scope() reservation.Scope {
	if t.Donor == Shop {
		return t.ReceiverScope()
	}
	return t.DonorScope()
}

// Units is Amount, but negative for a withdrawal.
func (t Transfer) Units() int64 {
	if t.Receiver == Shop {
		return -t.Amount
	}
	return t.Amount
}

// Supplied is by how much the rows have changed their version's total.
func Supplied(rows []Transfer) (units int64) {
	for _, t := range rows {
		switch Shop {
		case t.Donor:
			units += t.Booked
		case t.Receiver:
			units -= t.Booked
		}
	}
	return units
}

// Total is what was allocated, plus what was added, minus what was withdrawn.
func (v Version) Total() int64 { return v.Allocated + Supplied(v.Transfers) }

// side reads one side of a transfer. The shop's marker is the row itself. The shop has no
// available units, so a booking is never taken back.
func (b Books) side(t Transfer, bucket int64) Reading {
	if bucket != Shop {
		return b.Buckets[bucket]
	}
	return Reading{State: reservation.ScopeActive, Markers: map[string]Marker{t.ID: {Amount: t.Booked}}}
}

// Step is [Next], for stock adjustments too. They take the same steps, but their row changes its state
// only once. Otherwise a late leg could revive a cancelled withdrawal.
func (p Pair) Step() Step {
	s, t := Next(p), p.Transfer
	if !t.IsSupply() {
		return s
	}
	if !t.Open() || s.State == Out {
		s.State = t.State
	}
	if p.Donor.State != StateGivenUp && p.Receiver.State != StateGivenUp {
		s.Why = p.explainAdjustment(s)
	}
	return s
}

func (p Pair) explainAdjustment(s Step) string {
	switch {
	case s.Verb == Wait && p.Held:
		return "a person holds the bucket"
	case p.Transfer.Kind != "" && p.InTransit() < 0:
		return fmt.Sprintf("the shop lacks %d units of this bucket: the next ones that are free are taken out", -p.InTransit())
	case s.Verb == Wait:
		return fmt.Sprintf("a failover put %d withdrawn units back on sale, and the bucket is sold out: waits until units come free", -p.InTransit())
	case s.Verb == TopUp:
		return fmt.Sprintf("a failover put %d withdrawn units back on sale: they are taken out again", -p.InTransit())
	case s.Verb == Raise && p.Transfer.Donor == Shop:
		return fmt.Sprintf("%d added units are not in the bucket yet", p.InTransit())
	case s.Verb == Raise:
		return fmt.Sprintf("%d units have left the bucket and are not booked in PostgreSQL yet", p.InTransit())
	case s.Verb == Begin:
		return fmt.Sprintf("%d units leave the bucket, all or none, unless its own orders need them", s.Target)
	case s.Verb == Cancel:
		return "the bucket is " + p.Donor.State
	default:
		return s.Why
	}
}

// book runs the IN leg of the withdrawals whose units are out.
func (r *cycle) book(ctx context.Context) {
	for _, p := range r.unbooked {
		if err := r.worker.Journal.BookWithdrawal(ctx, p.Transfer, p.Out().Amount); err != nil {
			r.tally.Failed(fmt.Errorf("withdrawal %s: %w", p.Transfer.ID, err))
			continue
		}
		r.acted = true
		r.tally.Did(DoneBooked, 1)
	}
}

// SupplyRequest asks for stock to be added to a version, or withdrawn from it.
type SupplyRequest struct {
	Key    reservation.VersionID
	Units  int64  // below zero: withdraw
	Bucket *int64 // nil: all buckets that can take part
	ID     string // tells a repetition from a new request
	Actor  string
	Reason string

	// FromWithheld is the part of a withdrawal that lowers the version's level, and leaves its available units alone.
	FromWithheld int64
}

// ErrSupplyRefused means that a stock adjustment was not begun. The error around it says why.
var ErrSupplyRefused = errors.New("the stock was not changed")

// RefuseSupply returns an [ErrSupplyRefused] that says why.
func RefuseSupply(why texts.Text) error { return RefuseSupplyAs(ErrSupplyRefused, why) }

// RefuseSupplyAs is [RefuseSupply] for a kind of error that wraps [ErrSupplyRefused].
func RefuseSupplyAs(kind error, why texts.Text) error {
	return texts.Refuse(kind, texts.Say("supply.refused", "why", why))
}

// flags select the request's version or bucket in a command.
func (r SupplyRequest) flags() string {
	if r.Bucket != nil {
		return texts.BucketFlags(r.Key.Scope(*r.Bucket))
	}

	return texts.VersionFlags(r.Key)
}

// ProposeSupply returns the journal rows of a stock adjustment, for each bucket that takes part.
// Added units are divided evenly. Withdrawn ones are withheld units first, and then come from the fullest buckets.
func (p *Planner) ProposeSupply(ctx context.Context, b Books, r SupplyRequest) ([]Transfer, error) {
	scopes, err := r.check(b)
	if err != nil {
		return nil, err
	}
	if r.Units > 0 {
		return r.rows(scopes, reservation.Allocation(r.Units, int64(len(scopes)))), p.refuseAfterEnd(ctx, b, scopes)
	}

	shares, err := p.withdrawable(ctx, b, scopes, r)
	if err != nil {
		return nil, err
	}

	return append(r.rowsOfWithheld(b, scopes), r.rows(scopes, shares)...), nil
}

// ProposeDelivery returns the rows that add goods which the shop's table has already. Unlike an operator's addition, it asks
// nothing about the sale's end.
func ProposeDelivery(b Books, r SupplyRequest) ([]Transfer, error) {
	scopes, err := r.check(b)
	if err != nil {
		return nil, err
	}
	return r.rows(scopes, reservation.Allocation(r.Units, int64(len(scopes)))), nil
}

// rowsOfWithheld are booked from the start, since no buyer can be faster. Each takes the units that its bucket gives back.
func (r SupplyRequest) rowsOfWithheld(b Books, scopes []reservation.Scope) []Transfer {
	scopes = slices.SortedFunc(slices.Values(scopes), func(x, y reservation.Scope) int { return cmp.Compare(x.Bucket, y.Bucket) })
	buckets := make([]int64, len(scopes))
	for i, s := range scopes {
		buckets[i] = s.Bucket
	}

	rows := r.rows(scopes, b.withheldShares(buckets, r.FromWithheld))
	for i := range rows {
		rows[i].Booked = rows[i].Amount
		rows[i].State = Out
	}
	return rows
}

// rows returns one for each scope that has a share, by bucket.
func (r SupplyRequest) rows(scopes []reservation.Scope, shares []int64) (rows []Transfer) {
	for i, units := range shares {
		if units > 0 {
			rows = append(rows, r.row(scopes[i].Bucket, units))
		}
	}

	slices.SortFunc(rows, func(x, y Transfer) int { return cmp.Compare(x.Scope().Bucket, y.Scope().Bucket) })
	return rows
}

func (b Books) checkSum() error {
	if err := b.Check(); err != nil || b.Difference() == 0 {
		return err
	}
	return RefuseSupply(texts.Say("supply.wrong_sum", "units", b.Initial(), "expected", b.Initial()-b.Difference(), "advice", texts.Say("supply.mend_the_sum")))
}

// check returns the buckets that take part, unless the books forbid the request.
func (r SupplyRequest) check(b Books) ([]reservation.Scope, error) {
	if err := b.checkSum(); err != nil {
		return nil, err
	}
	if r.Units == 0 || r.Units <= -reservation.MaxNumber || r.Units >= reservation.MaxNumber-b.Version.Total() {
		return nil, RefuseSupply(texts.Say("supply.units"))
	}
	return r.scopes(b)
}

// scopes returns the buckets that take part, the emptiest first.
func (r SupplyRequest) scopes(b Books) ([]reservation.Scope, error) {
	var scopes []reservation.Scope
	obstacle := texts.Say("supply.no_bucket", "last", b.Version.Count-1)
	for _, bucket := range b.Version.Buckets {
		_, rows := b.bucket(bucket.ID)
		switch state := b.Buckets[bucket.ID].State; {
		case r.Bucket != nil && *r.Bucket != bucket.ID:
		case bucket.Held:
			obstacle = texts.Say("supply.held", "bucket", bucket.ID, "flags", r.flags())
		case !takesPart(bucket.State, false):
			obstacle = texts.Say("supply.not_open", "bucket", bucket.ID, "state", bucket.State)
		case !takesPart(state, false):
			obstacle = texts.Say("supply.not_open_in_redis", "bucket", bucket.ID, "state", state)
		case rows >= MostPerBucket:
			obstacle = texts.Say("supply.too_many", "bucket", bucket.ID, "max", MostPerBucket, "activity", r.Key.ActivityID)
		default:
			scopes = append(scopes, r.Key.Scope(bucket.ID))
		}
	}
	if len(scopes) == 0 {
		return nil, RefuseSupply(obstacle)
	}
	slices.SortStableFunc(scopes, func(x, y reservation.Scope) int {
		return cmp.Compare(b.Buckets[x.Bucket].Available, b.Buckets[y.Bucket].Available)
	})
	return scopes, nil
}

// refuseAfterEnd lets units be added to a sale that has ended only if orders lack them.
func (p *Planner) refuseAfterEnd(ctx context.Context, b Books, scopes []reservation.Scope) error {
	if b.Buckets[scopes[0].Bucket].TimeMS < b.Version.EndsAt.UnixMilli() {
		return nil
	}
	for _, d := range p.Drift.Deviations(ctx, scopes) {
		if d.Err != nil || d.Units < 0 {
			return d.Err
		}
	}
	return RefuseSupply(texts.Say("supply.ended", "flags", texts.VersionFlags(scopes[0].VersionID())))
}

// refuseWithdrawal offers to withdraw the units that are possible, if there are any.
func (r SupplyRequest) refuseWithdrawal(why texts.Text, spare int64) error {
	if possible := spare + r.FromWithheld; possible > 0 {
		why = texts.Sentences(why, texts.Say("supply.way_withdraw", "flags", r.flags(), "units", possible))
	}

	return RefuseSupply(why)
}

// withdrawable divides a withdrawal's available units among the scopes, sparing those that their orders may need.
func (p *Planner) withdrawable(ctx context.Context, b Books, scopes []reservation.Scope, r SupplyRequest) ([]int64, error) {
	units := -r.Units - r.FromWithheld
	spare := make([]int64, len(scopes))
	var allAvailable, allSpare int64
	for i, d := range p.Drift.Deviations(ctx, scopes) {
		if d.Err != nil {
			return nil, fmt.Errorf("%w: cannot tell whether the orders of %s need its units: %w", ErrUnreadable, scopes[i], d.Err)
		}
		available := b.Buckets[scopes[i].Bucket].Available
		if d.Units >= 0 {
			spare[i] = d.spare(available, available)
		}
		allAvailable, allSpare = allAvailable+available, allSpare+spare[i]
	}
	switch {
	case units > allAvailable && r.FromWithheld > 0:
		return nil, r.refuseWithdrawal(texts.Say("supply.few_with_withheld", "available", allAvailable, "withheld", r.FromWithheld, "units", -r.Units), allSpare)
	case units > allAvailable:
		return nil, r.refuseWithdrawal(texts.Say("supply.few_available", "available", allAvailable, "units", units), allSpare)
	case units > allSpare:
		return nil, r.refuseWithdrawal(texts.Say("supply.few_spare", "spare", allSpare), allSpare)
	}
	return takeFromFullest(spare, allSpare-units), nil
}

// takeFromFullest returns what to take from each stock, so that keep units remain and are
// spread as evenly as possible.
func takeFromFullest(stocks []int64, keep int64) []int64 {
	order := make([]int, len(stocks))
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(x, y int) int { return cmp.Compare(stocks[x], stocks[y]) })
	taken := make([]int64, len(stocks))
	for done, i := range order {
		kept := min(stocks[i], keep/int64(len(order)-done))
		taken[i], keep = stocks[i]-kept, keep-kept
	}
	return taken
}

// row is the request's row for one bucket. An addition is booked from the start.
func (r SupplyRequest) row(bucket, units int64) Transfer {
	t := Request{Key: r.Key, Donor: bucket, Receiver: Shop, Amount: units, Reason: r.Reason, Actor: r.Actor}.transfer()
	t.RequestID = r.ID
	if r.Units > 0 {
		t.Donor, t.Receiver, t.Booked, t.State = Shop, bucket, units, Out
	}
	return t
}
