package status

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/report/figures"
	"github.com/seckill/reconciler/internal/stores"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

const (
	unsoldShownFor   = 24 * time.Hour
	maxUnsoldNotices = 3
)

// unsoldSale is a sale that ended with units that had been reserved and came back.
type unsoldSale struct {
	id      reservation.VersionID
	units   int64
	endedAt time.Time
}

// readEndedFigures estimates the figures of the sales that have recently ended.
func (f *facts) readEndedFigures(ctx context.Context) {
	if !f.Config.Returns.Enabled || f.commitsHang() {
		return
	}

	ended := map[string]bool{}

	for _, buckets := range f.recentlyEndedActivities() {
		for _, b := range buckets {
			ended[b.Scope.ActivityID] = true
		}
	}

	if len(ended) == 0 {
		return
	}

	var from figures.Sources

	for i, s := range f.Scopes {
		if ended[s.Scope.ActivityID] {
			from.Scopes = append(from.Scopes, s)
			from.Snapshots = append(from.Snapshots, f.Snapshots[i])
		}
	}

	f.Figures = f.estimate(ctx, from)
}

// resellable is the units that an ended sale's cancelled orders hold. Reselling stops at the end, and puts them back on
// sale if the sale is extended.
func (f *facts) resellable(id reservation.VersionID) int64 {
	if !f.Config.Returns.Enabled {
		return 0
	}

	return int64(max(f.Figures.Version(id).Units.HeldByCancelled, 0))
}

// unsoldNotices reports the units that came back to sales which have ended, one notice per activity. Healthy
// campaigns end like this too, so a notice changes no level and notifies nobody.
func (f *facts) unsoldNotices() (notices []texts.Text) {
	var hidden int64
	for _, buckets := range f.recentlyEndedActivities() {
		sales := slices.DeleteFunc(f.unsoldSales(buckets), func(s unsoldSale) bool { return !f.covers(s.id) })
		switch {
		case len(sales) == 0:
		case len(notices) < maxUnsoldNotices:
			notices = append(notices, unsoldNotice(sales, endTogether(buckets)))
		default:
			hidden += sumUnits(sales)
		}
	}
	if hidden > 0 {
		notices = append(notices, texts.Say("unsold.more", "n", hidden))
	}
	return notices
}

// recentlyEndedActivities returns the open buckets of each activity in which a sale has recently ended. It keeps only
// the highest version, because gateways sell no other.
func (f *facts) recentlyEndedActivities() (activities [][]stores.LiveBucket) {
	highest := map[string]int64{}
	position := map[string]int{}
	for i, s := range f.Scopes {
		id := s.Scope.ActivityID
		highest[id] = max(highest[id], s.Scope.Version)
		if _, known := position[id]; !known && recentlyEnded(f.bucket(i)) {
			position[id] = len(activities)
			activities = append(activities, nil)
		}
	}
	for i, s := range f.Scopes {
		at, ended := position[s.Scope.ActivityID]
		if ended && s.Scope.Version == highest[s.Scope.ActivityID] && s.State != reservation.ScopeClosed {
			activities[at] = append(activities[at], f.bucket(i))
		}
	}
	return activities
}

func recentlyEnded(b stores.LiveBucket) bool {
	return b.Ended() && b.ReadAt.Sub(b.EndsAt) < unsoldShownFor
}

// unsoldSales finds the sales that took at least as many reservations as they have units. Unlike a sample, these counters
// cannot miss one that sold out in seconds, but with reselling it need not have sold out.
// Paused buckets do not count: extending them sells nothing.
func (f *facts) unsoldSales(buckets []stores.LiveBucket) (sales []unsoldSale) {
	neverReserved := map[reservation.VersionID]int64{}
	for _, b := range buckets { // the buckets of a sale are adjacent
		if !recentlyEnded(b) || b.Redis.Err != nil || !b.Redis.Configured() || b.Redis.State != lua.StateActive {
			continue
		}
		id := b.Scope.VersionID()
		if len(sales) == 0 || sales[len(sales)-1].id != id {
			sales = append(sales, unsoldSale{id: id, units: f.resellable(id), endedAt: b.EndsAt})
		}
		sales[len(sales)-1].units += b.Redis.Available
		neverReserved[id] += b.Redis.Initial - b.Redis.Purchases()
	}
	return slices.DeleteFunc(sales, func(s unsoldSale) bool { return s.units == 0 || neverReserved[s.id] > 0 })
}

// endTogether reports whether one command can extend all SKUs without reopening one that an operator ended early.
func endTogether(buckets []stores.LiveBucket) bool {
	return !slices.ContainsFunc(buckets, func(b stores.LiveBucket) bool {
		return !b.Ended() || b.EndsAt.Sub(buckets[0].EndsAt).Abs() > time.Second
	})
}

func unsoldNotice(sales []unsoldSale, wholeActivity bool) texts.Text {
	// A SKU that ended before the others may have been pulled, so the advice starts with the last one.
	last := slices.MaxFunc(sales, func(a, b unsoldSale) int { return cmp.Or(a.endedAt.Compare(b.endedAt), cmp.Compare(a.units, b.units)) })
	extend := texts.Say("unsold.extend_sku", "sku", last.id.SKUID, "flags", texts.VersionFlags(last.id))
	if len(sales) == 1 {
		return texts.Sentences(sentence(in(texts.Say("unsold.sale", "n", last.units), last.id)), extend)
	}
	extend = texts.Sentences(texts.Say("unsold.one_by_one"), extend)
	if wholeActivity {
		extend = texts.Say("unsold.extend_activity", "activity", last.id.ActivityID, "number", last.id.Version)
	}
	return texts.Sentences(texts.Say("unsold.activity", "n", sumUnits(sales), "skus", len(sales), "activity", last.id.ActivityID), extend)
}

func sumUnits(sales []unsoldSale) (units int64) {
	for _, s := range sales {
		units += s.units
	}
	return units
}
