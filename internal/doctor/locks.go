package doctor

import (
	"fmt"
	"slices"
	"strings"

	"github.com/seckill/reconciler/internal/servicehealth"
)

// locks names each lasting table lock and its holder. A queued lock blocks later statements just as a granted one does.
func (r *rows) locks(p servicehealth.Postgres) {
	const (
		check  = "locks"
		remedy = "let that transaction finish, or end it with `SELECT pg_terminate_backend(PID)`. The daemon then resumes automatically"
	)
	if p.LocksErr != nil {
		r.skipped(check, p.LocksErr, "run doctor again")
	}
	for _, lock := range p.Locks {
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
