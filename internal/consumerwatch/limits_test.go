package consumerwatch

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/seckill/reconciler/compensator"
	"github.com/seckill/reconciler/reservation"
)

func limitOf(percent float64, least int64) limit {
	return limit{compensator.MaxRelease{Percent: percent, Min: least, Window: 10 * time.Minute}}
}

func atMinute(minute, n int) []time.Duration {
	return slices.Repeat([]time.Duration{time.Duration(minute) * time.Minute}, n)
}

func spread(sum load, skus int) map[reservation.Scope]load {
	loads := map[reservation.Scope]load{}
	for sku := range skus {
		one := load{reserved: sum.reserved / int64(skus)}
		for i := sku; i < len(sum.released); i += skus {
			one.released = append(one.released, sum.released[i])
		}
		for i := sku; i < len(sum.expiries); i += skus {
			one.expiries = append(one.expiries, sum.expiries[i])
		}
		loads[reservation.Scope{SKUID: strconv.Itoa(sku)}] = one
	}
	return loads
}

func TestTheLimitDoesNotDependOnTheNumberOfSKUs(t *testing.T) {
	usual := limitOf(5, 20)
	for name, c := range map[string]struct {
		limit  limit
		sum    load
		recent int
		halts  bool
	}{
		"nobody is silent":                 {limitOf(5, 0), load{}, 0, false},
		"one pod of three":                 {usual, load{600, nil, atMinute(1, 200)}, 600, true},
		"three percent":                    {usual, load{3000, nil, atMinute(1, 90)}, 3000, false},
		"at the percentage":                {usual, load{600, nil, atMinute(1, 30)}, 600, false},
		"above the percentage":             {usual, load{600, nil, atMinute(1, 31)}, 600, true},
		"at the minimum":                   {limitOf(1, 20), load{600, nil, atMinute(1, 20)}, 20, false},
		"above the minimum":                {limitOf(1, 20), load{600, nil, atMinute(1, 21)}, 600, true},
		"no budget":                        {limitOf(0.1, 0), load{600, nil, atMinute(1, 1)}, 600, true},
		"spread over two windows":          {usual, load{600, nil, append(atMinute(1, 30), atMinute(11, 30)...)}, 600, false},
		"a burst in a later window":        {usual, load{600, nil, append(atMinute(1, 1), atMinute(20, 31)...)}, 600, true},
		"expired ones are due now":         {usual, load{600, nil, append(atMinute(-30, 16), atMinute(9, 16)...)}, 600, true},
		"a trickle":                        {usual, load{600, atMinute(-5, 31), atMinute(1, 1)}, 3, true},
		"released units were reserved too": {usual, load{600, atMinute(-5, 30), atMinute(1, 1)}, 3, false},
		"releases leave the window first":  {usual, load{600, atMinute(-5, 31), atMinute(5, 1)}, 3, false},
		"nobody is left to protect":        {usual, load{600, atMinute(-5, 99), nil}, 0, false},
		"a failure late in the sale":       {usual, load{6000, nil, atMinute(1, 21)}, 41, true},
		"half of the latest buyers":        {usual, load{6000, nil, atMinute(1, 21)}, 42, false},
		"a raised share":                   {limitOf(70, 20), load{6000, nil, atMinute(1, 21)}, 30, false},
		"disabled":                         {limitOf(100, 20), load{0, nil, atMinute(1, 600)}, 600, false},
	} {
		for _, skus := range []int{1, 12, 60, 200} {
			want := 0
			if c.halts {
				want = skus
			}
			if got := len(c.limit.exceededIn(spread(c.sum, skus), share{silent: len(c.sum.expiries), total: c.recent})); got != want {
				t.Errorf("%s: %d of %d SKUs halt, want %d", name, got, skus, want)
			}
		}
	}
}

func TestALargeNeighbourHidesNoBucket(t *testing.T) {
	small, large := reservation.Scope{SKUID: "small"}, reservation.Scope{SKUID: "large"}
	loads := map[reservation.Scope]load{small: {50, nil, atMinute(1, 21)}, large: {5000, nil, atMinute(1, 21)}}
	if got := limitOf(5, 20).exceededIn(loads, share{}); !slices.Equal(got, []reservation.Scope{small}) {
		t.Errorf("halted %v", got)
	}
}

