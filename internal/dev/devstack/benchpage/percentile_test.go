package benchpage_test

import (
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/dev/devstack/benchpage"
)

func TestAPercentileNeedsEnoughSamplesToDifferFromTheMaximum(t *testing.T) {
	for percent, samples := range map[float64]int{50: 4, 95: 40, 99: 200, 99.9: 2000} {
		falling := make([]time.Duration, samples)
		for i := range falling {
			falling[i] = time.Duration(samples - i)
		}

		want := falling[1]
		if got := benchpage.Percentile(falling, percent); got != want {
			t.Errorf("the P%v of 1 to %d is %d, want %d", percent, samples, got, want)
		}

		if !panics(func() { benchpage.Percentile(falling[1:], percent) }) {
			t.Errorf("a P%v of %d samples was given", percent, samples-1)
		}
	}
}

func panics(f func()) (panicked bool) {
	defer func() { panicked = recover() != nil }()

	f()

	return false
}
