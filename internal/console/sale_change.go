package console

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/seckill/reconciler/internal/apitypes"
	"github.com/seckill/reconciler/internal/sales"
	"github.com/seckill/reconciler/internal/stores"
	"github.com/seckill/reconciler/internal/texts"
)

// saleActions are the changes that have a page with a preview, for one sale and for many of an activity.
var saleActions = []string{"pause", "resume", "reschedule", "close", "hold", "unhold"}

// saleChange is a change of some sales of one activity: its preview, or its result.
type saleChange struct {
	step
	sales.Chosen

	Action   string
	Choice   sales.Choice
	Single   bool // the address names the sale
	OnlyLost bool // of a closing: only the buckets that Redis has lost
	Ready    bool // the preview has found nothing against it

	Plans    []sales.Rescheduled
	Slips    []texts.Text
	Warnings []texts.Text
	// Unconfirmed means that a Redis failover may lose the change, so its result gets a page with the warnings.
	Unconfirmed bool
}

// changeSales previews a change on GET or with dry_run, and makes it on POST.
func (c *Console) changeSales(action string) handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		return c.showChange(w, r, &saleChange{r: r, Action: action})
	}
}

// changeByButton is [Console.changeSales] for the address of a sale or an activity, where the button names the action.
func (c *Console) changeByButton(w http.ResponseWriter, r *http.Request) error {
	d, err := buttonChange(r)
	if err != nil {
		return err
	}

	return c.showChange(w, r, d)
}

// buttonChange reads the action of [Console.changeByButton]. That of an activity covers all its versions.
func buttonChange(r *http.Request) (*saleChange, error) {
	d := &saleChange{r: r, Action: r.PostFormValue("action")}
	d.Choice.AllVersions = r.PathValue("sku") == ""

	switch {
	case d.Choice.AllVersions && d.Action != "hold" && d.Action != "unhold":
		return nil, failedWith(http.StatusBadRequest, "%q is not an action on an activity: hold or unhold", d.Action)
	case stateActions[d.Action] == nil:
		return nil, failedWith(http.StatusBadRequest, "%q is not an action on a scope: hold, unhold, pause, resume or close", d.Action)
	default:
		return d, nil
	}
}

func (c *Console) showChange(w http.ResponseWriter, r *http.Request, d *saleChange) error {
	err := c.applyChange(r, d)

	switch {
	case statusOf(err) == http.StatusNotFound, outdatedBy(err) != nil:
		return err
	case err == nil && !d.DryRun && d.Action != "reschedule" && !d.NothingResumed() && !d.Unconfirmed: // those need more than a sentence
		return c.seeOther(w, r, cmp.Or(r.PostFormValue("next"), d.Back()), d.result())
	}

	c.render(w, r, d.fail(err), "change", d)

	return nil
}

// result selects the word done_NAME.
func (d *saleChange) result() string {
	if d.AlreadySo {
		return "already"
	}

	return d.Action
}

// NothingResumed reports whether a resume finds only sales that it leaves out, or that are not paused.
func (d *saleChange) NothingResumed() bool {
	return d.Action == "resume" && d.AlreadySo && len(d.LeftOut) > 0
}

func (d *saleChange) again() (string, url.Values) {
	if d.Done() {
		return d.Back(), nil
	}

	return d.Page(), d.previewAgain()
}

// applyChange reads the form, and calls the action that it names.
func (c *Console) applyChange(r *http.Request, d *saleChange) error {
	f := &form{r: r}
	if err := d.read(f); err != nil {
		return err
	}

	if d.Action == "reschedule" {
		return c.applyTimes(f, d)
	}

	return c.applyState(f, d)
}

var stateActions = map[string]func(*sales.Manager, context.Context, sales.StateRequest) (sales.StateChange, error){
	"pause": (*sales.Manager).Pause, "resume": (*sales.Manager).Resume, "close": (*sales.Manager).Close,
	"hold": (*sales.Manager).Hold, "unhold": (*sales.Manager).Unhold,
}

