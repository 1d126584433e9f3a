package beat

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestUntil(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // begins at midnight
		if got := Until(time.Second); got != time.Second {
			t.Errorf("on the beat: %s, want a whole period", got)
		}
		time.Sleep(time.Second)
		if a, b := Until(750*time.Millisecond), Until(1500*time.Millisecond); a != b || a != 500*time.Millisecond {
			t.Errorf("%s and %s, want both after 500ms", a, b)
		}
	})
}
