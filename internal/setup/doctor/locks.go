package doctor

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/seckill/reconciler/internal/telemetry/servicehealth"
)

// locks names each lasting table lock and its holder. A queued lock blocks later statements just as a granted one does.
func (r *rows) locks(p servicehealth.Postgres) {
	const check = "locks"
	if p.LocksErr != nil {
		r.skipped(check, p.LocksErr, "run doctor again")
	}
	for _, lock := range p.Locks.Tables {
		remedy := endTransaction(lock.PID)
		if slices.ContainsFunc(p.Locks.Roots, func(root servicehealth.WaitRoot) bool { return isVictim(lock.PID, root) }) {
			remedy = "this session is itself waiting, so resolve the wait that the other rows name"
		} else if lock.PID == 0 { // a prepared transaction has no session to end
			remedy = finishPrepared
		}
		tables := strings.Join(lock.Tables, ", ")
		what := fmt.Sprintf("%s holds %s on %s", lock.Session, lock.Mode, tables)
		if len(lock.WaitsFor) > 0 {
			what = fmt.Sprintf("%s is queued for %s on %s, behind %s", lock.Session, lock.Mode, tables, strings.Join(lock.WaitsFor, ", "))
		}
		if lock.BlocksReads() {
			r.add(check, Broken, "reads and writes are blocked, so buyers may be waiting: "+what, remedy)
		} else {
			r.add(check, Warning, "writes are blocked, so buyers may be waiting: "+what, remedy)
		}
	}

	r.waits(check, p.Locks, p.LongestBuyerWait)
}

func isVictim(pid int32, root servicehealth.WaitRoot) bool {
	return slices.Contains(root.Waiters, pid) || (root.PID == pid && root.Cause.RootIsVictim())
}

// maxSuspects bounds the warnings and the notes about sessions that are not known to block an order.
var maxSuspects = map[State]int{Warning: 5, OK: 1}

// waits names the roots of lasting waits. Roots that share a cause outside themselves get one row.
//
// A wait lasts from three seconds on. While buyers wait, an open transaction that has written or locked rows of the order
// or stock tables matters even if no session waits, because the orders may have timed out. Any other wait is a warning
// only if it began after a buyer's, so a shop's leader election causes none.
//
// Any login sees which session blocks, but only its own user and pg_read_all_stats see what it does. The remedy may
// therefore be a query for an administrator.
func (r *rows) waits(check string, locks servicehealth.Locks, buyerWait time.Duration) {
	suspects := &rows{area: r.area}
	named := map[servicehealth.WaitCause]bool{}

	for _, root := range locks.Roots {
		holdsTable := slices.ContainsFunc(locks.Tables, func(lock servicehealth.TableLock) bool { return lock.PID == root.PID })

		switch victim := root.Cause.RootIsVictim(); {
		case victim && named[root.Cause]:
		case victim && !victimDelaysOrders(root, buyerWait):
			if mayBeElection(root, buyerWait) {
				suspects.note(check, describeElection(root))
			}
		case holdsTable && !victim: // the table's row names it
		case victim || root.Proven:
			named[root.Cause] = true

			r.blocker(check, root)
		default:
			suspects.suspect(check, root, buyerWait)
		}
	}

	if locks.StandbyMissing && !named[servicehealth.WaitReplication] {
		r.add(check, Warning, "no order can commit, because a synchronous standby is not connected", restoreStandby)
	}

	for _, state := range []State{Warning, OK} {
		inState := slices.DeleteFunc(slices.Clone(suspects.list), func(row Row) bool { return row.State != state })
		r.list = append(r.list, inState[:min(len(inState), maxSuspects[state])]...)
	}
}

// victimDelaysOrders judges a root whose trouble lies outside its session.
func victimDelaysOrders(root servicehealth.WaitRoot, buyerWait time.Duration) bool {
	writeHangs := root.Writes && root.Cause != servicehealth.WaitContention

	return writeHangs || root.Proven || root.MayDelayBuyers(buyerWait)
}

func (r *rows) blocker(check string, root servicehealth.WaitRoot) {
	what, remedy := explainWait(root)
	if len(root.Waiters) > 0 {
		what = fmt.Sprintf("%s (blocked sessions: %d)", what, len(root.Waiters))
	}

	r.add(check, Warning, "buyers may be waiting, because "+what, remedy)
}