func TestEarlierDeclinesHideNoLateFailure(t *testing.T) {
	const healthy = 3000
	for _, declinesEvery := range []int{healthy, 100, 30} {
		for _, c := range []struct{ dropped, ordersAfter, want int }{{0, 0, 0}, {20, 0, 0}, {21, 0, 21}, {21, 20, 21}, {21, 21, 0}, {90, 10, 90}} {
			var silent, all []int64
			for i := range healthy + c.dropped + c.ordersAfter {
				all = append(all, int64(i))
				if i < healthy && i%declinesEvery == 0 || i >= healthy && i < healthy+c.dropped {
					silent = append(silent, int64(i))
				}
			}
			if got := limitOf(5, 20).worstShare(silent, all); got.silent != c.want {
				t.Errorf("one decline in %d, %+v: %+v", declinesEvery, c, got)
			}
		}
	}
}

func TestTheSuggestedPercentEndsTheHalts(t *testing.T) {
	for declined, want := range map[float64]int{1: 15, 6: 15, 10: 25, 20: 50, 30: 60, 45: 75, 60: 90, 90: 100} {
		percent := limitOf(5, 20).suggestedPercent(declined)
		if percent != want {
			t.Errorf("%v%% declined: %d is suggested, want %d", declined, percent, want)
		}
		raised := limitOf(float64(percent), 20)
		for _, skus := range []int{1, 12, 200} {
			random := rand.New(rand.NewPCG(1, uint64(skus)))
			loads := map[reservation.Scope]load{}
			var silent, all []int64
			for buyers := 1; buyers <= 10_000; buyers++ {
				scope := reservation.Scope{Bucket: int64(random.IntN(skus))}
				one := loads[scope]
				one.reserved++
				all = append(all, int64(buyers))
				if 100*random.Float64() < declined {
					one.expiries = append(one.expiries, 0)
					silent = append(silent, int64(buyers))
				}
				loads[scope] = one
				overdue, _ := slices.BinarySearch(silent, int64(buyers-10)) // a slow sale: ten buyers in the last minute
				if buyers%50 == 0 && len(raised.exceededIn(loads, raised.worstShare(silent[:overdue], all))) > 0 {
					t.Fatalf("%v%% declined in %d SKUs: a limit of %d halts after %d buyers", declined, skus, percent, buyers)
				}
			}
		}
	}
}

func TestRejectionStorm(t *testing.T) {
	type run struct {
		attempts, users int // users repeat in every run that has some; 0: each attempt has its own
		rejected        bool
	}
	usual := limitOf(5, 20)
	for name, c := range map[string]struct {
		limit limit
		runs  []run
		want  int
	}{
		"after an early rejection": {usual, []run{{1, 0, true}, {400, 0, false}, {300, 0, true}}, 100},
		"half":                     {usual, []run{{400, 0, false}, {50, 0, true}}, 0},
		"over half":                {usual, []run{{400, 0, false}, {51, 0, true}}, 51},
		"at the minimum":           {usual, []run{{20, 0, true}}, 0},
		"a small sale":             {usual, []run{{20, 0, false}, {21, 0, true}}, 21},
		"a few buyers retry":       {usual, []run{{5, 0, false}, {900, 3, true}}, 0},
		"retries hide nobody":      {usual, []run{{400, 0, false}, {60, 0, true}, {900, 1, true}}, 61},
		"their retries succeed":    {usual, []run{{90, 30, true}, {30, 30, false}}, 0},
		"a minimum above 100":      {limitOf(5, 150), []run{{400, 0, false}, {151, 0, true}}, 151},
		"a raised share":           {limitOf(80, 20), []run{{400, 0, false}, {80, 0, true}}, 0},
	} {
		var attempts []attempt
		for _, r := range c.runs {
			for i := range r.attempts {
				one := attempt{Ref: reservation.Ref{ID: strconv.Itoa(len(attempts))}, reservedAtMS: int64(len(attempts)), rejected: r.rejected}
				if r.users > 0 {
					one.userID = fmt.Sprint("u", i%r.users)
				}
				attempts = append(attempts, one)
			}
		}
		if got := len(c.limit.rejectionStorm(attempts)); got != c.want {
			t.Errorf("%s: %d rejections are reported, want %d", name, got, c.want)
		}
	}
}
