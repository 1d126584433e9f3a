package console

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/seckill/reconciler/internal/report/apitypes"
	"github.com/seckill/reconciler/internal/stock/sales"
	"github.com/seckill/reconciler/internal/stock/sales/skulist"
	"github.com/seckill/reconciler/reservation"
)

// creation is a new version: its form, its preview, or its result.
type creation struct {
	step
	sales.Creation

	Specs []sales.Spec // one for each SKU
	Force bool
	List  skulist.List
}

// Doubts are what needs a second confirmation.
func (d *creation) Doubts() []string { return slices.Concat(d.Mistakes, d.Slips) }

// OffersAlike groups the SKUs whose buyers will see the same.
func (d *creation) OffersAlike() [][]sales.Offer {
	return groupBy(d.Offers, func(o sales.Offer) string {
		return fmt.Sprint(o.Version.Version, o.Before, o.After, o.StartsAt.Unix(), o.EndsAt.Unix())
	})
}

// Units adds up the offers.
func (d *creation) Units(offers []sales.Offer) (units int64) {
	for _, o := range offers {
		units += o.Total
	}
	return units
}

// create shows the form and its preview on GET or with dry_run, and creates the version on POST. A form that is sent twice creates it once.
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
	answer := apitypes.OfCreation(data.Preview, data.List, data.DryRun)
	answer.Warnings = data.Warnings
	for _, note := range slices.Concat(data.List.Notes, data.ListWarnings(), data.Omitted.Warnings(), data.Unready) {
		answer.Warnings = append(answer.Warnings, note.EN)
	}
	writeJSON(w, http.StatusOK, answer)
	return nil
}

// applyCreation reads the form and creates its versions. A request cannot be prompted, so slips need force too.
func (c *Console) applyCreation(r *http.Request, d *creation) (err error) {
	if err := d.read(&form{r: r}); err != nil {
		return err
	}

	review := func(preview sales.Creation) error { return refuseUnless(d.Force || d.DryRun, preview.Slips) }

	d.Creation, err = c.manager().Create(r.Context(), sales.CreateRequest{
		Specs: d.Specs, Force: d.Force,
		FromList:      len(d.List.Columns) > 0, // a single id is meant as an addition
		ActionOptions: sales.ActionOptions[sales.Creation]{Actor: actorOf(r), DryRun: d.DryRun, Review: review},
	})
	if errors.Is(err, sales.ErrMistakes) {
		return refuseUnless(false, d.Doubts())
	}
	d.Warnings = append(d.Warnings, d.DurabilityWarnings...)

	return err
}

// mostSKUsAtOnce bounds one creation, which has to end within the request.
const mostSKUsAtOnce = 1000

func (d *creation) read(f *form) error {
	d.DryRun, d.Force = f.dryRun(), f.flag("force")
	f.check("activity", nil, reservation.ValidateSaleID(f.text("activity")))
	common := sales.Spec{
		ActivityID: f.text("activity"), Version: f.number("version", ""), Buckets: f.number("buckets", "1"), AllowSmall: f.flag("allow_small"),
		Retention: cmp.Or(f.duration("retention"), sales.DefaultRetention),
	}
	starts, ends := neededInstant(f, "starts"), neededInstant(f, "ends")
	common.StartsAt, common.StartsRelative, common.EndsAt, common.EndsRelative = starts.At, starts.Relative, ends.At, ends.Relative
	d.List = readSKUs(f)
	if f.err != nil {
		return f.err
	}
	specs, err := sales.SpecsOfList(d.List, common)
	if wrong, is := errors.AsType[*sales.SpecError](err); is {
		return fieldError{wrong.Field, &problem{http.StatusBadRequest, err}}
	}
	f.check("version", nil, err) // the ids are checked already
	d.Specs = specs
	return f.err
}

func neededInstant(f *form, name string) sales.Instant {
	at := f.instant(name)
	if at == nil {
		f.check(name, errTime, errors.New("starts and ends are both needed"))
		return sales.Instant{}
	}
	return *at
}
