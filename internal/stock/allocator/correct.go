package allocator

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/rules/ledger"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/transfer"
	"github.com/seckill/reconciler/reconcile/stockcount"
	"github.com/seckill/reconciler/reservation"
)

// Plan is a change of Redis alone, with the reading that it rests on.
type Plan struct {
	ledger.Plan
	Version reservation.VersionID
	Seen    stockcount.Offer
	Opening bool // see [pgstore.StockCorrection]

	lowers bool // it was permitted to take out all that the shop lacks
}

// Refused reports whether an error of this package says that nothing was changed, for a reason that it names.
func Refused(err error) bool {
	return errors.Is(err, transfer.ErrSupplyRefused) || errors.Is(err, stockcount.ErrNoOffer)
}

// Plan counts a version, and plans to bring Redis in line with the shop as far as is permitted.
func (k *Keeper) Plan(ctx context.Context, v reservation.VersionID, may ledger.Permission) (Plan, error) {
	counter := k.Counter()
	counter.Authority = k.guard
	r, err := k.Read(ctx, counter, v, nil)
	if err == nil {
		err = r.Check()
	}
	if err == nil && may.Grant && !r.HasRow {
		err = stockcount.ErrNoRow
	}
	if err != nil {
		return Plan{}, err
	}
	p := Plan{Plan: r.Plan(k.resells(), may), Version: v, Seen: r.Offer, lowers: may.Lower}
	if len(r.Short) > 0 {
		p.Withheld = min(p.Withheld, 0)
		if p.WrittenOff > 0 && !may.Raise && !may.Grant {
			p.Followed = 0
			p.WrittenOff = 0
		}
	}
	return p, nil
}

// Rows returns the rows that a plan adds to the journal of stock adjustments. It changes nothing.
func (k *Keeper) Rows(ctx context.Context, p Plan, r transfer.SupplyRequest) ([]transfer.Transfer, error) {
	c, err := k.correction(ctx, p, r)
	return allRows(c), err
}

func allRows(c pgstore.StockCorrection) (rows []transfer.Transfer) {
	for _, version := range slices.Sorted(maps.Keys(c.Carried)) {
		rows = append(rows, c.Carried[version]...)
	}
	return append(rows, c.Rows...)
}

// correction divides a plan's units among the buckets.
func (k *Keeper) correction(ctx context.Context, p Plan, r transfer.SupplyRequest) (pgstore.StockCorrection, error) {
	c := pgstore.StockCorrection{SupplyRequest: r, Seen: p.Seen, Plan: p.Plan, Carried: map[int64][]transfer.Transfer{}, Opening: p.Opening}
	if !p.Moves() {
		return c, nil
	}
	books, err := k.Books(ctx, p.Version)
	coming := map[int64]int64{}
	for id, b := range p.Seen.Buckets {
		coming[id] = b.Coming
	}
	propose := func(kind transfer.SupplyKind, units int64) (rows []transfer.Transfer) {
		if r.Key, r.Units = p.Version, units; err == nil && units != 0 {
			rows, err = transfer.ProposeInRedis(books, r, kind, coming)
			books.Version.Transfers = append(books.Version.Transfers, rows...)
		}
		return rows
	}
	c.Rows = append(propose(transfer.Withheld, p.Withheld), propose(transfer.Followed, p.Followed)...)
	for _, m := range p.Carries {
		r.Reason = carryReason(m.Version)
		c.Carried[m.Version] = propose(transfer.Carried, m.Units)
	}
	for _, m := range p.Repayments {
		r.Reason = fmt.Sprintf("orders of version %d were paid after its roll", m.Version)
		c.Carried[m.Version] = append(c.Carried[m.Version], propose(transfer.Carried, -m.Units)...)
	}
	return c, err
}

// Correct records a plan, and moves the units that are available. Those that are not are taken as they come free.
// It returns the new rows. A plan that is out of date is [pgstore.ErrCorrectedMeanwhile].
//
// An operator who lets Redis follow the shop down also agrees to the units that the daemon has taken off sale before.
func (k *Keeper) Correct(ctx context.Context, p Plan, reason string) ([]transfer.Transfer, error) {
	rows, err := k.commit(ctx, p, reason)
	if p.lowers && (err == nil || len(rows) > 0) {
		err = errors.Join(err, k.postgres.ConfirmTakenUnits(ctx, p.Version))
	}

	return rows, err
}

func (k *Keeper) commit(ctx context.Context, p Plan, reason string) ([]transfer.Transfer, error) {
	if !p.Moves() && p.RepaidFromRow == 0 && p.Difference == p.Seen.Corrections.Difference {
		return nil, nil
	}
	r := transfer.SupplyRequest{Key: p.Version, Units: p.Units(), ID: transfer.NewID(), Actor: k.actor, Reason: reason}
	c, err := k.correction(ctx, p, r)
	if err == nil {
		err = k.postgres.CommitCorrection(ctx, c)
	}
	rows := allRows(c)
	if err != nil || len(rows) == 0 {
		return nil, err
	}
	if err := k.finish(ctx, p.Version); err != nil {
		return rows, fmt.Errorf("the change is booked, and the daemon finishes it: %w", err)
	}
	return rows, nil
}

// MostUnasked is the number of a bucket's transfers and stock adjustments from which the daemon takes no more units out by
// itself. The rest, up to [transfer.MostPerBucket], is left to operators and to putting withheld units back.
const MostUnasked = transfer.MostPerBucket * 4 / 5

// ErrNeedsOperator means that a bucket has reached [MostUnasked].
var ErrNeedsOperator = fmt.Errorf("%w: a bucket has %d transfers and stock adjustments, so further ones need an operator's approval", transfer.ErrSupplyRefused, MostUnasked)

