package consumerwatch

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/seckill/reconciler/compensator"
	"github.com/seckill/reconciler/reservation"
)

// limit holds the rules that follow from fencer.max_release. They are pure functions.
type limit struct{ compensator.MaxRelease }

// load is what the limit judges of one bucket. Times are relative to now.
type load struct {
	reserved int64
	released []time.Duration // when silent reservations were released, within the last window
	expiries []time.Duration // of those that still wait
}

// timeline lists when the reservations of an activity or a consumer group were made, oldest first.
type timeline struct{ silentMS, allMS []int64 }

// share counts the reservations that were made since some time.
type share struct {
	sinceMS       int64
	silent, total int
}

func (t timeline) since(sinceMS int64) share {
	earlierSilent, _ := slices.BinarySearch(t.silentMS, sinceMS)
	earlier, _ := slices.BinarySearch(t.allMS, sinceMS)
	return share{sinceMS, len(t.silentMS) - earlierSilent, len(t.allMS) - earlier}
}

func (l limit) disabled() bool { return l.Percent >= 100 }

// alwaysAllows reports whether so many reservations can break no rule.
func (l limit) alwaysAllows(n int) bool { return int64(n) <= l.Min || l.disabled() }

// faultyActivities returns the activities of one consumer group to halt: those with too many silent reservations, and if the
// whole group has too many, those that contribute to that.
func (l limit) faultyActivities(group timeline, activities map[string]timeline) map[string]bool {
	ofGroup := l.worstShare(group)
	withoutMin := l
	withoutMin.Min = 0
	faulty := map[string]bool{}
	for id, own := range activities {
		contributes := ofGroup.silent > 0 && withoutMin.shortfall(own.since(ofGroup.sinceMS)) > 0
		if contributes || l.worstShare(own).silent > 0 {
			faulty[id] = true
		}
	}
	return faulty
}

// worstShare returns the period, from a silent reservation until now, that most exceeds the tolerated share, or zero if
// none does. Trying each start keeps earlier sales from hiding a late failure.
func (l limit) worstShare(t timeline) (worst share) {
	earlier, highest := 0, 0
	for i, sinceMS := range t.silentMS {
		for earlier < len(t.allMS) && t.allMS[earlier] < sinceMS {
			earlier++
		}
		s := share{sinceMS, len(t.silentMS) - i, len(t.allMS) - earlier}
		if shortfall := l.shortfall(s); shortfall > highest {
			worst, highest = s, shortfall
		}
	}
	return worst
}

// shortfall is how many more reservations would make the silent ones a tolerated share.
func (l limit) shortfall(s share) int {
	if l.alwaysAllows(s.silent) {
		return 0
	}
	return max(l.leastTotal(s.silent)-s.total, 0)
}

// leastTotal is the smallest total among which so many silent reservations are no majority, and at most max_release.min plus
// [limit.toleratedPercent].
func (l limit) leastTotal(silent int) int {
	beyondMin := float64(int64(silent) - l.Min)
	return max(l.leastWithoutMajority(silent), int(math.Ceil(min(beyondMin*100/l.toleratedPercent(), math.MaxInt32))))
}

// toleratedPercent adds a margin to max_release.percent, so that a shop which declines just that percentage does not halt by
// chance. The margin is capped because a raised percentage already includes one, and a second would hide a faulty consumer.
func (l limit) toleratedPercent() float64 {
	const widestMargin = 5
	return l.Percent + min(l.Percent, widestMargin)
}

// majority is the limit whose percentage is half, or a higher max_release.percent.
func (l limit) majority() limit {
	l.Percent = max(l.Percent, 50)
	return l
}

func (l limit) leastWithoutMajority(n int) int {
	return int(math.Ceil(float64(n) * 100 / l.majority().Percent))
}

// isMajority reports whether n exceed max_release.min, and are most of the total.
func (l limit) isMajority(n, total int) bool {
	return !l.alwaysAllows(n) && total < l.leastWithoutMajority(n)
}

// exceededBy reports whether releasing each reservation at its expiry would exceed the budget of some window.
func (l limit) exceededBy(b load) bool {
	if l.disabled() {
		return false
	}
	releases := slices.Clone(b.released)
	for _, expiry := range b.expiries {
		releases = append(releases, max(expiry, 0))
	}
	slices.Sort(releases)
	budget := int(l.Allows(b.reserved, int64(len(b.released))))
	for i := max(budget, len(b.released)); i < len(releases); i++ {
		if releases[i]-releases[i-budget] < l.Window {
			return true
		}
	}
	return false
}

// suggestedPercent is a higher max_release.percent that suits a shop which silently declines that percentage of its
// buyers. The margin is wide because the rules judge samples as small as max_release.min.
func (l limit) suggestedPercent(declined float64) int {
	const widestMargin, step = 35, 5
	base := max(declined, l.Percent)
	return min(step*int(math.Ceil((base+min(1.5*base, widestMargin))/step)), 100)
}

// attempt is one reservation of a buyer.
type attempt struct {
	reservation.Ref

	userID       string // empty if unknown; never stored or logged
	reservedAtMS int64
	outcome      outcome
}

type outcome int

const (
	claimed         outcome = iota // the consumer has ordered, or rejected with a claim
	rejectedInRedis                // and only there
	pending
)

func newestFirst(a, b attempt) int {
	return cmp.Or(cmp.Compare(b.reservedAtMS, a.reservedAtMS), cmp.Compare(a.ID, b.ID))
}

// latestByBuyer keeps each buyer's latest attempt, newest first. Of two entries for one reservation, the first counts.
func latestByBuyer(attempts []attempt) []attempt {
	firstOfEach := func(all []attempt, key func(attempt) string) []attempt {
		met := make(map[string]bool, len(all))
		return slices.DeleteFunc(all, func(one attempt) bool {
			repeated := met[key(one)]
			met[key(one)] = true
			return repeated
		})
	}
	distinct := firstOfEach(slices.Clone(attempts), func(one attempt) string { return one.ID })
	slices.SortFunc(distinct, newestFirst)
	return firstOfEach(distinct, func(one attempt) string { return cmp.Or(one.userID, one.ID) })
}

// lastBuyers is how many buyers rejection_storm judges. It grows with max_release.min, which it could not exceed otherwise.
func (l limit) lastBuyers() int { return max(100, 2*int(l.Min)) }

// rejectionStorm returns the rejections among the last distinct buyers if they are a majority, and since when it has judged
// buyers. While pending buyers could tip the balance, it judges earlier ones.
func (l limit) rejectionStorm(attempts []attempt) (rejected []attempt, sinceMS int64) {
	latest := latestByBuyer(attempts)
	counts := map[outcome]int{}
	end := 0
	for start := range latest {
		for ; end < min(start+l.lastBuyers(), len(latest)); end++ {
			counts[latest[end].outcome]++
		}
		judged := latest[start:end]
		if l.isMajority(counts[rejectedInRedis], len(judged)) {
			if len(judged) == l.lastBuyers() {
				sinceMS = latest[end-1].reservedAtMS
			}
			return slices.DeleteFunc(judged, func(one attempt) bool { return one.outcome != rejectedInRedis }), sinceMS
		}
		if !l.isMajority(counts[rejectedInRedis]+counts[pending], len(judged)) {
			break
		}
		counts[latest[start].outcome]--
	}
	return nil, 0
}
