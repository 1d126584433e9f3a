package approval

import (
	"cmp"
	"context"
	"slices"
	"strconv"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/rules/taskkind"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reservation"
)

// The consumer has left more buyers without an answer than max_release allows. The operator confirms that it meant to,
// or resends their messages. Lost and dead messages are left to the limit: nothing shows that the consumer declined those.
func init() {
	remedies[taskkind.Declined] = remedy{
		choices: []Action{Resend, Release}, plain: Release,
		beyondLimit:   true,
		find:          (*Approver).findDeclined,
		readsMessages: true,
		readMore:      (*Approver).readApprovals,
		propose:       (*Approver).declined,
		describe:      describeDeclined,
		steps:         []step{{Resend, (*Approver).resend}, {Release, (*Approver).releaseDeclined}},
		apply:         (*Approver).applyDeclined,
	}
}

func describeDeclined(action Action) texts.Text {
	if action == Resend {
		return texts.Say("approval.resend_silent")
	}
	return texts.Say("approval.release_silent")
}

// findDeclined takes the reservations in the order of their last send. So an approval of as many as were shown covers
// those and no newer ones, and a second resend continues where the first stopped.
func (a *Approver) findDeclined(ctx context.Context, plan *Plan) error {
	ids, err := a.idsBySendTime(ctx, plan)
	if err != nil {
		return err
	}
	defer func() { trimInFlight(plan, plan.Selection.Max-len(plan.Proposals)) }()

	f := search{approver: a, plan: plan, belongs: func(s subject, p Proposal) (belongs, known bool) {
		// A release with a stated maximum also covers queued messages, which would otherwise halt the bucket again.
		if a.chosen != Resend && plan.Selection.Many && (s.inFlight() || a.justSent(s)) {
			plan.InFlight = append(plan.InFlight, InFlight{s.ID, s.cutoffMS()})
		}

		// A buyer whose message cannot be resent is listed too, with the reason.
		belongs = p.Action != None || (a.chosen == Resend && s.awaitsDecision())
		lacksEvidence := s.orders.State == reservation.OrderNone && s.messages.Unread()

		return belongs, belongs || !lacksEvidence
	}}

	for batch := range slices.Chunk(ids, findPage) {
		page, err := a.read(ctx, plan.Scope, batch)
		if err == nil {
			err = f.take(ctx, page)
		}
		if err != nil {
			return err
		}
	}

	return nil
}

// idsBySendTime lists the bucket's undecided reservations that have been sent or have expired, oldest send first.
func (a *Approver) idsBySendTime(ctx context.Context, plan *Plan) ([]string, error) {
	var ids []string
	sentAtMS := map[string]int64{}
	listing := search{approver: a, plan: plan, narrow: membersWhere(func(m reservation.Member, nowMS int64) bool {
		if expired(m, nowMS) || (readable(m) && !m.Reservation.Status.Unsent()) {
			ids = append(ids, m.ID)
			sentAtMS[m.ID] = m.Reservation.AwaitedSinceMS()
		}
		return false // only collect the ids, so that the walk reads no evidence
	})}

	err := listing.walk(ctx)
	slices.SortFunc(ids, func(x, y string) int { return cmp.Or(cmp.Compare(sentAtMS[x], sentAtMS[y]), cmp.Compare(x, y)) })

	return ids, err
}

func (a *Approver) readApprovals(ctx context.Context, _ pgstore.Task, _ reservation.Scope, subjects []subject) error {
	ids := make([]string, len(subjects))
	for i := range subjects {
		ids[i] = subjects[i].ID
	}
	approvals, err := a.postgres.Tasks.ApprovedReleases(ctx, ids)
	for i, id := range ids {
		subjects[i].approved = approvals.Cover(id, subjects[i].Reservation.AwaitedSinceMS())
	}
	return err
}

// unanswered reports whether the buyer has no order, rejection or claim, and no operator has approved the release.
func (s subject) unanswered() bool {
	open := s.Reservation.Status == reservation.StatusEnqueued || s.Reservation.Status.Unsent()
	return readable(s.Member) && open && s.orders.State == reservation.OrderNone && !s.approved
}

// awaitsDecision reports whether the consumer has taken the message without answering it.
func (s subject) awaitsDecision() bool {
	return s.unanswered() && (s.messages.State == reservation.MessageConsumed || s.repeatUnconsumed())
}

// inFlight reports whether an unanswered reservation's message may still reach the consumer, and is not silent.
func (s subject) inFlight() bool { return s.unanswered() && s.onItsWay() && !s.Reservation.Repeated() }

// repeatUnconsumed reports whether the message was consumed, and the copy of its early resend is queued, retried or dead.
func (s subject) repeatUnconsumed() bool {
	return s.Reservation.Repeated() && !s.messages.Unread() && s.messages.State != reservation.MessageConsumed
}

// repeatOnItsWay reports whether the message was consumed, and the copy of its early resend may still reach the consumer.
func (s subject) repeatOnItsWay() bool { return s.Reservation.Repeated() && s.onItsWay() }

func (s subject) onItsWay() bool {
	arrived := []reservation.MessageState{reservation.MessageConsumed, reservation.MessageAbsent, reservation.MessageDead}
	return !s.messages.Unread() && !slices.Contains(arrived, s.messages.State)
}

