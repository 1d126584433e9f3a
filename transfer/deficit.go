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
	done := map[Key]bool{}
	for _, s := range scopes {
		if key := KeyOf(s); !done[key] {
			done[key] = true
			errs = append(errs, f.finish(ctx, key, fill))
		}
	}
	return errors.Join(errs...)
}

func (f *Filler) finish(ctx context.Context, key Key, fill bool) error {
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
	probe := Request{Key: key, Receiver: scope.Bucket, Reason: ReasonDeficit, Actor: f.Actor}
	books, err := f.Planner.open(ctx, probe)
	if err != nil {
		return 0, err
	}
	var planned []string
	var errs []error
	for _, donor := range donors(books, scope.Bucket, alsoClosed) {
		if units <= 0 {
			break
		}
		r := probe
		r.Donor, r.Amount = donor, min(units, books.Buckets[donor].Available)
		t, _, err := f.Planner.plan(ctx, r, true)
		if _, refused := errors.AsType[*RefusedError](err); refused {
			continue
		}
		if err != nil {
			errs = append(errs, err)
			break
		}
		planned, units = append(planned, t.ID), units-t.Amount
	}
	if len(planned) == 0 {
		return 0, errors.Join(errs...)
	}
	if _, err := f.Worker.Drive(ctx, FilterOf(key)); err != nil {
		errs = append(errs, err)
	}
	came, err := f.unitsReceived(ctx, probe, planned)
	return came, errors.Join(append(errs, err)...)
}

// donors are the other buckets with units, the one with most first.
func donors(b Books, receiver int64, alsoClosed bool) []int64 {
	var ids []int64
	for id, r := range b.Buckets {
		frozen := r.State == reservation.ScopeClosed && r.Initial != r.Available+r.Reserved // see [Pair.Frozen]
		if id != receiver && r.Err == nil && r.Available > 0 && takesPart(r.State, alsoClosed) && !frozen {
			ids = append(ids, id)
		}
	}
	slices.SortFunc(ids, func(x, y int64) int {
		return cmp.Or(cmp.Compare(b.Buckets[y].Available, b.Buckets[x].Available), cmp.Compare(x, y))
	})
	return ids
}

func (f *Filler) unitsReceived(ctx context.Context, r Request, planned []string) (int64, error) {
	books, err := f.Planner.open(ctx, r)
	if err != nil {
		return 0, fmt.Errorf("see what came in: %w", err)
	}
	var units int64
	for _, id := range planned {
		units += books.Buckets[r.Receiver].Markers[id].Amount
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
