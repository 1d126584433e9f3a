package console

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/seckill/reconciler/internal/inspect"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/reservation"
)

// activityRow is the SKUs of an activity in one version, summed up.
type activityRow struct {
	ActivityID       string
	Version          int64
	Sales            []*versionRow
	Sum              *versionRow // of all their buckets
	Statuses         []statusCount
	StartsAt, EndsAt time.Time     // the first and the last
	OtherVersions    []activityRow // set on the overview, which has no rows for them
}

// Troubled counts the SKUs with problems.
func (a activityRow) Troubled() int { return len(only(a.Sales, (*versionRow).troubled)) }

// Level is that of the worst SKU.
func (a activityRow) Level() string {
	for _, level := range []string{inspect.Bad, inspect.Warn} {
		if slices.ContainsFunc(a.Sales, func(v *versionRow) bool { return v.Level() == level }) {
			return level
		}
	}
	return inspect.Good
}

type statusCount struct {
	Status string
	Count  int
}

// statuses are ordered by how much they say that a version is the one that people mean.
var statuses = []string{
	inspect.SaleSelling, inspect.SaleSoldOut, inspect.SalePaused, inspect.SaleStopped, inspect.SaleUnknown, inspect.SaleUpcoming, inspect.SaleStandby, inspect.SaleEnded,
}

func sumOf(sales []*versionRow) *versionRow {
	sum := &versionRow{Buckets: make([]bucketRow, 0, len(sales))}
	for _, v := range sales {
		for _, b := range v.Buckets {
			sum.add(b)
		}
	}
	return sum
}

func sumUp(sales []*versionRow) activityRow {
	a := activityRow{
		ActivityID: sales[0].ActivityID, Version: sales[0].Version, Sales: sales, Sum: sumOf(sales),
		StartsAt: slices.MinFunc(sales, salesOrders["starts"]).StartsAt, EndsAt: slices.MaxFunc(sales, salesOrders["ends"]).EndsAt,
	}
	count := map[string]int{}
	for _, v := range sales {
		count[v.Status]++
	}
	for _, status := range statuses {
		if count[status] > 0 {
			a.Statuses = append(a.Statuses, statusCount{status, count[status]})
		}
	}
	return a
}

// versionsOf sums up each version of one activity. The first is the one that sells, or else the next to come, or else the newest.
func versionsOf(sales []*versionRow) (versions []activityRow) {
	for _, alike := range groupBy(sales, func(v *versionRow) int64 { return v.Version }) {
		versions = append(versions, sumUp(alike))
	}
	rank := func(a activityRow) int {
		return slices.IndexFunc(statuses, func(status string) bool { return len(a.Statuses) > 0 && a.Statuses[0].Status == status })
	}
	slices.SortFunc(versions, func(a, b activityRow) int {
		return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(b.Version, a.Version))
	})
	return versions
}

// campaignsOf lists the activities that have several SKUs, the most urgent first.
func campaignsOf(sales []*versionRow) (campaigns []activityRow) {
	for _, alike := range groupBy(slices.SortedStableFunc(slices.Values(sales), salesOrders["status"]), func(v *versionRow) string { return v.ActivityID }) {
		if len(alike) == 1 {
			continue
		}
		versions := versionsOf(alike)
		if a := versions[0]; len(a.Sales) > 1 {
			a.OtherVersions = versions[1:]
			campaigns = append(campaigns, a)
		}
	}
	return campaigns
}

// activityData is the page of an activity. It lists and changes one version at a time.
type activityData struct {
	activityRow
	postgresOutage

	StatusSummary inspect.StatusSummary
	Versions      []activityRow
	List          salesList
	Problems      []unread
	Tasks         groupedTasks
	Timeline      timelineData
}

// activity shows what Redis knows even while PostgreSQL is down, as a sale's page does.
func (c *Console) activity(w http.ResponseWriter, r *http.Request) error {
	id, query := r.PathValue("activity"), r.URL.Query()
	var data activityData
	listing, cancel := c.withPatience(r.Context())
	defer cancel()
	scopes, err := c.Daemon.Postgres.Registry.Scopes(listing, pgstore.ScopeFilter{Selection: reservation.Selection{ActivityID: id}, Live: true})
	if err != nil {
		scopes, data.KnownAt, data.Outage = c.Daemon.Monitor.LiveScopes(listing)
	}
	var rows []*versionRow
	scopes = only(scopes, func(s pgstore.RegisteredScope) bool { return s.Scope.ActivityID == id })
	rows, data.StatusSummary = c.readChosen(r.Context(), scopes, reservation.Selection{ActivityID: id}, data.Outage)
	data.Versions = versionsOf(rows)
	i := slices.IndexFunc(data.Versions, func(a activityRow) bool {
		return query.Get("version") == "" || query.Get("version") == strconv.FormatInt(a.Version, 10)
	})
	if i < 0 {
		return cmp.Or(err, fmt.Errorf("activity %s: %w", id, pgstore.ErrNotFound))
	}
	data.activityRow = data.Versions[i]
	if data.Outage == nil {
		if data.Tasks, err = c.openTasks(r.Context(), taskFilter{Activity: id}, overviewTasks); err != nil {
			return err
		}
		last, err := c.comparedAll(r.Context(), pgstore.RunSelection{ActivityID: id})
		if err != nil {
			return err
		}
		for _, v := range data.Sales {
			v.Verdict = last.verdict(v)
		}
		data.Timeline = c.timelineOf(r.Context(), scopes)
	}
	query.Set("show", cmp.Or(query.Get("show"), "all")) // here no sale is folded away as idle
	data.List, data.Problems = listSales(activityPath(id), data.Sales, query), unreadBuckets(data.Sales)
	c.render(w, r, http.StatusOK, "activity", &data)
	return nil
}

// Narrowed lists the SKUs that the filter lets through, or none if it lets all through.
func (d *activityData) Narrowed() []string {
	if len(d.List.Matching) == len(d.Sales) {
		return nil
	}
	skus := make([]string, len(d.List.Matching))
	for i, v := range d.List.Matching {
		skus[i] = v.SKUID
	}
	return skus
}

// Actions are the changes that some of the listed sales can take.
func (d *activityData) Actions() []string {
	open := d.Sum.Any(reservation.ScopeActive) || d.Sum.Any(reservation.ScopePaused)
	offered := map[string]bool{
		"pause": d.Sum.Any(reservation.ScopeActive) || d.Sum.Lost(), "resume": d.Sum.Any(reservation.ScopePaused), "reschedule": open,
		"close": d.Sum.Closable(), "hold": true, "unhold": d.Sum.Held,
	}
	return only(saleActions, func(action string) bool { return offered[action] })
}
