package console

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/seckill/reconciler/internal/admin"
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/repair/approval"
	"github.com/seckill/reconciler/internal/sales"
	"github.com/seckill/reconciler/reservation"
)

// The hidden fields of a form that confirms a plan. The template "plan" writes them.
const (
	planField    = "plan"    // what the plan rests on
	currentField = "current" // the version that gateways sold when the page was made
)

// action is a change that an operator can make on a page.
type action struct {
	path string
	// serve applies the plan, or returns a [*sales.OutdatedError]. With dry_run, that of a sale shows the preview.
	serve   handler
	hasForm bool // serve also answers GET, with the form or the preview
	// preview shows the plan as it is now; nil means serve with dry_run.
	preview handler
	limit   time.Duration // how long serve may take; 0 means [pageLimit]
	// partial means that a refusal may follow a change of something else, so a second click must not try again.
	partial bool
}

// actions lists every change of the pages. Only what is listed here has a route.
func (c *Console) actions() []action {
	const sale = "/scopes/{activity}/{sku}/{version}"
	const activity = "/activities/{activity}"

	all := []action{
		{path: "/scopes/new", serve: c.create, hasForm: true, limit: creationLimit},
		{path: activity + "/replace", serve: c.create, hasForm: true, limit: creationLimit},
		{path: sale + "/supply", serve: c.adjustment, hasForm: true},
		{path: sale, serve: c.changeByButton},
		{path: activity, serve: c.changeByButton},
		{path: activity + "/rebuild", serve: c.rebuildActivity, preview: c.rebuildPage},
		{path: "/tasks/{id}", serve: c.decideTask, preview: c.taskAgain, partial: true},
		{path: "/tasks/group", serve: c.decideGroup, preview: c.backTo("/tasks"), partial: true},
		{path: "/jobs/{name}", serve: c.changeJob, preview: c.backTo("/jobs")},
		{path: "/mode", serve: c.changeMode, preview: c.backTo("/")},
	}

	for _, name := range saleActions {
		for _, page := range []string{sale, activity} {
			all = append(all, action{path: page + "/" + name, serve: c.changeSales(name), hasForm: true})
		}
	}

	return all
}

// confirmation applies an action's plan once, or shows a new preview if what the plan rests on has changed.
func (c *Console) confirmation(a action) handler {
	preview := a.preview
	if preview == nil {
		preview = a.serve
	}

	return func(w http.ResponseWriter, r *http.Request) error {
		followed := c.followCurrent(r)
		if a.preview == nil && (&form{r: r}).dryRun() {
			return a.serve(w, followed)
		}

		err := c.once(w, r, a, func(w http.ResponseWriter) error { return a.serve(w, followed) })
		if outdated := outdatedBy(err); outdated != nil {
			return preview(w, asPreview(followed, outdated))
		}

		return err
	}
}

// outdatedBy returns nil unless the error asks for a new preview.
func outdatedBy(err error) *sales.OutdatedError {
	if errors.Is(err, approval.ErrChanged) {
		return &sales.OutdatedError{}
	}

	outdated, _ := errors.AsType[*sales.OutdatedError](err)

	return outdated
}

// outdatedKey holds the [*sales.OutdatedError] of a request that has become a preview. Its page says so.
type outdatedKey struct{}

// asPreview turns a confirmation into a request for its preview.
func asPreview(r *http.Request, why *sales.OutdatedError) *http.Request {
	r = r.Clone(context.WithValue(r.Context(), outdatedKey{}, why))
	for _, fields := range []url.Values{r.Form, r.PostForm} {
		fields.Del("force") // it answered the warnings of the last preview
		fields.Set("dry_run", "true")
	}

	return r
}

// backTo is the preview of the actions whose buttons are on another page.
func (c *Console) backTo(page string) handler {
	return func(w http.ResponseWriter, r *http.Request) error { return c.seeOther(w, r, page, doneOutdated) }
}

// followCurrent moves a form that names the version on sale to the version that has taken its place since. An operator
// who pauses a campaign means the one that sells. The plan is then outdated, so the next page is a preview.
func (c *Console) followCurrent(r *http.Request) *http.Request {
	named := cmp.Or(r.PathValue("version"), r.FormValue("version"))
	was, err := strconv.ParseInt(named, 10, 64)
	if err != nil || r.PathValue("activity") == "" || named != r.FormValue(currentField) {
		return r
	}

	now := c.currentVersion(r.Context(), r.PathValue("activity"))
	if now == nil || *now <= was {
		return r
	}

	return c.inVersion(r, *now)
}

