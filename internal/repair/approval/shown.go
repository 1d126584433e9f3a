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

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/reservation"
)

// An operator approves what was shown, not what a later search finds. There are two ways to carry a plan from the preview to
// the approval: the caller returns its fingerprint to [Approver.Shown], or [Approver.Keep] stores it for [Approver.Recall].

// ErrChanged means that the plan has changed since the operator saw it.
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
	if p.exemptByMax() {
		fmt.Fprintln(sum, "max")
	}

	ids := make([]string, 0, len(due))
	for _, one := range due {
		if p.releasesSilent(one.Action) {
			one.Expected = World{}
		}

		expected, err := json.Marshal(one.Expected)
		if err != nil {
			return "", fmt.Errorf("encode the proposal for %s: %w", one.ID, err)
		}
		fmt.Fprintf(sum, "%s %s %s\n", one.ID, one.Action, expected)
		ids = append(ids, url.PathEscape(one.ID)) // a request's id may hold a comma
	}

	var limit string
	if first := due[0]; first.Action == Follow {
		limit = fmt.Sprintf(limitFormat, first.Expected.Offer.Units)
		fmt.Fprintln(sum, first.Revision)
	}

	return limit + hex.EncodeToString(sum.Sum(nil)) + "," + strings.Join(ids, ","), nil
}

// limitFormat precedes the hash of an [OfferChange], because a later count may not find its number again.
const limitFormat = "%d:"

// restoreLimit gives such a proposal the number that was shown.
func (p Plan) restoreLimit(fingerprint string) {
	if len(p.Proposals) != 1 || p.Proposals[0].Action != Follow {
		return
	}

	var shown OfferChange
	if _, err := fmt.Sscanf(fingerprint, limitFormat, &shown.Units); err == nil && shown.Units < 0 {
		p.Proposals[0].Expected.Offer = &shown
		p.Proposals[0].Does = shown.does()
	}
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

	plan.restoreLimit(fingerprint)
	plan.restoreAnswered()
	now, err := plan.Fingerprint()
	if err == nil && now != fingerprint && remedyOf(t).exemptWithMax {
		// Whether the operator stated a maximum is part of the hash, but cannot be read from it. Try the other possibility.
		plan.Selection.Many = !plan.Selection.Many
		now, err = plan.Fingerprint()
	}

	if err == nil && now != fingerprint {
		err = ErrChanged
	}

	return plan, err
}

func isScope(id string) bool {
	_, err := reservation.ParseTag(id)
	return err == nil
}

// Keep stores the plan's proposals: [Approver.Recall] gives them back.
func (a *Approver) Keep(ctx context.Context, plan Plan) error {
	var kept []pgstore.Proposal
	for _, p := range plan.Proposals {
		if p.Action == None || p.Action == Rebuild { // neither rests on evidence that was shown
			continue
		}
		expected, err := json.Marshal(p.Expected)
		if err != nil {
			return fmt.Errorf("encode the proposal for %s: %w", p.ID, err)
		}
		kept = append(kept, pgstore.Proposal{ReservationID: p.ID, Action: string(p.Action), Expected: expected})
	}

	return a.postgres.Tasks.SaveProposals(ctx, plan.Task.ID, kept)
}

// Recall replaces fresh proposals with the stored ones, because those are what the operator saw and approves. It
// also adds stored ones that the search no longer finds. [Approver.Apply] then detects what has changed.
func (a *Approver) Recall(ctx context.Context, plan Plan) (Plan, error) {
	ids := plan.Selection.Reservations
	if len(ids) == 0 {
		for _, p := range plan.Proposals {
			ids = append(ids, p.ID)
		}
		more, err := a.postgres.Tasks.ProposedIDs(ctx, plan.Task.ID, max(plan.Selection.Max-len(ids), 0))
		if err != nil {
			return plan, err
		}
		ids = append(ids, more...)
	}

	kept, err := a.postgres.Tasks.Proposals(ctx, plan.Task.ID, ids)
	if err != nil {
		return plan, err
	}

	plan.Proposals = slices.Clone(plan.Proposals)
	for _, k := range kept {
		p := Proposal{Scope: plan.Scope, ID: k.ReservationID, Action: Action(k.Action)}
		if !plan.Selection.asksFor(plan.Task, p.Action) {
			continue
		}

		if err := json.Unmarshal(k.Expected, &p.Expected); err != nil {
			return plan, fmt.Errorf("read the proposal for %s: %w", p.ID, err)
		}

		p.Does = p.text(remedyOf(plan.Task))

		i := slices.IndexFunc(plan.Proposals, func(fresh Proposal) bool { return fresh.ID == p.ID })
		switch {
		case i < 0 && plan.Task.Gathered():
			// Drop it: the task covers several buckets, and a stored proposal does not name its own.
		case i < 0:
			plan.Proposals = append(plan.Proposals, p)
		case p.Action == Accept && p.Expected == plan.Proposals[i].Expected:
			// Keep the fresh one: it has the same evidence, and also describes the difference.
		default:
			p.Scope = plan.Proposals[i].Scope
			p.Revision = plan.Proposals[i].Revision
			plan.Proposals[i] = p
		}
	}

	return plan, nil
}
