package doctor

import (
	"fmt"
	"slices"
	"strings"

	"github.com/seckill/reconciler/internal/servicehealth"
)

// locks names each lasting table lock and its holder. A queued lock blocks later statements just as a granted one does.
func (r *rows) locks(p servicehealth.Postgres) {
	const check = "locks"
	if p.LocksErr != nil {
		r.skipped(check, p.LocksErr, "run doctor again")
	}
	for _, lock := range p.Locks.Tables {
		remedy := endTransaction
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
	r.waits(check, p.Locks)
}

func isVictim(pid int32, root servicehealth.WaitRoot) bool {
	return slices.Contains(root.Waiters, pid) || root.PID == pid && root.Cause.RootIsVictim()
}

// waits names the roots of lasting waits. Roots that share a cause outside themselves, or that block nobody, get one row.
func (r *rows) waits(check string, locks servicehealth.Locks) {
	named := map[servicehealth.WaitCause]bool{}
	for _, root := range locks.Roots {
		holdsTable := slices.ContainsFunc(locks.Tables, func(lock servicehealth.TableLock) bool { return lock.PID == root.PID })
		victim, blocks := root.Cause.RootIsVictim(), len(root.Waiters) > 0
		if holdsTable && !victim || named[root.Cause] && (victim || !blocks) {
			continue
		}
		named[root.Cause] = true
		what, remedy := explainWait(root)
		switch {
		case blocks:
			r.add(check, Warning, fmt.Sprintf("buyers may be waiting, because %s (blocked sessions: %d)", what, len(root.Waiters)), remedy)
		case victim || root.State != "":
			r.add(check, Warning, "buyers may be waiting, because "+what, remedy)
		default:
			r.note(check, root.Name+" has a long write transaction that blocks nobody, and this login cannot see whether it is waiting")
		}
	}
}

const (
	endTransaction = "let that transaction finish, or end it with `SELECT pg_terminate_backend(PID)`. The daemon then resumes automatically"
	finishPrepared = "find it in `pg_prepared_xacts`, and have its owner run `COMMIT PREPARED` or `ROLLBACK PREPARED`"
)

// explainWait advises ending a session only if the session is known to be the cause.
func explainWait(root servicehealth.WaitRoot) (what, remedy string) {
	switch root.Cause {
	case servicehealth.WaitIdle:
		return root.Name + " has left a transaction open",
			"have its owner commit or roll back, or end it with `SELECT pg_terminate_backend(PID)`. Restarting or adding consumers does not help"
	case servicehealth.WaitBusy:
		return root.Name + " is running a long statement", endTransaction
	case servicehealth.WaitPrepared:
		return "a prepared transaction holds a lock", finishPrepared
	case servicehealth.WaitReconciler:
		return root.Name + " is a session of the reconciler with a long transaction",
			"let a running command finish. A daemon's session ends after postgres.statement_timeout. If this recurs, check whether its host is suspended or overloaded"
	case servicehealth.WaitReplication:
		return "commits wait for a synchronous standby, as seen at " + root.Name,
			"restore the standby that `synchronous_standby_names` requires. The waiting sessions then continue, so leave them and the consumers running"
	case servicehealth.WaitServer:
		return fmt.Sprintf("%s is stalled inside PostgreSQL on %s/%s", root.Name, root.WaitType, root.WaitEvent),
			"check the disk and the load of the PostgreSQL server, and leave the waiting sessions and the consumers running"
	case servicehealth.WaitContention:
		return "short transactions are queued for the same lock, now held by " + root.Name,
			"no session is stuck, and more consumers would lengthen the queue. Shorten the order transaction, or update the stock row last in it"
	case servicehealth.WaitHidden:
	}
	return root.Name + " holds a lock, and this login cannot see what that session is doing",
		"as its user or an administrator, run `SELECT state, wait_event FROM pg_stat_activity WHERE pid = PID`. " +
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
			list[i].State, list[i].Remedy = Warning, "run doctor again after the lock is released"
		}
	}
}
