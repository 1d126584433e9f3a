package bench

import (
	"testing"

	"github.com/seckill/reconciler/reservation"
)

const (
	riverName  = "River"
	riverTurns = 5
	// These are ratios of the daemon's release rate to River's.
	targetRatioToRiver = 2
	minRatioToRiver    = 1

	generatorFellBehind = "the load generator fell behind, so the result is not valid: repeat on an idle or larger machine"
)

// A rival is the shop in which River does the daemon's work. Releases behind the daemon's back would halt it.
type rival struct {
	*shop
	far remote
}

func newRival(t *testing.T) rival {
	t.Helper()

	s := newShop(t)
	s.useCores(dividedCores(t))

	return rival{shop: s, far: s.aMillisecondAway()}
}

// A rivalTurn is River's work on one backlog.
type rivalTurn struct {
	trial
	rate float64
}

// release has River release a backlog in a fresh sale, under so many purchases per second in another.
func (r rival) release(purchases int) (turn rivalTurn) {
	buyers := r.rush(r.sale(1, largeSale))
	buyers.rate = purchases

	r.releasing().with(stuck, func(scope reservation.Scope, ids []string) float64 {
		turn.trial = buyers.buyDuring(func() { turn.rate = r.far.withRiver(scope, ids) })

		return turn.rate
	})()

	return turn
}

// inTurnsWithRiver measures a baseline, River and the daemon, one after the other, in each turn.
func (s *realShop) inTurnsWithRiver(rate int, sales func() workSales) (sc scenario) {
	for _, buyers := range s.loads(riverTurns, rate, sales) {
		s.withJobsPaused(func() {
			buyers.withoutReleases(&sc)
			sc.river = append(sc.river, s.rival.release(rate))
		})

		d := buyers.withReleases(&sc)
		s.t.Logf("River %.0f/s, the daemon %.0f/s, and %.0f/s from its first read", sc.river[len(sc.river)-1].rate, d.rate, d.rateFromFirstRead)
	}

	return sc
}

// addRates adds the daemon's two release rates beside River's. Only the one that includes the wait for a pass has bounds.
func (s *realShop) addRates(sc scenario, purchases int, suffix string, others ...reference) {
	river := medianOf(riverName, inEach(sc.river, func(t rivalTurn) float64 { return t.rate }))

	required := river
	required.aim = bound{atLeast: targetRatioToRiver}
	required.want = bound{atLeast: minRatioToRiver}

	rates := inEach(sc.drains, drain.perSecond)
	whole := result{
		work: workRelease + suffix, unit: "/s", value: quantile(rates, 0.5), turns: rates, beside: append([]reference{required}, others...),
		limit: "The daemon waits for its next pass, fences every unit, and slows down when it makes commands wait in Redis. River does none of these. " +
			"The other limits are `redis.busy_percent`, and the CPU time that is left for the daemon and PostgreSQL.",
	}
	whole.does = leadOverRiver(whole.against(river))

	var riverTrials []trial
	for _, turn := range sc.river {
		riverTrials = append(riverTrials, turn.trial)
	}

	if fellBehind(sc.releases, purchases) || fellBehind(riverTrials, purchases) {
		s.t.Error(generatorFellBehind)

		whole.does = "**Not valid: the load generator fell behind.**"
	}

	s.add(whole)

	rates = inEach(sc.drains, func(d drain) float64 { return d.rateFromFirstRead })
	if quantile(rates, 0) == 0 {
		s.t.Error("the proxy did not see the daemon's first read: update pageRead to the command that reads a page")

		return
	}

	s.add(result{work: "From the first read" + suffix, unit: "/s", value: quantile(rates, 0.5), turns: rates, beside: []reference{river}})
}

func (s *realShop) measureRush(shopSuffix string) {
	s.divideCores()

	suffix := inARush + shopSuffix
	sc := s.inTurnsWithRiver(rushRate, s.freshSales)
	alone := s.releaseWithoutBuyers(s.openSale())

	s.addRates(sc, rushRate, suffix, alone.asReference())
	s.addLatencies(sc, suffix, bound{atMost: targetP99Ratio}, bound{atMost: maxP99Ratio})

	trips := inEach(sc.drains, func(d drain) float64 { return d.roundTrips })
	s.add(result{
		work: "Round trips for the releases" + suffix, value: quantile(trips, 0.5), turns: trips,
		beside: []reference{{name: "without buyers", value: alone.roundTrips, want: bound{atMost: 3}}},
	})
}

func (s *realShop) measureLightLoad(shopSuffix string) {
	s.divideCores()

	suffix := underLightLoad + shopSuffix
	sc := s.inTurnsWithRiver(lightRate, s.freshSales)

	s.addRates(sc, lightRate, suffix)
	s.addLatencies(sc, suffix, bound{atMost: targetP99Ratio}, sc.lenientP99())
}

func (s *realShop) measureAgedSale() {
	aged := s.agedSales()

	s.divideCores()
	sc := s.inTurnsWithRiver(rushRate, func() workSales { return aged })

	s.addRates(sc, rushRate, inAnAgedSale)
	s.addLatencies(sc, inAnAgedSale, bound{atMost: targetP99Ratio}, bound{atMost: maxP99Ratio})
}
