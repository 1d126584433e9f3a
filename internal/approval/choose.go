package approval

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

// choosable are the actions that a person can ask for by name, the mildest first.
var choosable = []Action{Resend, Release, Accept}

// ErrUnknownAction means that no task offers an action of that name.
var ErrUnknownAction = errors.New("the action must be accept, resend or release")

// ParseAction reads the name of an action that a person can choose. The empty name is the task's plain approval.
func ParseAction(name string) (Action, error) {
	if name != "" && !slices.Contains(choosable, Action(name)) {
		return "", fmt.Errorf("%.40q: %w", name, ErrUnknownAction)
	}
	return Action(name), nil
}

// Choices lists the actions that can be chosen for a task, the mildest first. closed says whether its bucket is.
func Choices(t pgstore.Task, closed bool) []Action {
	offered := map[Action]bool{
		Resend:  t.Kind == reservation.TaskDeadLetter || t.Kind == reconcile.CheckOrderCreatedWithoutOrder,
		Release: releasesPlainly(t) || t.Kind == reconcile.CheckOrderCreatedWithoutOrder || t.Kind == reservation.TaskOrphanMember,
		Accept:  mayAccept(t, closed),
	}
	return slices.DeleteFunc(slices.Clone(choosable), func(a Action) bool { return !offered[a] })
}

// releasesPlainly reports whether a release is what the task's plain approval does.
func releasesPlainly(t pgstore.Task) bool {
	return t.Kind == reservation.TaskDeadLetter || t.Kind == reservation.TaskEvidenceStuck ||
		t.Kind == reservation.TaskSendRefused && reservation.Unbuildable(t.Cause)
}

// choice is the action that the selection asks for in place of the task's plain approval, or "".
func (sel Selection) choice(t pgstore.Task) Action {
	if sel.Action == Release && releasesPlainly(t) {
		return ""
	}
	return sel.Action
}

// asksFor reports whether a stored proposal is one for this selection, and not one that was shown for another action.
func (sel Selection) asksFor(t pgstore.Task, stored Action) bool {
	if !slices.Contains(choosable, stored) {
		stored = ""
	}
	return Selection{Action: stored}.choice(t) == sel.choice(t)
}

// checkChoice fails unless the task offers the action. Whether its bucket is closed is asked later.
func checkChoice(t pgstore.Task, chosen Action) error {
	choices := Choices(t, true)
	if slices.Contains(choices, chosen) {
		return nil
	}
	offers := fmt.Sprintf("it has no action %s", chosen)
	if len(choices) > 0 {
		offers += ", only " + strings.Trim(fmt.Sprint(choices), "[]")
	}
	return &NoActionError{t.Kind, offers + ". " + advice(t)}
}

// choosing returns an approver that proposes the selection's action.
func (a *Approver) choosing(t pgstore.Task, sel Selection) *Approver {
	with := *a
	with.chosen = sel.choice(t)
	return &with
}
