package compensator

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reservation"
)

// massRelease is a scope of a million reservations, of which max_release allows 50,000.
type massRelease struct {
	ledger
	gate   *FenceGate
	counts int // how often the fences of the whole window were counted

	fences map[time.Time]int64 // by when they were made
	stall  time.Duration       // before each count
	read   int64               // claims that all counts have read
}

func newMassRelease() *massRelease {
	m := &massRelease{
		use: map[reservation.Scope]ReleaseUse{scopeA: {}}, reserved: map[reservation.Scope]int64{scopeA: 1_000_000}, asked: map[string][]string{},
		fences: map[time.Time]int64{},
	}
	m.gate = &FenceGate{Claims: m, Stock: m, Tasks: m, Max: MaxRelease{Percent: 5, Window: time.Hour}}
	return m
}

func (m *massRelease) ReleaseUse(ctx context.Context, scopes []reservation.Scope, window time.Duration) (map[reservation.Scope]ReleaseUse, error) {
	time.Sleep(m.stall)

	if window == m.gate.Max.Window {
		m.counts++
		m.read += m.use[scopeA].Fenced

		return m.ledger.ReleaseUse(ctx, scopes, window)
	}

	recent := ReleaseUse{Halted: m.use[scopeA].Halted}

	for at, n := range m.fences {
		if time.Since(at) < window {
			recent.Fenced += n
			m.read += n
		}
	}

	return map[reservation.Scope]ReleaseUse{scopeA: recent}, nil
}

func (m *massRelease) released(n int64) {
	m.use[scopeA] = ReleaseUse{Fenced: m.use[scopeA].Fenced + n}
	m.reserved[scopeA] -= n
	m.fences[time.Now()] += n
}

func (m *massRelease) page(ctx context.Context) int64 {
	page := cases(scopeA, "lost", 300)
	m.results = won(page...)
	n := int64(len(m.gate.Fence(ctx, page, worker.NewTally()).Won))
	m.released(n)
	return n
}

func TestAMassReleaseIsCountedRarelyAndStopsAtTheLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMassRelease()
		for range 170 {
			m.page(t.Context())
		}
		if fenced := m.use[scopeA].Fenced; fenced != 50_000 || m.counts > 25 || len(m.reports) == 0 {
			t.Errorf("%d fenced, %d counts, %d halts; want 50000, few counts and a halt", fenced, m.counts, len(m.reports))
		}
	})
}

func TestASlowReleaseCountsOnlyNewFencesAndStopsAtTheLimit(t *testing.T) {
	for _, pause := range []time.Duration{time.Second, creditTime + time.Second, 20 * time.Second} {
		for _, byOthers := range []int64{0, 100} {
			synctest.Test(t, func(t *testing.T) {
				m := newMassRelease()
				m.released(20_000)

				var ownTotal int64 // the scope's fences after this gate's last ones

				for {
					time.Sleep(pause)
					m.released(byOthers)

					if m.page(t.Context()) == 0 {
						break
					}

					ownTotal = m.use[scopeA].Fenced
				}

				// A full count every five seconds would read 650,000 to 3.5 million claims.
				if ownTotal > 50_000 || ownTotal < 50_000-byOthers || m.read > 500_000 {
					t.Errorf("pause %v, %d by others: stopped at %d fences, want 50000; read %d claims", pause, byOthers, ownTotal, m.read)
				}
			})
		}
	}
}

func TestAStalledCountMissesNoFence(t *testing.T) {
	for _, stall := range []time.Duration{time.Second, 4 * time.Second, 8 * time.Second, time.Minute} {
		synctest.Test(t, func(t *testing.T) {
			m := newMassRelease()
			m.released(10_000)
			m.page(t.Context())

			m.released(39_700) // the rest of the budget
			time.Sleep(creditTime + time.Second)

			m.stall = stall
			if n := m.page(t.Context()); n != 0 {
				t.Errorf("after a stall of %v, %d were fenced beyond the limit", stall, n)
			}
		})
	}
}

func TestCreditEnds(t *testing.T) {
	for name, change := range map[string]func(*massRelease){
		"a halt":                 func(m *massRelease) { m.use[scopeA] = ReleaseUse{Halted: true} },
		"damaged stock":          func(m *massRelease) { delete(m.reserved, scopeA) },
		"a lower limit":          func(m *massRelease) { m.gate.SetMax(MaxRelease{Percent: 1, Window: time.Hour}) },
		"others used the budget": func(m *massRelease) { m.released(40_000); time.Sleep(creditTime + 1) },
	} {
		synctest.Test(t, func(t *testing.T) {
			m := newMassRelease()
			m.released(10_000)
			if n := m.page(t.Context()) + m.page(t.Context()); n != 600 || m.counts != 1 {
				t.Fatalf("%d fenced after %d counts, want the second page on credit", n, m.counts)
			}
			change(m)
			if n := m.page(t.Context()); n != 0 {
				t.Errorf("%s: %d were fenced", name, n)
			}
		})
	}
}

func TestUnitsOnTheirWayBackDoNotRaiseTheBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, page, released := newMassRelease(), cases(scopeA, "lost", 300), make(chan struct{})
		m.reserved[scopeA], m.results = 6000, won(page...)
		m.gate.fenceFor(t.Context(), page, worker.NewTally(), released) // the whole budget
		m.use[scopeA] = ReleaseUse{Fenced: 300}
		next := make(chan int64)
		go func() { next <- m.page(t.Context()) }()
		synctest.Wait()
		m.reserved[scopeA] -= 300
		close(released)
		if n := <-next; n != 0 {
			t.Errorf("%d were fenced beyond the limit", n)
		}
	})
}

func TestWaitForUnitsOnTheirWayBackEndsWithTheContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, page, tally := newMassRelease(), cases(scopeA, "lost", 300), worker.NewTally()
		m.reserved[scopeA], m.results = 6000, won(page...)
		m.gate.fenceFor(t.Context(), page, worker.NewTally(), make(chan struct{})) // never released
		m.use[scopeA] = ReleaseUse{Fenced: 300}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		got := m.gate.Fence(ctx, cases(scopeA, "next", 300), tally)
		if len(got.Unknown) != 300 || !errors.Is(tally.Err(), context.DeadlineExceeded) {
			t.Errorf("%d are left for later with the error %v, want all and the deadline", len(got.Unknown), tally.Err())
		}
		if len(m.asked["next"])+len(m.reports) != 0 {
			t.Errorf("fenced %v and opened %v without knowing the budget", m.asked["next"], m.reports)
		}
	})
}

func TestARejectionForTheQuotaNeedsNoBudgetButObeysEveryHalt(t *testing.T) {
	for use, want := range map[ReleaseUse]int{
		{Fenced: 1_000_000}:           300,
		{Halted: true}:                0,
		{Halted: true, ByLimit: true}: 0,
	} {
		page := cases(scopeA, reservation.ReasonSaleIsFull, 300)
		for i := range page {
			page[i].Input.SaleIsFull = true
		}

		m := newMassRelease()
		m.use[scopeA] = use
		m.results = won(page...)

		if fenced := m.gate.Fence(t.Context(), page, worker.NewTally()); len(fenced.Won) != want || len(m.reports) > 0 {
			t.Errorf("%+v: %d were fenced and %d halts opened, want %d and none", use, len(fenced.Won), len(m.reports), want)
		}
	}
}
