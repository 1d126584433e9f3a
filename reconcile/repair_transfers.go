package reconcile

import (
	"context"

	"github.com/seckill/reconciler/reservation"
	"github.com/seckill/reconciler/transfer"
)

// finishTransfers drives stuck transfers as far as it can. The comparison after the repairs shows what is
// left.
func (p *repairer) finishTransfers(ctx context.Context, items []*item) {
	scopes := make([]reservation.Scope, len(items))
	for k, i := range items {
		scopes[k], i.finding.Repair.Before = i.finding.Scope.Reservation(), i.finding.Evidence.Redis
	}
	p.audited(ctx, items, func(ctx context.Context) {
		err := p.mover.FinishTransfers(ctx, scopes, p.options.FillDeficit)
		for _, i := range items {
			i.finding.Repair.After = p.markers(ctx, i.finding.Scope.Reservation())
			if err != nil {
				i.finding.failed(err.Error())
			} else {
				i.finding.done("the transfer was finished")
			}
		}
	})
}

// markers are the values of a donor's transfers after a repair.
func (p *repairer) markers(ctx context.Context, donor reservation.Scope) map[string]any {
	versions, err := p.books.Journal.Versions(ctx, transfer.FilterOf(transfer.KeyOf(donor)))
	if err != nil {
		return nil // the run after the repairs says what cannot be read
	}
	markers := map[string]any{}
	for _, b := range p.books.Books(ctx, versions) {
		for _, pair := range b.Pairs() {
			if pair.Transfer.Scope() == donor {
				markers[pair.Transfer.ID] = map[string]any{"out": pair.Out().Amount, "in": pair.In().Amount}
			}
		}
	}
	return map[string]any{"transfers": markers}
}

// restoreOrders restores reservations. If a bucket has no unit left, it fetches units from other buckets and
// tries again.
func (p *repairer) restoreOrders(ctx context.Context, requests []RestoreRequest) []RestoreReply {
	replies := p.mender.RestoreOrders(ctx, requests)
	if p.mover == nil || !p.options.FillDeficit {
		return replies
	}
	short := map[reservation.Scope][]int{}
	for i, reply := range replies {
		if reply.Err == nil && reply.Deficit {
			short[requests[i].Scope] = append(short[requests[i].Scope], i)
		}
	}
	for scope, at := range short {
		came, err := p.mover.FillDeficit(ctx, scope, int64(len(at)))
		if err != nil {
			for _, i := range at {
				replies[i].Err = err
			}
		}
		if came == 0 {
			continue
		}
		again := make([]RestoreRequest, len(at))
		for k, i := range at {
			again[k] = requests[i]
		}
		for k, reply := range p.mender.RestoreOrders(ctx, again) {
			replies[at[k]] = reply
		}
	}
	return replies
}
