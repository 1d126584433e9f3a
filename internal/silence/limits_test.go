package silence

import (
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/pass"
)

func TestPeakExpiries(t *testing.T) {
	for name, c := range map[string]struct {
		expiries []int64
		want     int64
	}{
		"spread over several windows": {[]int64{100, 110, 120, 130}, 1},
		"a burst in a later window":   {[]int64{509, 100, 500, 505}, 3},
		"expired ones are due now":    {[]int64{1, 30, 60, 109, 110}, 4},
	} {
		var all []pass.Unanswered
		for _, atMS := range c.expiries {
			all = append(all, pass.Unanswered{ExpiresAtMS: atMS})
		}
		if got := peakExpiries(all, 100, 10*time.Millisecond); got != c.want {
			t.Errorf("%s: %d, want %d", name, got, c.want)
		}
	}
}
