package console

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/seckill/reconciler/internal/apitypes"
	"github.com/seckill/reconciler/internal/sales"
	"github.com/seckill/reconciler/internal/stores"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/lua"
)

// saleActions are the changes that have a page with a preview, for one sale and for many of an activity.
var saleActions = []string{"pause", "resume", "reschedule", "close", "hold", "unhold"}

var stateAfter = map[string]lua.State{"pause": lua.StatePaused, "resume": lua.StateActive, "close": lua.StateClosed}

// saleChange is a change of some sales of one activity: its preview, or its result.
type saleChange struct {
	step
	sales.Chosen

	Action   string
	Choice   sales.Choice
	Single   bool // the address names the sale, so nothing is left out
	OnlyLost bool // of a closing: only the buckets that Redis has lost
	Ready    bool // the preview has found nothing against it

	version int64 // of the sales

	Plans []sales.Rescheduled
	Slips []string
}

// changeSales previews a change on GET or with dry_run, and makes it on POST.
func (c *Console) changeSales(action string) handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		d := &saleChange{step: step{r: r}, Action: action}
		err := c.applyChange(r, d)
		switch {
		case statusOf(err) == http.StatusNotFound:
			return err
		case err == nil && !d.DryRun && action != "reschedule": // new times are shown beside the old ones
			return c.seeOther(w, r, d.Back(), action)
		}
		c.render(w, r, d.fail(err), "change", d)
		return nil
	}
}

// applyChange does what `reconciler scope` does under the action's name.
func (c *Console) applyChange(r *http.Request, d *saleChange) (err error) {
	f := &form{r: r}
	if err := d.read(f); err != nil {
		return err
	}
	if d.Chosen, err = c.manager().Choose(r.Context(), d.Choice); err != nil {
		return err
	}
	d.version = d.Sales[0].Version.Version
	if d.Action == "reschedule" {
		return c.applyTimes(f, d)
	}
	if d.OnlyLost {
		if d.Chosen = d.Lost(); len(d.Sales) == 0 {
			return fmt.Errorf("%w: Redis has lost none of them", sales.ErrNothingLeft)
		}
	}
	if target, known := stateAfter[d.Action]; known {
		if d.Chosen, err = c.manager().PlanChange(r.Context(), d.Chosen, target, d.Single); err != nil {
			return err
		}
	}
	d.Ready = len(d.Sales) > 0
	if d.DryRun {
		return nil
	}
	if err := c.applyToChosen(r, d); err != nil {
		return err
	}
	err = notAll(d.Chosen)
	d.Ready = err == nil
	return err
}

func (c *Console) applyToChosen(r *http.Request, d *saleChange) error {
	if d.Action != "pause" || d.Single {
		return c.applyToScopes(r, d.Scopes(), d.Action)
	}
	reason, err := reasonOf(r)
	if err != nil {
		return err
	}
	return c.manager().Pause(r.Context(), d.Chosen, actorOf(r), reason)
}

// notAll names the SKUs that needed a change and did not get it, if there are any.
func notAll(chosen sales.Chosen) error {
	var skus []string
	var why texts.Text
	for _, out := range chosen.LeftOut {
		if out.Failed {
			skus = append(skus, out.SKUID)
			why = cmp.Or(why, out.Why)
		}
	}
	if skus == nil {
		return nil
	}
	return fmt.Errorf("%w. SKU %s: %s", errNotAll, strings.Join(skus, ", "), why)
}

var errNotAll = errors.New("the change was made for all SKUs but some, whose buyers may still meet the old state")

