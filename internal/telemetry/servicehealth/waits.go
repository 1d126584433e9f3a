package servicehealth

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"time"
)

// Session is a PostgreSQL session that holds or awaits a lock. PID 0 stands for the prepared transactions.
type Session struct {
	PID         int32
	Transaction string // differs for each transaction of the server
	Name        string // for an operator
	Application string
	BlockedBy   []int32 // the sessions in the way of the lock that it awaits
	Involved    bool    // it may be working on orders, or for the daemon
	Writes      bool    // to a table that the daemon uses

	// Unproven is set if it is involved only by its login, which could create orders but may serve other work too.
	Unproven bool
	Waited   time.Duration // for the lock that it awaits

	AwaitsAdvisory bool // the lock that it awaits is an advisory one

	OutsideTransaction bool     // so it holds only advisory locks
	Changed            []string // the order and stock tables in which its transaction has written or locked rows
	XIDAge             int32    // how many transactions have begun to write since it did

	// These are as in pg_stat_activity. State is empty if this login may not see the session's activity.
	State, WaitType, WaitEvent string

	StandbyMissing bool `db:"-"` // see [StandbyMissing]
}

// WaitCause says why the session at the root of a wait does not finish.
type WaitCause int

// The causes of a wait.
const (
	WaitIdle        WaitCause = iota // its client has left the transaction open
	WaitBusy                         // it runs a long statement
	WaitHidden                       // this login may not see why
	WaitPrepared                     // it is a prepared transaction
	WaitReconciler                   // it is one of our own sessions
	WaitReplication                  // its commit waits for a synchronous standby
	WaitServer                       // it waits for the disk, or for another resource of the server
	WaitContention                   // it does finish, but the queue behind it is long
	WaitAdvisory                     // it holds an advisory lock, and has no transaction
)

// RootIsVictim reports whether the trouble lies outside the root's session, so that ending the session cannot help.
func (c WaitCause) RootIsVictim() bool {
	return c == WaitReplication || c == WaitServer || c == WaitContention
}

// WaitRoot is a session at the end of a chain of waits.
type WaitRoot struct {
	Session
	Cause   WaitCause
	Waiters []int32 // the involved sessions that wait for it, directly or not

	Proven       bool          // one of the waiters is known to work on orders, or for the daemon
	ShortestWait time.Duration // of the waiters
	OnlyAdvisory bool          // it has waiters, and all of them await advisory locks
}

// UnknownWait stands for buyers who may have waited for any length of time, or not at all.
const UnknownWait = time.Duration(math.MaxInt64)

// clockSlack allows for the time between measuring how long buyers wait and how long sessions do.
const clockSlack = 10 * time.Second

// MayDelayBuyers reports whether one of the waiters could be working on the order of a buyer who waits. Such a session
// began to wait after its buyer did, unlike the loser of a leader election. Without the buyers' wait, only the kind of
// lock tells them apart.
func (r WaitRoot) MayDelayBuyers(longestBuyerWait time.Duration) bool {
	if longestBuyerWait == UnknownWait && r.OnlyAdvisory {
		return false
	}

	return len(r.Waiters) > 0 && longestBuyerWait > 0 && r.ShortestWait-clockSlack <= longestBuyerWait
}

// WaitRoots follows the waits that last through all samples to their roots, and adds the transactions that write
// throughout. A wait lasts if the same transaction blocks in every sample, or waits in every sample. The roots with the
// most waiters come first, and then the oldest.
func WaitRoots(samples ...[]Session) []WaitRoot {
	h := waitHistory{samples: len(samples), roots: map[string]int{}, waiters: map[string]int{}, events: map[[2]string]int{}}
	var latest []WaitRoot
	for _, sessions := range samples {
		latest = h.add(sessions)
	}
	commitsHang := slices.ContainsFunc(latest, func(r WaitRoot) bool { return r.StandbyMissing || r.WaitEvent == syncRep && h.stalled(r.Session) })
	var lasting []WaitRoot
	for _, root := range latest {
		switch {
		case h.roots[root.Transaction] == h.samples:
			root.Cause = root.cause(h.stalled(root.Session), commitsHang)
			lasting = append(lasting, root)
		case slices.ContainsFunc(root.Waiters, h.alwaysWaited):
			root.Cause = WaitContention
			lasting = append(lasting, root)
		}
	}

	slices.SortFunc(lasting, func(a, b WaitRoot) int {
		return cmp.Or(len(b.Waiters)-len(a.Waiters), cmp.Compare(b.XIDAge, a.XIDAge), cmp.Compare(a.PID, b.PID))
	})

	return lasting
}

