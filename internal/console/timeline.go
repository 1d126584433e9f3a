package console

import (
	"context"
	"html/template"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/report/timeline"
	"github.com/seckill/reconciler/internal/texts/chart"
)

// The bounds of an activity's timeline. The audit page has all that the daemon and operators did.
const (
	recentEvents = 15
	mostEvents   = 200
)

// timelineData is a timeline with its older events folded away, and the charts that mark its events.
type timelineData struct {
	Earlier, Recent []eventRow
	Incomplete      bool
	OrdersRead      bool

	Whole, Rush *salesChart // nil without orders, and without a rush
	Rushes      []tab       // if there are several
	Untimed     int64       // orders that the charts lack
}

// eventRow is an event with the number of its mark.
type eventRow struct {
	timeline.Event

	Number int
	Tone   chart.Tone
	Sold   int64 // by then
}

var eventTones = map[timeline.Kind]chart.Tone{
	timeline.Sale: chart.Info, timeline.TaskOpened: chart.Bad, timeline.TaskClosed: chart.Good, timeline.Decision: chart.Warn,
	timeline.IncidentBegan: chart.Bad, timeline.IncidentEnded: chart.Good,
}

// salesChart shows the units sold by each moment of a period.
type salesChart struct {
	chart.Period

	Sold int64 // within the period
	SVG  template.HTML
}

// readTimeline reads on the reconciliations' connections, so that an open page cannot delay the workers.
func (c *Console) readTimeline(ctx context.Context, scopes []pgstore.RegisteredScope) timeline.Activity {
	ctx, cancel := c.withPatience(ctx)
	defer cancel()
	story := c.timelines.Read(ctx, c.Daemon.SaleReports().Postgres, c.Daemon.Redis, scopes)
	if story.Unread != "" {
		c.Log.DebugContext(ctx, "the timeline is incomplete", "activity", scopes[0].Scope.ActivityID, "error", story.Unread)
	}
	return story
}

// timelineOf lays out the activity's events, and charts the orders of the shown sales.
func timelineOf(story timeline.Activity, shown activityRow, query url.Values, words translator) timelineData {
	times, untimed := orderTimes(story, shown)
	var rows []eventRow
	var marks []chart.Mark
	for i, e := range story.AtMost(mostEvents) {
		rows = append(rows, eventRow{e, i + 1, eventTones[e.Kind], int64(chart.CountBy(times, e.At))})
		marks = append(marks, chart.Mark{At: e.At, Number: i + 1, Text: e.Plain(words.lang), Tone: eventTones[e.Kind]})
	}
	fold := max(len(rows)-recentEvents, 0)
	t := timelineData{Earlier: rows[:fold], Recent: rows[fold:], Incomplete: story.Unread != "", OrdersRead: story.Orders != nil, Untimed: untimed}
	if len(times) == 0 {
		return t
	}
	draw := func(id, title string, p chart.Period, shaded ...chart.Period) *salesChart {
		sold := chart.Cumulative{
			ID: id, Title: title, Description: words.must("sold_chart_description"), Period: padded(p),
			Times: times, Marks: marks, Shaded: shaded, Class: 1, Format: number,
		}
		within := chart.CountBy(times, p.To) - chart.CountBy(times, p.From.Add(-time.Nanosecond))
		return &salesChart{p, int64(within), template.HTML(sold.SVG())} //nolint:gosec // the chart escapes its texts
	}
	whole := campaignPeriod(times, story.Events, shown)
	var shaded []chart.Period
	if rushes := rushesOf(withoutCatchUps(times, story.Absences), padded(whole)); len(rushes) > 0 {
		var rush chart.Period
		rush, t.Rushes = chooseRush(rushes, activityPath(shown.ActivityID), maps.Clone(query))
		t.Rush, shaded = draw("chart-rush", words.must("rush"), rush), []chart.Period{padded(rush)}
	}
	t.Whole = draw("chart-sold", words.must("sold_chart"), whole, shaded...)
	return t
}

// orderTimes returns the sorted times of the active orders, and how many have no time.
func orderTimes(story timeline.Activity, shown activityRow) (times []time.Time, untimed int64) {
	for _, b := range shown.Sum.Buckets {
		if orders := story.Orders[b.version]; b.BucketID == 0 {
			times, untimed = append(times, orders.SoldAt...), untimed+orders.Active-int64(len(orders.SoldAt))
		}
	}
	slices.SortFunc(times, time.Time.Compare)
	return times, untimed
}

// campaignPeriod runs from the opening to the last order, or to the last event before the end.
func campaignPeriod(times []time.Time, events []timeline.Event, shown activityRow) chart.Period {
	p := chart.Period{From: times[0], To: times[len(times)-1]}
	onSale := chart.Period{From: shown.StartsAt, To: shown.EndsAt}
	for _, e := range events {
		switch {
		case !onSale.Contains(e.At):
		case e.At.After(p.To):
			p.To = e.At
		case e.At.Before(p.From) && e.Kind == timeline.Sale:
			p.From = e.At
		}
	}
	return p
}

// padded leaves room for the labels at both ends, and for events that belong to the first or last order.
func padded(p chart.Period) chart.Period {
	margin := max(p.Length()/25, time.Second)
	return chart.Period{From: p.From.Add(-margin), To: p.To.Add(margin)}
}

// chooseRush returns the rush that the query names, or else the largest. The links lead to all, in the order of time.
func chooseRush(largestFirst []chart.Period, page string, query url.Values) (chosen chart.Period, links []tab) {
	chosen = largestFirst[0]
	if len(largestFirst) == 1 {
		return chosen, nil
	}
	rushes := slices.SortedFunc(slices.Values(largestFirst), func(a, b chart.Period) int { return a.From.Compare(b.From) })
	if n, _ := strconv.Atoi(query.Get("range")); n >= 1 && n <= len(rushes) {
		chosen = rushes[n-1]
	}
	for i, rush := range rushes {
		query.Set("range", strconv.Itoa(i+1))
		links = append(links, tab{Count: i + 1, Path: withQuery(page, query) + "#charts", Current: rush == chosen})
	}
	return chosen, links
}

// Lasts is the period's length in whole seconds, and at least one.
func (s salesChart) Lasts() time.Duration { return max(s.Length().Round(time.Second), time.Second) }
