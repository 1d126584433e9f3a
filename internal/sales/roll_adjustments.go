package sales

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/internal/transfer"
	"github.com/seckill/reconciler/reservation"
)

// readBooks reads the books of the versions. Past the retention no marker is left, so those have only the rows of their
// stock adjustments.
func (m *Manager) readBooks(ctx context.Context, versions ...reservation.VersionID) (map[reservation.VersionID]transfer.Books, error) {
	all, err := m.allocator.LiveBooks(ctx, versions)
	if err != nil {
		return nil, err
	}
	for _, v := range versions {
		if _, live := all[v]; live {
			continue
		}
		rows, err := m.postgres.Transfers(ctx, pgstore.TransferFilter{Selection: v.Selection(), Adjustments: true})
		if err != nil {
			return nil, err
		}
		all[v] = transfer.Books{Version: transfer.Version{Key: v, Transfers: rows}}
	}
	return all, nil
}

// driveAdjustments finishes what it can of a version's begun stock adjustments, and returns the books as they
// are then. It makes no round trip unless one is under way.
func (m *Manager) driveAdjustments(ctx context.Context, r Roll, books transfer.Books) (transfer.Books, error) {
	v, guarded := books.Version.Key, cmp.Or(r.Guarded, m)
	for range maxDrives {
		if live := len(books.Buckets) > 0; !live || !slices.ContainsFunc(books.Pairs(), adjustmentUnderWay) {
			break
		}
		if why := guarded.postgres.MayChange(ctx); why != nil {
			return books, refuseUnderWay(books, why)
		}
		worker := guarded.allocator.As(r.actor).Filler().Worker
		worker.Only = adjustmentUnderWay
		_, _ = worker.Drive(ctx, transfer.FilterOf(v)) // what fails stays unfinished, which the callers report
		now, err := m.readBooks(ctx, v)
		if err != nil {
			return books, err
		}
		books = now[v]
	}
	return books, nil
}

// adjustmentUnderWay reports whether p is an unfinished stock adjustment. A withdrawal that has moved nothing does not count,
// nor one that finds nothing to take.
func adjustmentUnderWay(p transfer.Pair) bool {
	unbegun := p.Transfer.State == transfer.Planned && transfer.Cancellable(p) == nil
	return p.Transfer.IsSupply() && p.Unfinished() && !unbegun && !p.Starved()
}

func isLost(bucket transfer.Reading) bool {
	return bucket.State == "" || bucket.Initial == transfer.Missing
}

// refuseUnderWay names a stock adjustment that the roll may not finish. One in a lost bucket has nothing to move.
func refuseUnderWay(books transfer.Books, why error) error {
	for _, p := range books.Pairs() {
		if adjustmentUnderWay(p) && !isLost(books.Buckets[p.Transfer.Scope().Bucket]) {
			return fmt.Errorf("%w (`reconciler transfer show %s`), and finishing it moves stock, so roll again in mode act: %w", pgstore.ErrAdjustmentOpen, p.Transfer.ID, why)
		}
	}
	return nil
}

// cancelAdjustments cancels the open stock adjustments that have moved nothing, and those whose bucket is
// lost. Any other that is open makes the registry refuse the roll.
func (m *Manager) cancelAdjustments(ctx context.Context, r Roll, books transfer.Books, actor string) (err error) {
	for _, p := range books.Pairs() {
		t := p.Transfer
		bucket := books.Buckets[t.Scope().Bucket]
		switch {
		case !t.IsSupply() || !t.Open():
		case bucket.Err != nil || bucket.WrongData != "":
			return books.Check()
		case transfer.Cancellable(p) == nil:
			if err = m.postgres.CancelTransfer(ctx, t.ID, actor, "the version is rolled"); err == nil {
				r.notef("%s: the withdrawal of %d units had not begun and is cancelled: repeat it in version %d", t.Scope(), t.Amount, r.To)
			}
		case isLost(bucket):
			err = m.postgres.NoteTransfers(ctx, []transfer.Change{{ID: t.ID, From: t.State, To: transfer.Cancelled, Note: "its bucket is lost"}})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// proveMoves makes sure that the numbers include every stock adjustment and transfer. The new
// version gets what Redis has left, and a failover may have undone a stock adjustment there. It returns the units that
// withdrawals and transfers still wait for in sold-out buckets: a stopped version may never free them.
func (c closing) proveMoves(ctx context.Context, books transfer.Books, present numbers) (owed int64, _ error) {
	books, err := c.driveAdjustments(ctx, c.roll, books)
	if err != nil {
		return 0, err
	}
	for _, p := range books.Pairs() {
		scopes := []reservation.Scope{p.Transfer.Scope()}
		if !p.Transfer.IsSupply() {
			scopes = append(scopes, p.Transfer.ReceiverScope())
		}
		switch {
		case slices.ContainsFunc(scopes, present.lacks):
		case slices.ContainsFunc(scopes, func(s reservation.Scope) bool { return books.Buckets[s.Bucket].Initial != present[s].initial }):
			return 0, fmt.Errorf("%w: the stock of %s has just changed", pgstore.ErrAdjustmentOpen, scopes[0])
		case p.Starved():
			owed -= p.InTransit()
		case p.InTransit() != 0:
			return 0, stillMoving(p)
		}
	}
	return owed, nil
}

func stillMoving(p transfer.Pair) error {
	v := p.Transfer.Key
	remedy := fmt.Sprintf("`reconciler reconcile --repair %s` finishes it", texts.VersionFlags(v))
	if p.Held {
		remedy = fmt.Sprintf("after `reconciler sale unhold %s`, %s", texts.VersionFlags(v), remedy)
	}
	if !p.Transfer.IsSupply() {
		return fmt.Errorf("a transfer is not finished: %w; %s", waitsFor(p), remedy)
	}
	return fmt.Errorf("%w: %w; %s", pgstore.ErrAdjustmentOpen, waitsFor(p), remedy)
}
