package console

import (
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/seckill/reconciler/internal/apitypes"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/texts"
)

// auditPage is how many entries of the trail are shown at once.
const auditPage = 100

// auditOf reads one page of the trail, newest first. older is where the next page begins, or 0.
func (c *Console) auditOf(r *http.Request) (entries []pgstore.AuditRecord, older int64, err error) {
	var before int64
	if text := r.URL.Query().Get("before"); text != "" {
		if before, err = strconv.ParseInt(text, 10, 64); err != nil || before <= 0 {
			return nil, 0, failedWith(http.StatusBadRequest, "before: %q is not the number of an entry", text)
		}
	}
	filter := &form{r: r}
	entries, err = c.Daemon.Postgres.AuditTrail(r.Context(), pgstore.AuditFilter{
		Actor: filter.text("by"), Action: filter.text("action"), ActivityID: filter.text("activity"), SKUID: filter.text("sku"), Before: before, Limit: auditPage,
	})
	if len(entries) == auditPage {
		older = entries[auditPage-1].ID
	}
	return entries, older, err
}

// auditRow is an entry with the pages of what it is about.
type auditRow struct {
	pgstore.AuditRecord

	About link
}

func (c *Console) audit(w http.ResponseWriter, r *http.Request) error {
	entries, older, err := c.auditOf(r)
	if err != nil {
		return err
	}
	rows := make([]auditRow, len(entries))
	for i, e := range entries {
		rows[i] = auditRow{AuditRecord: e, About: link{Text: e.Subject}}
		switch {
		case strings.HasPrefix(e.Action, "task_"):
			rows[i].About = link{"#" + e.Subject, "/tasks/" + e.Subject}
		case strings.HasPrefix(e.Action, "repair_"):
			rows[i].About = named("", e.Subject)
		}
	}
	data := auditData{Entries: rows, Filter: r.URL.Query()}
	if older > 0 {
		next := r.URL.Query()
		next.Set("before", strconv.FormatInt(older, 10))
		data.Older = withQuery("/audit", next)
	}
	c.render(w, r, http.StatusOK, "audit", data)
	return nil
}

type auditData struct {
	Entries []auditRow
	Filter  url.Values
	Older   string // the address of the next page, with the same filter
}

// Actions lists the actions that the filter offers.
func (auditData) Actions() (actions []string) {
	for _, word := range texts.Words() {
		if action, ok := strings.CutPrefix(word, "audited_"); ok {
			actions = append(actions, action)
		}
	}
	slices.Sort(actions)
	return actions
}

func (c *Console) apiAudit(w http.ResponseWriter, r *http.Request) error {
	entries, _, err := c.auditOf(r)
	if err != nil {
		return err
	}
	writeJSON(w, http.StatusOK, apitypes.OfAudit(entries))
	return nil
}
