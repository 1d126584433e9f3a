package console

import (
	"cmp"
	"context"
	"html/template"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/seckill/reconciler/internal/chart"
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

// versionData is the page of one version: its buckets side by side.
type versionData struct {
	versionRow

	Shown    []bucketRow // the worst first where they are not all shown
	More     int         // buckets that are not
	Bars     template.HTML
	Trends   []trend
	Samples  []pgstore.VersionSample // of the trends, for the table
	Run      *runRow                 // the last comparison of all of this version; nil: there is none
	Findings []reconcile.Finding
	Omitted  bool // its stored report does not have every finding
	Unlisted int  // findings that are not shown
	Tasks    []taskRow
	Untold   int // tasks that are not shown
}

// trend is a number of the version over time.
type trend struct {
	Title string // the name of its words
	SVG   template.HTML
}

func (c *Console) version(w http.ResponseWriter, r *http.Request) error {
	filter, err := versionOf(r)
	if err != nil {
		return err
	}
	ctx := r.Context()
	registered, err := c.Daemon.Postgres.Scopes(ctx, filter)
	if err != nil {
		return err
	}
	rows, _ := c.live(ctx, registered)
	if len(rows) == 0 {
		return failedWith(http.StatusNotFound, "no scope is registered for this version")
	}
	data := versionData{versionRow: rows[0], Shown: rows[0].Buckets}
	if len(data.Shown) > shownRows && r.URL.Query().Get("all") == "" {
		data.Shown, data.More = first(slices.SortedStableFunc(slices.Values(data.Buckets), func(a, b bucketRow) int { return cmp.Compare(a.urgency(), b.urgency()) }))
	}
	words := c.words.in(chosenLanguage(r))
	data.Bars = bars(words, data.Shown)
	samples, err := c.Daemon.Postgres.VersionSamples(ctx, data.ActivityID, data.SKUID, data.Version, trendTime)
	if err != nil {
		return err
	}
	data.Trends, data.Samples = trends(words, samples), everyQuarterHour(samples)
	if err = c.compare(ctx, &data); err != nil {
		return err
	}
	tasks, err := c.tasksOf(ctx, data.versionRow)
	if err != nil {
		return err
	}
	data.Tasks, data.Untold = first(tasks)
	c.render(w, r, http.StatusOK, "version", &data)
	return nil
}

// versionOf reads the version from the path.
func versionOf(r *http.Request) (pgstore.ScopeFilter, error) {
	number, err := strconv.ParseInt(r.PathValue("version"), 10, 64)
	if err != nil || number < 0 {
		return pgstore.ScopeFilter{}, failedWith(http.StatusNotFound, "%q is not a version number", r.PathValue("version"))
	}
	return pgstore.ScopeFilter{Selection: reservation.Selection{ActivityID: r.PathValue("activity"), SKUID: r.PathValue("sku"), Version: &number}}, nil
}

// bars shows the buckets' units beside each other.
func bars(s translator, buckets []bucketRow) template.HTML {
	b := chart.Bars{
		ID: "buckets", Title: s.must("units_by_bucket"), Description: s.must("units_by_bucket_description"),
		Series: []string{s.must("available"), s.must("reserved")}, None: s.must("unknown"),
	}
	for _, bucket := range buckets {
		group := chart.Group{Label: s.must("bucket") + " " + strconv.FormatInt(bucket.BucketID, 10), Values: []float64{chart.Unknown, chart.Unknown}}
		if n := bucket.Redis; n != nil {
			group.Values = []float64{float64(n.Available), float64(n.Reserved)}
		}
		b.Groups = append(b.Groups, group)
	}
	return template.HTML(b.SVG()) //nolint:gosec // the chart escapes its texts
}

// trendTime is how far back the trends go.
const trendTime = 6 * time.Hour

// tableStep is between the rows of the table beside the trends.
const tableStep = 15 * time.Minute

// everyQuarterHour thins the samples out for the table, newest first.
func everyQuarterHour(samples []pgstore.VersionSample) []pgstore.VersionSample {
	var some []pgstore.VersionSample
	for _, v := range slices.Backward(samples) {
		if n := len(some); n == 0 || !some[n-1].At.Truncate(tableStep).Equal(v.At.Truncate(tableStep)) {
			some = append(some, v)
		}
	}
	return some
}

func trends(s translator, samples []pgstore.VersionSample) []trend {
	one := func(id, word string, value func(pgstore.VersionSample) float64) trend {
		line := chart.Line{ID: id, Title: s.must(word), Description: s.must("trend_description"), None: s.must("no_samples")}
		for _, at := range samples {
			line.Points = append(line.Points, chart.Point{At: at.At, Value: value(at)})
		}
		return trend{word, template.HTML(line.SVG())} //nolint:gosec // the chart escapes its texts
	}
	return []trend{
		one("trend-available", "available", func(v pgstore.VersionSample) float64 { return float64(v.Available) }),
		one("trend-reserved", "reserved", func(v pgstore.VersionSample) float64 { return float64(v.Reserved) }),
		one("trend-released", "released", func(v pgstore.VersionSample) float64 { return float64(v.ReleasedTotal) }),
		one("trend-pending", "to_send", func(v pgstore.VersionSample) float64 { return float64(v.SendPending) }),
		one("trend-undecided", "undecided", func(v pgstore.VersionSample) float64 { return float64(v.Undecided) }),
	}
}

// compare fills in what the newest comparison of the whole version said of it.
func (c *Console) compare(ctx context.Context, data *versionData) error {
	last, err := c.comparedAll(ctx, pgstore.RunSelection{ActivityID: data.ActivityID, SKUID: data.SKUID, Version: &data.Version})
	if err != nil || last.Run == nil {
		return err
	}
	data.Run, data.Verdict = last.Run, last.verdict(data.versionRow)
	report, err := c.Daemon.Postgres.Report(ctx, last.Run.ID)
	if err != nil {
		return err
	}
	data.Omitted = len(report.Omitted) > 0
	for _, f := range report.Findings {
		if data.is(f.Scope.Reservation()) {
			data.Findings = append(data.Findings, f)
		}
	}
	slices.SortStableFunc(data.Findings, func(a, b reconcile.Finding) int { return cmp.Compare(a.Severity.Gravity(), b.Severity.Gravity()) })
	data.Findings, data.Unlisted = first(data.Findings)
	return nil
}

func (c *Console) tasksOf(ctx context.Context, v versionRow) ([]taskRow, error) {
	tasks, err := c.taskRows(ctx, pgstore.TaskFilter{States: pgstore.Unresolved})
	if err != nil {
		return nil, err
	}
	var own []taskRow
	for _, t := range tasks {
		if scope, err := reservation.ParseTag(t.Scope); err == nil && v.is(scope) {
			own = append(own, t)
		}
	}
	return own, nil
}

func versionPath(activity, sku string, version int64) string {
	return "/scopes/" + url.PathEscape(activity) + "/" + url.PathEscape(sku) + "/" + strconv.FormatInt(version, 10)
}
