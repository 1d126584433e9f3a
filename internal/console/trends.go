package console

import (
	"context"
	"html/template"
	"math"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/chart"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/reservation"
)

// trends are charts over time, and their numbers as a table for screen readers.
type trends struct {
	Charts []trendChart
	Rows   []trendRow // the newest first
	Unread error
}

type trendChart struct {
	Title, Note, Caption string
	SVG                  template.HTML
}

type trendRow struct {
	At     time.Time
	Values []string
}

// series is one chart. Its name selects the words chart_NAME and chart_NAME_note.
type series struct {
	name    string
	colour  int
	value   func(pgstore.TrendPoint) *float64
	seconds bool
}

var (
	soldSeries    = series{"sold", 1, func(p pgstore.TrendPoint) *float64 { return p.Sold }, false}
	leftSeries    = series{"left", 0, func(p pgstore.TrendPoint) *float64 { return p.Available }, false}
	backlogSeries = series{"backlog", 0, func(p pgstore.TrendPoint) *float64 { return p.Undecided }, false}
	waitSeries    = series{"wait", 2, func(p pgstore.TrendPoint) *float64 { return p.OldestWait }, true}
)

// The daemon takes a sample every minute. After sampleGap without one, nothing is known.
const sampleGap = 3 * time.Minute

func (s series) text(words translator, value *float64) string {
	switch {
	case value == nil:
		return dash
	case s.seconds && *value > 0:
		return words.duration(time.Duration(*value * float64(time.Second)))
	default:
		return number(int64(math.Round(*value)))
	}
}

// liveSamples converts the page's own reading, so that the charts end at the numbers of its tables. Sales that ended
// before the period and have no backlog keep their stored sample: a large shop has thousands of them.
func liveSamples(rows []*versionRow, since time.Time) (samples []pgstore.VersionSample) {
	for _, v := range rows {
		if v.EndsAt.After(since) || v.Undecided > 0 {
			samples = append(samples, pgstore.VersionSample{
				ActivityID: v.ActivityID, SKUID: v.SKUID, Version: v.Version, BucketsRead: int64(len(v.Buckets) - v.Unread),
				Available: v.Available, Reserved: v.Reserved, Undecided: v.Undecided, ReturnedTotal: v.Returned, OldestWaitMS: v.OldestWait.Milliseconds(),
			})
		}
	}
	return samples
}

// caption is the number next to a chart's title: the sum of the points for units sold, otherwise the current value.
func (s series) caption(words translator, points []chart.Point, sum *versionRow) string {
	current := s.value(pgstore.TrendPoint{Available: new(float64(sum.Available)), Undecided: new(float64(sum.Undecided)), OldestWait: new(sum.OldestWait.Seconds())})
	if current != nil {
		return sum.AtLeast(s.text(words, current))
	}
	var total float64
	for _, p := range points {
		total += p.Value
	}
	text := sum.AtLeast(s.text(words, &total))
	if len(points) == 0 || text == dash {
		return dash
	}
	return words.must("chart_total", "units", text)
}

// trends draws the sales in rows. It never fails: the rest of a page matters more than its charts.
func (c *Console) trends(ctx context.Context, words translator, of reservation.Selection, rows []*versionRow, last time.Duration, all ...series) trends {
	ctx, cancel := c.withPatience(ctx)
	defer cancel()
	points, err := c.Daemon.Postgres.Samples.Trend(ctx, of, last, liveSamples(rows, time.Now().Add(-last))...)
	if err != nil {
		return trends{Unread: err}
	}
	var t trends
	now, sum := time.Now(), sumOf(rows)
	for _, s := range all {
		one := trendChart{Title: words.state("chart", s.name), Note: words.state("chart", s.name+"_note")}
		line := chart.Line{
			ID: "trend-" + s.name, Title: one.Title, Description: words.must("trend_description"), None: words.must("no_samples"),
			From: now.Add(-last), To: now, Gap: sampleGap, Class: s.colour, Format: func(v float64) string { return s.text(words, &v) },
		}
		for _, p := range points {
			if v := s.value(p); v != nil {
				line.Points = append(line.Points, chart.Point{At: p.At, Value: *v})
			}
		}
		one.Caption = s.caption(words, line.Points, sum)
		one.SVG = template.HTML(line.SVG()) //nolint:gosec // the chart escapes its texts
		t.Charts = append(t.Charts, one)
	}
	for _, p := range slices.Backward(points) {
		row := trendRow{At: p.At}
		for _, s := range all {
			row.Values = append(row.Values, s.text(words, s.value(p)))
		}
		t.Rows = append(t.Rows, row)
	}
	return t
}