// CorrectAutomatically is [Keeper.Correct] for a plan that no operator has approved.
func (k *Keeper) CorrectAutomatically(ctx context.Context, p Plan) error {
	reason := "the shop no longer counts these units as sold"
	switch {
	case p.WrittenOff < 0:
		reason = "the shop's total no longer has these units of cancelled orders"
	case p.WrittenOff > 0, p.Seen.Chain.Derived() && p.Units() >= 0:
		reason = "the shop's free stock has changed"
	case p.Seen.Chain.Derived(), p.Followed < 0:
		reason = "the shop has fewer units free than Redis offers"
	case p.Withheld <= 0:
		reason = "the shop's counter differs from its active orders"
	}
	if p.Units() < 0 {
		books, err := k.Books(ctx, p.Version)
		if err != nil {
			return err
		}
		rows := map[int64]int{}
		for _, t := range books.Version.Transfers {
			rows[t.Donor]++
			rows[t.Receiver]++
		}
		if slices.ContainsFunc(books.Version.Buckets, func(b reservation.Bucket) bool { return rows[b.ID] >= MostUnasked }) {
			return ErrNeedsOperator
		}
	}
	_, err := k.commit(ctx, p, reason)
	return err
}

// FollowDown is part of [reconcile.Follower]. It never adds a unit.
func (k *Keeper) FollowDown(ctx context.Context, v reservation.VersionID) (taken int64, _ error) {
	p, err := k.Plan(ctx, v, ledger.Permission{Lower: k.settings().Stock.Follow == config.FollowDown})
	if err != nil || p.Units() >= 0 {
		return 0, err
	}
	return -p.Units(), k.CorrectAutomatically(ctx, p)
}

// WriteOff makes sure that returning so many units of cancelled orders offers none that the shop lacks. It books a withdrawal,
// which takes them as they come free. If the total has fallen by 1 and 10 are returned, 9 go on sale. safe is false if
// the returns must wait, as they do if the total has fallen below the lowest that the caller has judged.
func (k *Keeper) WriteOff(ctx context.Context, v reservation.VersionID, returning, lowestTotal int64) (safe bool, _ error) {
	p, err := k.Plan(ctx, v, ledger.Permission{Returning: returning})
	if err != nil || p.Seen.WholeRow().Total < lowestTotal {
		return false, err
	}

	writesOffAll := -p.WrittenOff == returning
	if p.Seen.Difference() != p.Difference || (p.TooMany > 0 && !writesOffAll) {
		return false, nil
	}

	if err := k.CorrectAutomatically(ctx, p); err != nil {
		return false, err
	}

	books, err := k.Books(ctx, v)

	return err == nil && books.Check() == nil && !hasUnreachableWithdrawal(books), err
}

// Addable counts a version for an addition to the shop's own table. It returns nil unless the view shows a counter for it.
func (k *Keeper) Addable(ctx context.Context, books transfer.Books, requested int64) (*pgstore.AddableCount, error) {
	v := books.Version.Key

	counters, err := k.postgres.WatchedCounters(ctx, []reservation.VersionID{v})
	if counter, shown := counters[v]; !shown || counter.FreeOnly {
		return nil, err
	}

	offers, err := k.Counter().Offers(ctx, stockcount.OfferAsk{VersionID: v, Books: books})
	if err != nil || !offers[0].HasRow {
		return nil, err
	}

	// An incomplete count errs toward fewer units. If those are too few, the table is not to blame.
	o := offers[0]
	count := &pgstore.AddableCount{Units: o.Addable(k.resells(), requested), TakenOff: o.Corrections.Withheld + o.Corrections.Followed}
	if err := o.Check(); err != nil && count.Units < requested && o.Total-o.Units >= requested {
		return nil, fmt.Errorf("%w: %w", transfer.ErrSupplyRefused, err)
	}

	return count, nil
}

// PlanRepayment plans only the withdrawal of the units that rolled versions lack for their late payments. adding is
// stock that the version is about to get. That may also settle units that were repaid earlier. Without
// either, it does not read Redis.
func (k *Keeper) PlanRepayment(ctx context.Context, v reservation.VersionID, adding int64) (Plan, error) {
	chain, err := k.postgres.Chain(ctx, v)
	if err != nil || chain.Debt() == 0 && min(adding, chain.RepaidInRow()) == 0 {
		return Plan{}, err
	}

	reference, err := k.postgres.HasReferenceStock(ctx)
	if err != nil {
		return Plan{}, err
	}

	p, err := k.Plan(ctx, v, ledger.Permission{Adding: adding, RaisesTotal: reference})
	if chain.Debt() == 0 && Refused(err) { // the addition does not depend on the count
		return Plan{}, nil
	}
	p.Plan = p.OnlyRepayments()
	return p, err
}

func carryReason(from int64) string {
	return fmt.Sprintf("orders of version %d were cancelled after its roll", from)
}

// Carry moves the units that a rolled version has left to the version on sale, in shop.stock and in Redis.
func (k *Keeper) Carry(ctx context.Context, l pgstore.Leftover) error {
	books, err := k.Books(ctx, l.To)
	if err != nil {
		return err
	}
	r := transfer.SupplyRequest{
		Key: l.To, Units: l.Units, From: &l.From.Version, ID: transfer.NewID(), Actor: k.actor,
		Reason: carryReason(l.From.Version),
	}
	rows, err := k.Filler().Planner.ProposeSupply(ctx, books, r)
	if err == nil {
		err = k.postgres.BeginAutomaticCarry(ctx, r, rows)
	}
	if err != nil {
		return err
	}
	return k.finish(ctx, l.To)
}
