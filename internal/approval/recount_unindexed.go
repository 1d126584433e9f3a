package approval

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/seckill/reconciler/internal/stores/redisstore"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

// unindexed are the reservations that hold a unit, but have neither an order nor a member in reservation_expiry. If the
// request result is lost too, no reconciliation finds them, and a recount would put their units on sale.
type unindexed struct {
	undecided map[string]bool
	hashes    map[string]bool // all that the search has met
	refusal   texts.Text      // why no recount may run until an operator has acted
}

// findUnindexed lists the scope's hashes. That walks all keys of its node, so it is done for an approval and not for
// each proposal.
func (a *Approver) findUnindexed(ctx context.Context, p Proposal) (unindexed, error) {
	found := unindexed{undecided: map[string]bool{}, hashes: map[string]bool{}}
	err := a.redis.EachHash(ctx, p.Scope, func(ids []string) error { return a.noteUnindexed(ctx, p.Scope, ids, &found) })
	switch {
	case errors.Is(err, redisstore.ErrNoScan):
		if p.Expected.Recount.freesUnits() {
			found.refusal = texts.Say("recount.no_scan")
		}
	case err != nil:
		return found, fmt.Errorf("nothing was changed, approve again: %w", err)
	case found.refusal.IsZero() && p.Expected.Recount.freesUnits():
		found.refusal, err = a.uncountedHiddenOrder(ctx, p.Scope, found.hashes)
		return found, err
	}
	return found, nil
}

// uncountedHiddenOrder refuses the recount for an order that the view hides and whose hash is lost. Nothing counts its
// unit, even if an operator has accepted the loss.
func (a *Approver) uncountedHiddenOrder(ctx context.Context, scope reservation.Scope, hashes map[string]bool) (texts.Text, error) {
	registered, err := a.postgres.Registry.Scope(ctx, scope)
	if err != nil {
		return texts.Text{}, err
	}
	ids, err := a.postgres.ClaimsOutsideView(ctx, scope.Selection(), registered.ClaimsSince())
	if err != nil {
		return texts.Text{}, err
	}
	hidden, err := a.postgres.HiddenOrders(ctx, ids)
	if err != nil || len(hidden) == 0 {
		return texts.Text{}, err
	}
	accepted, err := a.postgres.Registry.Acceptances(ctx, "")
	if err != nil {
		return texts.Text{}, err
	}
	elsewhere := map[string]bool{} // a claim need not name its bucket
	for _, d := range accepted {
		elsewhere[d.Subject] = d.Scope != scope
	}
	for _, h := range hidden {
		if !hashes[h.ReservationID] && !elsewhere[h.ReservationID] {
			return h.Refusal(), nil
		}
	}
	return texts.Text{}, nil
}

// freesUnits reports whether the recount may put a reserved unit on sale. Either number may be the damaged one, so
// both are asked.
func (r *Recounting) freesUnits() bool {
	available, availableErr := reservation.ParseNumber(r.Seen.Available)
	reserved, reservedErr := reservation.ParseNumber(r.Seen.Reserved)
	return availableErr != nil || reservedErr != nil || r.Becomes.Available > available || r.Becomes.Reserved < reserved
}

func (a *Approver) noteUnindexed(ctx context.Context, scope reservation.Scope, ids []string, found *unindexed) error {
	page, err := a.read(ctx, scope, ids)
	if err != nil {
		return err
	}
	var confirmed []string
	for _, m := range page.Members {
		found.hashes[m.ID] = !m.Missing
		switch status := m.Reservation.Status; {
		case m.Missing: // it has expired, or was returned, since it was listed
		case m.Malformed != nil:
			found.refusal = texts.Say("recount.malformed", "id", m.ID, "error", m.Malformed)
		case status == reservation.StatusOrderCreated:
			confirmed = append(confirmed, m.ID)
		case !status.Terminal() && !m.InExpiry:
			found.undecided[m.ID] = true
		}
	}
	records, err := a.postgres.Records(ctx, confirmed)
	if err != nil {
		return err
	}
	return a.noteOrderless(ctx, scope, confirmed, records, found)
}

// noteOrderless refuses the recount for a confirmed reservation without an order, unless an operator has accepted that:
// then the reconciliation has counted its unit.
func (a *Approver) noteOrderless(ctx context.Context, scope reservation.Scope, ids []string, records map[string]reservation.Record, found *unindexed) error {
	if ids = slices.DeleteFunc(ids, func(id string) bool { return len(records[id].Orders) > 0 }); len(ids) == 0 {
		return nil
	}
	accepted, err := a.postgres.Registry.Acceptances(ctx, "")
	for _, id := range ids {
		if !slices.ContainsFunc(accepted, func(d reconcile.Acceptance) bool { return d.Subject == id && d.Scope == scope && d.Covers(records[id]) }) {
			found.refusal = blockedBy(reconcile.CheckOrderCreatedWithoutOrder, scope, id)
		}
	}
	return err
}

// reindex hands the undecided ones back to the workers. Their units count again, so the proposal is outdated.
func (a *Approver) reindex(ctx context.Context, r *Result, found unindexed) {
	ids := slices.Sorted(maps.Keys(found.undecided))
	for page := range slices.Chunk(ids, applyPage) {
		chains := make([][]reservation.Effect, len(page))
		for i, id := range page {
			chains[i] = []reservation.Effect{{Op: reservation.OpReindex, Scope: r.Scope, ID: id}}
		}
		for _, applied := range a.redis.Apply(ctx, chains) {
			if err := applied[0].Err; err != nil {
				r.failed(err)
				return
			}
		}
	}
	r.set(Moved, texts.Say("recount.reindexed", "n", len(ids), "id", ids[0], "flags", texts.BucketFlags(r.Scope)))
}
