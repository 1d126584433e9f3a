package figures

import (
	"io"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/redisstore"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

func TestOnlyARolledOrUnopenedBucketMayBeMissing(t *testing.T) {
	t.Parallel()

	there := redisstore.Snapshot{State: lua.StateActive}
	gone := redisstore.Snapshot{Initial: -1, Available: -1, Reserved: -1}
	silent := redisstore.Snapshot{Err: io.EOF}
	opened := time.Now()

	for name, c := range map[string]struct {
		bucket           pgstore.RegisteredScope
		ifGone, ifSilent Presence
		mayBeGone        bool
	}{
		"prepared":               {pgstore.RegisteredScope{State: reservation.ScopePrepared}, Unopened, Unopened, true},
		"selling":                {pgstore.RegisteredScope{State: reservation.ScopeActive, ConfirmedAt: opened}, Lost, Unreadable, false},
		"closed":                 {pgstore.RegisteredScope{State: reservation.ScopeClosed, ConfirmedAt: opened}, Abandoned, Unreadable, false},
		"drained":                {pgstore.RegisteredScope{State: reservation.ScopeActive, ConfirmedAt: opened, DrainedAt: opened}, Drained, Unreadable, false},
		"being rebuilt":          {pgstore.RegisteredScope{State: reservation.ScopePaused, ConfirmedAt: opened, DrainedAt: opened, Rebuilding: true}, Lost, Unreadable, false},
		"rolled":                 {pgstore.RegisteredScope{State: reservation.ScopeClosed, ConfirmedAt: opened, Rolled: true}, Retired, Unreadable, true},
		"rolled, but still open": {pgstore.RegisteredScope{State: reservation.ScopeActive, ConfirmedAt: opened, Rolled: true}, Lost, Unreadable, false},
	} {
		got := [3]Presence{PresenceOf(c.bucket, there), PresenceOf(c.bucket, gone), PresenceOf(c.bucket, silent)}
		if got != [3]Presence{Present, c.ifGone, c.ifSilent} || got[1].Countable() != c.mayBeGone {
			t.Errorf("%s: %v", name, got)
		}
	}
}
