package earlyrecovery

import (
	"context"
	"fmt"

	"github.com/seckill/reconciler/reservation"
)

// passed returns the reservation with the evidence for its resend, if a consumer behind a proxy may have skipped its message.
//
// A proxy hides retries, so an unanswered message may only have failed. If the group has since answered a later
// reservation of the SKU, that is unlikely enough for one copy.
//
// That answer is sought among the newest claims of all sales, so a busy SKU can hide that of a quiet one. The resend never
// supports a release, a halt or an alarm.
func (r *round) passed(ctx context.Context, in reservation.Input, b buyer) []reservation.Input {
	if b.cause != delivered || r.onlyMeasures(in.Member.Scope) {
		return nil
	}

	if _, group := r.group(ctx, in.Member.Scope.ActivityID); !group.PullsThroughProxy {
		return nil
	}

	if atMS, ok := in.EarlyResendMS(reservation.EarlyPassed, in.Policy.WalkDelay()); !ok || atMS > in.NowMS {
		return nil
	}

	if r.newestAnsweredMS(ctx, in.Member.Scope) <= in.Member.Reservation.LastAttemptMS() {
		return nil
	}

	in.Messages = reservation.MessageEvidence{State: reservation.MessageUnknown, Cause: reservation.CausePassed, Probing: reservation.ProbeNeeded}

	return []reservation.Input{in}
}

func (r *round) newestAnsweredMS(ctx context.Context, scope reservation.Scope) int64 {
	if r.witnesses == nil {
		r.witnesses = map[sku]int64{}

		newest, err := r.NewestAnswered(ctx)
		if err != nil {
			r.done.Failed(fmt.Errorf("read the newest answers: %w", err))
		}

		for s, reservedAtMS := range newest {
			key := skuOf(s)
			r.witnesses[key] = max(r.witnesses[key], reservedAtMS)
		}
	}

	return r.witnesses[skuOf(scope)]
}
