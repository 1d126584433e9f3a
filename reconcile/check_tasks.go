package reconcile

import (
	"fmt"
	"slices"

	"github.com/seckill/reconciler/internal/rules/taskkind"
)

// taskKinds are the kinds of task that are not checks. Their rows in package taskkind describe them.
var taskKinds = func() (kinds []Check) {
	for _, id := range taskkind.All() {
		row := taskkind.Of(id)
		if row.Compares == "" {
			continue
		}

		kind := Check{ID: id, Severity: Severity(row.Severity), Source: RaisedByWorkers, Compares: row.Compares, Repair: RepairManual}
		if row.FoundBy != "" {
			kind.Source = RaisedByReconcile
		}
		if row.NothingToRepair {
			kind.Repair = RepairNone
		}

		kinds = append(kinds, kind)
	}

	return kinds
}()

// Kinds lists every kind of task or finding that the program raises: the
// checks of [Checks], then what workers raise.
func Kinds() []Check { return slices.Clone(advised()) }

// FindCheck returns the entry of [Kinds] with this id.
func FindCheck(id string) (Check, bool) {
	all := advised()
	i := slices.IndexFunc(all, func(c Check) bool { return c.ID == id })
	if i < 0 {
		return Check{}, false
	}
	return all[i], true
}

// NotACheckError means that a name is a kind of task, but not a check.
type NotACheckError struct{ Kind Check }

func (e *NotACheckError) Error() string {
	if e.Kind.Source == RaisedByWorkers {
		return fmt.Sprintf("%s is not a check: the daemon's workers raise it; see `reconciler task list --kind %s`", e.Kind.ID, e.Kind.ID)
	}
	return fmt.Sprintf("%s is no check of its own: it is found as a part of another one (%s); see `reconciler task list --kind %s`", e.Kind.ID, e.Kind.Compares, e.Kind.ID)
}
