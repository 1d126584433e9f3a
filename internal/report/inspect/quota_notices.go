package inspect

import (
	"slices"

	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reservation"
)

// addQuotaNotices names the sales that sell less or more than their quota although nothing is wrong. They change no level.
func (f *facts) addQuotaNotices(h *StatusSummary) {
	var leftBehind []texts.Text
	var offSale int64

	for _, l := range f.Rolled.leftBehind {
		if f.covers(l.Version) {
			what := sentence(in(texts.Say("quota.left_behind", "n", l.Units), l.Version))
			step := texts.Say("quota.left_behind_step", "flags", texts.VersionFlags(l.Version), "units", l.Units, "serial", l.Serial)
			leftBehind = append(leftBehind, texts.Sentences(what, step))
			offSale += l.Units
		}
	}

	payments := f.paymentsBeyondQuota()
	h.AllNotices = slices.Concat(h.AllNotices, leftBehind, payments)
	h.Notices = slices.Concat(h.Notices, firstRoundNotices(leftBehind), firstRoundNotices(payments))

	if offSale > 0 && len(h.Todo) == 0 && len(h.Leftovers) == 0 {
		h.Next.Short = sentence(texts.Say("quota.left_behind", "n", offSale))
	}
}

func (f *facts) paymentsBeyondQuota() (notices []texts.Text) {
	var versions []reservation.VersionID
	orders := map[reservation.VersionID]int64{}

	for _, w := range f.coveredWaits {
		if v := w.Scope.VersionID(); w.BeyondQuota && f.covers(v) {
			if orders[v] == 0 {
				versions = append(versions, v)
			}
			orders[v]++
		}
	}

	for _, v := range versions {
		what := sentence(in(texts.Say("quota.paid_beyond", "n", orders[v]), v))
		notices = append(notices, texts.Sentences(what, texts.Say("quota.paid_beyond_step")))
	}

	return notices
}
