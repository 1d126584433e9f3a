package console

import (
	"encoding/json"
	"net/http"
	"strconv"

	"github.com/seckill/reconciler/internal/apitypes"
	"github.com/seckill/reconciler/internal/health/status"
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reconcile/render"
	"github.com/seckill/reconciler/reservation"
)

// The answers that no command shares.
type (
	failure struct {
		Schema int    `json:"schema"`
		Error  string `json:"error"`
	}
	scopeList struct {
		Schema    int                  `json:"schema"`
		Scopes    []apitypes.LiveScope `json:"scopes"`
		AlreadySo bool                 `json:"already_so,omitempty"` // of a change
		Warnings  []string             `json:"warnings,omitempty"`
	}
	taskList struct {
		Schema int             `json:"schema"`
		Tasks  []apitypes.Task `json:"tasks"`
	}
	runList struct {
		Schema int            `json:"schema"`
		Runs   []apitypes.Run `json:"runs"`
	}
	modeAnswer struct {
		Schema int           `json:"schema"`
		Mode   apitypes.Mode `json:"mode"`
	}
	approved struct {
		Schema int               `json:"schema"`
		Error  string            `json:"error,omitempty"` // why it stopped before its end
		Report apitypes.Approval `json:"report"`
	}
	decided struct {
		Schema int           `json:"schema"`
		Task   apitypes.Task `json:"task"`
	}
)

func writeJSON(w http.ResponseWriter, status int, value any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	enc := json.NewEncoder(w)
	enc.SetIndent("", "  ")
	enc.SetEscapeHTML(false)
	_ = enc.Encode(value) //nolint:errchkjson // the values are our own; the client may be gone
}

const defaultStatusMost = 2000

func (c *Console) apiStatus(w http.ResponseWriter, r *http.Request) error {
	most := defaultStatusMost
	if text := r.URL.Query().Get("most"); text != "" {
		var err error
		if most, err = strconv.Atoi(text); err != nil || most < 0 || most > 100_000 {
			return failedWith(http.StatusBadRequest, "most: %q is not from 0 to 100000", text)
		}
	}
	s, err := c.Daemon.Inspector().Status(r.Context(), most)
	if err != nil {
		return err
	}
	writeJSON(w, http.StatusOK, apitypes.OfStatus(s))
	return nil
}

func (c *Console) apiScopes(w http.ResponseWriter, r *http.Request) error {
	return c.writeScopes(w, r, scopeList{})
}

func (c *Console) writeScopes(w http.ResponseWriter, r *http.Request, answer scopeList) error {
	registered, err := c.Daemon.Postgres.Registry.Scopes(r.Context(), pgstore.ScopeFilter{
		ActivityID: r.URL.Query().Get("activity"), SKUID: r.URL.Query().Get("sku"), Live: true,
	})
	if err != nil {
		return err
	}
	live := make([]apitypes.LiveScope, len(registered))
	for i, s := range c.Daemon.Redis.Snapshots(r.Context(), pgstore.ScopesOf(registered)) {
		live[i] = apitypes.OfLiveScope(registered[i], s)
	}
	answer.Schema = 1
	answer.Scopes = live
	writeJSON(w, http.StatusOK, answer)
	return nil
}

func (c *Console) apiJobs(w http.ResponseWriter, r *http.Request) error {
	rows, err := c.jobRows(r.Context())
	if err != nil {
		return err
	}
	jobs := make([]apitypes.ScheduledJob, len(rows))
	for i, row := range rows {
		jobs[i] = row.ScheduledJob
	}
	writeJSON(w, http.StatusOK, apitypes.JobList{Schema: 1, Jobs: jobs})
	return nil
}

