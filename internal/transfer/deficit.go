package transfer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/seckill/reconciler/reservation"
)

// Filler moves units to a bucket that has more orders than units.
type Filler struct {
	Planner *Planner
	Worker  *Worker
	Actor   string
}

// FinishTransfers drives the transfers of the scopes' versions. A withdrawal whose bucket is sold out gets units from
// the buckets that can still sell. With fill, it also helps a pair whose units are in both buckets while both are sold
// out. The spare unit is then in a third bucket, and is moved to the donor.
func (f *Filler) FinishTransfers(ctx context.Context, scopes []reservation.Scope, fill bool) error {
	var errs []error
	done := map[reservation.VersionID]bool{}
	for _, s := range scopes {
		if key := KeyOf(s); !done[key] {
			done[key] = true
			errs = append(errs, f.finish(ctx, key, fill))
		}
	}
	return errors.Join(errs...)
}

func (f *Filler) finish(ctx context.Context, key reservation.VersionID, fill bool) error {
	if _, err := f.Worker.Drive(ctx, FilterOf(key)); err != nil {
		return err
	}
	books, err := f.Planner.open(ctx, Request{Key: key})
	if err != nil {
		return err
	}
	for _, p := range books.Unequal() {
		if Next(p).Verb != Wait || p.Held || !fill && !p.Transfer.IsSupply() {
			continue
		}
		if _, err := f.fill(ctx, p.Transfer.DonorScope(), -p.InTransit(), !p.Transfer.IsSupply()); err != nil {
			return err
		}
	}
	return nil
}

// FillDeficit moves up to the given number of units to a bucket, from the fullest ones. It returns how many arrived.
func (f *Filler) FillDeficit(ctx context.Context, scope reservation.Scope, units int64) (int64, error) {
	return f.fill(ctx, scope, units, true)
}

func (f *Filler) fill(ctx context.Context, scope reservation.Scope, units int64, alsoClosed bool) (int64, error) {
	key := KeyOf(scope)
	probe := Request{Key: key, Receiver: scope.Bucket, Amount: units, Reason: ReasonDeficit, Actor: f.Actor}

	planned, _, planErr := f.Planner.drawOnDonors(ctx, probe, alsoClosed, f.Planner.plan)
	if len(planned) == 0 {
		return 0, planErr
	}

	_, driveErr := f.Worker.Drive(ctx, FilterOf(key))
	came, err := f.unitsReceived(ctx, probe, planned)

	return came, errors.Join(planErr, driveErr, err)
}

// ProposeFill returns the transfers that [Filler.FillDeficit] would make now, and why it would pass over other buckets
// that have units. It changes nothing.
func (p *Planner) ProposeFill(ctx context.Context, scope reservation.Scope, units int64) ([]Transfer, []*RefusedError, error) {
	return p.drawOnDonors(ctx, Request{Key: KeyOf(scope), Receiver: scope.Bucket, Amount: units, Reason: ReasonDeficit}, true, p.propose)
}

// drawOnDonors plans or proposes a transfer from one donor after the other, until they cover the wanted amount.
func (p *Planner) drawOnDonors(
	ctx context.Context, wanted Request, alsoClosed bool, draw func(context.Context, Request, bool) (Transfer, []string, error),
) (transfers []Transfer, refusals []*RefusedError, _ error) {
	books, err := p.open(ctx, wanted)
	if err != nil {
		return nil, nil, err
	}

	for _, donor := range donors(books, wanted.Receiver, alsoClosed) {
		if wanted.Amount <= 0 {
			break
		}

		stock := books.Buckets[donor]
		r := wanted
		r.Donor = donor
		r.Amount = min(wanted.Amount, stock.Available)

		if stock.State == reservation.ScopeClosed && stock.Initial != stock.Available+stock.Reserved { // see [Pair.Frozen]
			refusals = append(refusals, &RefusedError{r, "the source bucket is closed, and its counters do not add up"})
			continue
		}

		t, _, err := draw(ctx, r, true)
		if refusal, refused := errors.AsType[*RefusedError](err); refused {
			refusals = append(refusals, refusal)
			continue
		}
		if err != nil {
			return transfers, refusals, err
		}

		transfers = append(transfers, t)
		wanted.Amount -= t.Amount
	}

	return transfers, refusals, nil
}

// donors are the other buckets with units, the one with most first.
func donors(b Books, receiver int64, alsoClosed bool) []int64 {
	var ids []int64
	for id, r := range b.Buckets {
		if id != receiver && r.Err == nil && r.Available > 0 && takesPart(r.State, alsoClosed) {
			ids = append(ids, id)
		}
	}
	slices.SortFunc(ids, func(x, y int64) int {
		return cmp.Or(cmp.Compare(b.Buckets[y].Available, b.Buckets[x].Available), cmp.Compare(x, y))
	})
	return ids
}

func (f *Filler) unitsReceived(ctx context.Context, r Request, planned []Transfer) (int64, error) {
	books, err := f.Planner.open(ctx, r)
	if err != nil {
		return 0, fmt.Errorf("see what came in: %w", err)
	}
	var units int64
	for _, t := range planned {
		units += books.Buckets[r.Receiver].Markers[t.ID].Amount
	}
	return units, nil
}

// deficitByHand is put before the reason when an operator's transfer fills a deficit.
const deficitByHand = ReasonDeficit + ": "

// fillsDeficit reports whether the units are for orders that exist, and not for sale.
func (t Transfer) fillsDeficit() bool {
	return !t.IsSupply() && (t.Reason == ReasonDeficit || strings.HasPrefix(t.Reason, deficitByHand))
}

// receiverLacks reports whether the receiver's orders need all the units of a request,
// beyond those that it has.
func (p *Planner) receiverLacks(ctx context.Context, r Request, b Books) (bool, error) {
	receiver := b.Buckets[r.Receiver]
	if !takesPart(receiver.State, true) {
		return false, nil
	}
	d := p.Drift.Deviations(ctx, []reservation.Scope{r.Key.Scope(r.Receiver)})[0]
	if d.Err != nil {
		return false, fmt.Errorf("cannot tell whether the receiver's orders lack units: %w", d.Err)
	}
	return -d.Units-receiver.Available >= r.Amount, nil
}
