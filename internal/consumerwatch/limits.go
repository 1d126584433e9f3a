package consumerwatch

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/seckill/reconciler/compensator"
	"github.com/seckill/reconciler/reservation"
)

// limit holds the rules that follow from fencer.max_release. They are pure functions.
type limit struct{ compensator.MaxRelease }

// load is what the limit judges of one bucket, or of the sum of several. Times are relative to now.
type load struct {
	reserved int64
	released []time.Duration // when silent reservations were released, within the last window
	expiries []time.Duration // of those that still wait
}

// share counts an activity's reservations since some time.
type share struct {
	sinceMS       int64
	silent, total int
}

func (l limit) disabled() bool { return l.Percent >= 100 }

// alwaysAllows reports whether so many reservations can break no rule.
func (l limit) alwaysAllows(n int) bool { return int64(n) <= l.Min || l.disabled() }

// exceededIn returns the buckets of an activity to halt.
func (l limit) exceededIn(loads map[reservation.Scope]load, recent share) []reservation.Scope {
	var sum load
	var over []reservation.Scope
	for scope, one := range loads {
		sum.reserved += one.reserved
		sum.released = append(sum.released, one.released...)
		sum.expiries = append(sum.expiries, one.expiries...)
		if l.exceededBy(one) {
			over = append(over, scope)
		}
	}
	if l.exceededBy(sum) || l.exceedsShare(recent.silent, recent.total) {
		return slices.Collect(maps.Keys(loads))
	}
	return over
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

// exceedsShare reports whether n are too many among the total: over half, or over a higher max_release.percent.
func (l limit) exceedsShare(n, total int) bool { return !l.alwaysAllows(n) && total < l.leastTotal(n) }

// worstShare returns the period, from a silent reservation until now, that most exceeds the allowed share, or zero if
// none does. Trying each start keeps an early decline from hiding a late failure. Both lists are sorted.
func (l limit) worstShare(silentMS, allMS []int64) (worst share) {
	excess := func(s share) int { return l.leastTotal(s.silent) - s.total }
	for i, sinceMS := range silentMS {
		earlier, _ := slices.BinarySearch(allMS, sinceMS)
		s := share{sinceMS, len(silentMS) - i, len(allMS) - earlier}
		if l.exceedsShare(s.silent, s.total) && excess(s) > excess(worst) {
			worst = s
		}
	}
	return worst
}

// leastTotal is the smallest total of which n is an allowed share.
func (l limit) leastTotal(n int) int { return int(math.Ceil(float64(n) * 100 / max(l.Percent, 50))) }

// suggestedPercent is a higher max_release.percent that suits a shop which silently declines that percentage of its
// buyers. The margin is wide because the rules judge samples as small as max_release.min.
func (l limit) suggestedPercent(declined float64) int {
	const widestMargin, step = 30, 5
	base := max(declined, l.Percent)
	return min(step*int(math.Ceil((base+min(1.5*base, widestMargin))/step)), 100)
}

// attempt is one reservation of a buyer.
type attempt struct {
	reservation.Ref

	userID       string // empty if unknown; never stored or logged
	reservedAtMS int64
	rejected     bool // only in Redis
}

func newestFirst(a, b attempt) int {
	return cmp.Or(cmp.Compare(b.reservedAtMS, a.reservedAtMS), cmp.Compare(a.ID, b.ID))
}

// latestByBuyer keeps each buyer's latest attempt, newest first.
func latestByBuyer(attempts []attempt) (latest []attempt) {
	met := map[string]bool{}
	for _, one := range slices.SortedFunc(slices.Values(attempts), newestFirst) {
		if buyer := cmp.Or(one.userID, one.ID); !met[buyer] {
			met[buyer] = true
			latest = append(latest, one)
		}
	}
	return latest
}

// lastBuyers is how many buyers rejection_storm judges. It grows with max_release.min, which it could not exceed otherwise.
func (l limit) lastBuyers() int { return max(100, 2*int(l.Min)) }

// rejectionStorm returns the rejections among the last distinct buyers, if they are too many.
func (l limit) rejectionStorm(attempts []attempt) []attempt {
	latest := latestByBuyer(attempts)
	buyers := min(len(latest), l.lastBuyers())
	rejected := slices.DeleteFunc(latest[:buyers], func(one attempt) bool { return !one.rejected })
	if !l.exceedsShare(len(rejected), buyers) {
		return nil
	}
	return rejected
}
