package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/reservation"
	"github.com/seckill/reconciler/transfer"
)

// driveSupplies carries out what it can of a version's supplies, and returns them as they
// are then. Past the retention no marker is left, so the pairs hold only their rows.
func (m *Manager) driveSupplies(ctx context.Context, v reservation.VersionID) (transfer.Books, error) {
	rows, err := m.Registry.Transfers(ctx, pgstore.TransferFilter{Selection: v.Selection(), Supplies: true})
	if err != nil || len(rows) == 0 {
		return transfer.Books{}, err
	}
	for drives := 0; ; drives++ {
		books, err := m.books(ctx, v)
		if errors.Is(err, errNotLive) {
			return transfer.Books{Version: transfer.Version{Key: v, Transfers: rows}}, nil
		}
		if err != nil || drives == maxDrives || !slices.ContainsFunc(books.Pairs(), unfinishedSupply) {
			return books, err
		}
		_, _ = m.transfers().Worker.Drive(ctx, transfer.FilterOf(v)) // what fails stays unfinished, which the callers report
	}
}

func unfinishedSupply(p transfer.Pair) bool { return p.Transfer.IsSupply() && p.Unfinished() }

// endSupplies finishes a version's open supplies. It cancels those that have moved nothing, and
// those whose bucket is lost. Any other that stays open makes the registry refuse the roll.
func (m *Manager) endSupplies(ctx context.Context, r Roll, v ending, actor string) error {
	books, err := m.driveSupplies(ctx, v.last.VersionID)
	if err != nil {
		return err
	}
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
		case bucket.State == "" || bucket.Initial == transfer.Missing:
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
	books, err := c.driveSupplies(ctx, v.last.VersionID)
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
