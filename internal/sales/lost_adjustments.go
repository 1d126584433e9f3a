package sales

import (
	"context"

	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/internal/transfer"
)

// planRecovery handles an addition that repeats what a PostgreSQL restore has undone. Redis still has those units, so
// only the journal and the shop's total change.
func (m *Manager) planRecovery(ctx context.Context, s Adjustment, result Adjusted, books transfer.Books, lost []transfer.Transfer) (Adjusted, error) {
	if units := transfer.Supplied(lost); units != s.Units {
		return Adjusted{}, transfer.RefuseSupply(texts.Say("supply.unrecorded", "units", units, "flags", texts.VersionFlags(s.Key)))
	}
	for i := range lost {
		row := &lost[i]
		row.RequestID, row.Reason, row.CreatedBy = s.ID, s.Reason, s.Actor
	}

	result.Rows = lost
	result.Recovered = true
	if s.DryRun {
		result.Units = s.Units
		result.Total += s.Units
	}

	count, err := m.allocator.Count(ctx, books)
	if err != nil {
		return Adjusted{}, err
	}
	return result, m.checkAdjustment(ctx, s, count.Offer)
}
