package redisstore

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestPortions(t *testing.T) {
	for name, c := range map[string]struct {
		rush      bool
		roundTrip time.Duration
		want      []string
		paused    time.Duration
	}{
		"no buyers":         {false, time.Millisecond, []string{"abcdefg"}, 0},
		"a rush":            {true, time.Millisecond, []string{"ab", "cd", "ef", "g"}, 3 * time.Millisecond},
		"a node that hangs": {true, time.Second, []string{"ab", "cdefg"}, time.Millisecond},
	} {
		synctest.Test(t, func(t *testing.T) {
			var got []string
			began := time.Now()
			for portion := range portions(Busy(c.rush), []byte("abcdefg"), 2, portionPause) {
				got = append(got, string(portion))
				time.Sleep(c.roundTrip)
			}
			paused := time.Since(began) - time.Duration(len(got))*c.roundTrip
			if !slices.Equal(got, c.want) || paused != c.paused {
				t.Errorf("%s: portions %q with pauses of %s, want %q with %s", name, got, paused, c.want, c.paused)
			}
		})
	}
}