func (c *Console) apiTasks(w http.ResponseWriter, r *http.Request) error {
	filter, err := taskFilterOf(r)
	if err != nil {
		return err
	}
	tasks, err := c.Daemon.Postgres.Tasks.List(r.Context(), filter.stored(pgstore.Unresolved...))
	if err != nil {
		return err
	}
	views := make([]apitypes.Task, len(tasks))
	for i, t := range tasks {
		views[i] = apitypes.OfTask(t)
	}
	writeJSON(w, http.StatusOK, taskList{1, views})
	return nil
}

func (c *Console) apiTask(w http.ResponseWriter, r *http.Request) error {
	t, err := c.readTask(r.Context(), r.PathValue("id"))
	if err != nil {
		return err
	}
	sel, err := selectionOf(r)
	if err != nil {
		return err
	}
	plan, why := c.Daemon.Approver().Propose(r.Context(), t, sel)
	v := apitypes.OfProposed(t, plan, why)
	if why == nil {
		if v.Fingerprint, err = plan.Fingerprint(); err != nil {
			return err
		}
	}
	writeJSON(w, http.StatusOK, v)
	return nil
}

func (c *Console) apiDecide(w http.ResponseWriter, r *http.Request) error {
	t, report, err := c.decide(r)
	if report != nil {
		status, stopped := http.StatusOK, ""
		if err != nil {
			status, stopped = statusOf(err), err.Error()
		}
		writeJSON(w, status, approved{1, stopped, apitypes.OfApproval(*report, false)})
		return nil
	}
	if err != nil {
		return err
	}
	if t, err = c.Daemon.Postgres.Tasks.Get(r.Context(), t.ID); err != nil {
		return err
	}
	writeJSON(w, http.StatusOK, decided{1, apitypes.OfTask(t)})
	return nil
}

func (c *Console) apiChangeJob(w http.ResponseWriter, r *http.Request) error {
	if _, err := c.applyToJob(r); err != nil {
		return err
	}
	return c.apiJobs(w, r)
}

// apiChangeScopes makes the action that the request names, for a sale or for all versions of an activity.
func (c *Console) apiChangeScopes(w http.ResponseWriter, r *http.Request) error {
	d, err := buttonChange(r)
	if err != nil {
		return err
	}
	if err := c.applyChange(r, d); err != nil {
		return err
	}
	return c.writeScopes(w, r, scopeList{AlreadySo: d.AlreadySo, Warnings: allWithRoutes(texts.InEnglish(d.Warnings))})
}

func (c *Console) apiReport(w http.ResponseWriter, r *http.Request) error {
	report, err := c.Daemon.Postgres.Runs.Report(r.Context(), r.PathValue("id"))
	if err != nil {
		return err
	}
	w.Header().Set("Content-Type", "application/json")
	return render.Write(w, "json", report)
}

func (c *Console) apiReservation(w http.ResponseWriter, r *http.Request) error {
	e, err := c.Daemon.Inspector().Reservation(r.Context(), r.PathValue("id"), status.In{})
	if err != nil {
		return err
	}
	writeJSON(w, http.StatusOK, apitypes.OfExplanation(e, c.Hasher))
	return nil
}

func (c *Console) apiRequest(w http.ResponseWriter, r *http.Request) error {
	f, err := c.Daemon.Inspector().Request(r.Context(), r.PathValue("id"), status.In{})
	if err != nil {
		return err
	}
	writeJSON(w, http.StatusOK, apitypes.OfRequest(f, c.Hasher))
	return nil
}

// apiUser is a POST, so that the user id stays out of the addresses that proxies log.
func (c *Console) apiUser(w http.ResponseWriter, r *http.Request) error {
	userID := r.PostFormValue("user_id")
	if err := reservation.ValidateBuyerID(userID); err != nil {
		return failedWith(http.StatusBadRequest, "user_id: %w", err)
	}

	f, err := c.Daemon.Inspector().User(r.Context(), userID, status.In{})
	if err != nil {
		return err
	}
	writeJSON(w, http.StatusOK, apitypes.OfUser(userID, f, c.Hasher))

	return nil
}
