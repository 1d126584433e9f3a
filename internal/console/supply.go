package console

import (
	"errors"
	"net/http"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/sales"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/transfer"
)

var errUnits = errors.New("the units must be a whole number above 0")

// supplyData is a change of stock: its preview, or its result.
type supplyData struct {
	sales.Supplied

	Request   sales.Supply
	Action    string // add or withdraw
	Asked     int64
	NotRaised bool // the shop's own total must be raised first
	Retry     bool // the form is offered again, with the same id
	Problem   *pageError
}

// supply previews a change of stock on GET and makes it on POST. The preview draws the request's id, so a form that
// is sent twice changes the stock once.
func (c *Console) supply(w http.ResponseWriter, r *http.Request) error {
	data, err := supplyOf(r)
	if err != nil {
		return err
	}
	manager := &sales.Manager{Redis: c.Daemon.Redis, Registry: c.Daemon.Postgres}
	data.Supplied, err = manager.Supply(r.Context(), data.Request)
	status := http.StatusOK
	if err != nil {
		status, data.Problem, data.NotRaised = statusOf(err), new(describeError(err)), errors.Is(err, pgstore.ErrTotalNotRaised)
		// This attempt or an earlier one may have been committed. A new id would then change the stock twice.
		data.Retry = !data.Request.DryRun && len(data.Rows) == 0
		if data.Retry && (status >= http.StatusInternalServerError || away(err)) {
			data.Problem.Word = "supply_unknown"
		}
	}
	c.render(w, r, status, "supply", data)
	return nil
}

func supplyOf(r *http.Request) (d supplyData, err error) {
	s := &d.Request
	if s.Key, err = versionOf(r); err != nil {
		return d, err
	}
	if d.Asked, err = config.Int(r.FormValue("units")); err != nil || d.Asked <= 0 {
		return d, errors.Join(errUnits, err)
	}
	switch d.Action = r.FormValue("action"); d.Action {
	case "add":
		s.Units = d.Asked
	case "withdraw":
		s.Units = -d.Asked
	default:
		return d, failedWith(http.StatusBadRequest, "%q is not a change of stock: use add or withdraw", d.Action)
	}
	s.Actor, s.TotalRaised = actorOf(r), r.FormValue("total_raised") != ""
	if r.Method != http.MethodPost {
		s.ID, s.DryRun = transfer.NewID(), true
		return d, nil
	}
	s.ID = r.PostFormValue("id")
	s.Reason, err = reasonOf(r)
	return d, err
}
