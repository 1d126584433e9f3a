package approval

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/reservation"
)

// ErrChanged means that the plan has changed since the person saw it.
var ErrChanged = errors.New("the proposal is no longer what you were shown: reload the task and check it")

// Fingerprint identifies the plan's actions and evidence for [Approver.Shown]. It is a hash followed by the
// reservation ids, or "" if there is nothing to approve.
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
		shown = append(shown, url.PathEscape(p.ID)) // a request's id may hold a comma
	}
	shown[0] = hex.EncodeToString(sum.Sum(nil))
	return strings.Join(shown, ","), nil
}

// Shown rebuilds the plan with this fingerprint, or returns [ErrChanged]. It looks up the same reservations,
// since a new search might find others first.
func (a *Approver) Shown(ctx context.Context, t pgstore.Task, action Action, fingerprint string) (Plan, error) {
	sel := Selection{Action: action}
	for _, escaped := range strings.Split(fingerprint, ",")[1:] {
		id, err := url.PathUnescape(escaped)
		if err != nil {
			return Plan{}, ErrChanged
		}
		sel.Reservations = append(sel.Reservations, id)
	}
	sel.Many = len(sel.Reservations) > 1
	if slices.ContainsFunc(sel.Reservations, isScope) {
		sel.Reservations = nil // it is about the whole scope: a task has one such proposal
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
