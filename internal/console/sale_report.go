package console

import (
	"bytes"
	"context"
	"html/template"
	"net/http"
	"slices"
	"strings"

	"github.com/seckill/reconciler/internal/report/salereport"
	"github.com/seckill/reconciler/internal/report/salereport/statement"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reconcile/render"
)

// inTurn runs read once no other page reads a sale, since that takes the reconciliations' connections.
func (c *Console) inTurn(ctx context.Context, read func(*salereport.Reader) error) error {
	select {
	case c.saleReportTurn <- struct{}{}:
		defer func() { <-c.saleReportTurn }()
		return read(c.Daemon.SaleReports())
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (c *Console) readSaleReport(r *http.Request, activityID string) (made *salereport.Report, _ error) {
	asked := r.URL.Query()
	q := salereport.Query{
		ActivityID: strings.TrimSpace(activityID), SKUID: strings.TrimSpace(asked.Get("sku")),
		TurnedAway: asked.Get("turned_away") == "1", CompareFor: pageLimit / 2,
	}
	err := c.inTurn(r.Context(), func(reader *salereport.Reader) (err error) {
		made, err = reader.Read(r.Context(), q)
		return err
	})
	return made, err
}

// saleReportData is the report of a sale, and what its links need.
type saleReportData struct {
	Title           string
	Body            template.HTML
	ActivityID, SKU string
	TurnedAway      bool
	Formats         []string
	UnknownBuyers   string // what the export of buyers lacks, or empty
}

func (c *Console) downloadSaleReport(w http.ResponseWriter, r *http.Request) error {
	format := r.URL.Query().Get("format")
	if !slices.Contains(statement.Formats(), format) {
		return failedWith(http.StatusBadRequest, "%q is not a format: use %s", format, strings.Join(statement.Formats(), ", "))
	}
	made, err := c.readSaleReport(r, r.URL.Query().Get("activity"))
	if err != nil {
		return err
	}
	return sendStatement(w, statement.Of(made, c.translatorOf(r).lang, readersZone(r)), "account-"+made.ActivityID, format)
}

func (c *Console) saleReport(w http.ResponseWriter, r *http.Request) error {
	asked := r.URL.Query()
	made, err := c.readSaleReport(r, asked.Get("activity"))
	if err != nil {
		return err
	}
	doc := statement.Of(made, c.translatorOf(r).lang, readersZone(r))
	body, err := doc.Body()
	if err != nil {
		return err
	}
	unknown, err := c.Daemon.SaleReports().UnknownBuyers(r.Context(), made.ActivityID, strings.TrimSpace(asked.Get("sku")))
	if err != nil {
		return err
	}
	c.render(w, r, http.StatusOK, "account", saleReportData{
		Title: doc.Title, Body: body, ActivityID: made.ActivityID, SKU: asked.Get("sku"), TurnedAway: asked.Get("turned_away") == "1",
		Formats: statement.Formats()[1:], UnknownBuyers: texts.Sentences(unknown...).In(doc.Language),
	})
	return nil
}

func (c *Console) apiSaleReport(w http.ResponseWriter, r *http.Request) error {
	made, err := c.readSaleReport(r, r.PathValue("activity"))
	if err == nil {
		writeJSON(w, http.StatusOK, made)
	}
	return err
}

// releasedBuyers sends the list of buyers who got no order. It is a POST, since it writes the audit trail.
func (c *Console) releasedBuyers(w http.ResponseWriter, r *http.Request) error {
	reason, err := reasonOf(r)
	if err != nil {
		return err
	}
	q := salereport.Query{ActivityID: r.PostFormValue("activity"), SKUID: r.PostFormValue("sku")}
	return c.inTurn(r.Context(), func(reader *salereport.Reader) error {
		list, err := reader.Released(r.Context(), q, salereport.Export{Actor: actorOf(r), Reason: reason, Hasher: c.Hasher})
		if err != nil {
			return err
		}
		return sendStatement(w, statement.OfReleased(list, c.translatorOf(r).lang, readersZone(r)), "buyers-"+q.ActivityID, render.FormatCSV)
	})
}

func sendStatement(w http.ResponseWriter, doc *statement.Statement, name, format string) error {
	var body bytes.Buffer
	if err := doc.Write(&body, format); err != nil {
		return err
	}
	sendFile(w, name, format, body.Bytes())
	return nil
}
