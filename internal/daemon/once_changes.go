package daemon

import (
	"slices"

	"github.com/seckill/reconciler/fencer"
	"github.com/seckill/reconciler/internal/pgauthority"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/internal/transfer"
	"github.com/seckill/reconciler/internal/worker"
)

// changePhrases put the jobs' counts into a shop's words, in the order of a pass.
var changePhrases = []struct {
	phrase string
	counts []string
}{
	{"once.imported", []string{"imported"}},
	{"once.followed", []string{"followed"}},
	{"once.refenced", []string{pgauthority.DoneRefenced}},
	{"once.lifted", []string{fencer.DoneLifted}},
	{"once.sent", []string{worker.DoneSent, worker.DoneSentEarly}},
	{"once.resent", []string{worker.DoneResent}},
	{"once.confirmed", []string{worker.DoneOrderCreated, worker.DoneConfirmed}},
	{"once.released", []string{worker.DoneReleased}},
	{"once.moved", []string{
		transfer.DoneBegun, transfer.DoneRaised, transfer.DoneToppedUp, transfer.DoneLowered, transfer.DoneBooked,
		transfer.DoneFinished, transfer.DoneCancelled, transfer.DoneStranded,
	}},
	{"once.returned", []string{"returned"}},
	{"once.served", []string{"served"}},
	{"once.withheld", []string{"withheld"}},
	{"once.restored", []string{"restored"}},
	{"once.repaired", []string{"repaired"}},
}

// notChanges are the counts of what a pass has read, postponed or failed to do. A fence is a part of its release.
var notChanges = append(worker.QuietCounts(),
	worker.DoneFenced, worker.DoneFenceLost, worker.DoneSendUnknown, worker.DoneSendRefused, worker.DoneRefused, worker.DoneFailed,
	worker.DoneNoticeLost, transfer.DoneInsufficient, "waiting", "scopes", "drift", "incomplete", "findings", "tasks", "resolved")

// Changes has a sentence for each sort of change that the pass has made. A count without words of its own is still
// reported, so a pass that has changed something never seems idle.
func (v Verdict) Changes() (lines []texts.Text) {
	explained := slices.Clone(notChanges)

	for _, change := range changePhrases {
		explained = append(explained, change.counts...)
		if n := v.Count(change.counts...); n > 0 {
			lines = append(lines, texts.Say(change.phrase, "n", n))
		}
	}

	var others int
	for _, job := range v.Jobs {
		for name, n := range job.Counts {
			if !slices.Contains(explained, name) {
				others += n
			}
		}
	}

	if others > 0 {
		lines = append(lines, texts.Say("once.updated", "n", others))
	}

	return lines
}

// Count sums the named counts of all jobs.
func (v Verdict) Count(names ...string) (n int) {
	for _, job := range v.Jobs {
		for _, name := range names {
			n += job.Counts[name]
		}
	}

	return n
}
