package transfer

import (
	"fmt"

	"github.com/seckill/reconciler/reservation"
)

// Verb is what is to be done for a pair.
type Verb string

// The verbs.
const (
	Rest   Verb = "rest"   // the pair is equal
	Begin  Verb = "begin"  // OUT whole: the planned leg
	TopUp  Verb = "top_up" // OUT partial towards in: the donor's leg was undone
	Raise  Verb = "raise"  // IN raise to out: the receiver's leg is due, or was undone
	Lower  Verb = "lower"  // IN lower to out: the donor has no unit left to take
	Cancel Verb = "cancel" // nothing has moved, and nothing will
	Wait   Verb = "wait"   // nothing can be done now
	Strand Verb = "strand" // a bucket was abandoned with units on their way: an operator is told, and it ends
)

// Pair is a transfer with both of its markers and buckets, as they were read.
type Pair struct {
	Transfer        Transfer
	Donor, Receiver Reading
	Held            bool // an operator holds one of the buckets
}

// Out is the donor's marker.
func (p Pair) Out() Marker { return p.Donor.Markers[p.Transfer.ID] }

// In is the receiver's marker.
func (p Pair) In() Marker { return p.Receiver.Markers[p.Transfer.ID] }

// InTransit is how many units are out and not in; below zero they are in both
// buckets.
func (p Pair) InTransit() int64 { return p.Out().Amount - p.In().Amount }

// Unfinished reports whether the markers differ or the row is open.
func (p Pair) Unfinished() bool { return p.InTransit() != 0 || p.Transfer.Open() }

// Starved reports whether units that have arrived are still in the donor's bucket too, and buyers hold every unit that
// could make up for them. That takes a sold-out bucket for a withdrawal, and two for a transfer.
func (p Pair) Starved() bool {
	if p.Transfer.Donor == Shop || p.Donor.State == StateGivenUp || p.Receiver.State == StateGivenUp {
		return false
	}
	receiverKeepsAll := p.Transfer.Receiver == Shop || p.Receiver.Available == 0
	return p.InTransit() < 0 && p.Donor.Available == 0 && receiverKeepsAll
}

// Frozen reports whether the next leg is in a closed bucket whose stock does not add up. No script changes such a
// stock, and it cannot be recounted, so the pair stays as it is.
func (p Pair) Frozen() bool {
	_, bucket, damaged := p.damagedLeg()
	return damaged && bucket.State == reservation.ScopeClosed
}

// damagedLeg returns the bucket of the next leg, and whether its stock does not add up.
func (p Pair) damagedLeg() (_ reservation.Scope, _ Reading, damaged bool) {
	move, moves := p.Step().Move(p.Transfer)
	bucket := p.Receiver
	if move.Leg == LegOut {
		bucket = p.Donor
	}
	return move.Scope, bucket, moves && bucket.Initial != bucket.Available+bucket.Reserved
}

// Step is a decision, and why.
type Step struct {
	Verb   Verb
	Target int64 // of the leg, for the verbs that run one
	State  State // what the journal is to say of the pair as it was read
	Why    string
}

// Move is the script call of the step; false when there is none.
func (s Step) Move(t Transfer) (Move, bool) {
	switch s.Verb {
	case Begin, TopUp:
		return Move{Scope: t.DonorScope(), TransferID: t.ID, Label: t.Label(), Leg: LegOut, Target: s.Target, Second: s.Verb == TopUp}, true
	case Raise:
		return Move{Scope: t.ReceiverScope(), TransferID: t.ID, Label: t.Label(), Leg: LegIn, Target: s.Target}, t.Receiver != Shop
	case Lower:
		return Move{Scope: t.ReceiverScope(), TransferID: t.ID, Leg: LegIn, Target: s.Target, Second: true}, true
	default:
		return Move{}, false
	}
}

// Next decides the next step for a pair from its markers alone. The caller has checked that the
// sums of the version hold.
func Next(p Pair) Step {
	out, in := p.Out().Amount, p.In().Amount
	var s Step
	switch {
	case p.Donor.State == StateGivenUp || p.Receiver.State == StateGivenUp:
		s = abandoned(p, out, in)
	case out > in:
		s = Step{Raise, out, Out, fmt.Sprintf("%d units are out and %d are in: the receiver gets the rest", out, in)}
	case in > out:
		s = takeBack(p, out, in)
	case out > 0:
		s = Step{Rest, 0, Done, fmt.Sprintf("%d units went out and came in", out)}
	default:
		s = unmoved(p)
	}
	if p.Held && s.Verb != Rest {
		s.Verb, s.Why = Wait, "a person holds one of the buckets; then: "+s.Why
	}
	return s
}

// takeBack decides for a pair whose units are in both buckets.
func takeBack(p Pair, out, in int64) Step {
	twice := fmt.Sprintf("%d units are in and only %d are out: a failover undid the donor's leg", in, out)
	switch {
	case p.Donor.Available > 0:
		return Step{TopUp, in, Out, twice + ", which is made up for as far as it has units"}
	case p.Receiver.Available > 0:
		return Step{Lower, out, Out, twice + "; the donor has none left, so the receiver gives back"}
	default:
		return Step{Wait, 0, Out, twice + "; both buckets are sold out: waits until a unit comes free in either"}
	}
}

// abandoned: one side's marker is lost. The other side is left alone, because a guess could create
// units or take sold ones.
func abandoned(p Pair, out, in int64) Step {
	t, units := p.Transfer, out
	if p.Donor.State == StateGivenUp {
		units = t.Amount - in
	}
	switch {
	case !t.Open():
		return Step{Rest, 0, t.State, "a bucket was given up, and nothing was on its way"}
	case units == 0 && in > 0:
		return Step{Rest, 0, Done, fmt.Sprintf("%d units came in before the donor's bucket was given up", in)}
	case units == 0, t.State == Planned && out == in:
		return Step{Cancel, 0, Cancelled, "a bucket was given up, and no unit has moved"}
	default:
		return Step{Strand, 0, Cancelled, fmt.Sprintf("a bucket was given up while up to %d units were on their way: they can be sold in no bucket of the version", units)}
	}
}

// unmoved decides for a pair whose markers show that no unit has left the donor.
func unmoved(p Pair) Step {
	t := p.Transfer
	switch {
	case t.State == Cancelled:
		return Step{Rest, 0, Cancelled, "cancelled: no unit has moved"}
	case t.State == Done:
		return Step{Cancel, 0, Cancelled, "failovers undid both legs: the units are in the donor's bucket"}
	case !takesPart(p.Donor.State, t.fillsDeficit()) || !takesPart(p.Receiver.State, t.fillsDeficit()):
		return Step{Cancel, 0, Cancelled, fmt.Sprintf("the donor's bucket is %s and the receiver's %s", p.Donor.State, p.Receiver.State)}
	default:
		return Step{Begin, t.Amount, t.State, fmt.Sprintf("no unit has moved: %d are to leave the donor's bucket, all or none", t.Amount)}
	}
}

// takesPart reports whether a transfer may begin with a bucket in this state. Units that
// fill a deficit go to orders that exist. Nothing is sold by that, so CLOSED allows it.
func takesPart(state string, fillsDeficit bool) bool {
	return state == reservation.ScopeActive || state == reservation.ScopePaused || state == reservation.ScopeClosed && fillsDeficit
}
