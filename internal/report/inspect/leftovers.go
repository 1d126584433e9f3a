package inspect

import (
	"context"
	"slices"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/texts"
)

// RolledUnits are the units that are off sale because of a roll or a later round.
type RolledUnits struct {
	Leftovers []pgstore.Leftover
	Doubts    []pgstore.Doubt
	Err       error // why some may be missing

	leftBehind []pgstore.LeftBehind
	rounds     []skuRounds
}

// ReadRolledUnits counts the orders of the SKUs whose stock rows may have such units.
func ReadRolledUnits(ctx context.Context, from Sources) (r RolledUnits) {
	r.Leftovers, r.Err = from.Postgres.Leftovers(ctx)
	if r.Err == nil {
		r.Doubts, r.Err = from.Postgres.Doubts(ctx)
	}
	if r.Err == nil {
		r.leftBehind, r.Err = from.Postgres.LeftBehind(ctx)
	}
	if r.Err == nil {
		r.rounds, r.Err = readRounds(ctx, from)
	}

	return r
}

// Leftover is units of a rolled version that stay off sale until an operator moves them.
type Leftover pgstore.Leftover

// Ready is how many of the units can go on sale without a count of the goods or a change in the shop's own stock table.
//
// One unproven unit holds back all, because orders are only counted: once 3 proven units of 4 had moved, their cancelled
// orders would seem to prove the fourth.
func (l Leftover) Ready() int64 {
	switch {
	case l.Unproven > 0:
		return 0
	case l.Reference:
		return l.Units
	default:
		return l.Arrived
	}
}

// Advice names the units, and then the steps that put them on sale.
func (l Leftover) Advice() (advice []texts.Text) {
	advice = append(advice, texts.Say("status.leftover", "name", l.From.String(), "units", l.Units))
	if l.MayShareRow {
		advice = append(advice, texts.Say("status.leftover_layout", "flags", texts.VersionFlags(l.To)))
	}
	if l.Unproven > 0 {
		advice = append(advice, texts.Say("status.leftover_unproven", "units", l.Unproven))
	}
	if units := min(l.Unproven, l.InOldRow()); units > 0 {
		advice = append(advice, texts.Say("status.leftover_refuted", "units", units, "from", l.From.Version))
	}
	if (!l.Reference || l.NeedsFollow) && l.InOldRow() > 0 {
		advice = append(advice, texts.Say("status.leftover_own", "units", l.InOldRow(), "from", l.From.Version, "to", l.To.Version))
	}

	switch {
	case l.NeedsFollow:
		advice = append(advice, texts.Say("status.leftover_follow", "flags", texts.VersionFlags(l.To)))
	case l.Unproven > 0:
		advice = append(advice, texts.Say("status.leftover_counted", "flags", texts.VersionFlags(l.To), "units", l.Units, "from", l.From.Version, "serial", l.Serial))
	default:
		advice = append(advice, texts.Say("status.leftover_supply", "flags", texts.VersionFlags(l.To), "units", l.Units, "from", l.From.Version))
	}

	return advice
}

// addLeftovers lists the units that the daemon will not move itself. Every cancellation after a roll leaves some, so they
// change no level. But the summary does not say that nothing needs an operator.
func (f *facts) addLeftovers(h *StatusSummary) {
	paused := slices.ContainsFunc(f.jobs, func(j pgstore.Job) bool { return j.Name == "returns" && j.Paused })
	daemonCarries := f.Config.Returns.Enabled && f.lease.Held && f.Mode.Mode() == config.ModeAct && !paused

	var units int64
	for _, l := range f.Rolled.Leftovers {
		if daemonCarries && !f.carryStalled(l) {
			l.Units -= l.Automatic
		}

		if l.Units > 0 && (f.covers(l.From) || f.covers(l.To)) {
			h.Leftovers = append(h.Leftovers, Leftover(l))
			units += l.Units
		}
	}

	h.LeftoversErr = f.Rolled.Err
	if units > 0 && len(h.Todo) == 0 {
		h.Next.Short = texts.Say("todo.leftovers", "n", units)
	}
}

// carryStalled reports whether the daemon has failed to move the units. The advised command moves them, or says why it cannot.
func (f *facts) carryStalled(l pgstore.Leftover) bool {
	return f.seen.Stock != nil && slices.ContainsFunc(f.seen.Stock.Unsold, func(h pgstore.SaleImpact) bool { return h.Sale == l.To && h.Leftover > 0 })
}
