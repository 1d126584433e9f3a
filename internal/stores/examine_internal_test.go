package stores

import (
	"context"
	"reflect"
	"testing"

	"github.com/seckill/reconciler/internal/telemetry/servicehealth"
)

func TestOnlyACompleteReadingReplacesTheLocks(t *testing.T) {
	t.Parallel()

	suspects := []servicehealth.WaitRoot{{Waiters: []int32{2}}}
	tables := []servicehealth.TableLock{{PID: 3}}
	first := servicehealth.Locks{Roots: suspects, StandbyMissing: true}

	for name, c := range map[string]struct {
		second, want servicehealth.Locks
		err          error
	}{
		"the trouble has ended": {},
		"no time is left":       {err: context.DeadlineExceeded, want: first},
		"time ends after a table lock was found": {
			second: servicehealth.Locks{Tables: tables},
			err:    context.DeadlineExceeded,
			want:   servicehealth.Locks{Tables: tables, Roots: suspects, StandbyMissing: true},
		},
	} {
		got := refreshLocks(t.Context(), first, func(context.Context) (servicehealth.Locks, error) { return c.second, c.err })
		if !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
	}
}
