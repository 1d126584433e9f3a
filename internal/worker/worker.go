package worker

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/seckill/reconciler/reservation"
)

// Worker is the part that scanner, fencer and compensator share.
type Worker struct {
	Actor        *Actor
	Claims       Claims
	Pager        Pager
	Scopes       Scopes
	Tasks        Tasks
	SanityChecks SanityChecks
	Policy       func() reservation.Policy
	Limits       Limits
	Start        Starter // nil: one batch after the other
	// Takes and Leaves divide an index between two workers. See [Walk].
	Takes, Leaves *Ranges
	Skip          Skipper // nil: none is left out

	walk Walk
}

// firstReleases is the size of a pass's first batch of expired reservations. No unit is released until a whole batch has
// been read and fenced, which takes seconds for a full one while the daemon yields to buyers.
const firstReleases = 64

// Through makes one pass over the due members of the index and reports its tasks. The tally is valid even
// if there is an error.
func (w *Worker) Through(ctx context.Context, index reservation.Index, handle Handler) (*Tally, error) {
	tally := NewTally()
	scopes, err := ListScopes(ctx, w.Scopes, index, tally)
	if err != nil {
		return tally, err
	}
	w.walk.Index, w.walk.Held, w.walk.Start = index, w.Scopes.Held, w.Start
	w.walk.Takes = w.Takes
	w.walk.Leaves = w.Leaves
	w.walk.Skip = w.Skip
	if index == reservation.ReservationExpiry {
		w.walk.FirstBatch = firstReleases
	}

	w.walk.Each(ctx, w.Pager, scopes, w.Limits, tally, handle)
	Finish(ctx, w.Tasks, tally)
	return tally, tally.Err()
}

// SanityChecks make sure that a missing order, claim or message could have been seen.
type SanityChecks interface {
	// Hold separates the cases that may go on from those that rest on a failed sanity check, and reports the task of those.
	Hold(ctx context.Context, cases []Case, tally *Tally) (free, held []Case)
}

// Controlled defers the cases that a sanity check holds back, and returns the others.
func (w *Worker) Controlled(ctx context.Context, cases []Case, tally *Tally) []Case {
	free, held := w.SanityChecks.Hold(ctx, cases, tally)
	tally.Did(DoneHalted, len(held))
	w.Actor.Defer(ctx, held, tally)
	return free
}

// Tasks stores tasks for people.
type Tasks interface {
	ReportTasks(ctx context.Context, reports []reservation.TaskReport) error
}

// Finish stores the tally's tasks and reports whether that worked. It does so even after ctx has ended, or
// nobody would learn of them.
func Finish(ctx context.Context, tasks Tasks, tally *Tally) (taken bool) {
	reports := tally.Tasks()
	if len(reports) == 0 {
		return true
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), reportTimeout)
	defer cancel()
	if err := tasks.ReportTasks(ctx, reports); err != nil {
		tally.Failed(fmt.Errorf("report %d tasks: %w", len(reports), err))
		return false
	}
	return true
}

const reportTimeout = 5 * time.Second

// The workers' job names.
const (
	JobScanner       = "scanner"
	JobFencer        = "fencer"
	JobCompensator   = "compensator"
	JobEarlyRecovery = "first-look"
	JobImpact        = "harms"
)

// Scopes lists the scopes that workers may touch.
type Scopes interface {
	Workable(ctx context.Context) (Workable, error)
	// Due is Workable without the sound scopes that have nothing due in the index.
	Due(ctx context.Context, index reservation.Index) (Workable, error)
	// Held are the scopes that an operator holds now: no worker changes them.
	Held(ctx context.Context) (map[reservation.Scope]bool, error)
}

// Workable are the registered scopes that are not past their retention.
type Workable struct {
	// Scopes are those to work on; Held are left alone, since an operator holds them.
	Scopes, Held []reservation.Scope
	// Missing have lost their meta or stock in Redis. Their empty indexes prove nothing.
	Missing []reservation.Scope
	// Abandoned and HeldMissing are lost too, but an operator has closed or holds them, so they get no task.
	Abandoned, HeldMissing []reservation.Scope
	// Unanswered are those of Scopes and Held whose server did not answer. They may be lost.
	Unanswered map[reservation.Scope]error
}

