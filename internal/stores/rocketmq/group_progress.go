package rocketmq

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"
)

// GroupRecord is what is kept of a consumer group on a topic.
type GroupRecord struct {
	POPSign  string // what once showed that it uses POP; "" if nothing did
	Progress []byte // JSON, which only this package reads; nil at first
}

// GroupRegistry remembers what a broker forgets or never tells, so that a restart loses nothing and every
// process comes to the same conclusion.
type GroupRegistry interface {
	// Group returns the zero value for a group of which nothing was noted.
	Group(ctx context.Context, topic, group string) (GroupRecord, error)
	// NotePOP sets the sign, or with "" removes it.
	NotePOP(ctx context.Context, topic, group, sign string) error
	// NoteProgress replaces the progress.
	NoteProgress(ctx context.Context, topic, group string, progress []byte) error
	// NewestClaimed returns when the newest reservation was made that a consumer has ordered or rejected, in Redis time.
	// It looks at the recent claims of the activities that fit, and returns 0 if there is none.
	NewestClaimed(ctx context.Context, fits func(activityID string) bool) (reservedAtMS int64, _ error)
}

// progress is how far the group had got at some moments. A broker only tells where the group is now, and the probe
// rule asks since when. Losing any part of it only makes reservations wait longer.
type progress struct {
	Looks []look `json:"looks"` // the oldest first
	// WitnessMS is the highest [GroupRegistry.NewestClaimed] so far.
	WitnessMS int64 `json:"witness_ms"`
}

// look is the group's offsets and the ends of its queues at one moment, by [queueKey.name].
type look struct {
	AtMS   int64            `json:"at_ms"` // Redis time
	Passed map[string]int64 `json:"passed"`
	Ends   map[string]int64 `json:"ends"` // of the order topic only
}

func (k queueKey) name() string { return fmt.Sprintf("%s/%s/%d", k.broker, k.topic, k.queue) }

// readProgress takes what it cannot read for nothing, and leaves out looks that a clock has put into the future.
func readProgress(text []byte, nowMS int64) progress {
	var g progress
	if json.Unmarshal(text, &g) != nil {
		return progress{}
	}
	g.Looks = slices.DeleteFunc(g.Looks, func(l look) bool { return l.AtMS > nowMS })
	if g.WitnessMS > nowMS {
		g.WitnessMS = 0
	}
	return g
}

// firstSince returns the first look that is not older than ms. The last look is the present one.
func (g *progress) firstSince(ms int64) look {
	i := slices.IndexFunc(g.Looks, func(l look) bool { return l.AtMS >= ms })
	if i < 0 {
		i = len(g.Looks) - 1
	}
	return g.Looks[i]
}

// reachedSince returns since when the group has been at or beyond the offsets without a break; 0 if it is not there
// now. Queues that no longer exist are left out.
func (g *progress) reachedSince(offsets map[string]int64) (sinceMS int64) {
	now := g.Looks[len(g.Looks)-1]
	for _, l := range slices.Backward(g.Looks) {
		for queue, offset := range offsets {
			if _, exists := now.Passed[queue]; exists && l.Passed[queue] < offset {
				return sinceMS
			}
		}
		sinceMS = l.AtMS
	}
	return sinceMS
}

// oldestLook bounds the looks together with thin: there are never more than about a hundred.
const oldestLook = 7 * 24 * time.Hour

// thin drops each look whose neighbours are closer to each other than a quarter of their age. That delays a
// conclusion by a quarter at most.
func (g *progress) thin(nowMS int64) {
	var kept []look
	for i, l := range g.Looks {
		if i+1 < len(g.Looks) {
			nextMS := g.Looks[i+1].AtMS
			if nowMS-nextMS > oldestLook.Milliseconds() || len(kept) > 0 && nextMS-kept[len(kept)-1].AtMS < (nowMS-nextMS)/4 {
				continue
			}
		}
		kept = append(kept, l)
	}
	g.Looks = kept
}
