package runs

import (
	"cmp"
	"context"
	"errors"
	"path/filepath"
	"time"
)

// deletedAtOnce is far more than the one report that a run adds, so a backlog shrinks.
const deletedAtOnce = 100

// DeleteRoutineReports deletes consistent reports of routine runs that are older than keep, and their files in dir.
// A keep of 0 keeps all. Any other report, and one of a repair, may be evidence, and goes only by a purge.
func (r *Runner) DeleteRoutineReports(ctx context.Context, keep time.Duration, dir string) error {
	if keep <= 0 {
		return nil
	}
	ids, err := r.Store.ExpiredRoutineRuns(ctx, keep, deletedAtOnce)
	if err != nil || len(ids) == 0 {
		return err
	}
	var stuck error
	for _, id := range ids { // files first: only the row says that they may go
		for ending := range formats {
			if name := fileName(id, ending); dir != "" && reportName.MatchString(name) {
				stuck = cmp.Or(stuck, File{Path: filepath.Join(dir, name)}.Remove())
			}
		}
	}
	return errors.Join(stuck, r.Store.DeleteRuns(ctx, ids))
}