// read takes the sales from the address, or from the form: those that are ticked, or else those that were listed.
func (d *saleChange) read(f *form) error {
	d.DryRun, d.Choice.ActivityID, d.Single = f.dryRun(), f.r.PathValue("activity"), f.r.PathValue("sku") != ""
	d.Choice.ToPause = d.Action == "pause"
	d.OnlyLost = d.Action == "close" && f.flag("lost")
	if f.text("bucket") != "" && d.Action != "reschedule" {
		d.Choice.Bucket = new(f.number("bucket", ""))
	}
	if d.Single {
		id, err := versionOf(f.r)
		d.Choice.SKUs, d.Choice.Version = []string{id.SKUID}, &id.Version
		return cmp.Or(err, f.err)
	}
	if f.text("version") != "" {
		d.Choice.Version = new(f.number("version", ""))
	}
	d.Choice.SKUs = strings.Fields(cmp.Or(strings.Join(f.r.Form["sku"], " "), f.text("listed")))
	if f.r.Form.Has("sku") && len(d.Choice.SKUs) == 0 { // a script's unset variable must not choose the whole activity
		f.check("sku", nil, errors.New("it is empty: leave it out to choose all SKUs"))
	}
	return f.err
}

func (c *Console) applyTimes(f *form, d *saleChange) (err error) {
	ctx, m := f.r.Context(), c.manager()
	times := sales.Times{Starts: f.instant("starts"), Ends: f.instant("ends"), LongerBy: f.duration("longer_by"), EndsWere: f.text("ends_were")}
	force := f.flag("force")
	if f.err != nil {
		return f.err
	}
	if !d.Single {
		if d.Chosen, err = d.ForTimes(times); err != nil {
			return err
		}
	}
	plans, err := m.PreviewTimes(ctx, d.IDs(), times)
	if err != nil {
		return err
	}
	d.Plans, d.Slips, d.Ready = plans, sales.SlipsOf(plans), true
	if !d.DryRun {
		reason, err := reasonOf(f.r)
		if err = cmp.Or(err, refuseUnless(force, d.Slips)); err != nil {
			return err
		}
		if plans, err = m.SetTimes(ctx, d.IDs(), times, actorOf(f.r), reason); err != nil {
			d.Ready = false // the times may have moved, so the preview is no longer true
			return err
		}
		d.Plans = plans
	}
	if current, known, _ := c.Daemon.Redis.CurrentVersion(ctx, d.Choice.ActivityID); known && current != d.Sales[0].Version.Version {
		d.Slips = append(d.Slips, fmt.Sprintf("the current version is %d, not %d: its sale is unchanged", current, d.Sales[0].Version.Version))
	}
	return nil
}

// Page is the address of the change.
func (d *saleChange) Page() string { return d.r.URL.EscapedPath() }

// Back is the page that shows the sales. For the version on sale, that is the whole campaign's.
func (d *saleChange) Back() string {
	page := strings.TrimSuffix(d.Page(), "/"+d.Action)
	current := slices.ContainsFunc(d.Sales, func(s sales.Sale) bool {
		return slices.ContainsFunc(s.Live, func(b stores.LiveBucket) bool { return b.Current == b.Scope.Version })
	})
	if d.Single || d.Choice.Version == nil || current {
		return page
	}
	return fmt.Sprint(page, "?version=", *d.Choice.Version)
}

// SKUs are those of the preview. The form that confirms it names them, so that it changes no other.
func (d *saleChange) SKUs() []string {
	skus := make([]string, len(d.Sales))
	for i, s := range d.Sales {
		skus[i] = s.SKUID
	}
	return skus
}

// OfActivity reports whether the activity is paused or resumed as a whole. Its form must then name no SKU.
func (d *saleChange) OfActivity() bool {
	return len(d.Choice.SKUs) == 0 && (d.Action == "pause" || d.Action == "resume")
}

// Confirmable reports whether there is something to confirm. A form for new times is shown empty first.
func (d *saleChange) Confirmable() bool {
	asked := d.Action != "reschedule" || slices.ContainsFunc([]string{"starts", "ends", "longer_by", "again"}, func(name string) bool { return d.Typed(name) != "" })
	return d.Ready && !d.Done() && asked
}

// Shortens reports whether buyers lose time in which they could have bought.
func (d *saleChange) Shortens() bool {
	return slices.ContainsFunc(d.Plans, func(p sales.Rescheduled) bool { return p.Shortens })
}