// inVersion returns the request for another version, without the SKUs that this version lacks. It returns the request as
// it is if no SKU would be left.
func (c *Console) inVersion(r *http.Request, version int64) *http.Request {
	activityID := r.PathValue("activity")
	buckets, err := c.Daemon.Postgres.Registry.Scopes(r.Context(), pgstore.ScopeFilter{ActivityID: activityID, SKUID: r.PathValue("sku"), Version: &version})
	if err != nil || len(buckets) == 0 {
		return r
	}

	moved := r.Clone(r.Context())
	number := strconv.FormatInt(version, 10)
	moved.Form.Set("version", number)

	if sku := r.PathValue("sku"); sku != "" {
		_, rest, _ := strings.Cut(r.URL.Path, "/scopes/"+activityID+"/"+sku+"/"+r.PathValue("version"))
		moved.URL = &url.URL{Path: versionPath(buckets[0].Scope.VersionID()) + rest}
		moved.SetPathValue("version", number)
	}

	if field, skus := chosenSKUs(r); len(skus) > 0 && !strings.HasSuffix(r.URL.Path, "/replace") { // that form's SKUs are the new list
		moved.Form[field] = stillIn(buckets, skus)
		if len(moved.Form[field]) == 0 {
			return r
		}
	}

	return moved
}

func stillIn(buckets []pgstore.RegisteredScope, skus []string) []string {
	has := map[string]bool{}
	for _, b := range buckets {
		has[b.Scope.SKUID] = true
	}

	return slices.DeleteFunc(skus, func(sku string) bool { return !has[sku] })
}

// currentVersion returns nil unless Redis names one. It waits only briefly, since no action depends on it.
func (c *Console) currentVersion(ctx context.Context, activityID string) *int64 {
	ctx, cancel := context.WithTimeout(ctx, c.Patience/3)
	defer cancel()

	if current, known, _ := c.Daemon.Redis.CurrentVersion(ctx, activityID); known {
		return &current
	}

	return nil
}

// plan is the hidden fields of a form that confirms a change to sales.
type plan struct {
	Basis   sales.Basis
	Current *int64
}

// planOf returns the plan that the form confirms, or else the one that its preview is about to show. An outdated plan is
// an error here already, so that the operator gets a new preview instead of a refusal of the old one.
func (c *Console) planOf(f *form, subject sales.Subject) (plan, error) {
	if seen := f.seen(); !seen.IsZero() {
		confirmed := plan{Basis: seen}
		if current, err := strconv.ParseInt(f.text(currentField), 10, 64); err == nil {
			confirmed.Current = &current
		}

		return confirmed, c.manager().CheckBasis(f.r.Context(), seen, subject)
	}
	if isAPI(f.r) || !f.dryRun() { // planned and applied in one call
		return plan{}, nil
	}

	shown, err := c.readPlan(f.r.Context(), f.r.PathValue("activity"), subject)
	shown.Basis.At = f.previewedAt()

	return shown, err
}

func (c *Console) readPlan(ctx context.Context, activityID string, subject sales.Subject) (p plan, err error) {
	if p.Basis, err = c.manager().Basis(ctx, subject); err == nil && activityID != "" {
		p.Current = c.currentVersion(ctx, activityID)
	}

	return p, err
}

// buttonPlan is the plan of the buttons that change a sale, or one of its buckets, from the page that shows it. If the
// plan cannot be read in time, the buttons work without one: an operator must be able to pause a sale in an outage.
func (c *Console) buttonPlan(ctx context.Context, id reservation.VersionID, bucket *int64) plan {
	if admin.CallerOf(ctx).Role < admin.RoleChange {
		return plan{}
	}

	ctx, cancel := c.withPatience(ctx)
	defer cancel()

	p, _ := c.readPlan(ctx, id.ActivityID, sales.Choice{ActivityID: id.ActivityID, SKUs: []string{id.SKUID}, Version: &id.Version, Bucket: bucket})

	return p
}

// bucketPlan is [Console.buttonPlan] for the bucket with that tag, if it is one.
func (c *Console) bucketPlan(ctx context.Context, tag string) plan {
	scope := scopeOf(tag)
	if scope == nil {
		return plan{}
	}

	return plan{Basis: c.buttonPlan(ctx, scope.VersionID(), &scope.Bucket).Basis} // a task is about its own version
}

// checkShown returns a [*sales.OutdatedError] if the form's page showed another state of a job or of the mode.
func checkShown(r *http.Request, state string) error {
	if shown := r.PostFormValue(planField); shown != "" && shown != state {
		return &sales.OutdatedError{}
	}

	return nil
}
