package rebuild

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/seckill/reconciler/reservation"
	"github.com/seckill/reconciler/transfer"
)

// readBooks reads the journal and the markers of the planned versions. One whose retention is ending is left out.
func (b *Rebuilder) readBooks(ctx context.Context, p *Plan) (map[reservation.VersionID]transfer.Books, error) {
	versions, err := b.postgres.Versions(ctx, transfer.Filter{ActivityID: p.ActivityID})
	if err != nil {
		return nil, err
	}
	planned := idsOf(p.with(Planned))
	versions = slices.DeleteFunc(versions, func(v transfer.Version) bool { return !planned[v.Key] })
	all := map[reservation.VersionID]transfer.Books{}
	for _, books := range (transfer.Reader{Journal: b.postgres, Stocks: b.redis}).Books(ctx, versions) {
		all[books.Version.Key] = books
	}
	return all, nil
}

func idsOf(versions []*Version) map[reservation.VersionID]bool {
	ids := map[reservation.VersionID]bool{}
	for _, v := range versions {
		ids[v.VersionID] = true
	}
	return ids
}

func unread(books transfer.Books) error {
	for _, reading := range books.Buckets {
		if reading.WrongData != "" {
			return errors.New(reading.WrongData)
		}
		if reading.Err != nil {
			return reading.Err
		}
	}
	return nil
}

// legs returns the transfer legs of one direction that the rebuilt buckets have run. The amount is that of the other
// side's marker, or the journal's if both sides were lost. moved adds transfers that the journal no longer shows as run.
func (v *Version) legs(books transfer.Books, leg transfer.Leg, moved map[string]bool) (moves []transfer.Move) {
	rebuilt := setOf(v.Scopes)
	for _, pair := range books.Pairs() {
		t := pair.Transfer
		own, other, amount := t.ReceiverScope(), t.DonorScope(), pair.Out().Amount
		if leg == transfer.LegOut {
			own, other, amount = other, own, pair.In().Amount
		}
		if rebuilt[other] && (t.State == transfer.Done || t.State == transfer.Out || moved[t.ID]) {
			amount = t.Amount
		}
		if rebuilt[own] && amount > 0 {
			moves = append(moves, transfer.Move{Scope: own, TransferID: t.ID, Leg: leg, Target: amount, Second: leg == transfer.LegOut})
		}
	}
	return moves
}

// replayTransfers runs all incoming legs first, because a bucket may have passed on units that it had received.
func (r *run) replayTransfers(ctx context.Context) error {
	all, err := r.readBooks(ctx, r.plan)
	if err != nil {
		return err
	}
	moved := setOf(r.moved)
	var in, out []transfer.Move
	for _, v := range r.plan.with(Planned) {
		books := all[v.VersionID]
		if err := unread(books); err != nil {
			return err
		}
		in = append(in, v.legs(books, transfer.LegIn, moved)...)
		out = append(out, v.legs(books, transfer.LegOut, moved)...)
	}
	if err := r.move(ctx, in); err != nil {
		return err
	}
	return r.move(ctx, out)
}

// move leaves a leg that its script refuses to the verification.
func (r *run) move(ctx context.Context, moves []transfer.Move) error {
	for page := range slices.Chunk(moves, pageSize) {
		for i, outcome := range r.redis.MoveUnits(ctx, page) {
			if outcome.Err != nil {
				return fmt.Errorf("replay transfer %s: %w", page[i].TransferID, outcome.Err)
			}
		}
	}
	return nil
}

// finishTransfers completes the transfers and stock adjustments that the loss has interrupted. It also corrects the
// journal where the worker has cancelled a transfer before its replay.
func (r *run) finishTransfers(ctx context.Context) error {
	all, err := r.readBooks(ctx, r.plan)
	var unfinished []reservation.Scope
	for id, books := range all {
		if slices.ContainsFunc(books.Pairs(), func(p transfer.Pair) bool { return p.Unfinished() || p.Step().State != p.Transfer.State }) {
			unfinished = append(unfinished, id.Scope(0))
		}
	}
	// A conflict in one version must not stop the others. The verification reports it.
	_ = r.keeper.Filler().FinishTransfers(ctx, unfinished, r.repairOptions().FillDeficit)
	return err
}
