package doctor

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/telemetry/servicehealth"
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
	const (
		idle       = "idle in transaction/Client/ClientRead"
		committing = "active/IPC/SyncRep"
	)

	daemon := running(1, idle)
	daemon.Application = "reconciler"
	withoutStandby := running(1, "")
	withoutStandby.StandbyMissing = true
	unrelated := blocked(2, 1)
	unrelated.Involved = false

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
				if chinese := texts.Translate(english).ZH; strings.Contains(english+chinese, "PID") || strings.Contains(chinese, "{") {
					t.Errorf("%s: a placeholder is left in %q or %q", name, english, chinese)
				}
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
		if len(r.list) != wantRows || strings.Contains(r.list[0].Remedy, "pg_terminate_backend(1)") != (holder == 1) {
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

func TestASuspectIsNamedOnlyWhileBuyersWait(t *testing.T) {
	const idle = "idle in transaction/Client/ClientRead"

	holder := func(activity string, outsideTransaction bool) servicehealth.Session {
		s := running(1, activity)
		s.Writes = false
		s.OutsideTransaction = outsideTransaction

		return s
	}
	editor := func(pid int32, activity string) servicehealth.Session {
		s := running(pid, activity)
		s.Changed = []string{"shop.stock"}

		return s
	}
	unproven := func(waited time.Duration) servicehealth.Session {
		s := blocked(2, 1)
		s.Unproven = true
		s.Waited = waited

		return s
	}
	nextJob := holder("active", false)
	nextJob.Transaction = "next"

	for name, c := range map[string]struct {
		first, last sessions // last defaults to first
		want        string   // in a warning while a buyer has waited for a minute
		always      bool     // also while no buyer waits
	}{
		"a leader election":             {first: sessions{holder("idle", true), unproven(time.Hour)}},
		"a hidden leader":               {first: sessions{holder("", true), unproven(time.Hour)}},
		"a leader with a transaction":   {first: sessions{holder(idle, false), unproven(time.Hour)}},
		"a leader that runs jobs":       {first: sessions{holder("active", false), unproven(time.Hour)}, last: sessions{nextJob, unproven(time.Hour)}},
		"a wait as old as the buyer's":  {first: sessions{holder(idle, false), unproven(time.Minute)}, want: "pid 1 holds a lock outside"},
		"an order behind an advisory":   {first: sessions{holder("idle", true), blocked(2, 1)}, want: "pid 1 holds an advisory lock", always: true},
		"an edit between two retries":   {first: sessions{editor(1, idle)}, want: "pid 1 has an open transaction that has written or locked rows of shop.stock"},
		"the second of two hidden ones": {first: sessions{editor(1, ""), editor(2, "")}, want: "pid 2 has an open transaction"},
		"a batch that sleeps":           {first: sessions{editor(1, "active/Timeout/PgSleep")}, want: "pid 1 has an open transaction"},
		"short orders":                  {first: sessions{editor(1, idle)}, last: sessions{editor(2, idle)}},
	} {
		if c.last == nil {
			c.last = c.first
		}

		for _, buyerWait := range []time.Duration{0, time.Minute} {
			var r rows

			r.locks(servicehealth.Postgres{LongestBuyerWait: buyerWait, Locks: servicehealth.Locks{Roots: servicehealth.WaitRoots(c.first, c.last)}})

			warnings := warningsOf(t, r.list)
			wanted := c.want != "" && (c.always || buyerWait > 0)

			if (warnings != "") != wanted || (wanted && !strings.Contains(warnings, c.want)) || strings.Contains(warnings, "pg_terminate_backend") {
				t.Errorf("%s, buyers have waited for %s: %q", name, buyerWait, warnings)
			}
		}
	}
}

func TestAnAdvisoryWaitIsOnlyNotedIfTheBuyersWaitIsUnknown(t *testing.T) {
	leader := func(transaction, state string) servicehealth.Session {
		return servicehealth.Session{PID: 1, Transaction: transaction, Name: "pid 1", State: state, OutsideTransaction: state == "idle"}
	}
	waiter := func(pid, by int32, advisory bool) servicehealth.Session {
		s := blocked(pid, by)
		s.Unproven = true
		s.Waited = 72 * time.Hour
		s.AwaitsAdvisory = advisory

		return s
	}
	standby := waiter(2, 1, true)
	order := blocked(2, 1)
	order.AwaitsAdvisory = true

	for name, c := range map[string]struct {
		first, last sessions // last defaults to first
		want        State
	}{
		"a leader election":           {first: sessions{leader("a", "idle"), standby}, want: OK},
		"a leader with a transaction": {first: sessions{leader("a", "idle in transaction"), standby}, want: OK},
		"a leader that runs jobs":     {first: sessions{leader("a", "active"), standby}, last: sessions{leader("b", "active"), standby}, want: OK},
		"a wait for a row":            {first: sessions{leader("a", "idle in transaction"), waiter(2, 1, false)}, want: Warning},
		"a row behind the standby":    {first: sessions{leader("a", "idle"), standby, waiter(3, 2, false)}, want: Warning},
		"an order behind an advisory": {first: sessions{leader("a", "idle"), order}, want: Warning},
	} {
		if c.last == nil {
			c.last = c.first
		}

		var r rows

		r.locks(servicehealth.Postgres{LongestBuyerWait: servicehealth.UnknownWait, Locks: servicehealth.Locks{Roots: servicehealth.WaitRoots(c.first, c.last)}})

		warnings := warningsOf(t, r.list)
		if len(r.list) != 1 || r.list[0].State != c.want || strings.Contains(warnings, "pg_terminate_backend") {
			t.Errorf("%s: %+v, want one row that is %s", name, r.list, c.want)
		}
	}
}

// warningsOf joins the texts of the warnings, and checks that all rows are translated.
func warningsOf(t *testing.T, list []Row) string {
	t.Helper()

	var warnings []string

	for _, row := range list {
		if chinese := texts.Translate(row.Why).ZH; strings.Contains(chinese, "lock") || strings.Contains(chinese, "buyer") {
			t.Errorf("the Chinese is %q", chinese)
		}

		if row.State != OK {
			warnings = append(warnings, row.Why, row.Remedy)
		}
	}

	return strings.Join(warnings, " ")
}

func TestAMissingStandbyIsNamedBetweenTwoCommits(t *testing.T) {
	var r rows

	r.locks(servicehealth.Postgres{Locks: servicehealth.Locks{StandbyMissing: true}})

	if !strings.Contains(warningsOf(t, r.list), "synchronous_standby_names") {
		t.Errorf("%+v", r.list)
	}
}
