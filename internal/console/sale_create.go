package console

import (
	"cmp"
	"net/http"
	"slices"

	"github.com/seckill/reconciler/internal/authority"
	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/sales"
	"github.com/seckill/reconciler/internal/view"
)

// creation is a new version: its form, its preview, or its result.
type creation struct {
	step
	sales.Preview

	Spec     sales.Spec
	Force    bool
	Warnings []string
}

// Doubts are what needs a second confirmation.
func (d *creation) Doubts() []string { return slices.Concat(d.Mistakes, d.Slips) }

// create shows the form and its preview on GET, and creates the version on POST. A form that is sent twice creates it once.
func (c *Console) create(w http.ResponseWriter, r *http.Request) error {
	data, status := &creation{step: step{DryRun: true, r: r}}, http.StatusOK
	if r.Method == http.MethodPost || r.URL.Query().Has("total") {
		status = data.fail(c.applyCreation(r, data))
	}
	c.render(w, r, status, "create", data)
	return nil
}

func (c *Console) apiCreate(w http.ResponseWriter, r *http.Request) error {
	var data creation
	if err := c.applyCreation(r, &data); err != nil {
		return err
	}
	answer := view.OfCreation(data.Preview, data.DryRun)
	answer.Warnings = data.Warnings
	writeJSON(w, http.StatusOK, answer)
	return nil
}

// applyCreation does what `reconciler scope create` does.
func (c *Console) applyCreation(r *http.Request, d *creation) (err error) {
	if err := d.read(&form{r: r}); err != nil {
		return err
	}
	ctx, m, specs := r.Context(), c.manager(), []sales.Spec{d.Spec}
	if err := authority.New(m.Registry, m.Redis).MayChange(ctx); err != nil {
		return err
	}
	// Without this right the creation would stop half-way, with a version that is registered and never opens.
	if err := m.Registry.MayCreateReferenceStock(ctx); err != nil {
		return err
	}
	if d.Preview, err = m.Preview(ctx, specs); err != nil {
		return err
	}
	if d.Warnings, err = m.Warnings(ctx, specs); err != nil || d.DryRun {
		return err
	}
	if err := refuseUnless(d.Force, d.Doubts()); err != nil {
		return err
	}
	if err := m.CreateAll(ctx, specs, actorOf(r), nil); err != nil {
		return err
	}
	d.Warnings = append(d.Warnings, m.AwaitDurability(ctx, c.Daemon.Config().Redis, d.Spec.Scopes())...)
	return nil
}

func (d *creation) read(f *form) error {
	d.DryRun, d.Force = f.dryRun(), f.flag("force")
	d.Spec = sales.Spec{
		ActivityID: f.text("activity"), SKUID: f.text("sku"), Version: f.number("version", ""), Total: f.number("total", ""),
		Buckets: f.number("buckets", "1"), AllowSmall: f.flag("allow_small"),
	}
	retention, err := config.Duration(cmp.Or(f.text("retention"), sales.DefaultRetention.String()))
	f.check("retention", nil, err)
	starts, ends := f.instant("starts"), f.instant("ends")
	switch {
	case f.err != nil:
		return f.err
	case starts == nil || ends == nil:
		return failedWith(http.StatusBadRequest, "starts and ends are both needed: %w", errTime)
	}
	s := &d.Spec
	s.StartsAt, s.StartsRelative, s.EndsAt, s.EndsRelative, s.Retention = starts.At, starts.Relative, ends.At, ends.Relative, retention
	if err := s.Validate(); err != nil {
		return &problem{http.StatusBadRequest, err}
	}
	return nil
}
