package console

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/seckill/reconciler/internal/apitypes"
	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/daemon"
	"github.com/seckill/reconciler/internal/mode"
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/texts"
)

func (c *Console) jobs(w http.ResponseWriter, r *http.Request) error {
	rows, err := c.jobRows(r.Context())
	if err != nil {
		return err
	}
	c.render(w, r, http.StatusOK, "jobs", map[string]any{"Jobs": rows})
	return nil
}

// changeJob pauses, resumes or runs a job. Unlike the API, the page requires a reason for a pause.
func (c *Console) changeJob(w http.ResponseWriter, r *http.Request) error {
	if _, err := reasonOf(r); err != nil && r.PostFormValue("action") == "pause" {
		return err
	}
	alreadySo, err := c.applyToJob(r)
	switch {
	case err != nil:
		return err
	case alreadySo:
		return c.seeOther(w, r, "/jobs", "already")
	default:
		return c.seeOther(w, r, "/jobs", r.PostFormValue("action"))
	}
}

// applyToJob does what `reconciler job` does under the same name.
func (c *Console) applyToJob(r *http.Request) (alreadySo bool, _ error) {
	name := r.PathValue("name")
	if !slices.Contains(daemon.JobNames(), name) {
		return false, failedWith(http.StatusNotFound, "there is no job %q", name)
	}
	if err := texts.CheckTyped("reason", r.PostFormValue("reason")); err != nil {
		return false, err
	}

	switch action := r.PostFormValue("action"); action {
	case "pause", "resume":
		return c.setJobPaused(r, name, action == "pause")
	case "run":
		if off := daemon.OffBy(c.Daemon.Config(), name); off != "" {
			return false, failedWith(http.StatusConflict, "the job %s does not run: %s", name, off)
		}
		return false, c.runJob(r, name)
	default:
		return false, failedWith(http.StatusBadRequest, "%q is not an action on a job: use pause, resume or run", action)
	}
}

func (c *Console) setJobPaused(r *http.Request, name string, paused bool) (alreadySo bool, _ error) {
	job, err := c.readJob(r.Context(), name)
	if err != nil || job.Paused == paused {
		return err == nil, err
	}
	if err := checkShown(r, pauseOfJob(job)); err != nil {
		return false, err
	}

	if paused {
		return false, c.Daemon.Postgres.Jobs.Pause(r.Context(), name, actorOf(r), r.PostFormValue("reason"))
	}

	return false, c.Daemon.Postgres.Jobs.Resume(r.Context(), name, actorOf(r), r.PostFormValue("reason"))
}

// runJob checks the job's pause, because a requested run overrides it.
func (c *Console) runJob(r *http.Request, name string) error {
	job, err := c.readJob(r.Context(), name)
	if err == nil {
		err = checkShown(r, pauseOfJob(job))
	}
	if err != nil {
		return err
	}

	return c.Daemon.Postgres.Jobs.RequestRun(r.Context(), name, actorOf(r))
}

// readJob takes one of [daemon.JobNames].
func (c *Console) readJob(ctx context.Context, name string) (pgstore.Job, error) {
	jobs, err := daemon.ListJobs(ctx, c.Daemon.Postgres)
	if err != nil {
		return pgstore.Job{}, err
	}

	return jobs[slices.IndexFunc(jobs, func(j pgstore.Job) bool { return j.Name == name })], nil
}

// pauseOfJob is what an action on a job rests on. It tells one pause from the next.
func pauseOfJob(j pgstore.Job) string { return fmt.Sprintf("%t.%d", j.Paused, j.PausedAt.UnixMicro()) }

// jobRow is a job with what its last run came to.
type jobRow struct {
	apitypes.ScheduledJob

	State  string // scheduled, paused, requested or off
	Off    string // the setting that keeps it off
	Result string
	Plan   string     // see [pauseOfJob]
	Next   *time.Time // nil: paused, or only the leader knows it
}

func (c *Console) jobRows(ctx context.Context) ([]jobRow, error) {
	jobs, err := daemon.ListJobs(ctx, c.Daemon.Postgres)
	if err != nil {
		return nil, err
	}
	next, settings := c.Daemon.NextRuns(), c.Daemon.Config()
	rows := make([]jobRow, len(jobs))
	for i, j := range jobs {
		rows[i] = jobRow{ScheduledJob: apitypes.OfScheduledJob(j, daemon.NextByClock(settings, j.Name, time.Now())), State: "scheduled", Result: apitypes.Counts(j.LastResult)}
		rows[i].Plan = pauseOfJob(j)
		if at := next[j.Name]; !j.Paused {
			rows[i].Next = cmp.Or(apitypes.OrNull(at), rows[i].NextRunAt)
		}
		switch rows[i].Off, _, _ = strings.Cut(daemon.OffBy(settings, j.Name), " "); {
		case rows[i].Off != "":
			rows[i].State = "off"
		case j.Paused:
			rows[i].State = "paused"
		case !j.RunRequestedAt.IsZero():
			rows[i].State = "requested"
		}
	}
	return rows, nil
}

// changeMode turns the mode's switch, for every instance.
func (c *Console) changeMode(w http.ResponseWriter, r *http.Request) error {
	before, err := c.Daemon.Postgres.ModeSwitch(r.Context())
	if err != nil {
		return err
	}

	alreadySo := before.Mode == r.PostFormValue("mode")
	if err := checkShown(r, stopOf(before)); err != nil && !alreadySo {
		return err
	}

	now, err := c.switchMode(r)
	switch {
	case err != nil:
		return err
	case alreadySo:
		return c.seeOther(w, r, "/", "already")
	default:
		return c.seeOther(w, r, "/", "mode_"+now.Mode())
	}
}

// stopOf is what a switch of the mode rests on. It tells one switch to observe from the next.
func stopOf(turn mode.Turn) string {
	if turn.Mode != config.ModeObserve {
		return config.ModeAct
	}

	return fmt.Sprintf("%s.%d", turn.Mode, turn.At.UnixMicro())
}

// ModePlan is [stopOf] the mode that the page shows.
func (p page) ModePlan() string { return stopOf(p.Mode.Switch) }

// switchMode does what `reconciler mode` does under the same name.
func (c *Console) switchMode(r *http.Request) (mode.State, error) {
	to := r.PostFormValue("mode")
	if to != config.ModeObserve && to != config.ModeAct {
		return mode.State{}, failedWith(http.StatusBadRequest, "%q is not a mode: use observe or act", to)
	}
	if err := texts.CheckTyped("reason", r.PostFormValue("reason")); err != nil {
		return mode.State{}, err
	}
	return c.Daemon.SwitchMode(r.Context(), to, actorOf(r), r.PostFormValue("reason"))
}

func (c *Console) apiMode(w http.ResponseWriter, r *http.Request) error {
	now := c.Daemon.Mode(r.Context())
	if now.Unread != nil {
		return now.Unread
	}
	writeMode(w, now)
	return nil
}

func (c *Console) apiChangeMode(w http.ResponseWriter, r *http.Request) error {
	now, err := c.switchMode(r)
	if err != nil {
		return err
	}
	writeMode(w, now)
	return nil
}

func writeMode(w http.ResponseWriter, now mode.State) {
	writeJSON(w, http.StatusOK, modeAnswer{1, apitypes.OfMode(now)})
}
