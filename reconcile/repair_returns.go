package reconcile

import "context"

// Returner puts the units of cancelled orders on sale again. It reads its own evidence, obeys the mode and writes
// the audit trail itself.
type Returner interface {
	// ReturnUnits returns the reason for each reservation that keeps its unit.
	ReturnUnits(ctx context.Context, refs []Ref) (kept map[Ref]string)
}

// returnUnits hands over all items at once, so that the grace is awaited only once.
func (p *repairer) returnUnits(ctx context.Context, items []*item) {
	if len(items) == 0 || ctx.Err() != nil {
		return
	}
	refs := make([]Ref, len(items))
	for k, i := range items {
		refs[k] = i.query.Ref
	}
	p.tried = true
	kept := p.options.Returner.ReturnUnits(ctx, refs)
	for _, i := range items {
		if why, is := kept[i.query.Ref]; is {
			i.finding.skip(oneLine(why))
			continue
		}
		i.finding.Repair.Before, i.finding.Repair.After = i.finding.Evidence.Redis, map[string]any{"hash": false}
		i.finding.done("its unit is on sale again")
	}
}
