package console

import (
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/texts/chart"
)

const (
	mostRushes = 4
	// A rush has at least this many orders, and this share of all.
	rushOrders = 10
	rushShare  = 0.02
	// A rush lasts while orders come at rushRate times the rate of its busiest peakWindow.
	peakWindow = 5 * time.Second
	rushRate   = 0.15
	// rushContrast is how many times faster than the campaign's average a rush is.
	rushContrast = 3
	// readableShare is the part of a chart's width at which a rush needs no chart of its own.
	readableShare = 0.25
)

// rushesOf finds the bursts of orders that are too short to be read in a chart of the whole period, the largest first.
// The times must be sorted.
func rushesOf(times []time.Time, whole chart.Period) (rushes []chart.Period) {
	average := float64(len(times)) / whole.Length().Seconds()
	for rest := slices.Clone(times); len(rest) > 0 && len(rushes) < mostRushes; {
		from, to := fastestRun(rest, max(rushRate*peakRate(rest), rushContrast*average))
		rush := chart.Period{From: rest[from], To: rest[to-1]}
		if n := to - from; n < rushOrders || float64(n) < rushShare*float64(len(times)) {
			break
		}
		if rush.Length().Seconds() < readableShare*whole.Length().Seconds() {
			rushes = append(rushes, rush)
		}
		rest = slices.Delete(rest, from, to)
	}
	return rushes
}

// withoutCatchUps leaves out the orders that a consumer made when it came back. Their burst shows no rush of buyers.
func withoutCatchUps(times []time.Time, absences []pgstore.Incident) []time.Time {
	return slices.DeleteFunc(slices.Clone(times), func(at time.Time) bool {
		return slices.ContainsFunc(absences, func(i pgstore.Incident) bool {
			return at.After(i.StartedAt) && !at.After(i.SeenAt.Add(time.Second)) // the shop's order time may be rounded
		})
	})
}

// peakRate is the orders per second in the busiest [peakWindow].
func peakRate(times []time.Time) float64 {
	most, first := 0, 0
	for last, at := range times {
		for at.Sub(times[first]) > peakWindow {
			first++
		}
		most = max(most, last-first+1)
	}
	return float64(most) / peakWindow.Seconds()
}

// fastestRun returns the run times[from:to] that exceeds the rate by the most orders (Kadane's algorithm).
func fastestRun(times []time.Time, perSecond float64) (from, to int) {
	start, best := 0, 0.0
	for i, at := range times {
		excess := float64(i-start+1) - perSecond*at.Sub(times[start]).Seconds()
		if excess < 1 {
			start, excess = i, 1
		}
		if excess > best {
			from, to, best = start, i+1, excess
		}
	}
	return from, to
}
