package approval

import (
	"context"
	"fmt"
	"slices"

	"github.com/seckill/reconciler/fencer"
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

func (a *Approver) proposeFor(ctx context.Context, t pgstore.Task, scope reservation.Scope, ids []string) ([]Proposal, error) {
	subjects, err := a.look(ctx, t, scope, ids)
	if err != nil {
		return nil, err
	}
	proposals := make([]Proposal, len(subjects))
	for i, s := range subjects {
		proposals[i] = a.propose(t, s)
	}
	return proposals, nil
}

// propose chooses the action for a subject. It proposes nothing against an order, and nothing on contradictory
// evidence.
func (a *Approver) propose(t pgstore.Task, s subject) Proposal {
	p := Proposal{Scope: s.Scope, ID: s.ID, Expected: s.world()}
	switch {
	case reservation.ValidateID(s.ID) != nil:
		p.Action, p.Why = None, "no reservation of the contract is called so: who wrote it? Remove it by hand"
	case t.Kind == reservation.TaskOrphanMember:
		p.Action, p.Why = s.orphan()
	case t.Kind == fencer.TaskOrderAfterRelease:
		p.Action, p.Why = s.afterRelease()
	case t.Kind == reconcile.CheckLeakedReservation:
		p.Action, p.Why = s.leaked()
	case slices.Contains(explained, t.Kind):
		p.Action, p.Why = None, s.steps(t.Kind)
	default:
		p.Action, p.Why = a.decide(t.Kind, s)
	}
	p.Does = p.text()
	return p
}

// leaked handles a reservation of which only the request result is left. It can be fenced, but only a recount
// of the scope can tell whether its unit is still reserved.
func (s subject) leaked() (Action, string) {
	switch {
	case !s.Missing:
		return None, fmt.Sprintf("its hash is there, as %s", s.Reservation.Status)
	case s.InPending || s.InExpiry:
		return None, "an index names it: see the task orphan_member"
	}
	switch s.orders.State {
	case reservation.OrderNone:
		return Fence, ""
	case reservation.OrderFenced, reservation.OrderRejected:
		return None, "no order can come for it any more: its unit comes back with the recount of the scope"
	case reservation.OrderExists:
		return None, fmt.Sprintf("its order is there: `reconciler reconcile %s --repair` restores it", scopeFlags(s.Scope))
	default:
		return None, "its claim and its order contradict each other: " + s.orders.Cause
	}
}

func (s subject) orphan() (Action, string) {
	switch {
	case !s.Missing:
		return None, fmt.Sprintf("its hash is there, as %s", s.Reservation.Status)
	case !s.InPending && !s.InExpiry:
		return None, "no index names it any more"
	}
	switch s.orders.State {
	case reservation.OrderExists:
		order := s.record.Orders[0]
		switch {
		case s.undecided:
			return None, "a task order_after_release is open in its scope: decide that one first"
		case order.RequestID == "" || order.UserID == "":
			return None, "restore_impossible: its order names no request or no user"
		}
		return Restore, ""
	case reservation.OrderFenced, reservation.OrderRejected, reservation.OrderNone:
		return Adopt, ""
	default:
		return None, "its claim and its order contradict each other: " + s.orders.Cause
	}
}

func (s subject) afterRelease() (Action, string) {
	switch {
	case s.Missing:
		return None, "its hash is gone"
	case s.Malformed != nil:
		return None, "its hash is malformed: " + s.Malformed.Error()
	case s.Reservation.Status != reservation.StatusReleased:
		return None, fmt.Sprintf("it is %s, not RELEASED", s.Reservation.Status)
	case s.orders.State == reservation.OrderContradictory:
		return None, "its claim and its order contradict each other: " + s.orders.Cause
	case s.orders.State != reservation.OrderExists:
		return None, "it has no order"
	case !s.orders.Active:
		return None, "its order is cancelled: it needs no unit"
	case s.newer != "":
		return None, fmt.Sprintf("its user has reserved again: the marker names reservation %s, which counts or may count. "+
			"Cancel order %s in the shop, or approve this once %s is decided and released", s.newer, s.orders.OrderID, s.newer)
	default:
		return TakeUnit, ""
	}
}

// decide asks the decision table. The approval replaces the policy that opened the task, or the missing
// message evidence.
func (a *Approver) decide(kind string, s subject) (Action, string) {
	action := reservation.Decide(a.input(kind, s))
	switch {
	case kind == reservation.TaskConfirmPending && action.Verb == reservation.VerbConfirm:
		return Confirm, ""
	case kind == reservation.TaskDeadLetter && action.Verb == reservation.VerbRelease && action.Row == 13,
		kind == reservation.TaskEvidenceStuck && action.Verb == reservation.VerbRelease && action.Row == 14:
		return Release, ""
	case s.Missing:
		return None, "its hash is gone: see the task orphan_member"
	default:
		return None, fmt.Sprintf("it is %s; what the daemon does with it needs no approval: %s, %s", s.Reservation.Status, action.Verb, action.Cause)
	}
}

func (a *Approver) input(kind string, s subject) reservation.Input {
	in := reservation.Input{Member: s.Member, Orders: s.orders, Messages: s.messages, NowMS: s.nowMS, Policy: a.Policy}
	switch kind {
	case reservation.TaskConfirmPending:
		in.Policy.Confirm = reservation.ConfirmAuto
	case reservation.TaskDeadLetter:
		in.Policy.DeadLetter = reservation.DeadLetterRelease
	case reservation.TaskEvidenceStuck:
		// The person says that no consumer will make an order of the message any
		// more. Only the fence makes it true.
		in.Messages = reservation.MessageEvidence{State: reservation.MessageConsumed}
	}
	return in
}

// belongs reports whether the subject belongs to a task of this kind, and whether that is known.
func (s subject) belongs(kind string, p Proposal) (belongs, known bool) {
	switch kind {
	case reservation.TaskOrphanMember:
		return true, true
	case fencer.TaskOrderAfterRelease:
		// The fence of the others holds, or the daemon sets it again.
		return s.orders.State == reservation.OrderExists, true
	case reservation.TaskDeadLetter:
		unknown := s.messages.State == reservation.MessageUnknown || s.messages.State == ""
		return p.Action != None, !unknown || s.orders.State != reservation.OrderNone
	default:
		return p.Action != None, true
	}
}
