package sales

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/reservation"
	"github.com/seckill/reconciler/transfer"
)

// driveSupplies finishes what it can of a version's begun supplies, and returns the books as they
// are then. Past the retention no marker is left, so the pairs hold only their rows.
func (m *Manager) driveSupplies(ctx context.Context, r Roll, v reservation.VersionID) (transfer.Books, error) {
	rows, err := m.Registry.Transfers(ctx, pgstore.TransferFilter{Selection: v.Selection(), Supplies: true})
	if err != nil || len(rows) == 0 {
		return transfer.Books{}, err
	}
	guarded := m
	if r.Permit != nil {
		guarded = &Manager{Redis: m.Redis.Guarded(r.Permit), Registry: m.Registry.Guarded(r.Permit)}
	}
	worker := guarded.transfers().Worker
	worker.Only = supplyUnderWay
	for drives := 0; ; drives++ {
		books, err := m.books(ctx, v)
		if errors.Is(err, errNotLive) {
			return transfer.Books{Version: transfer.Version{Key: v, Transfers: rows}}, nil
		}
		if err != nil || drives == maxDrives || !slices.ContainsFunc(books.Pairs(), supplyUnderWay) {
			return books, err
		}
		if why := guarded.Registry.MayChange(ctx); why != nil {
			return books, refuseUnderWay(books, why)
		}
		_, _ = worker.Drive(ctx, transfer.FilterOf(v)) // what fails stays unfinished, which the callers report
	}
}

// supplyUnderWay reports whether p is an unfinished supply. A withdrawal that has moved nothing does not count.
func supplyUnderWay(p transfer.Pair) bool {
	unbegun := p.Transfer.State == transfer.Planned && transfer.Cancellable(p) == nil
	return p.Transfer.IsSupply() && p.Unfinished() && !unbegun
}

func isLost(bucket transfer.Reading) bool {
	return bucket.State == "" || bucket.Initial == transfer.Missing
}

// refuseUnderWay names a supply that the roll may not finish. One in a lost bucket has nothing to move.
func refuseUnderWay(books transfer.Books, why error) error {
	for _, p := range books.Pairs() {
		if supplyUnderWay(p) && !isLost(books.Buckets[p.Transfer.Scope().Bucket]) {
			return fmt.Errorf("%w (`reconciler transfer show %s`), and finishing it moves stock, so roll again in mode act: %w", pgstore.ErrSupplyOpen, p.Transfer.ID, why)
		}
	}
	return nil
}

// cancelSupplies cancels the open supplies that have moved nothing, and those whose bucket is
// lost. Any other that is open makes the registry refuse the roll.
func (m *Manager) cancelSupplies(ctx context.Context, r Roll, books transfer.Books, actor string) (err error) {
	for _, p := range books.Pairs() {
		t := p.Transfer
		bucket := books.Buckets[t.Scope().Bucket]
		switch {
		case !t.IsSupply() || !t.Open():
		case bucket.Err != nil || bucket.WrongData != "":
			return books.Check()
		case transfer.Cancellable(p) == nil:
			if err = m.Registry.CancelTransfer(ctx, t.ID, actor, "the version is rolled"); err == nil {
				r.notef("%s: the withdrawal of %d units had not begun and is cancelled: repeat it in version %d", t.Scope(), t.Amount, r.To)
			}
		case isLost(bucket):
			err = m.Registry.NoteTransfers(ctx, []transfer.Change{{ID: t.ID, From: t.State, To: transfer.Cancelled, Note: "its bucket is lost"}})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// proveSupplies makes sure that the numbers include every supply. With an adopter's stock table
// the new version gets what Redis has left, and a failover may have undone a supply there.
func (c closing) proveSupplies(ctx context.Context, v ending, present numbers) error {
	books, err := c.driveSupplies(ctx, c.roll, v.last.VersionID)
	if err != nil {
		return err
	}
	for _, p := range books.Pairs() {
		scope := p.Transfer.Scope()
		switch seen, there := present[scope]; {
		case !there || !p.Transfer.IsSupply():
		case p.InTransit() != 0:
			return fmt.Errorf("%w: %w", pgstore.ErrSupplyOpen, waitsFor(p))
		case books.Buckets[scope.Bucket].Initial != seen.initial:
			return fmt.Errorf("%w: the stock of %s has just changed", pgstore.ErrSupplyOpen, scope)
		}
	}
	return nil
}
