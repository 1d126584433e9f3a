package worker

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/seckill/reconciler/reservation"
)

// Decision is the key under which decisions are counted.
type Decision struct {
	Row   int              `json:"row"`
	Verb  reservation.Verb `json:"verb"`
	Cause string           `json:"cause"`
}

// Names under which [Tally.Done] counts what a pass did.
const (
	DoneDeferred     = "deferred"
	DoneUnindexed    = "unindexed"
	DoneReindexed    = "reindexed"
	DoneOrderCreated = "order_created"
	DoneConfirmed    = "confirmed"
	DoneReleased     = "released"
	DoneFenced       = "fenced"
	DoneFenceLost    = "fence_lost"
	DoneSent         = "sent"
	DoneResent       = "resent"
	DoneSentEarly    = "sent_early"
	DoneSendUnknown  = "send_unknown"
	DoneSendBlocked  = "send_blocked"
	DoneSendRefused  = "send_refused"
	DoneRefused      = "refused"     // the state changed after the decision
	DoneFailed       = "failed"      // a script that could not be run, or of unknown outcome
	DoneHalted       = "halted"      // a release that max_release or another halt holds back
	DoneNoticeLost   = "notice_lost" // a restock notice that no gateway got
)

// Recovery is the key under which the audit trail counts the resends and releases of a pass.
type Recovery struct {
	Scope    reservation.Scope
	Released bool // or else resent
	Declined bool // the shop asked for the release
	Cause    string

	SaleIsFull bool // the release follows a refusal for the quota, by a consumer or the daemon
}

// RecoveredRejected is the cause of a [Recovery] after the shop's rejection. Others have the cause of their decision.
const RecoveredRejected = "rejected"

// Tally is the counted result of a pass. It is not safe for concurrent use.
type Tally struct {
	Seen      int              // members looked at
	Decisions map[Decision]int // of those decided
	Done      map[string]int   // effects by name
	Unknown   int              // decisions that rested on UNKNOWN evidence
	Recovered map[Recovery]int // reservations, for the audit trail
	Complete  bool             // every due range was walked to its end, those of skipped scopes aside

	tasks      map[taskKey]*reservation.TaskReport
	errs       []error
	moreErrs   int // beyond maxErrors
	skipped    *SkippedError
	metHold    bool
	batchBegan time.Time
}

type taskKey struct{ kind, scope, cause string }

// sampleSize bounds the reservation ids that a task report names.
const sampleSize = 10

// NewTally is an empty tally.
func NewTally() *Tally {
	return &Tally{
		Decisions: map[Decision]int{}, Done: map[string]int{}, Recovered: map[Recovery]int{},
		tasks: map[taskKey]*reservation.TaskReport{}, batchBegan: time.Now(),
	}
}

// BatchAge is how long ago the current pages were requested. Their Redis time is at most that old.
func (t *Tally) BatchAge() time.Duration { return time.Since(t.batchBegan) }

// Decided counts one decision and notes its task.
func (t *Tally) Decided(m reservation.Member, a reservation.Action, unknown bool) {
	t.Seen++
	t.Decisions[Decision{a.Row, a.Verb, a.Cause}]++
	if unknown {
		t.Unknown++
	}
	if a.Task != nil {
		t.Task(m.Scope, a.Task.Kind, a.Task.Cause, m.ID)
	}
}

// Did counts n effects of a name.
func (t *Tally) Did(name string, n int) {
	if n != 0 {
		t.Done[name] += n
	}
}

// Task records a task, one per kind, scope and cause. The zero scope means the whole installation.
func (t *Tally) Task(s reservation.Scope, kind, cause, subject string) {
	tag := ""
	if s != (reservation.Scope{}) {
		if (reservation.Task{Kind: kind, Cause: cause}).OfVersion() {
			s.Bucket = 0
		}
		tag = s.Tag()
	}
	key := taskKey{kind, tag, cause}
	report := t.tasks[key]
	if report == nil {
		report = &reservation.TaskReport{Kind: kind, Scope: tag, Cause: cause}
		t.tasks[key] = report
	}
	report.Count++
	if len(report.Sample) < sampleSize && subject != "" {
		report.Sample = append(report.Sample, subject)
	}
}

// Explain adds what a server said to a task of the scope that was recorded. The first words of a pass are kept.
func (t *Tally) Explain(s reservation.Scope, kind, cause, words string) {
	if report := t.tasks[taskKey{kind, s.Tag(), cause}]; report != nil && report.Detail == "" {
		report.Detail = fmt.Sprintf("%.500s", words)
	}
}

