package bench

import (
	"fmt"
	"time"

	"github.com/seckill/reconciler/internal/daemon"
	"github.com/seckill/reconciler/internal/dev/devstack/faultproxy"
	"github.com/seckill/reconciler/reservation"
)

// The situations that the names of rows end with.
const (
	whenIdle       = ", idle"
	inARush        = ", in a rush"
	inAnAgedSale   = ", in a rush on an aged sale"
	underLightLoad = ", at 400 purchases per second"
	onABusyCore    = ", on a busy core"
)

const (
	// On a busy core, Redis and a competing process use this much of Redis's core.
	busyCorePercent = 80
	// With fewer buyers, the load generator leaves more CPU time to the contenders.
	lightRate = 400
	// The daemon yields to buyers, so it keeps only a part of its speed without them.
	minRatioUnderLoad = 0.2
	// On a congested core it may fall to its lowest share, which is about 300 releases per second on every host.
	minRatioOnABusyCore = 0.01
	// Equal turns differ by a factor of two. A daemon that yielded to jitter would fall to its lowest share, or about 0.15.
	minRatioWithJitter = 0.3
)

// A drain is the daemon's work on one backlog of stuck reservations.
type drain struct {
	rate              float64 // from the end of the hold
	rateFromFirstRead float64 // 0 if the proxy saw no read before the first release
	roundTrips        float64
}

// releaseStuck fills a scope while a hold keeps the daemon out. Then around lets it in and waits until it is done, by
// calling release.
func (s *realShop) releaseStuck(scope reservation.Scope, around func(release func())) (d drain) {
	hold := func(by any) {
		must(s.db.Exec(s.ctx, `UPDATE seckill.scope SET held_by = $2, held_reason = $2, held_at = CASE WHEN $2::text IS NOT NULL THEN now() END
			WHERE activity_id = $1`, scope.ActivityID, by))
	}
	left := func() int { return s.members(scope, reservation.ReservationExpiry) }

	hold("bench")
	ids := s.releasing().fill(scope, stuck)

	around(func() {
		var firstRead time.Time

		roundTrips, seconds := s.far.cost(func() {
			firstRead = s.far.firstPageRead(scope, func() {
				hold(nil)
				s.await("the first release", func() bool { return left() < stuck })
			})
			s.await("the last release", func() bool { return left() == 0 })
		})

		d = drain{rate: stuck / seconds, roundTrips: roundTrips}
		if !firstRead.IsZero() {
			d.rateFromFirstRead = stuck / time.Since(firstRead).Seconds()
		}
	})

	s.wantStatus(scope, ids, reservation.StatusReleased)

	return d
}

func (s *realShop) releaseWithoutBuyers(scope reservation.Scope) drain {
	return s.releaseStuck(scope, func(release func()) { release() })
}

func (d drain) perSecond() float64 { return d.rate }

// asReference is a drain without buyers as the baseline of one under load.
func (d drain) asReference() reference {
	return reference{name: "without buyers", value: d.rate, want: bound{atLeast: minRatioUnderLoad}}
}

// divideCores lasts until the end of the current part.
func (s *realShop) divideCores() {
	s.far.starved = true
	s.useCores(dividedCores(s.t))
	s.t.Cleanup(func() { s.useCores(sharedCores) })
}

func (s *realShop) whilePaused(jobs []string, work func()) {
	pause := func(paused bool) {
		must(s.db.Exec(s.ctx, `INSERT INTO seckill.job (name, paused) SELECT unnest($1::text[]), $2
			ON CONFLICT (name) DO UPDATE SET paused = $2`, jobs, paused))
	}

	pause(true)
	defer pause(false)

	work()
}

// withJobsPaused runs work once the daemon's jobs have come to rest.
func (s *realShop) withJobsPaused(work func()) {
	const (
		window = time.Second
		// A reconciliation sleeps before it rechecks, but keeps the session with its lock.
		working = `SELECT count(*)::float8 FROM pg_stat_activity
			WHERE application_name LIKE 'reconciler-lock%' OR (application_name LIKE 'reconciler%' AND state = 'active')`
	)

	s.whilePaused(daemon.JobNames(), func() {
		s.await("the end of the running jobs", func() bool {
			before := cpuTime(s.pid)
			time.Sleep(window)

			return cpuTime(s.pid)-before < window/20 && s.number(working) == 0
		})

		work()
	})
}

// A load is buyers, and a competing process on Redis's core unless its share is zero.
type load struct {
	*realShop
	sales     workSales
	rate      int     // purchases per second
	competing float64 // percent of the core
}

// loads opens the sales of n turns ahead, so that the daemon knows them when their turn comes.
func (s *realShop) loads(n, rate int, sales func() workSales) []load {
	loads := make([]load, n)
	for i := range loads {
		loads[i] = load{realShop: s, sales: sales(), rate: rate}
	}

	return loads
}

