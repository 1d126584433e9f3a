package sales

// ActionOptions are common to the requests of [Manager.Pause], [Manager.Resume], [Manager.Close], [Manager.Create]
// and [Manager.Reschedule]. Each of these returns a P: its result, or the preview in a dry run. With an error, the P
// holds what was known by then.
type ActionOptions[P any] struct {
	Actor, Reason string // for the audit trail
	DryRun        bool
	// Review, if set, gets the preview before anything is written, also in a dry run. Its error ends the action.
	// Front ends prompt here, so that the action changes only the sales that the operator has seen.
	Review func(preview P) error
}

func (o ActionOptions[P]) review(preview P) error {
	if o.Review == nil {
		return nil
	}

	return o.Review(preview)
}
