package reconcile

import (
	"fmt"
	"slices"

	"github.com/seckill/reconciler/internal/taskkind"
	"github.com/seckill/reconciler/reservation"
)

// taskKinds are the kinds of tasks that are not checks. A test makes sure that they and the checks cover every
// kind that the program raises.
var taskKinds = []Check{
	{
		ID: reservation.TaskSendBlocked, Severity: SeverityError, Source: RaisedByWorkers, Repair: RepairNone,
		Compares: "scanner: RocketMQ takes no message (no route, busy, flow control, connection refused)",
	},
	{
		ID: reservation.TaskSendRefused, Severity: SeverityError, Source: RaisedByWorkers, Repair: RepairManual,
		Compares: "scanner: RocketMQ refuses the message itself (too large, illegal)",
	},
	{
		ID: reservation.TaskEvidenceStuck, Severity: SeverityError, Source: RaisedByWorkers, Repair: RepairManual,
		Compares: "fencer: an expired reservation whose message cannot be located for fencer.escalate_after",
	},
	{
		ID: reservation.TaskDeadLetter, Severity: SeverityError, Source: RaisedByWorkers, Repair: RepairManual,
		Compares: "fencer: an expired reservation whose message is in the dead-letter queue",
	},
	{
		ID: reservation.TaskReleaseStorm, Severity: SeverityCritical, Source: RaisedByWorkers, Repair: RepairManual,
		Compares: "gate, first-look: releases and silent reservations with fencer.max_release; refence (not_refenced): a scope that could not be fenced again",
	},
	{
		ID: reservation.TaskRejectionStorm, Severity: SeverityError, Source: RaisedByWorkers, Repair: RepairManual,
		Compares: "first-look: an activity's Redis-only rejections with all its reservations",
	},
	{
		ID: taskkind.TaskAllRejected, Severity: SeverityError, Source: RaisedByWorkers, Repair: RepairManual,
		Compares: "harms: the rejected buyers of an activity, and of each SKU, with its last order",
	},
	{
		ID: reservation.TaskReturnStorm, Severity: SeverityError, Source: RaisedByWorkers, Repair: RepairManual,
		Compares: "returns: the returned units of a scope with returns.max_return",
	},
	{
		ID: reservation.TaskReturnsWaiting, Severity: SeverityError, Source: RaisedByWorkers, Repair: RepairManual,
		Compares: "returns: the shop's counter of sold units with the version's active orders",
	},
	{
		ID: reservation.TaskPostgresChanged, Severity: SeverityCritical, Source: RaisedByWorkers, Repair: RepairNone,
		Compares: "every pass: identity, timeline and WAL position of PostgreSQL with those of the passes before, and with the scopes' notes in Redis",
	},
	{
		ID: reservation.TaskFenceNotReady, Severity: SeverityCritical, Source: RaisedByWorkers, Repair: RepairManual,
		Compares: "gate: every order table with the order trigger that it needs",
	},
	{
		ID: reservation.TaskControlFailed, Severity: SeverityCritical, Source: RaisedByWorkers, Repair: RepairManual,
		Compares: "before a release: a sample of a version's reservations with their orders, claims and messages",
	},
	{
		ID: reservation.TaskTransferStranded, Severity: SeverityError, Source: RaisedByWorkers, Repair: RepairManual,
		Compares: "transfer: units on their way from or to a bucket that Redis has lost and a person has closed",
	},
	{
		ID: TaskOrderWithoutVersion, Severity: SeverityCritical, Source: RaisedByReconcile, Repair: RepairManual,
		Compares: "count_drift: an order that names none of its SKU's versions, and whose reservation Redis has lost",
	},
	{
		ID: taskRestoreImpossible, Severity: SeverityCritical, Source: RaisedByReconcile, Repair: RepairManual,
		Compares: "lost_reservation: an order that names no user or no request, so that its reservation cannot be rebuilt",
	},
}

// Kinds lists every kind of task or finding that the program raises: the
// checks of [Checks], then what workers raise.
func Kinds() []Check { return slices.Clone(advised()) }

// Kind is [FindCheck].
//
// Deprecated: use that name.
func Kind(id string) (Check, bool) { return FindCheck(id) }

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