const syncRep = "SyncRep"

func (s Session) cause(stalled, commitsHang bool) WaitCause {
	switch {
	case s.PID == 0:
		return WaitPrepared
	case s.OutsideTransaction:
		return WaitAdvisory
	case s.WaitEvent == syncRep, s.State == "" && commitsHang:
		return WaitReplication
	case stalled && slices.Contains([]string{"IO", "IPC", "LWLock", "BufferPin"}, s.WaitType):
		return WaitServer
	case strings.HasPrefix(s.Application, "reconciler"):
		return WaitReconciler
	case s.State == "":
		return WaitHidden
	case strings.HasPrefix(s.State, "idle"):
		return WaitIdle
	default:
		return WaitBusy
	}
}

// waitHistory counts in how many samples each transaction had a role.
type waitHistory struct {
	samples        int
	roots, waiters map[string]int
	events         map[[2]string]int // by transaction and wait event
	transactions   map[int32]string  // of the latest sample
}

// add counts a sample, and returns its possible roots: the sessions that await no lock, and either block or write.
func (h *waitHistory) add(sessions []Session) (roots []WaitRoot) {
	h.transactions = map[int32]string{}
	behind := map[int32][]Session{}
	for _, s := range sessions {
		h.transactions[s.PID] = s.Transaction
		for _, blocker := range s.BlockedBy {
			behind[blocker] = append(behind[blocker], s)
		}
		if len(s.BlockedBy) > 0 {
			h.waiters[s.Transaction]++
		}
	}
	for _, s := range sessions {
		if len(s.BlockedBy) > 0 {
			continue
		}

		root := rootOf(s, behind)
		if len(root.Waiters) > 0 || s.Writes || len(s.Changed) > 0 {
			h.roots[s.Transaction]++
			h.events[[2]string{s.Transaction, s.WaitEvent}]++
			roots = append(roots, root)
		}
	}
	return roots
}

func (h *waitHistory) alwaysWaited(pid int32) bool {
	return h.waiters[h.transactions[pid]] == h.samples
}

// stalled reports whether the session has waited for the same thing throughout, other than its client.
func (h *waitHistory) stalled(s Session) bool {
	return s.WaitType != "" && s.WaitType != "Client" && h.events[[2]string{s.Transaction, s.WaitEvent}] == h.samples
}

func rootOf(s Session, behind map[int32][]Session) WaitRoot {
	root := WaitRoot{Session: s}

	for i, waiter := range waitersOf(s.PID, behind) {
		root.Waiters = append(root.Waiters, waiter.PID)
		root.Proven = root.Proven || !waiter.Unproven
		root.OnlyAdvisory = waiter.AwaitsAdvisory && (i == 0 || root.OnlyAdvisory)

		if i == 0 || waiter.Waited < root.ShortestWait {
			root.ShortestWait = waiter.Waited
		}
	}

	return root
}

func waitersOf(root int32, behind map[int32][]Session) (involved []Session) {
	seen := map[int32]bool{}
	for queue := []int32{root}; len(queue) > 0; queue = queue[1:] {
		for _, s := range behind[queue[0]] {
			if seen[s.PID] {
				continue
			}
			seen[s.PID], queue = true, append(queue, s.PID)
			if s.Involved {
				involved = append(involved, s)
			}
		}
	}
	return involved
}
