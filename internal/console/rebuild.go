package console

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"sync"
	"time"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/repair/approval"
	"github.com/seckill/reconciler/internal/repair/rebuild"
	"github.com/seckill/reconciler/internal/sales"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reservation"
)

const (
	// rebuildLimit ends a rebuild that hangs. Approving again continues it.
	rebuildLimit = time.Hour
	// rebuildKept is how long the result of a rebuild is shown.
	rebuildKept = time.Hour
)

// rebuildData is the preview, the progress or the result of a rebuild.
type rebuildData struct {
	Activity string
	Plan     *rebuild.Plan
	Shown    plan // what the preview rests on

	Started, Running bool
	Progress         rebuild.Progress
	Refusal          texts.Text
	Failure          *pageError
	endedAt          time.Time
}

// Path is the address of the preview.
func (d rebuildData) Path() string { return rebuildPath(d.Activity) }

// ProgressPath is the address of the progress and the result.
func (d rebuildData) ProgressPath() string { return d.Path() + "?progress=1" }

func rebuildPath(activityID string) string { return activityPath(activityID) + "/rebuild" }

// asksForRebuild reports whether the request approves an open config_missing task.
func asksForRebuild(t pgstore.Task, r *http.Request) bool {
	return t.Kind == reservation.TaskConfigMissing && t.State == pgstore.TaskOpen && r.FormValue("action") == string(approval.Approve)
}

// rebuilds are those that this process has started, by activity. They outlast their requests.
type rebuilds struct {
	mu  sync.Mutex
	all map[string]rebuildData
}

func (b *rebuilds) get(activityID string) rebuildData {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.all[activityID]
}

func (b *rebuilds) set(d rebuildData) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.all[d.Activity] = d
}

// begin reports false if the activity's rebuild is already running. It also forgets old results.
func (b *rebuilds) begin(d rebuildData) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.all[d.Activity].Running {
		return false
	}
	kept := map[string]rebuildData{}
	for id, old := range b.all {
		if old.Running || time.Since(old.endedAt) < rebuildKept {
			kept[id] = old
		}
	}
	kept[d.Activity] = d
	b.all = kept
	return true
}

func (c *Console) rebuildPage(w http.ResponseWriter, r *http.Request) (err error) {
	activityID := r.PathValue("activity")
	data := c.rebuilds.get(activityID)
	switch followed := r.FormValue("progress") != ""; {
	case data.Running && !followed:
		return c.seeOther(w, r, data.ProgressPath(), "")
	case !data.Started || !followed:
		if data, err = c.previewRebuild(r.Context(), activityID); err != nil {
			return err
		}
	}
	c.render(w, r, http.StatusOK, "rebuild", data)
	return nil
}

// previewRebuild has no plan while another instance or a command rebuilds the activity. That would look interrupted.
func (c *Console) previewRebuild(ctx context.Context, activityID string) (data rebuildData, err error) {
	data.Activity = activityID

	data.Running, err = c.Daemon.Postgres.RebuildRunning(ctx, activityID)
	if err != nil || data.Running {
		return data, err
	}

	if data.Shown.Basis, err = c.manager().Basis(ctx, lossesOf(activityID)); err != nil {
		return data, err
	}
	data.Plan, err = c.Daemon.Approver().Rebuilder().Preview(ctx, activityID)

	return data, err
}

func lossesOf(activityID string) sales.Losses {
	return sales.Losses{ActivityID: activityID, AllVersions: true}
}

func (c *Console) rebuildActivity(w http.ResponseWriter, r *http.Request) error {
	activityID := r.PathValue("activity")

	return c.startRebuild(w, r, activityID, func() error {
		return c.manager().CheckBasis(r.Context(), (&form{r: r}).seen(), lossesOf(activityID))
	})
}

// startRebuild runs the rebuild in the background, and redirects to its progress. checkPlan refuses an outdated preview.
func (c *Console) startRebuild(w http.ResponseWriter, r *http.Request, activityID string, checkPlan func() error) error {
	reason, err := reasonOf(r)
	if err = cmp.Or(err, reservation.ValidateSaleID(activityID), c.Daemon.MayChange(r.Context())); err != nil {
		return err
	}
	if running := c.rebuilds.get(activityID); running.Running {
		return c.seeOther(w, r, running.ProgressPath(), "")
	}
	if err := checkPlan(); err != nil {
		return err
	}

	data := rebuildData{Activity: activityID, Started: true, Running: true, Progress: rebuild.Progress{Step: rebuild.Wait}}
	if c.rebuilds.begin(data) {
		go c.runRebuild(context.WithoutCancel(r.Context()), data, actorOf(r), reason)
	}
	return c.seeOther(w, r, data.ProgressPath(), "")
}

func (c *Console) runRebuild(ctx context.Context, data rebuildData, actor, reason string) {
	ctx, cancel := context.WithTimeout(ctx, rebuildLimit)
	defer cancel()
	rebuilder := c.Daemon.Approver().Rebuilder()
	rebuilder.Progress = func(p rebuild.Progress) {
		data.Progress = p
		c.rebuilds.set(data)
	}
	plan, err := rebuilder.Run(ctx, data.Activity, actor, reason)
	if refused, is := errors.AsType[*rebuild.RefusedError](err); is {
		data.Refusal = refused.Why
	} else if err != nil {
		c.Log.Warn("a rebuild has failed", "activity", data.Activity, "error", err)
		data.Failure = new(describeError(err))
	}
	data.Plan, data.Running, data.endedAt = plan, false, time.Now()
	c.rebuilds.set(data)
}
