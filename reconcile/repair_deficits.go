package reconcile

import (
	"context"
	"maps"
	"slices"

	"github.com/seckill/reconciler/internal/rules/taskkind"
	"github.com/seckill/reconciler/reservation"
)

// restoreNew restores the lost reservations that only the comparison after the repairs has found, and reports whether
// there were any. A late payment is left to the daemon's job.
func (p *repairer) restoreNew(ctx context.Context, after reconciliation) bool {
	if !p.options.UnlimitedRestores || cancelled(ctx) {
		return false
	}

	// Whether a bucket still counts an order's unit follows from all its findings, so these must be the new ones.
	again := *p
	again.report = after.report
	again.members = after.members
	again.queries = after.queries
	again.stillCounted = map[reservation.Ref]bool{}
	if p.mayWait != nil {
		again.mayWait = after.mayWait
	}

	var items []*item
	for i, f := range after.report.Findings {
		_, noted := p.queries[keyOf(f)]
		query, known := after.queries[keyOf(f)]
		isNew := known && !noted && !after.paidLate[query.Ref]

		if isNew && f.Check == CheckLostReservation && f.Repair.Kind == RepairAutomatic && !again.incomplete(f) {
			after.report.Findings[i].Repair.State = RepairStatePlanned
			items = append(items, &item{finding: &after.report.Findings[i], query: query})
		}
	}
	if len(items) == 0 {
		return false
	}

	planned := make([][]*item, taskkind.Turns)
	planned[taskkind.RestoreTurn] = slices.Clone(items)
	again.execute(ctx, planned)

	p.members = after.members
	p.gaps = again.gaps
	for _, it := range items {
		p.report.Findings = append(p.report.Findings, *it.finding)
		p.queries[keyOf(*it.finding)] = it.query
	}

	return true
}

// restorePage restores lost reservations. It attempts, and so audits, only those that can succeed now: a halt or a
// deficit can last for days, and every run finds the same orders again.
func (p *repairer) restorePage(ctx context.Context, items []*item) {
	items = p.mayRestore(ctx, p.readAgain(ctx, p.skipHeld(ctx, items)))
	ready, waiting := p.splitByStock(ctx, items)
	p.attempt(ctx, ready) // first, because a bucket with lost orders cannot give units to another

	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), pageLimit)
	defer cancel()
	var deficits []*item
	for scope, orders := range waiting {
		switch moved, err := p.fillDeficit(ctx, scope, len(orders)); {
		case moved > 0:
			p.attempt(ctx, orders)
		case err != nil:
			for _, i := range orders {
				i.finding.failed(err.Error())
			}
		default:
			deficits = append(deficits, orders...)
		}
	}
	p.failAsDeficits(ctx, deficits)
}

// splitByStock separates the orders that need a unit from an empty bucket. In doubt an order is ready, and the script decides.
func (p *repairer) splitByStock(ctx context.Context, items []*item) (ready []*item, waiting map[reservation.Scope][]*item) {
	needsUnit := func(i *item) bool { return traceless(*i.finding) && !p.stillCounted[i.query.Ref] }
	waiting = map[reservation.Scope][]*item{}
	for _, i := range items {
		if needsUnit(i) {
			waiting[i.query.Scope] = append(waiting[i.query.Scope], i)
		}
	}
	if len(waiting) == 0 {
		return items, nil
	}
	scopes := slices.Collect(maps.Keys(waiting))
	for k, stock := range p.counter.Stocks.Stocks(ctx, scopes) {
		if stock.Err != nil || stock.Malformed != "" || stock.Available != 0 || stock.Reserved != stock.Initial {
			delete(waiting, scopes[k])
		}
	}
	return slices.DeleteFunc(items, func(i *item) bool { return needsUnit(i) && waiting[i.query.Scope] != nil }), waiting
}

// fillDeficit moves units from other buckets into the scope, if the run may do so.
func (p *repairer) fillDeficit(ctx context.Context, scope reservation.Scope, units int) (moved int64, _ error) {
	if p.mover == nil || !p.options.FillDeficit {
		return 0, nil
	}
	return p.mover.FillDeficit(ctx, scope, int64(units))
}

// failAsDeficits records that no unit is left for the items' orders.
func (p *repairer) failAsDeficits(ctx context.Context, items []*item) {
	refs := make([]reservation.Ref, len(items))
	for k, i := range items {
		refs[k] = i.query.Ref
	}
	why := "no unit is left for it: " + p.noteDeficits(ctx, refs)
	for _, i := range items {
		p.deficit[i.query.Ref] = true
		i.finding.Repair.After = i.finding.Repair.Before
		i.finding.failed(why)
	}
}

// noteDeficits has the orders that found no unit come first when one is freed. It returns what they can expect.
func (p *repairer) noteDeficits(ctx context.Context, refs []reservation.Ref) string {
	const again = "it is tried again in every pass"
	if len(refs) == 0 {
		return again
	}
	patient := slices.DeleteFunc(slices.Clone(refs), func(ref reservation.Ref) bool { return p.mayWait == nil || !p.mayWait(ref) })
	if len(patient) > 0 {
		if err := p.guard.NoteLatePayments(ctx, patient, p.options.Actor); err != nil {
			return again + "; " + err.Error()
		}
	}
	if err := p.guard.NoteOrdersWithoutUnit(ctx, refs, p.options.Actor); err != nil {
		return again + "; " + err.Error()
	}
	return "it gets the next one that comes free"
}
