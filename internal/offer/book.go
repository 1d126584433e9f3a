package offer

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/seckill/reconciler/internal/counting"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/reservation"
	"github.com/seckill/reconciler/transfer"
)

// Reading is a version's offer, with what keeps more units from going on sale.
type Reading struct {
	counting.Offer
	// Short are the buckets that lack more units than orders are noted as waiting for one, or have more than the journal
	// gives them. Somebody else may have given units back there, and they must not be added a second time.
	Short []int64
	// Unreachable means that a withdrawal waits in a bucket to which no unit can be moved.
	Unreachable bool
}

// Read counts a version with the given counter. records are those of [counting.Counter.Offer].
func (k *Keeper) Read(ctx context.Context, counter *counting.Counter, v reservation.VersionID, records []string) (r Reading, _ error) {
	books, err := k.Books(ctx, v)
	if err != nil {
		return r, err
	}
	if r.Offer, err = counter.Offer(ctx, v, books, records); err != nil {
		return r, err
	}
	r.Unreachable = books.Check() == nil && books.Version.Count > 1 && slices.ContainsFunc(books.Pairs(), func(p transfer.Pair) bool {
		return owes(p) && (p.Held || !books.Version.MayTransfer(p.Transfer.Donor, p.Transfer.Donor))
	})
	r.Short, err = k.shortBuckets(ctx, v, r.Offer)
	r.Short = append(r.Short, withSurplus(books)...)
	return r, err
}

// withSurplus returns the buckets whose initial stock somebody has raised. The count does not see that.
func withSurplus(books transfer.Books) (buckets []int64) {
	if books.Check() != nil || books.Difference() <= 0 {
		return nil
	}
	for id, b := range books.Buckets {
		if b.Initial > books.Expected(id) && b.Initial == b.Available+b.Reserved { // otherwise Redis refuses by itself
			buckets = append(buckets, id)
		}
	}
	return buckets
}

func (k *Keeper) shortBuckets(ctx context.Context, v reservation.VersionID, o counting.Offer) (short []int64, _ error) {
	unexplained := map[int64]int64{}
	for id, b := range o.Buckets {
		if b.Lacking > 0 {
			unexplained[id] = b.Lacking
		}
	}
	if len(unexplained) == 0 {
		return nil, nil
	}
	owed, err := k.Postgres.Owed(ctx, []reservation.VersionID{v})
	if err != nil || len(owed[v].Orders) == pgstore.OwedAtOnce { // more wait than are listed, and only freed units can serve them
		return nil, err
	}
	waiting, _, _, err := k.readOrders(ctx, owed[v].Orders, restorable)
	if err != nil {
		return nil, err
	}
	for _, order := range waiting {
		unexplained[order.Scope.Bucket]--
	}
	// The orders of these tasks wait for a unit too, which a person must give them.
	tasks, err := k.Postgres.Tasks.List(ctx, pgstore.TaskFilter{
		States: pgstore.Unresolved, Kinds: []string{reservation.TaskOrderAfterRelease, reservation.TaskRestoreImpossible},
	})
	for _, t := range tasks {
		if scope, err := reservation.ParseTag(t.Scope); err == nil && scope.VersionID() == v {
			unexplained[scope.Bucket] -= t.Count
		}
	}
	for id, units := range unexplained {
		if units > 0 {
			short = append(short, id)
		}
	}
	return short, err
}

// Plan is a change of Redis alone, with the reading that it rests on.
type Plan struct {
	counting.Change
	Version reservation.VersionID
	Seen    counting.Offer
}

// Refused reports whether an error of this package says that nothing was changed, for a reason that it names.
func Refused(err error) bool {
	return errors.Is(err, transfer.ErrSupplyRefused) || errors.Is(err, counting.ErrNoOffer)
}

// Plan counts a version, and plans to bring Redis in line with the shop as far as is permitted.
func (k *Keeper) Plan(ctx context.Context, v reservation.VersionID, may counting.Permission) (Plan, error) {
	counter := k.Counter()
	counter.Authority = k.guard()
	r, err := k.Read(ctx, counter, v, nil)
	if err == nil {
		err = r.Check()
	}
	if err != nil {
		return Plan{}, err
	}
	p := Plan{r.Change(k.Returns, may), v, r.Offer}
	if len(r.Short) > 0 {
		p.Withheld = min(p.Withheld, 0)
	}
	return p, nil
}

