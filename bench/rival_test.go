package bench

import (
	"flag"
	"fmt"
	"testing"

	"github.com/seckill/reconciler/reservation"
)

const riverName = "River, 100 workers"

// A rival is the shop in which a loop or a job queue does the daemon's work. Releases behind the daemon's back would halt it.
type rival struct {
	*shop
	far     remote
	selling reservation.Scope
}

func newRival(t *testing.T) rival {
	t.Helper()

	s := newShop(t)
	s.useCores(dividedCores(t))

	return rival{shop: s, far: s.aMillisecondAway(), selling: s.sale(1, largeSale)}
}

// A rivalTurn is a contender's work on one backlog.
type rivalTurn struct {
	trial
	rate float64
}

// besideBuyers has a contender settle n reservations under so many purchases per second.
func (r rival) besideBuyers(purchases int, st stage, n int, work contender) (turn rivalTurn) {
	buyers := r.rush(r.selling)
	buyers.rate = purchases

	st.with(n, func(scope reservation.Scope, ids []string) float64 {
		turn.trial = buyers.buyDuring(func() { turn.rate = work(scope, ids) })

		return turn.rate
	})()

	return turn
}

func rateOf(name string, turns []rivalTurn) reference {
	return medianOf(name, inEach(turns, func(t rivalTurn) float64 { return t.rate }))
}

// othersBesideBuyers measures the contenders that have no target, and so need not take turns with the daemon.
func othersBesideBuyers(t *testing.T) map[string][]reference {
	t.Helper()

	r := newRival(t)
	rows := map[string][]reference{}

	for _, other := range []struct {
		name string
		n    int
		work contender
	}{{"sequential loop", 500, loop(r.far.oneByOne)}, {"asynq, 100 workers", 1000, r.far.withAsynq}} {
		releases := make([]rivalTurn, turns)
		for i := range releases {
			releases[i] = r.besideBuyers(rushRate, r.releasing(), other.n, other.work)
		}

		settled := r.besideBuyers(rushRate, r.settling(), other.n, other.work)

		rows[workRelease] = append(rows[workRelease], rateOf(other.name, releases))
		rows[workP99] = append(rows[workP99], medianOf("with "+other.name, inEach(releases, rivalTurn.p99)))
		rows[workSettle] = append(rows[workSettle], reference{name: other.name, value: settled.rate})
	}

	return rows
}

// inTurnsWithRiver measures a baseline, a control, River and the daemon, one after the other, in each turn.
func (l load) inTurnsWithRiver() (sc scenario) {
	for range turns {
		l.withJobsPaused(func() {
			l.withoutReleases(&sc)
			sc.river = append(sc.river, l.rival.besideBuyers(l.rate, l.rival.releasing(), stuck, l.rival.far.withRiver))
		})

		l.withReleases(&sc)
	}

	return sc
}

// againstRiver is the daemon's release rate, with one and a half times River's as its target.
func (sc scenario) againstRiver(suffix string) result {
	river := rateOf(riverName, sc.river)
	river.aim = bound{atLeast: 1.5}

	rates := inEach(sc.drains, drain.perSecond)
	rate := quantile(rates, 0.5)
	river.does = "Timed from its first job. It fences nothing. " + leadOverRiver(rate/river.value)

	return result{work: workRelease + suffix, unit: "/s", value: rate, turns: rates, beside: []reference{river}}
}

const maxGeneratorMS = 250

// overloaded reports whether purchases piled up or were not made, so that the contenders did not have the same load.
func (sc scenario) overloaded() bool {
	fellBehind := func(trials []trial) bool {
		return quantile(inEach(trials, trial.p99), 0.5) > maxGeneratorMS || quantile(inEach(trials, trial.purchaseRate), 0.5) < 0.98*rushRate
	}

	return fellBehind(sc.releases) || fellBehind(sc.riverTrials())
}

func (sc scenario) riverTrials() (trials []trial) {
	for _, turn := range sc.river {
		trials = append(trials, turn.trial)
	}

	return trials
}

// minRatioToRiver leaves a margin, because equal turns of either contender differ by a factor of two.
const minRatioToRiver = 0.7

// addRequired adds a scenario in which the daemon must keep up with River, with a purchase P99 within twice its target.
func (s *realShop) addRequired(sc scenario, suffix string, others ...reference) {
	rate := sc.againstRiver(suffix)
	rate.beside[0].want = bound{atLeast: minRatioToRiver}
	rate.beside = append(rate.beside, others...)
	rate.does = fmt.Sprintf("10,000 stuck units among %s live buckets, under a load of 1,000 purchases per second on the same Redis. "+
		"Includes the wait for the next pass.", figure(float64(s.live), ""))
	rate.limit = "The daemon slows down when it makes its commands wait, and River does not. " +
		"Otherwise the limit is `redis.busy_percent`, and then the CPU time that is left for the daemon and PostgreSQL. " +
		"The time also includes the wait for the first release."

	if sc.overloaded() {
		s.t.Error("the load generator fell behind, so the comparison with River is not valid: repeat on an idle or larger machine")

		rate.does += " **Not valid: the load generator fell behind.**"
	}

	s.add(rate)

	waits := inEach(sc.drains, func(d drain) float64 { return d.untilFirst.Seconds() })
	s.add(result{
		work: "Time until the first of those releases" + suffix, unit: "s", value: quantile(waits, 0.5), turns: waits,
		limit: "`fencer.every`, and a small first page, which is read and fenced before any unit is released.",
	})

	for _, row := range sc.rows(suffix) {
		if row.work == workP99+suffix {
			baseline := &row.beside[0]
			baseline.aim = bound{atMost: maxP99Ratio}
			baseline.want = bound{atMost: 2 * maxP99Ratio}
			baseline.does = pausedJobs
		}

		s.add(row)
	}
}

// TestAgainstRiver is the large shop's comparison with River, in a shop that takes a tenth of the time to seed.
func TestAgainstRiver(t *testing.T) {
	long(t)

	buyers := newContest(t, wholeShop/10)
	buyers.addRequired(buyers.inTurnsWithRiver(), ", medium shop")
	againstRiver = buyers.rows
}

// newContest starts the daemon in a shop with so many live buckets, and prepares River's.
func newContest(t *testing.T, live int) load {
	t.Helper()

	s := newRealShop(t, live)
	buyers := load{realShop: s, sales: s.openSales(), rate: rushRate}
	s.pid = s.far.start(resellingOn, noReleaseLimit)
	s.rival = newRival(t)
	s.useCores(dividedCores(t))

	return buyers
}

// TestLargeShopReleases measures only the large shop's main release rows. It publishes nothing.
func TestLargeShopReleases(t *testing.T) {
	if flag.Lookup("test.run").Value.String() != "LargeShopReleases" {
		t.Skip("TestRealShop has these rows; use -run LargeShopReleases to measure them alone")
	}

	*publish = false

	buyers := newContest(t, wholeShop)
	buyers.withJobsPaused(func() {}) // The work of a start must not slow the baseline down.
	alone := buyers.settleStuck(buyers.releasing(), buyers.sales.stuck, func(settle func()) { settle() })

	usual := buyers.inTurnsWithRiver()
	buyers.addRequired(usual, "", alone.asReference())
	buyers.addReleaseCosts(usual.drains, alone)
	buyers.measureBusyCore(buyers, alone)

	inRealShop = buyers.rows
}
