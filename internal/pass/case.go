package pass

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/seckill/reconciler/reservation"
)

// Case is a member with its decision.
type Case struct {
	Input  reservation.Input
	Action reservation.Action
	Index  reservation.Index // the index through which it was found
}

// Member is the case's reservation.
func (c Case) Member() reservation.Member { return c.Input.Member }

// Effects are the script calls of the decision.
func (c Case) Effects() []reservation.Effect {
	return c.Action.Effects(c.Input.Member, c.Index, c.Input.Orders)
}

// Decide makes a case of the input and notes it in the tally.
func Decide(in reservation.Input, index reservation.Index, tally *Tally) Case {
	c := Case{Input: in, Action: reservation.Decide(in), Index: index}
	tally.Decided(in.Member, c.Action, RestsOnUnknown(in, c.Action))
	return c
}

// Claims is the order side as the workers read it: claim and orders of each
// reservation in one statement. Ids without either are absent from the map; an
// error says nothing about any of them.
type Claims interface {
	Records(ctx context.Context, ids []string) (map[string]reservation.Record, error)
}

// Evidence is P of protocol §2 for the members of some pages.
type Evidence struct {
	records map[string]reservation.Record
	cause   string // why nothing is known
}

// ReadOrders reads P for the ids. A failed read makes it UNKNOWN for all of
// them, which no decision rests a release on (S3).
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

// Of is P for one member.
func (e Evidence) Of(m reservation.Member) reservation.OrderEvidence {
	if e.cause != "" {
		return reservation.UnknownOrders(e.cause)
	}
	return reservation.ClassifyOrders(m.Scope, m.Reservation.UserID, e.records[m.ID])
}

// Scopes lists the scopes that workers may touch.
type Scopes interface {
	Workable(ctx context.Context) (Workable, error)
	// Held are the scopes that a person holds now: no worker changes them.
	Held(ctx context.Context) (map[reservation.Scope]bool, error)
}

// Workable are the registered scopes that are not past their retention.
type Workable struct {
	// Scopes are those to work on; Held are left alone, since a person holds them.
	Scopes, Held []reservation.Scope
	// Missing are those of which Redis has lost meta or stock. Whatever else it
	// shows of them is not to be believed: an empty Redis is not an idle one.
	Missing []reservation.Scope
	// GivenUp and HeldMissing are lost as well, and a person has closed or holds
	// them: nobody is asked what became of them. They can come back, by a restore of
	// Redis or the end of the hold.
	GivenUp, HeldMissing []reservation.Scope
	// Unanswered says of some of Scopes and Held why their server did not show their
	// meta and stock. They may be lost as well.
	Unanswered map[reservation.Scope]error
}

// TaskConfigMissing asks a person about a scope whose meta or stock is gone
// from Redis: nothing fills them in again (protocol §4).
const TaskConfigMissing = reservation.TaskConfigMissing

// ListScopes lists the scopes of a pass. Those that Redis has lost are skipped,
// and those that it did not answer for fail the pass. The others go on.
func ListScopes(ctx context.Context, scopes Scopes, tally *Tally) ([]reservation.Scope, error) {
	workable, err := scopes.Workable(ctx)
	if err != nil {
		return nil, fmt.Errorf("list scopes: %w", err)
	}
	for _, s := range workable.Missing {
		tally.Task(s, TaskConfigMissing, reservation.CauseRedisLostIt, "")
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

// UnreadableError says that what stands under a key is not what the contract puts
// there, so that no retry helps.
type UnreadableError struct {
	Key string
	Err error
}

func (e *UnreadableError) Error() string { return e.Key + " cannot be read: " + e.Err.Error() }

// Unwrap is the reason.
func (e *UnreadableError) Unwrap() error { return e.Err }

// Tasks takes what a person is asked for.
type Tasks interface {
	ReportTasks(ctx context.Context, reports []reservation.TaskReport) error
}

// Finish reports the tally's tasks. It is given time even when the pass has
// none left, since a task that is lost is a person not asked. What could not be
// reported is an error of the tally, and taken is false.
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
