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
	}{
		"no buyers":         {false, time.Millisecond, []string{"abcdefg"}},
		"a rush":            {true, time.Millisecond, []string{"ab", "cd", "ef", "g"}},
		"a node that hangs": {true, time.Second, []string{"ab", "cdefg"}},
	} {
		synctest.Test(t, func(t *testing.T) {
			var got []string
			for portion := range portions(Busy(c.rush), []byte("abcdefg"), 2) {
				got = append(got, string(portion))
				time.Sleep(c.roundTrip)
			}
			if !slices.Equal(got, c.want) {
				t.Errorf("%s: portions %q, want %q", name, got, c.want)
			}
		})
	}
}