// Rows returns the rows that a plan adds to the journal of supplies. It changes nothing.
func (k *Keeper) Rows(ctx context.Context, p Plan, r transfer.SupplyRequest) (rows []transfer.Transfer, _ error) {
	if p.Units() == 0 {
		return nil, nil
	}
	books, err := k.Books(ctx, p.Version)
	if err != nil {
		return nil, err
	}
	coming := map[int64]int64{}
	for id, b := range p.Seen.Buckets {
		coming[id] = b.Coming
	}
	for _, part := range []struct {
		kind  transfer.SupplyKind
		units int64
	}{{transfer.Withheld, p.Withheld}, {transfer.Followed, p.Followed}} {
		if r.Key, r.Units = p.Version, part.units; r.Units == 0 {
			continue
		}
		more, err := transfer.ProposeInRedis(books, r, part.kind, coming)
		if err != nil {
			return nil, err
		}
		rows, books.Version.Transfers = append(rows, more...), append(books.Version.Transfers, more...)
	}
	return rows, nil
}

// ErrNotLive means that a version has no books.
var ErrNotLive = errors.New("is not registered, or its retention is over: see `reconciler scope list`")

// Books reads a version's journal, stocks and markers. Without the version, it refuses with [ErrNotLive].
func (k *Keeper) Books(ctx context.Context, v reservation.VersionID) (transfer.Books, error) {
	live, err := k.Postgres.Versions(ctx, transfer.FilterOf(v))
	if err != nil {
		return transfer.Books{}, err
	}
	if len(live) == 0 {
		return transfer.Books{}, fmt.Errorf("%w: version %s %w", transfer.ErrSupplyRefused, v, ErrNotLive)
	}
	return transfer.Reader{Journal: k.Postgres, Stocks: k}.Books(ctx, live)[0], nil
}

// Book records a plan, and moves the units that are available. Those that are not are taken as they come free.
// It returns the new rows. A plan that is out of date is [pgstore.ErrBookedMeanwhile].
func (k *Keeper) Book(ctx context.Context, p Plan, reason string) ([]transfer.Transfer, error) {
	if p.Units() == 0 && p.Difference == p.Seen.Booked.Difference {
		return nil, nil
	}
	r := transfer.SupplyRequest{Key: p.Version, Units: p.Units(), ID: transfer.NewID(), Actor: k.Actor, Reason: reason}
	rows, err := k.Rows(ctx, p, r)
	if err == nil {
		err = k.Postgres.Book(ctx, pgstore.Booking{SupplyRequest: r, Seen: p.Seen, Change: p.Change, Rows: rows})
	}
	if err != nil || len(rows) == 0 {
		return nil, err
	}
	if err := k.finish(ctx, p.Version); err != nil {
		return rows, fmt.Errorf("the change is booked, and the daemon finishes it: %w", err)
	}
	return rows, nil
}

// MostUnasked is the number of a bucket's transfers and supplies from which the daemon takes no more units out by
// itself. The rest, up to [transfer.MostPerBucket], is left to people and to putting withheld units back.
const MostUnasked = transfer.MostPerBucket * 4 / 5

// ErrNeedsPerson means that a bucket has reached [MostUnasked].
var ErrNeedsPerson = fmt.Errorf("%w: a bucket has %d transfers and supplies, so a person must approve more", transfer.ErrSupplyRefused, MostUnasked)

// BookUnasked is [Keeper.Book] for a plan that no person has approved.
func (k *Keeper) BookUnasked(ctx context.Context, p Plan) error {
	reason := "the shop no longer counts these units as sold"
	switch {
	case p.Followed < 0:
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
		if slices.ContainsFunc(books.Version.Buckets, func(b transfer.Bucket) bool { return rows[b.ID] >= MostUnasked }) {
			return ErrNeedsPerson
		}
	}
	_, err := k.Book(ctx, p, reason)
	return err
}

// FollowDown is part of [reconcile.Follower]. It never adds a unit.
func (k *Keeper) FollowDown(ctx context.Context, v reservation.VersionID) (taken int64, _ error) {
	p, err := k.Plan(ctx, v, counting.Permission{Lower: k.FollowsDown})
	if err != nil || p.Units() >= 0 {
		return 0, err
	}
	return -p.Units(), k.BookUnasked(ctx, p)
}

// Carry moves the units that a rolled version has left to the version on sale, in shop.stock and in Redis.
func (k *Keeper) Carry(ctx context.Context, l pgstore.Leftover) error {
	books, err := k.Books(ctx, l.To)
	if err != nil {
		return err
	}
	r := transfer.SupplyRequest{
		Key: l.To, Units: l.Units, From: &l.From.Version, ID: transfer.NewID(), Actor: k.Actor,
		Reason: fmt.Sprintf("orders of version %d were cancelled after its roll", l.From.Version),
	}
	rows, err := k.Filler().Planner.ProposeSupply(ctx, books, r)
	if err == nil {
		err = k.Postgres.BeginSupply(ctx, r, rows, false)
	}
	if err != nil {
		return err
	}
	return k.finish(ctx, l.To)
}