// suspect judges a root that is not known to block an order. It gets a warning only while buyers wait, and nobody is told to end it.
func (r *rows) suspect(check string, root servicehealth.WaitRoot, buyerWait time.Duration) {
	blocks := describeOutsideLock(root)

	remedy := "check the consumer's log for lock or statement timeouts, and ask that session's owner to commit or roll back. " +
		"Restarting or adding consumers does not release its locks"
	if root.Cause == servicehealth.WaitPrepared {
		remedy = finishPrepared
	}

	switch {
	case buyerWait > 0 && len(root.Changed) > 0:
		r.add(check, Warning, fmt.Sprintf("buyers may be waiting, because %s has an open transaction that has written or locked rows of %s",
			root.Name, strings.Join(root.Changed, ", ")), remedy)
	case root.MayDelayBuyers(buyerWait):
		r.add(check, Warning, "buyers may be waiting, because "+blocks,
			fmt.Sprintf("as the consumer's user or a superuser, check whether the blocked sessions are the consumer's: "+
				"`SELECT application_name, query FROM pg_stat_activity WHERE %d = ANY (pg_blocking_pids(pid))`. "+
				"If so, ask the holder's owner to release the lock. Otherwise it delays no order", root.PID))
	case mayBeElection(root, buyerWait):
		r.note(check, describeElection(root))
	case len(root.Waiters) > 0 && root.Cause != servicehealth.WaitAdvisory:
		r.note(check, blocks+", which delays no waiting buyer")
	case root.Writes && root.State == "":
		r.note(check, root.Name+" has a long write transaction that blocks nobody, and this login cannot see whether it is waiting")
	}
}

// mayBeElection reports whether doctor cannot tell the waits behind a root from a leader election.
func mayBeElection(root servicehealth.WaitRoot, buyerWait time.Duration) bool {
	return root.OnlyAdvisory && buyerWait == servicehealth.UnknownWait
}

func describeElection(root servicehealth.WaitRoot) string {
	return describeOutsideLock(root) + ", which is advisory as in a leader election, and doctor cannot tell whether it delays a buyer"
}

func describeOutsideLock(root servicehealth.WaitRoot) string {
	return fmt.Sprintf("%s holds a lock outside the order and stock views (blocked sessions: %d)", root.Name, len(root.Waiters))
}

const (
	finishPrepared = "find it in `pg_prepared_xacts`, and have its owner run `COMMIT PREPARED` or `ROLLBACK PREPARED`"
	restoreStandby = "restore the standby that `synchronous_standby_names` requires. The waiting sessions then continue, so leave them and the consumers running"
)

func endTransaction(pid int32) string {
	return fmt.Sprintf("let that transaction finish, or end it as its user or a superuser with `SELECT pg_terminate_backend(%d)`. The daemon then resumes automatically", pid)
}

// explainWait advises ending a session only if the session is known to be the cause.
func explainWait(root servicehealth.WaitRoot) (what, remedy string) {
	switch root.Cause {
	case servicehealth.WaitIdle:
		return root.Name + " has left a transaction open",
			fmt.Sprintf("have its owner commit or roll back, or end it as its user or a superuser with `SELECT pg_terminate_backend(%d)`. Restarting or adding consumers does not help", root.PID)
	case servicehealth.WaitBusy:
		return root.Name + " is running a long statement", endTransaction(root.PID)
	case servicehealth.WaitPrepared:
		return "a prepared transaction holds a lock", finishPrepared
	case servicehealth.WaitReconciler:
		return root.Name + " is a session of the reconciler with a long transaction",
			"let a running command finish. A daemon's session ends after postgres.statement_timeout. If this recurs, check whether its host is suspended or overloaded"
	case servicehealth.WaitReplication:
		return "commits wait for a synchronous standby, as seen at " + root.Name, restoreStandby
	case servicehealth.WaitServer:
		return fmt.Sprintf("%s is stalled inside PostgreSQL on %s/%s", root.Name, root.WaitType, root.WaitEvent),
			"check the disk and the load of the PostgreSQL server, and leave the waiting sessions and the consumers running"
	case servicehealth.WaitContention:
		return "short transactions are queued for the same lock, now held by " + root.Name,
			"no session is stuck, and more consumers would lengthen the queue. Shorten the order transaction, or update the stock row last in it"
	case servicehealth.WaitAdvisory:
		return root.Name + " holds an advisory lock, and has no open transaction",
			"ask its owner to release the lock with `pg_advisory_unlock`. Restarting or adding consumers does not help"
	case servicehealth.WaitHidden:
	}
	return root.Name + " holds a lock, and this login cannot see what that session is doing",
		fmt.Sprintf("as its user or an administrator, run `SELECT state, wait_event FROM pg_stat_activity WHERE pid = %d`. ", root.PID) +
			"If it is `idle in transaction`, have its owner commit or roll back. Otherwise `wait_event` names what it waits for. " +
			"Leave the blocked consumers running"
}

// attributeToLocks leaves a lock as the one broken row, instead of every check that timed out behind it.
func attributeToLocks(list []Row, locks []servicehealth.TableLock) {
	if !slices.ContainsFunc(locks, servicehealth.TableLock.BlocksReads) {
		return
	}
	for i, row := range list {
		if row.TimedOut && (row.Area == AreaPostgres || row.Area == AreaKeys) {
			list[i].State = Warning
			list[i].Remedy = "run doctor again after the lock is released"
		}
	}
}
