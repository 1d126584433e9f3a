package notify

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/health/status"
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/reservation"
)

// The polls see only buyers who have waited for a while, and none who came and went between two of them. So an incident
// that holds up every buyer is counted again from the orders, once it is over.

const (
	// noticeableWait is more than a healthy consumer takes.
	noticeableWait = time.Second

	finalCountTimeout = time.Minute
	// waitingFinalCounts bounds the counts that wait for their turn. A further incident keeps the figures of the polls.
	waitingFinalCounts = 16
)

// finalCount is the incidents that one poll has found to be over.
type finalCount struct {
	over     []episode
	absences []*absence
	listed   map[string]bool // the activities whose waiting buyers have an incident of their own
}

func (h *history) noteOver(e *episode) {
	if e.fired && e.Problem != pgstore.ConsumerAbsent && (e.outage || e.worst.Queued) && len(h.over) < maxUnsaved {
		h.over = append(h.over, *e)
	}
}

// handOver passes on the incidents that are over. It waits until they are stored, so that the final figures come last.
func (h *history) handOver(counts chan<- finalCount) {
	if len(h.over)+len(h.absencesOver) == 0 || len(h.unsaved) > 0 {
		return
	}

	count := finalCount{over: h.over, absences: h.absencesOver, listed: map[string]bool{}}
	h.over = nil
	h.absencesOver = nil

	for _, e := range count.over {
		count.listed[e.ActivityID] = true
	}

	for _, e := range h.current {
		if e.fired && e.worst.Buyers > 0 {
			count.listed[e.ActivityID] = true
		}
	}

	select {
	case counts <- count:
	default:
	}
}

// countFinally runs beside the polls, which must not wait for it.
func (c *Notifier) countFinally(ctx context.Context, counts <-chan finalCount) {
	for {
		select {
		case <-ctx.Done():
			return
		case count := <-counts:
			if err := c.recordFinalCount(ctx, count); err != nil && ctx.Err() == nil {
				c.o.Log.Warn("an incident's buyers could not be counted from the orders, so the timeline may show too few. The sale report has their waits", "error", err)
			}
		}
	}
}

func (c *Notifier) recordFinalCount(ctx context.Context, count finalCount) error {
	ctx, cancel := context.WithTimeout(ctx, finalCountTimeout)
	defer cancel()

	var starts []time.Time
	for _, e := range count.over {
		starts = append(starts, e.StartedAt)
	}
	for _, a := range count.absences {
		starts = append(starts, a.start())
	}

	waits, err := c.o.EndedWaits(ctx, slices.MinFunc(starts, time.Time.Compare))
	if err != nil {
		return err
	}

	for _, i := range count.incidents(waits, c.o.Config.RocketMQ.RouteOf) {
		err = errors.Join(err, c.o.Record(ctx, i))
	}

	return err
}

// incidents returns the incidents with their final figures. An activity that shares a route with one gets its own, if
// its buyers waited longer than is usual, but not long enough for the polls.
func (f finalCount) incidents(waits []status.EndedWait, routeOf func(activityID string) int) (all []pgstore.Incident) {
	for _, a := range f.absences {
		all = append(all, a.incidents(waits, routeOf)...)
	}

	for _, e := range f.over {
		byActivity := e.waitsDuring(waits)

		if e.ActivityID == "" {
			all = append(all, e.withWaits(slices.Concat(slices.Collect(maps.Values(byActivity))...)))
			continue
		}

		all = append(all, e.withWaits(byActivity[e.ActivityID]))

		for _, id := range slices.Sorted(maps.Keys(byActivity)) {
			if own := byActivity[id]; !f.listed[id] && routeOf(id) == routeOf(e.ActivityID) && impactOf(own).LongestWait >= reservation.UsualWait {
				f.listed[id] = true
				all = append(all, e.inActivityOf(own).withWaits(own))
			}
		}
	}

	return all
}

// waitsDuring returns the noticeable waits that overlap the episode, by activity.
func (e *episode) waitsDuring(waits []status.EndedWait) map[string][]status.EndedWait {
	byActivity := map[string][]status.EndedWait{}

	for _, w := range waits {
		if isNoticeable(w) && w.Until.After(e.StartedAt) && w.From.Before(e.SeenAt) {
			byActivity[w.ActivityID] = append(byActivity[w.ActivityID], w)
		}
	}

	return byActivity
}

func isNoticeable(w status.EndedWait) bool { return w.Until.Sub(w.From) >= noticeableWait }

// inActivityOf returns the episode as other buyers met it. They are of one activity.
func (e *episode) inActivityOf(waits []status.EndedWait) *episode {
	first := slices.MinFunc(waits, func(a, b status.EndedWait) int { return a.From.Compare(b.From) })

	return &episode{
		Problem: e.Problem, ActivityID: first.ActivityID, StartedAt: first.From, SeenAt: e.SeenAt, Ended: true,
		worst: presence{title: e.worst.title},
	}
}

// withWaits never lowers a figure: the polls have also seen buyers who got no answer.
func (e *episode) withWaits(waits []status.EndedWait) pgstore.Incident {
	worst := e.worst
	worst.Impact = worst.Worst(impactOf(waits))

	final := e.Incident
	final.Title = worst.describe()
	final.Extent = max(final.Extent, int64(worst.Buyers))

	return final
}

func impactOf(waits []status.EndedWait) status.Impact {
	impact := status.Impact{Buyers: len(waits)}
	for _, w := range waits {
		impact.LongestWait = max(impact.LongestWait, w.Until.Sub(w.From))
		impact.Truncated = impact.Truncated || w.Truncated
	}

	return impact
}