// EndsWere keeps a form that is sent twice from making the sales longer twice.
func (d *saleChange) EndsWere() string { return sales.EndsOf(d.Plans) }

// Timings groups the sales that have the same times before and after.
func (d *saleChange) Timings() [][]sales.Rescheduled {
	return groupBy(d.Plans, func(p sales.Rescheduled) [4]int64 {
		return [4]int64{p.Before.StartsAt.Unix(), p.Before.EndsAt.Unix(), p.After.StartsAt.Unix(), p.After.EndsAt.Unix()}
	})
}

// closing is what the end of some sales leaves behind, in JSON. The numbers are those just before it.
type closing struct {
	Schema    int   `json:"schema"`
	DryRun    bool  `json:"dry_run"`
	Available int64 `json:"available"`      // units that stay unsold
	Undecided int64 `json:"undecided"`      // reservations that the daemon still settles
	Unread    int   `json:"unread_buckets"` // they are in neither number
}

// Sum adds up the numbers of the chosen buckets.
func (d *saleChange) Sum() *versionRow {
	sum := &versionRow{}
	for _, s := range d.Sales {
		for _, b := range s.Live {
			sum.add(bucketRow{LiveScope: apitypes.OfLiveScope(b.RegisteredScope, b.Redis)})
		}
	}
	return sum
}

// apiChange makes a change for a route of the API, and answers with what answer makes of it.
func (c *Console) apiChange(action string, answer func(*saleChange) any) handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		d := &saleChange{step: step{r: r}, Action: action}
		if err := c.applyChange(r, d); err != nil {
			return err
		}
		writeJSON(w, http.StatusOK, answer(d))
		return nil
	}
}

func closingOf(d *saleChange) any {
	sum := d.Sum()
	return closing{1, d.DryRun, sum.Available, sum.Undecided, sum.Unread}
}

func rescheduledOf(d *saleChange) any {
	answer := apitypes.OfRescheduled(d.Plans[0], d.DryRun)
	answer.Warnings = d.Slips
	return answer
}

// activityChange is a change of an activity's sales in JSON.
type activityChange struct {
	Schema   int           `json:"schema"`
	DryRun   bool          `json:"dry_run"`
	Version  int64         `json:"activity_version"`
	Sales    []changedSale `json:"sales"`
	LeftOut  []leftOutSale `json:"left_out"`
	EndsWere string        `json:"ends_were,omitempty"` // of a preview of new times
	Warnings []string      `json:"warnings,omitempty"`
}

// changedSale has the numbers from just before the change, and the times after it.
type changedSale struct {
	SKUID     string    `json:"sku_id"`
	Available int64     `json:"available"`
	Undecided int64     `json:"undecided"`
	Unread    bool      `json:"unread"` // a bucket is in neither number
	StartsAt  time.Time `json:"starts_at"`
	EndsAt    time.Time `json:"ends_at"`
}

type leftOutSale struct {
	SKUID string `json:"sku_id"`
	Why   string `json:"why"`
}

func activityChangeOf(d *saleChange) any {
	answer := activityChange{Schema: 1, DryRun: d.DryRun, Version: d.version, Sales: []changedSale{}, LeftOut: []leftOutSale{}, Warnings: d.Slips}
	for _, p := range d.Lifted {
		answer.Warnings = append(answer.Warnings, texts.Say("resume.lifts", "sku", p.SKUID, "why", p.Why).EN)
	}
	for i, s := range d.Sales {
		after := s.Version
		if d.Plans != nil {
			after = d.Plans[i].After
		}
		answer.Sales = append(answer.Sales, changedSale{s.SKUID, s.Available(), s.Undecided(), s.Unread(), after.StartsAt.UTC(), after.EndsAt.UTC()})
	}
	for _, l := range d.LeftOut {
		answer.LeftOut = append(answer.LeftOut, leftOutSale{l.SKUID, l.Why.EN})
	}
	if d.Plans != nil && d.DryRun {
		answer.EndsWere = d.EndsWere()
	}
	return answer
}
