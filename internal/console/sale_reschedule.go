package console

import (
	"fmt"
	"net/http"

	"github.com/seckill/reconciler/internal/sales"
	"github.com/seckill/reconciler/internal/view"
	"github.com/seckill/reconciler/reservation"
)

// rescheduling is a change of a version's times: its preview, or its result.
type rescheduling struct {
	step
	sales.Rescheduled

	ID reservation.VersionID
}

// reschedule previews new times on GET and sets them on POST.
func (c *Console) reschedule(w http.ResponseWriter, r *http.Request) (err error) {
	data := &rescheduling{step: step{r: r}}
	if data.ID, err = versionOf(r); err != nil {
		return err
	}
	c.render(w, r, data.fail(c.applyTimes(r, data)), "reschedule", data)
	return nil
}

func (c *Console) apiReschedule(w http.ResponseWriter, r *http.Request) (err error) {
	var data rescheduling
	if data.ID, err = versionOf(r); err != nil {
		return err
	}
	if err := c.applyTimes(r, &data); err != nil {
		return err
	}
	writeJSON(w, http.StatusOK, view.OfRescheduled(data.Rescheduled, data.DryRun))
	return nil
}

// applyTimes does what `reconciler scope reschedule` does.
func (c *Console) applyTimes(r *http.Request, d *rescheduling) (err error) {
	f, m := &form{r: r}, c.manager()
	d.DryRun = f.dryRun()
	change, force, reason := sales.Reschedule{VersionID: d.ID, Starts: f.instant("starts"), Ends: f.instant("ends")}, f.flag("force"), f.reason()
	if f.err != nil {
		return f.err
	}
	if d.Rescheduled, err = m.PreviewReschedule(r.Context(), change); err != nil {
		return err
	}
	if !d.DryRun {
		if err := refuseUnless(force, d.Slips); err != nil {
			return err
		}
		if d.Rescheduled, err = m.Reschedule(r.Context(), change, actorOf(r), reason); err != nil {
			return err
		}
	}
	if current, known, _ := m.Redis.CurrentVersion(r.Context(), d.ID.ActivityID); known && current != d.ID.Version {
		d.Slips = append(d.Slips, fmt.Sprintf("the current version is %d, not %d: its sale is unchanged", current, d.ID.Version))
	}
	return nil
}
