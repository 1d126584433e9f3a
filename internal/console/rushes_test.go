package console

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/texts/chart"
)

func TestRushes(t *testing.T) {
	t.Parallel()
	start := time.Date(2026, 11, 11, 20, 0, 0, 0, time.UTC)
	evenly := func(orders int, after, length time.Duration) (times []time.Time) {
		for i := range orders {
			times = append(times, start.Add(after+length*time.Duration(i)/time.Duration(orders)))
		}
		return times
	}
	const rush, long = 10 * time.Second, 6 * time.Hour
	for name, c := range map[string]struct {
		orders [][]time.Time
		whole  time.Duration
		want   []string
	}{
		"no orders":                {nil, long, nil},
		"a few orders":             {[][]time.Time{evenly(5, 0, rush)}, long, nil},
		"steady sales":             {[][]time.Time{evenly(100_000, 0, long)}, long, nil},
		"a rush fills the chart":   {[][]time.Time{evenly(1000, 0, rush)}, 2 * rush, nil},
		"a rush, and then nothing": {[][]time.Time{evenly(30, 0, rush)}, long, []string{"0s+10s"}},
		"a rush in steady sales":   {[][]time.Time{evenly(3000, time.Hour, rush), evenly(97_000, 0, long)}, long, []string{"1h0m0s+10s"}},
		"resends follow a rush":    {[][]time.Time{evenly(1000, 0, rush), evenly(200, 2*time.Minute, time.Second)}, long, []string{"0s+10s", "2m0s+1s"}},
		"a rush after a delivery":  {[][]time.Time{evenly(500, 0, rush), evenly(900, 3*time.Hour, rush), evenly(400, 0, long)}, long, []string{"3h0m0s+10s", "0s+10s"}},
	} {
		times := slices.SortedFunc(slices.Values(slices.Concat(c.orders...)), time.Time.Compare)
		var got []string
		for _, p := range rushesOf(times, chart.Period{From: start, To: start.Add(c.whole)}) {
			got = append(got, fmt.Sprint(p.From.Sub(start).Round(time.Second), "+", p.Length().Round(time.Second)))
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func TestTheOrdersOfAReturningConsumerAreNoRush(t *testing.T) {
	t.Parallel()

	start := time.Date(2026, 11, 11, 20, 0, 0, 0, time.UTC)
	absence := pgstore.Incident{StartedAt: start.Add(time.Minute), SeenAt: start.Add(3*time.Minute + time.Second)}

	var times []time.Time
	for _, burstAt := range []time.Duration{0, 3 * time.Minute} {
		for i := range 120 {
			times = append(times, start.Add(burstAt+time.Duration(i)*time.Millisecond))
		}
	}

	rushes := rushesOf(withoutCatchUps(times, []pgstore.Incident{absence}), chart.Period{From: start, To: start.Add(time.Hour)})
	if len(rushes) != 1 || !rushes[0].From.Equal(start) {
		t.Errorf("want only the opening: %v", rushes)
	}
}
