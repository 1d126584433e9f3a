package daemon

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/health/status"
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/schedule"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/internal/worker"
)

// Attention is what a single pass leaves to an operator. Such a pass notifies nobody, so its caller has to.
type Attention struct {
	NeedsOperator bool              `json:"needs_operator"`
	Tasks         []OpenTask        `json:"tasks"` // the oldest first
	WaitingBuyers []status.LongWait `json:"waiting_buyers"`
	Unchecked     []string          `json:"unchecked"` // what only a running daemon measures
}

// OpenTask is a task of which a running daemon would notify.
type OpenTask struct {
	ID    int64      `json:"id"`
	Kind  string     `json:"kind"`
	Cause string     `json:"cause"`
	Scope string     `json:"scope"`
	Title texts.Text `json:"title"`
}

// The values of [Attention].Unchecked. A daemon measures them over several passes.
const (
	UncheckedUnsoldUnits = "unsold_units"
	UncheckedRejections  = "rejections"
	UncheckedGateways    = "gateways"
	UncheckedViews       = "views"
	UncheckedServers     = "servers"
)

const (
	// answerPatience is how long the consumer gets for the messages that the pass has just sent.
	answerPatience = 10 * time.Second
	answerPoll     = time.Second
	// attentionLimit leaves time for a walk that begins at the end of that patience.
	attentionLimit = answerPatience + 2*earlyRecoveryLimit
)

var errWaitsUnknown = errors.New("cannot tell whether buyers are waiting, because some undecided reservations were not read")

// WithAttention completes the verdict of [Daemon.Once] with the buyers who still wait, and the tasks that are still open.
// If either is unknown, the verdict becomes incomplete.
func (d *Daemon) WithAttention(ctx context.Context, v Verdict) Verdict {
	ctx, cancel := context.WithTimeout(ctx, attentionLimit)
	defer cancel()

	v = d.awaitAnswers(ctx, v)
	waits, waitsErr := d.Monitor.ReviewSingleWalk(ctx, v.walk.began, v.walk.seen)
	if !v.walk.seen.Complete {
		waitsErr = cmp.Or(waitsErr, errWaitsUnknown)
	}

	tasks, tasksErr := d.notifyingTasks(ctx)
	v.Attention = Attention{
		Tasks: tasks, WaitingBuyers: status.LongWaits(waits),
		Unchecked: []string{UncheckedUnsoldUnits, UncheckedRejections, UncheckedGateways, UncheckedViews, UncheckedServers},
	}
	v.NeedsOperator = len(v.Tasks)+len(v.WaitingBuyers) > 0

	if err := errors.Join(waitsErr, tasksErr); err != nil {
		job := newJobVerdict(JobEarlyRecovery, map[string]int{})
		job.Error = err.Error()
		v.Jobs = append(v.Jobs, job)
		v.Incomplete = true
	}

	return v
}

// awaitAnswers walks again while buyers wait whose messages the pass may just have sent. They have waited for the timer,
// and need no operator if the consumer answers them now.
func (d *Daemon) awaitAnswers(ctx context.Context, v Verdict) Verdict {
	if v.Count(worker.DoneSent, worker.DoneSentEarly, worker.DoneResent) == 0 {
		return v
	}

	deadline := time.Now().Add(answerPatience)
	for len(status.LongWaits(v.walk.seen.Waits)) > 0 && time.Now().Before(deadline) && ctx.Err() == nil {
		schedule.Sleep(ctx, answerPoll)
		v = d.walkOnce(ctx, v)
	}

	return v
}

func (d *Daemon) notifyingTasks(ctx context.Context) ([]OpenTask, error) {
	unresolved, err := d.Postgres.Tasks.List(ctx, pgstore.TaskFilter{States: pgstore.Unresolved})

	tasks := []OpenTask{}
	for _, t := range unresolved {
		if t.Notifies() {
			tasks = append(tasks, OpenTask{t.ID, t.Kind, t.Cause, t.Scope, texts.Outline(t.Kind, t.About()).Title})
		}
	}

	slices.SortFunc(tasks, func(a, b OpenTask) int { return cmp.Compare(a.ID, b.ID) })

	return tasks, err
}
