package notify

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/report/inspect"
	"github.com/seckill/reconciler/internal/stores/pgstore"
)

func TestWhichIncidentsAreRecorded(t *testing.T) {
	t.Parallel()

	// The letters are those of readingOf. The trouble w has a task, and storing fails during s. Times are in polls.
	for name, c := range map[string]struct {
		phases []phase
		want   string
	}{
		"an outage":              {[]phase{{"", 2}, {"r", 20}, {"", 1}}, "r 2-22 ended"},
		"it continues":           {[]phase{{"r", 21}}, "r 0-20"},
		"too brief to notify":    {[]phase{{"r", 2}, {"", 20}}, ""},
		"a task":                 {[]phase{{"w", 20}, {"", 20}}, ""},
		"twice":                  {[]phase{{"r", 5}, {"", 15}, {"r", 5}, {"", 1}}, "r 0-5 ended, r 20-25 ended"},
		"flapping":               {slices.Repeat([]phase{{"r", 3}, {"", 7}}, 100), "r 0-993 ended intermittent"},
		"PostgreSQL is down":     {[]phase{{"p", 5}, {"pr", 5}, {"p", 50}, {"", 1}}, "p 0-60 ended, r 5-10 ended"},
		"an outage hides it":     {[]phase{{"b", 5}, {"r", 20}, {"b", 5}, {"", 1}}, "b 0-30 ended, r 5-25 ended"},
		"storing fails at first": {[]phase{{"rs", 5}, {"s", 50}, {"", 1}}, "r 0-5 ended"},
	} {
		synctest.Test(t, func(t *testing.T) {
			if got := recorded(t.Context(), c.phases); got != c.want {
				t.Errorf("%s: %q, want %q", name, got, c.want)
			}
		})
	}
}

// recorded runs a notifier without channels, and returns the last record of each incident.
func recorded(ctx context.Context, phases []phase) string {
	var script []string
	for _, p := range phases {
		script = append(script, slices.Repeat([]string{p.letters}, p.polls)...)
	}

	c := config.Default()
	began := time.Now()
	poll := func(at time.Time) int { return int(at.Sub(began) / c.Notify.Every) }
	stored := map[string]string{}

	record := func(_ context.Context, i pgstore.Incident) error {
		if strings.ContainsAny(script[poll(time.Now())], "ps") {
			return errors.New("connection refused")
		}

		key := fmt.Sprint(i.Problem, " ", poll(i.StartedAt))
		stored[key] = fmt.Sprint(key, "-", poll(i.SeenAt), map[bool]string{true: " ended"}[i.Ended], map[bool]string{true: " intermittent"}[i.Intermittent])

		return nil
	}

	notifier := NewNotifier(NotifierOptions{
		Config: c, MayNotify: always, Log: slog.New(slog.DiscardHandler), Record: record,
		SalesAreOver: func(context.Context) bool { return false },
	})
	notifier.read = func(context.Context) reading {
		r := readingOf(script[poll(time.Now())])
		for i, t := range r.troubles {
			r.troubles[i].Incidents = []inspect.Incident{{Problem: t.Key, HasTask: t.Key == "w"}}
		}

		return r
	}

	ctx, cancel := context.WithTimeout(ctx, time.Duration(len(script))*c.Notify.Every-time.Millisecond)
	defer cancel()
	notifier.Run(ctx)

	return strings.Join(slices.Sorted(maps.Values(stored)), ", ")
}
