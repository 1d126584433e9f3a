package pass

import (
	"slices"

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

// Decide applies the decision table to the input and counts the decision.
func Decide(in reservation.Input, index reservation.Index, tally *Tally) Case {
	c := Case{Input: in, Action: reservation.Decide(in), Index: index}
	tally.Decided(in.Member, c.Action, RestsOnUnknown(in, c.Action))
	return c
}

// ScopesOf are the scopes of the cases, each once.
func ScopesOf(cases []Case) []reservation.Scope {
	var scopes []reservation.Scope
	for _, c := range cases {
		if s := c.Member().Scope; !slices.Contains(scopes, s) {
			scopes = append(scopes, s)
		}
	}
	return scopes
}

// RestsOnUnknown reports whether a decision waits for evidence that could not be read.
func RestsOnUnknown(in reservation.Input, a reservation.Action) bool {
	if a.Verb != reservation.VerbWait || a.Row == reservation.RowOrphan || a.Row == 0 {
		return false
	}
	if a.Row == 2 {
		return in.Orders.State != reservation.OrderContradictory
	}
	if !reservation.NeedsMessages(in) {
		return false
	}
	known := []reservation.MessageState{reservation.MessagePending, reservation.MessageRetrying, reservation.MessageDead}
	return !slices.Contains(known, in.Messages.State) && a.Cause != "send_refused"
}
