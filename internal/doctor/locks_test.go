package doctor

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/seckill/reconciler/internal/servicehealth"
	"github.com/seckill/reconciler/internal/texts"
)

type sessions = []servicehealth.Session

// running is a session that writes and awaits no lock. Its activity is "state/wait type/wait event", or empty if hidden.
func running(pid int32, activity string) servicehealth.Session {
	parts := strings.Split(activity+"//", "/")
	return servicehealth.Session{
		PID: pid, Transaction: strconv.Itoa(int(pid)), Name: fmt.Sprint("pid ", pid), Writes: true, State: parts[0], WaitType: parts[1], WaitEvent: parts[2],
	}
}

func blocked(pid int32, by ...int32) servicehealth.Session {
	return servicehealth.Session{PID: pid, Transaction: strconv.Itoa(int(pid)), BlockedBy: by, Involved: true}
}

func TestAWaitIsFollowedToItsRoot(t *testing.T) {
	const idle, committing = "idle in transaction/Client/ClientRead", "active/IPC/SyncRep"
	daemon, withoutStandby, unrelated := running(1, idle), running(1, ""), blocked(2, 1)
	daemon.Application, withoutStandby.StandbyMissing, unrelated.Involved = "reconciler", true, false
	for name, c := range map[string]struct {
		first, last sessions // last defaults to first
		want        string   // in the only row; empty if there is none
		ends        bool     // the advice is to end a session
	}{
		"a chain":                 {first: sessions{running(1, idle), blocked(2, 1), blocked(3, 2), blocked(4, 2, 3)}, want: "pid 1 has left a transaction open (blocked sessions: 3)", ends: true},
		"waiters that time out":   {first: sessions{running(1, idle), blocked(2, 1)}, last: sessions{running(1, idle), blocked(3, 1)}, want: "pid 1 has left", ends: true},
		"a long statement":        {first: sessions{running(1, "active"), blocked(2, 1)}, want: "pid 1 is running", ends: true},
		"another user's session":  {first: sessions{running(1, ""), blocked(2, 1)}, want: "pid 1 holds a lock, and this login cannot see"},
		"a prepared transaction":  {first: sessions{running(0, ""), blocked(2, 0)}, want: "a prepared transaction"},
		"the daemon":              {first: sessions{daemon, blocked(2, 1)}, want: "pid 1 is a session of the reconciler"},
		"commits without a lock":  {first: sessions{running(1, committing), running(2, committing)}, want: "synchronous standby"},
		"a hidden commit":         {first: sessions{running(1, ""), blocked(2, 1), running(3, committing)}, want: "synchronous standby"},
		"no standby is connected": {first: sessions{withoutStandby, blocked(2, 1)}, want: "synchronous standby"},
		"a stalled disk":          {first: sessions{running(1, "active/IO/WALSync"), blocked(2, 1)}, want: "on IO/WALSync"},
		"a long queue":            {first: sessions{running(1, idle), blocked(3, 1)}, last: sessions{running(2, idle), blocked(3, 2)}, want: "short transactions are queued"},
		"hidden writers":          {first: sessions{running(1, ""), running(2, "")}, want: "blocks nobody, and this login cannot see"},
		"a healthy rush":          {first: sessions{running(1, committing), blocked(2, 1)}, last: sessions{running(3, committing), blocked(4, 3)}},
		"a writer that advances":  {first: sessions{running(1, "active/IO/DataFileRead")}, last: sessions{running(1, "active/IO/WALWrite")}},
		"nobody waits":            {first: sessions{running(1, idle)}},
		"an unrelated wait":       {first: sessions{running(1, idle), unrelated}},
		"a deadlock":              {first: sessions{blocked(1, 2), blocked(2, 1)}},
	} {
		if c.last == nil {
			c.last = c.first
		}
		var r rows
		r.locks(servicehealth.Postgres{Locks: servicehealth.Locks{Roots: servicehealth.WaitRoots(c.first, c.last)}})
		if len(r.list) != min(len(c.want), 1) {
			t.Errorf("%s: %+v, want %q", name, r.list, c.want)
		}
		for _, row := range r.list {
			if !strings.Contains(row.Why, c.want) || strings.Contains(row.Remedy, "pg_terminate_backend") != c.ends {
				t.Errorf("%s: %+v, want %q, and advice to end it: %t", name, row, c.want, c.ends)
			}
			for _, english := range []string{row.Why, row.Remedy} {
				if chinese := texts.Translate(english).ZH; english != "" && (chinese == english || strings.Contains(chinese, "session")) {
					t.Errorf("%s: the Chinese is %q", name, chinese)
				}
			}
		}
	}
}

func TestATableLocksHolderIsEndedOnlyIfItIsTheRoot(t *testing.T) {
	waits := sessions{running(1, "idle in transaction"), blocked(2, 1), blocked(3, 2)}
	for holder, wantRows := range map[int32]int{1: 1, 2: 2} {
		var r rows
		r.locks(servicehealth.Postgres{Locks: servicehealth.Locks{
			Tables: []servicehealth.TableLock{{PID: holder, Mode: "ShareLock"}}, Roots: servicehealth.WaitRoots(waits, waits),
		}})
		if len(r.list) != wantRows || strings.Contains(r.list[0].Remedy, "pg_terminate_backend") != (holder == 1) {
			t.Errorf("pid %d holds the table: %+v", holder, r.list)
		}
	}
}

func TestAPreparedTransactionsTableLockHasNoSessionToEnd(t *testing.T) {
	var r rows
	r.locks(servicehealth.Postgres{Locks: servicehealth.Locks{Tables: []servicehealth.TableLock{{Mode: "ShareLock"}}}})
	if len(r.list) != 1 || !strings.Contains(r.list[0].Remedy, "COMMIT PREPARED") {
		t.Errorf("%+v", r.list)
	}
}
