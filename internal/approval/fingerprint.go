package approval

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/reservation"
)

// ErrChanged says that something else would be done by now than a person was
// shown.
var ErrChanged = errors.New("what would be done is no longer what you were shown: load the task again and look at it")

// Fingerprint stands for what the plan would do and rests on, for a person who
// approves it in a later request: see [Approver.Shown]. It is a hash, followed by
// the reservations that were shown; empty: there is nothing to approve.
func (p Plan) Fingerprint() (string, error) {
	due := slices.DeleteFunc(slices.Clone(p.Proposals), func(p Proposal) bool { return p.Action == None })
	if len(due) == 0 {
		return "", nil
	}
	slices.SortFunc(due, func(a, b Proposal) int { return strings.Compare(a.ID, b.ID) })
	sum := sha256.New()
	shown := make([]string, 1, len(due)+1)
	for _, p := range due {
		expected, err := json.Marshal(p.Expected)
		if err != nil {
			return "", fmt.Errorf("encode the proposal for %s: %w", p.ID, err)
		}
		fmt.Fprintf(sum, "%s %s %s\n", p.ID, p.Action, expected)
		shown = append(shown, p.ID)
	}
	shown[0] = hex.EncodeToString(sum.Sum(nil))
	return strings.Join(shown, ","), nil
}

// Shown is the plan of which a person has seen the fingerprint, or [ErrChanged].
// It is made anew for the very reservations that were shown: the daemon defers
// them while the person reads, so that a search would find others first.
func (a *Approver) Shown(ctx context.Context, t pgstore.Task, fingerprint string) (Plan, error) {
	sel := Selection{Reservations: strings.Split(fingerprint, ",")[1:]}
	if slices.ContainsFunc(sel.Reservations, isScope) {
		sel.Reservations = nil // a recount: a task has one
	}
	plan, err := a.Propose(ctx, t, sel)
	if err != nil {
		return plan, err
	}
	now, err := plan.Fingerprint()
	if err == nil && now != fingerprint {
		err = ErrChanged
	}
	return plan, err
}

func isScope(id string) bool {
	_, err := reservation.ParseTag(id)
	return err == nil
}