// Tasks are the reports noted, in a fixed order.
func (t *Tally) Tasks() []reservation.TaskReport {
	reports := make([]reservation.TaskReport, 0, len(t.tasks))
	for _, r := range t.tasks {
		reports = append(reports, *r)
	}
	slices.SortFunc(reports, func(a, b reservation.TaskReport) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Scope, b.Scope), cmp.Compare(a.Cause, b.Cause))
	})
	return reports
}

// add adds the tally of a batch.
func (t *Tally) add(batch *Tally) {
	t.Seen += batch.Seen
	t.Unknown += batch.Unknown
	for decision, n := range batch.Decisions {
		t.Decisions[decision] += n
	}
	for name, n := range batch.Done {
		t.Did(name, n)
	}
	for recovery, n := range batch.Recovered {
		t.Recovered[recovery] += n
	}
	for key, report := range batch.tasks {
		if before := t.tasks[key]; before != nil {
			sample := slices.Concat(before.Sample, report.Sample)
			report.Detail = cmp.Or(before.Detail, report.Detail)
			report.Count, report.Sample = before.Count+report.Count, sample[:min(len(sample), sampleSize)]
		}
		t.tasks[key] = report
	}
	for _, err := range batch.errs {
		t.Failed(err)
	}
	t.moreErrs += batch.moreErrs
	t.metHold = t.metHold || batch.metHold
	if batch.skipped != nil {
		for scope, reason := range batch.skipped.reasons {
			t.Skipped(scope, reason)
		}
	}
}

// Counted is a decision with how often it was made.
type Counted struct {
	Decision
	Count int `json:"count"`
}

// Sorted lists the decisions by row, verb and cause.
func (t *Tally) Sorted() []Counted {
	all := make([]Counted, 0, len(t.Decisions))
	for d, n := range t.Decisions {
		all = append(all, Counted{d, n})
	}
	slices.SortFunc(all, func(a, b Counted) int {
		return cmp.Or(cmp.Compare(a.Row, b.Row), cmp.Compare(a.Verb, b.Verb), cmp.Compare(a.Cause, b.Cause))
	})
	return all
}

// maxErrors bounds the errors kept: a Redis that refuses writes fails every member.
const maxErrors = 10

// ErrHeldMeanwhile stops the writes of a batch once an operator holds one of its buckets. The next pass continues with the others.
var ErrHeldMeanwhile = errors.New("an operator now holds a bucket of the batch")

// Failed records an error, unless it is nil. The pass goes on. A hold is no failure, but leaves the pass incomplete.
func (t *Tally) Failed(err error) {
	switch {
	case err == nil:
	case errors.Is(err, ErrHeldMeanwhile):
		t.metHold = true
	case len(t.errs) < maxErrors:
		t.errs = append(t.errs, err)
	default:
		t.moreErrs++
	}
}

// Err joins the recorded errors. It is a bare *[SkippedError] if nothing else went wrong.
func (t *Tally) Err() error {
	if t.skipped != nil && !t.HasFailed() {
		return t.skipped
	}
	err := errors.Join(t.errs...)
	if t.moreErrs > 0 {
		err = fmt.Errorf("%w\nand %d more errors", err, t.moreErrs)
	}
	if t.skipped != nil {
		err = errors.Join(err, t.skipped)
	}
	return err
}

// ByRow sums the decisions per row, keyed as the rows are shown.
func (t *Tally) ByRow() map[string]int {
	rows := map[string]int{}
	for d, n := range t.Decisions {
		rows[RowName(d.Row)] += n
	}
	return rows
}

// CountHeldBack names, in a worker's result, the seconds that its round trips have waited for the limiter.
const CountHeldBack = "held_back_seconds"

// QuietCounts names the counts of members that still wait. Alone they are not worth a log line.
func QuietCounts() []string {
	return []string{"seen", "unknown", DoneDeferred, DoneHalted, DoneSendBlocked}
}

// RowName is how a row of the table is shown: its number, or "orphan".
func RowName(row int) string {
	if row == reservation.RowOrphan {
		return "orphan"
	}
	return strconv.Itoa(row)
}

// Counts flattens the tally for logs, metrics and the job table.
func (t *Tally) Counts() map[string]int {
	counts := maps.Clone(t.Done)
	counts["seen"] = t.Seen
	if t.Unknown > 0 {
		counts["unknown"] = t.Unknown
	}
	return counts
}