// justSent reports whether a consumer that acknowledges before it orders may still be working on the first message.
func (a *Approver) justSent(s subject) bool {
	settledMS := s.Reservation.AwaitedSinceMS() + a.policy.Settle.Milliseconds()
	return s.awaitsDecision() && !s.Reservation.Repeated() && s.nowMS < settledMS
}

// releaseDue is false while an approval that waits for the expiry still gives the buyer a chance.
func (s subject) releaseDue() bool {
	return (expired(s.Member, s.nowMS) && !s.repeatOnItsWay()) || s.Reservation.Status == reservation.StatusRejected
}

// declined proposes a release or a resend for a reservation that the consumer has acknowledged without an order. It also
// releases those that are REJECTED in Redis, which an older daemon holds back during the halt.
func (a *Approver) declined(s subject) (Action, texts.Text) {
	// A halt opens before its reservations expire, so ask what the daemon would do once this one has.
	atExpiry := a.input(s)
	atExpiry.NowMS = max(s.nowMS, s.Reservation.ExpiresAtMS)
	action := reservation.Decide(atExpiry)
	consumed := action.Cause == worker.CauseConsumed || s.Reservation.Status == reservation.StatusRejected
	switch {
	case a.chosen == Resend && s.awaitsDecision():
		return a.resendable(s)
	case a.chosen != Resend && s.fencedAsSilent(): // an interrupted approval has left its unit behind
		return Release, texts.Text{}
	case s.approved && !s.releaseDue():
		return None, texts.Say("approval.at_expiry")
	case a.chosen != Resend && s.unanswered() && s.repeatUnconsumed(): // the halt counts it, so the decision must cover it
		return Release, texts.Text{}
	case a.chosen == Resend, a.justSent(s), action.Verb != reservation.VerbRelease || !consumed:
		return s.notNeeded(reservation.Decide(a.input(s)))
	default:
		return Release, texts.Text{}
	}
}

// fencedAsSilent reports whether a silent reservation has its fence, and still holds its unit.
func (s subject) fencedAsSilent() bool {
	fenced := s.orders.State == reservation.OrderFenced && s.orders.Reason == worker.CauseConsumed
	return fenced && readable(s.Member) && !s.Reservation.Status.Terminal()
}

// releaseDeclined fences and releases at once, even before the expiry. The operator may tell the buyers now, so no resend
// may give them an order afterwards.
//
// The approval of a release that has failed is withdrawn. It would otherwise lift the halt, and keep the reservation out
// of the next preview.
func (a *Approver) releaseDeclined(ctx context.Context, w *work, results []*Result) {
	releaseStep(worker.CauseConsumed).run(a, ctx, w, results)

	withdrawn := pgstore.Approvals{}
	for _, r := range results {
		if (r.Outcome == Refused || r.Outcome == Failed) && !w.subjects[r.ID].approved {
			withdrawn[r.ID] = pgstore.CoversNoSend
		}
	}

	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), afterLimit)
	defer cancel()

	_ = a.postgres.Tasks.ApproveReleases(ctx, w.plan.Task.ID, withdrawn) // if this fails too, they are released at their expiry
}

// applyDeclined carries out the proposals. If any was applied, it also approves the release of the in-flight reservations.
func (a *Approver) applyDeclined(ctx context.Context, report *Report, by Act) error {
	plan := report.Plan
	if err := a.applyPages(ctx, report, by); err != nil || len(plan.InFlight) == 0 || report.Counts()[Applied] == 0 {
		return err
	}

	approvals := pgstore.Approvals{}
	for _, r := range plan.InFlight {
		approvals[r.ID] = r.CutoffMS
	}

	err := a.postgres.AuditEach(ctx, []pgstore.AuditEntry{{
		Actor: by.Actor, Action: "releases_approved", Scope: plan.Scope.Tag(), Subject: strconv.FormatInt(plan.Task.ID, 10), Reason: by.Reason,
		Detail: map[string]any{"in_flight": len(approvals), "cutoff_ms": plan.InFlight[0].CutoffMS},
	}})
	if err != nil {
		return err
	}

	return a.postgres.Tasks.ApproveReleases(ctx, plan.Task.ID, approvals)
}

// liftHalt resolves the task once no silent reservation is left undecided. Newer ones are counted again. After a resend
// the halt stays until the orders arrive, since the consumer may still be faulty.
func (a *Approver) liftHalt(ctx context.Context, plan Plan, by Act) (bool, error) {
	if a.chosen == Resend {
		return false, nil
	}

	// After a partial approval, check the oldest remaining reservation. If that is not overdue, none is silent yet.
	partial := len(plan.Selection.Reservations) > 0 || plan.Truncated || plan.Unclear > 0
	if partial {
		left, err := a.Propose(ctx, plan.Task, Selection{Max: 1})
		if err != nil || left.Unclear > 0 {
			return false, err
		}

		for _, oldest := range left.Proposals {
			subjects, err := a.subjects(ctx, plan.Task, plan.Scope, []string{oldest.ID})
			if err != nil {
				return false, err
			}

			in := a.input(subjects[0])
			if worker.UnansweredOf(&in).Overdue {
				return false, nil
			}
		}
	}

	return a.resolveTask(ctx, plan.Task, by)
}
