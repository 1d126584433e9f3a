package doctor

import (
	"strings"
	"testing"
	"time"

	"github.com/seckill/reconciler/reservation"
)

func TestANoticeableFirstLookIsNoted(t *testing.T) {
	if rows := firstLook(reservation.DefaultPolicy()); len(rows) != 0 {
		t.Errorf("the defaults get %+v", rows)
	}

	for delay, want := range map[time.Duration]string{30 * time.Second: "wait for at least 30s", 0: "expire"} {
		rows := firstLook(reservation.Policy{FirstLook: delay})
		if len(rows) != 1 || rows[0].State != OK || !rows[0].Note || !strings.Contains(rows[0].Why, want) {
			t.Errorf("first_look %s gets %+v, want a note with %q", delay, rows, want)
		}
	}
}
