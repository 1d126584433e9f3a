package approval

import (
	"cmp"
	"context"

	"github.com/seckill/reconciler/internal/pass"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reservation"
)

// Resender sends the messages of reservations once more (package scanner).
type Resender interface {
	SendAgain(ctx context.Context, cases []pass.Case, tally *pass.Tally) map[string]reservation.SendResult
}

// resendable proposes to send the subject's message again, if the daemon can build it.
func (a *Approver) resendable(s subject) (Action, texts.Text) {
	for _, template := range []*reservation.Template{a.Policy.Body, a.Policy.Key} {
		if template == nil {
			continue
		}
		if _, err := template.Render(s.InScope()); err != nil {
			return None, texts.Say("approval.unbuildable", "why", texts.Named(texts.Cause(err.Error()), err.Error()))
		}
	}
	return Resend, texts.Text{}
}

// resend sends the messages again. The claim lets at most one of all their copies become an order.
func (a *Approver) resend(ctx context.Context, w *work, results []*Result) {
	if results = a.controlled(ctx, w, results); len(results) == 0 {
		return
	}
	cases := make([]pass.Case, len(results))
	for i, r := range results {
		s := w.subjects[r.ID]
		cases[i].Input = reservation.Input{Member: s.Member, Orders: s.orders, NowMS: s.nowMS, Policy: a.Policy}
	}
	tally := pass.NewTally()
	sent := a.Resender.SendAgain(ctx, cases, tally)
	for _, r := range results {
		switch result, tried := sent[r.ID]; {
		case tried && result.Outcome == reservation.SendStored:
			r.set(Applied, texts.Say("approval.sent"))
		case tried:
			r.set(Failed, texts.Say("approval.not_sent", "why", cmp.Or(texts.Named(texts.Cause(result.Cause), result.Cause), texts.Verbatim(orNone(result.Err)))))
		case tally.Err() != nil:
			r.failed(tally.Err())
		default:
			r.set(Moved, texts.Say("approval.faster"))
		}
	}
}