func (l load) during(work func()) (t trial) {
	buyers := l.rush(l.sales.selling)
	buyers.rate = l.rate

	if l.competing > 0 {
		// At Redis's own priority the two would take turns of up to 100 ms, which no ordinary host does.
		aheadOfRedis := l.cores.redis
		aheadOfRedis.priority++

		c := l.compete(l.competing, aheadOfRedis)
		defer func() { t.competing = c.stop() }()
	}

	return buyers.buyDuring(work)
}

// onABusyCore adds a competing process to the load. On a machine so slow that Redis alone uses the core too
// much, there are fewer buyers.
func (l load) onABusyCore() load {
	coreLoad := func() float64 { return l.during(func() { time.Sleep(2 * time.Second) }).coreLoad() }

	used := coreLoad()
	for used > 60 {
		l.rate = l.rate * 2 / 3
		used = coreLoad()
	}

	// On a fuller core, Redis needs less time per purchase. So the competitor's share is corrected twice.
	l.competing = busyCorePercent - used
	for range 2 {
		l.competing += busyCorePercent - coreLoad()
	}

	return l
}

// withoutReleases adds a baseline to the scenario.
func (l load) withoutReleases(sc *scenario) {
	sc.baselines = append(sc.baselines, l.during(func() { time.Sleep(3 * time.Second) }))
}

// withReleases adds a trial with releases to the scenario.
func (l load) withReleases(sc *scenario) drain {
	d := l.releaseStuck(l.sales.stuck, func(release func()) { sc.releases = append(sc.releases, l.during(release)) })
	sc.drains = append(sc.drains, d)

	return d
}

func (s *realShop) measureBusyCore() {
	var (
		busy    scenario
		crowded load
	)

	s.divideCores()
	loads := s.loads(turns, rushRate, s.freshSales)

	withoutBuyers := s.releaseWithoutBuyers(s.openSale()).asReference()
	withoutBuyers.aim = withoutBuyers.want
	withoutBuyers.want = bound{atLeast: minRatioOnABusyCore}

	for _, buyers := range loads {
		s.withJobsPaused(func() {
			crowded = buyers.onABusyCore()
			crowded.withoutReleases(&busy)
		})

		crowded.withReleases(&busy)
	}

	rates := inEach(busy.drains, drain.perSecond)
	s.add(result{
		work: workRelease + onABusyCore, unit: "/s", value: quantile(rates, 0.5), turns: rates,
		beside: []reference{withoutBuyers},
		does: fmt.Sprintf("Three turns. A competing process interrupts Redis about once a millisecond, so that its core is a fifth idle without releases. "+
			"The last turn had %s purchases per second.", figure(float64(crowded.rate), "")),
		limit: "The daemon yields to the purchases, down to its lowest share of Redis's time.",
	})
	s.addLatencies(busy, onABusyCore, busy.toleratedP99(), busy.lenientP99())
}

// A network is the daemon's way to Redis, and its release rates on that way.
type network struct {
	name   string
	faults faultproxy.Faults
	stalls bool
	rates  []float64
}

// measureUnevenNetworks shows that the daemon does not yield for delay that the network causes.
func (s *realShop) measureUnevenNetworks() {
	var (
		near        = &network{name: "a steady 1 ms", faults: faultproxy.Faults{Delay: time.Millisecond}}
		far         = &network{name: "a steady 3 ms", faults: faultproxy.Faults{Delay: 3 * time.Millisecond}}
		smallJitter = &network{name: "jitter of 0 to 2 ms", faults: faultproxy.Faults{Jitter: 2 * time.Millisecond}}
		largeJitter = &network{name: "jitter of 0 to 6 ms", faults: faultproxy.Faults{Jitter: 6 * time.Millisecond}}
		stalling    = &network{name: "a stall of 100 ms every second", faults: near.faults, stalls: true}
	)

	s.divideCores()

	networks := []*network{smallJitter, near, stalling, largeJitter, far}
	for i, buyers := range s.loads(turns*len(networks), lightRate, s.freshSales) {
		buyers.releaseOver(networks[i%len(networks)])
	}

	compare := func(uneven, steady *network) {
		baseline := medianOf("with "+steady.name, steady.rates)
		baseline.want = bound{atLeast: minRatioWithJitter}

		s.add(result{
			work: workRelease + " with " + uneven.name, unit: "/s", value: quantile(uneven.rates, 0.5), turns: uneven.rates, beside: []reference{baseline},
			does: "Three turns at 400 purchases per second. Only the daemon's way to Redis is uneven.",
		})
	}
	compare(smallJitter, near)
	compare(largeJitter, far)
	compare(stalling, near)
}

func (l load) releaseOver(n *network) {
	l.far.redisProxy().Set(n.faults)
	defer l.far.delay(time.Millisecond)

	if n.stalls {
		stop := l.far.stallRedis(100*time.Millisecond, time.Second)
		defer stop()
	}

	n.rates = append(n.rates, l.withReleases(&scenario{}).rate)
}