// applyState makes one of the [stateActions].
func (c *Console) applyState(f *form, d *saleChange) (err error) {
	r := f.r
	request := sales.StateRequest{Choice: d.Choice, Exact: d.Single, OnlyLost: d.OnlyLost}
	if d.Plan, err = c.planOf(f, request); err != nil {
		return err
	}

	// A missing reason is reported at the review, so that the page can show the preview again.
	reason, reasonErr := reasonOf(r)
	review := func(preview sales.StateChange) error {
		d.Ready = len(preview.Sales) > 0
		if d.DryRun {
			return nil
		}

		return reasonErr
	}

	request.ActionOptions = sales.ActionOptions[sales.StateChange]{Actor: actorOf(r), Reason: reason, DryRun: d.DryRun, Seen: d.Plan.Basis, Review: review}
	change, err := stateActions[d.Action](c.manager(), r.Context(), request)
	d.Chosen = change.Chosen
	d.Warnings = change.Warnings
	d.Unconfirmed = change.Unconfirmed
	d.AlreadySo = err == nil && change.AlreadySo
	if err == nil && !d.DryRun {
		err = notAll(change.Failures())
	}
	d.Ready = d.Ready && (err == nil || errors.Is(err, reasonErr))

	return err
}

// notAll names the SKUs that needed a change and did not get it, if there are any.
func notAll(failures []sales.LeftOut) error {
	if len(failures) == 0 {
		return nil
	}

	var skus []string
	for _, out := range failures {
		skus = append(skus, out.SKUID)
	}

	return fmt.Errorf("%w. SKU %s: %s", errNotAll, strings.Join(skus, ", "), failures[0].Why)
}

var errNotAll = errors.New("the change was made for all SKUs but some, whose buyers may still meet the old state")

// read takes the sales from the address, or from the form: those that are ticked, or else those that were listed.
func (d *saleChange) read(f *form) error {
	d.DryRun, d.Choice.ActivityID, d.Single = f.dryRun(), f.r.PathValue("activity"), f.r.PathValue("sku") != ""
	d.OnlyLost = d.Action == "close" && f.flag("lost")
	if f.text("bucket") != "" && d.Action != "reschedule" {
		d.Choice.Bucket = new(f.number("bucket", ""))
	}
	if d.Single {
		id, err := versionOf(f.r)
		d.Choice.SKUs, d.Choice.Version = []string{id.SKUID}, &id.Version
		return cmp.Or(err, f.err)
	}
	if d.Choice.AllVersions {
		return f.err
	}
	if f.text("version") != "" {
		d.Choice.Version = new(f.number("version", ""))
	}
	field, skus := chosenSKUs(f.r)
	d.Choice.SKUs = skus
	d.Choice.Filtered = field == "listed"
	if field == "sku" && len(skus) == 0 { // a script's unset variable must not choose the whole activity
		f.check("sku", nil, errors.New("it is empty: leave it out to choose all SKUs"))
	}
	return f.err
}

// chosenSKUs returns the SKUs that are ticked, or else those that the page's filter has listed, with the name of their field.
func chosenSKUs(r *http.Request) (field string, skus []string) {
	field = "listed"
	if r.Form.Has("sku") {
		field = "sku"
	}

	return field, strings.Fields(strings.Join(r.Form[field], " "))
}

func (c *Console) applyTimes(f *form, d *saleChange) (err error) {
	times := sales.Times{Starts: f.instant("starts"), Ends: f.instant("ends"), LongerBy: f.duration("longer_by"), EndsWere: f.text("ends_were")}
	force := f.flag("force")
	if f.err != nil {
		return f.err
	}

	request := sales.RescheduleRequest{Choice: d.Choice, Times: times, Single: d.Single}
	if d.Plan, err = c.planOf(f, request); err != nil {
		return err
	}

	reason, reasonErr := reasonOf(f.r)
	review := func(preview sales.ScheduleChange) error {
		d.Slips = sales.SlipsOf(preview.Plans)
		d.Ready = true
		if d.DryRun {
			return nil
		}

		if err := cmp.Or(reasonErr, refuseUnless(force, d.Slips)); err != nil {
			return err
		}
		d.Ready = false // even a failed change may move the times, which outdates the preview

		return nil
	}

	request.ActionOptions = sales.ActionOptions[sales.ScheduleChange]{Actor: actorOf(f.r), Reason: reason, DryRun: d.DryRun, Seen: d.Plan.Basis, Review: review}
	change, err := c.manager().Reschedule(f.r.Context(), request)
	d.Chosen = change.Chosen
	d.Plans = change.Plans
	d.Warnings = change.Warnings
	d.AlreadySo = err == nil && change.AlreadySo()

	return err
}

