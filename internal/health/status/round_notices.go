package status

import (
	"slices"

	"github.com/seckill/reconciler/internal/rules/ledger"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reservation"
)

// Leftover is the facts about earlier rounds' cancelled orders, whose units stay off sale until an operator adds them.
type Leftover struct {
	ledger.Leftover

	From, To reservation.VersionID // the newest of those rounds, and the current one
	Units    int64                 // that the notice's command adds; 0 if it has none
}

// addRoundNotices names the cancellations and late payments of replaced rounds. A healthy shop has both, so they change no level.
// But beside a leftover, the summary does not say that nothing needs an operator.
func (f *facts) addRoundNotices(h *Summary) {
	var cancellations, payments []texts.Text
	var offSale int64
	var anyLost bool

	for _, k := range f.Replaced.skus {
		if !slices.ContainsFunc(k.versions(), f.covers) {
			continue
		}

		if leftover := k.leftover(f.Replaced.reference); leftover.Cancelled > 0 && k.onSale() {
			h.Leftovers = append(h.Leftovers, leftover)
			cancellations = append(cancellations, texts.Sentences(leftover.facts(), k.doubtOfLostRound(leftover), k.leftoverStep(leftover, f.Replaced.reference)))
			offSale += leftover.OffSale()
			anyLost = anyLost || (k.lostEarlier && leftover.OffSale() > 0)
		}

		if orders := k.uncheckedPayments(); orders > 0 {
			what := sentence(in(texts.Say("rounds.paid_late", "n", orders), k.current))
			payments = append(payments, texts.Sentences(what, texts.Say("rounds.paid_late_step", "free", k.rounds.Current().Free())))
		}
	}

	h.LeftoversErr = f.Replaced.Err
	addNotices(h, cancellations)
	addNotices(h, payments)

	if offSale > 0 && len(h.Todo) == 0 {
		h.Next.Short = sentence(unitsOffSale(offSale, anyLost))
	}
}

// leftover limits the command to the room in the current row. shop.stock needs none, because the command raises its total.
func (k *skuRounds) leftover(reference bool) Leftover {
	l := Leftover{Leftover: k.rounds.Leftover(), From: k.previous, To: k.current}

	l.Units = l.Fitting()
	if reference || !l.HasRow {
		l.Units = l.OffSale()
	}

	return l
}

func (l Leftover) facts() texts.Text {
	row := texts.Say("rounds.no_row")
	if l.HasRow {
		row = texts.Say("rounds.row", "free", l.Free, "surplus", max(l.Surplus, 0))
	}

	return texts.Sentences(sentence(in(texts.Say("rounds.cancelled_orders", "n", l.Cancelled), l.To)), texts.Say("rounds.added", "added", l.Added), row)
}

// doubtOfLostRound qualifies the facts if Redis has lost an earlier round.
func (k *skuRounds) doubtOfLostRound(l Leftover) texts.Text {
	if !k.lostEarlier || l.OffSale() == 0 {
		return texts.Text{}
	}

	return sentence(unitsOffSale(l.OffSale(), true))
}

// leftoverStep says how to sell the units. It is zero if as many have been added.
func (k *skuRounds) leftoverStep(l Leftover, reference bool) texts.Text {
	flags := texts.VersionFlags(l.To)
	if !l.HasRow && !reference {
		flags += " --total-raised"
	}

	add := texts.Say("rounds.add", "flags", flags, "units", l.Units, "number", l.To.Version, "serial", k.serial())

	switch {
	case l.OffSale() == 0:
		return texts.Text{}
	case reference:
		return texts.Sentences(add, texts.Say("rounds.lower_old_total"))
	case !l.HasRow:
		return texts.Sentences(add, texts.Say("rounds.cancelled_unchecked"))
	case l.Units == 0:
		return texts.Say("rounds.no_room")
	default:
		return add
	}
}

// serial makes the reason of each advised addition unique within its version. The command would take the same reason for a repeat.
func (k *skuRounds) serial() int64 {
	serial := int64(1)
	for _, b := range k.currentBuckets() {
		serial += b.Added
	}

	return serial
}

// uncheckedPayments counts the orders beyond the replaced rounds' quotas, if only a view of the free units vouches for them.
func (k *skuRounds) uncheckedPayments() (orders int64) {
	if row := k.rounds.Current().Row; row == nil || !row.FreeOnly {
		return 0
	}

	for _, round := range k.rounds.Replaced() {
		if k.rounds.Covers(round.Number) {
			orders += round.Excess()
		}
	}

	return orders
}

// unitsOffSale claims less for a lost round, because only Redis knew which cancelled orders had given their units back.
func unitsOffSale(units int64, roundIsLost bool) texts.Text {
	if roundIsLost {
		return texts.Say("rounds.cancelled_or_unsold", "n", units)
	}

	return texts.Say("rounds.cancelled", "n", units)
}