// ListScopes returns the scopes to work on. Lost scopes count as skipped, unanswered ones as failures.
func ListScopes(ctx context.Context, scopes Scopes, index reservation.Index, tally *Tally) ([]reservation.Scope, error) {
	workable, err := scopes.Due(ctx, index)
	if err != nil {
		return nil, fmt.Errorf("list scopes: %w", err)
	}
	for _, s := range workable.Missing {
		tally.Task(s, reservation.TaskConfigMissing, reservation.CauseRedisLostIt, "")
		tally.Skipped(s, fmt.Errorf("scope %s: Redis has lost its meta or stock: nothing is done in it, see `reconciler reconcile`", s))
	}
	return slices.DeleteFunc(slices.Clone(workable.Scopes), func(s reservation.Scope) bool {
		err := workable.Unanswered[s]
		if err != nil {
			tally.Failed(fmt.Errorf("scope %s is left for the next pass: read its meta and stock: %w", s, err))
		}
		return err != nil
	}), nil
}

// Claims reads the claim and the orders of reservations in one statement. Ids with neither are absent.
type Claims interface {
	Records(ctx context.Context, ids []string) (map[string]reservation.Record, error)
}

// Evidence is what PostgreSQL knows about some reservations.
type Evidence struct {
	records map[string]reservation.Record
	cause   string // why nothing is known
}

// ReadOrders reads claims and orders. If the read fails, all of them are UNKNOWN and none is released.
func ReadOrders(ctx context.Context, claims Claims, ids []string, tally *Tally) Evidence {
	if len(ids) == 0 {
		return Evidence{}
	}
	records, err := claims.Records(ctx, ids)
	if err != nil {
		tally.Failed(fmt.Errorf("read claims and orders of %d reservations: %w", len(ids), err))
		return Evidence{cause: "orders_unreadable"}
	}
	return Evidence{records: records}
}

// Of is the evidence about one member.
func (e Evidence) Of(m reservation.Member) reservation.OrderEvidence {
	if e.cause != "" {
		return reservation.UnknownOrders(e.cause)
	}
	return reservation.ClassifyOrders(m.Scope, m.Reservation.UserID, e.records[m.ID])
}

// SkippedError means that a pass did all its work except in scopes that need an operator. The schedule does
// not count it as a failure: it would repeat in every run and hide new failures.
type SkippedError struct {
	reasons map[reservation.Scope]error
}

// SkippedScopes is the number of skipped scopes.
func (e *SkippedError) SkippedScopes() int { return len(e.reasons) }

// Unwrap lists the reasons, in a fixed order.
func (e *SkippedError) Unwrap() []error {
	return slices.SortedFunc(maps.Values(e.reasons), func(a, b error) int { return strings.Compare(a.Error(), b.Error()) })
}

func (e *SkippedError) Error() string {
	reasons := e.Unwrap()
	text := errors.Join(reasons[:min(len(reasons), maxErrors)]...).Error()
	if more := len(reasons) - maxErrors; more > 0 {
		text += fmt.Sprintf("\nand %d more scopes", more)
	}
	return text
}

// Skipped records a scope whose data is lost or damaged, so that no retry helps.
func (t *Tally) Skipped(s reservation.Scope, reason error) {
	if t.skipped == nil {
		t.skipped = &SkippedError{reasons: map[reservation.Scope]error{}}
	}
	t.skipped.reasons[s] = reason
}

// Unread records a scope that could not be read: as skipped if it is damaged, otherwise as a failure.
func (t *Tally) Unread(s reservation.Scope, err error, damaged bool) {
	if damaged {
		t.Skipped(s, err)
		return
	}
	t.Failed(err)
}

// HasFailed reports whether anything went wrong, apart from skipped scopes.
func (t *Tally) HasFailed() bool { return len(t.errs) > 0 }

// UnreadableError means that a key holds damaged data, so that no retry helps.
type UnreadableError struct {
	Key string
	Err error
}

func (e *UnreadableError) Error() string { return e.Key + " cannot be read: " + e.Err.Error() }

// Unwrap is the reason.
func (e *UnreadableError) Unwrap() error { return e.Err }