// warningsForAPI lists everything that the page would warn of.
func (d *saleChange) warningsForAPI() []string {
	all := texts.InEnglish(slices.Concat(d.Slips, d.Warnings))
	if d.NothingResumed() {
		all = append(all, texts.Say("change.nothing_resumed").EN)
	}
	for _, p := range d.Lifted {
		all = append(all, texts.Say("resume.lifts", "sku", p.SKUID, "why", p.Why).EN)
	}

	return allWithRoutes(all)
}

// Back is the page that shows the sales. For the version on sale, that is the whole campaign's.
func (d *saleChange) Back() string {
	page := activityPath(d.Choice.ActivityID)
	if d.Single {
		id, _ := versionOf(d.r) // a wrong address has no page
		page = versionPath(id)
	}

	current := slices.ContainsFunc(d.Sales, func(s sales.Sale) bool {
		return slices.ContainsFunc(s.Live, func(b stores.LiveBucket) bool { return b.Current == b.Scope.Version })
	})
	if d.Single || d.Choice.Version == nil || current {
		return page
	}
	return fmt.Sprint(page, "?version=", *d.Choice.Version)
}

// SKUs are those that the plan changes.
func (d *saleChange) SKUs() []string {
	skus := make([]string, len(d.Sales))
	for i, s := range d.Sales {
		skus[i] = s.SKUID
	}
	return slices.Compact(skus)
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
	AlreadySo bool  `json:"already_so"`
	Available int64 `json:"available"`      // units that stay unsold
	Undecided int64 `json:"undecided"`      // reservations that the daemon still settles
	Unread    int   `json:"unread_buckets"` // they are in neither number

	Warnings []string `json:"warnings,omitempty"`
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
		d := &saleChange{r: r, Action: action}
		if err := c.applyChange(r, d); err != nil {
			return err
		}
		writeJSON(w, http.StatusOK, answer(d))
		return nil
	}
}

func closingOf(d *saleChange) any {
	sum := d.Sum()
	return closing{1, d.DryRun, d.AlreadySo, sum.Available, sum.Undecided, sum.Unread, d.warningsForAPI()}
}

func rescheduledOf(d *saleChange) any {
	answer := apitypes.OfRescheduled(d.Plans[0], d.DryRun)
	answer.Warnings = d.warningsForAPI()
	return answer
}

// activityChange is a change of an activity's sales in JSON.
type activityChange struct {
	Schema    int           `json:"schema"`
	DryRun    bool          `json:"dry_run"`
	AlreadySo bool          `json:"already_so"` // of every sale that is not left out
	Version   int64         `json:"activity_version"`
	Sales     []changedSale `json:"sales"`
	LeftOut   []leftOutSale `json:"left_out"`
	EndsWere  string        `json:"ends_were,omitempty"` // of a preview of new times
	Warnings  []string      `json:"warnings,omitempty"`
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
	answer := activityChange{
		Schema: 1, DryRun: d.DryRun, AlreadySo: d.AlreadySo, Version: d.Version, Sales: []changedSale{}, LeftOut: []leftOutSale{}, Warnings: d.warningsForAPI(),
	}
	for i, s := range d.Sales {
		after := s.Version
		if d.Plans != nil {
			after = d.Plans[i].After
		}
		answer.Sales = append(answer.Sales, changedSale{s.SKUID, s.Available(), s.Undecided(), s.Unread(), after.StartsAt.UTC(), after.EndsAt.UTC()})
	}
	for _, l := range d.LeftOut {
		answer.LeftOut = append(answer.LeftOut, leftOutSale{l.SKUID, withRoutes(l.Why.EN)})
	}
	if d.Plans != nil && d.DryRun {
		answer.EndsWere = sales.EndsOf(d.Plans)
	}
	return answer
}
