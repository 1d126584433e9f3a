package sales

import (
	"context"
	"fmt"

	"github.com/seckill/reconciler/internal/texts"
)

// RefusedError means that a change cannot be applied as typed, and that nothing was changed.
type RefusedError struct {
	Why texts.Text // with a way forward
}

func (e *RefusedError) Error() string { return e.Why.EN }

// Explanation implements [texts.Explainer].
func (e *RefusedError) Explanation() texts.Text { return e.Why }

func refuse(why ...texts.Text) error { return &RefusedError{texts.Sentences(why...)} }

// failedHalfway says what a failure has left behind, and how to finish the change.
func failedHalfway(what texts.Text, failure error) error {
	return fmt.Errorf("%w: %w", texts.Refuse(nil, what), failure)
}

// ActionOptions are common to the requests of [Manager.Pause], [Manager.Resume], [Manager.Close], [Manager.Create],
// [Manager.Replace] and [Manager.Reschedule]. Each of these returns a P: its result, or the preview in a dry run. With
// an error, the P holds what was known by then.
//
// Every action has one of three results: it is applied as typed, it is already so (the P says AlreadySo), or it fails.
type ActionOptions[P any] struct {
	Actor, Reason string // for the audit trail
	DryRun        bool
	// Seen, if set, is what the operator's preview rested on. If that has changed, the error is an [*OutdatedError].
	Seen Basis
	// Review, if set, gets the preview before anything is written, also in a dry run. Its error ends the action.
	// Commands prompt here.
	Review func(preview P) error
}

// review returns nil if the plan may be applied. It checks the basis last, because a prompt can take minutes.
func (o ActionOptions[P]) review(ctx context.Context, m *Manager, subject Subject, preview P) error {
	if o.Review != nil {
		if err := o.Review(preview); err != nil {
			return err
		}
	}
	if o.DryRun {
		return nil
	}

	return m.CheckBasis(ctx, o.Seen, subject)
}
