package pgstore

import (
	"context"
	"fmt"
	"strings"

	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reservation"
)

// Recurrence is what was measured when the release limit halted an activity again after an approved release.
// It is zero for all other tasks.
type Recurrence struct {
	SilentPercent    int
	SuggestedPercent int // for fencer.max_release.percent
}

// recurrenceFormat is stored as the task's detail, so it must not change.
const recurrenceFormat = "%d%% of the buyers are unanswered; suggested fencer.max_release.percent: %d"

// Detail encodes it for a task's report.
func (r Recurrence) Detail() string {
	if r == (Recurrence{}) {
		return ""
	}
	return fmt.Sprintf(recurrenceFormat, r.SilentPercent, r.SuggestedPercent)
}

func parseRecurrence(t *Task) {
	if !t.HaltsByLimit() {
		return
	}
	var r Recurrence
	if _, err := fmt.Sscanf(t.Detail, recurrenceFormat, &r.SilentPercent, &r.SuggestedPercent); err == nil {
		t.Recurrence, t.Detail = r, ""
	}
}

func (t Task) recurrenceAdvice() texts.Text {
	r := t.Recurrence
	if r == (Recurrence{}) {
		return texts.Text{}
	}
	step := texts.Say("halt.recurs", "activity", strings.Join(t.Activities(), ", "), "share", r.SilentPercent, "percent", r.SuggestedPercent)
	if r.SuggestedPercent >= 100 {
		return texts.Sentences(step, texts.Say("halt.limit_off"))
	}
	return step
}

// HaltWasApproved reports whether a halt of the release limit in any of the buckets has ended with approved releases.
func (s Tasks) HaltWasApproved(ctx context.Context, scopes []reservation.Scope) (approved bool, _ error) {
	err := s.pool.QueryRow(ctx, `
		SELECT EXISTS (SELECT FROM seckill.manual_task AS t WHERE scope = ANY ($1) AND kind = $2 AND cause = $3 AND state = 'resolved'
		  AND EXISTS (SELECT FROM `+standingApprovals+` AS a WHERE a.task_id = t.id))`,
		splitScopes(scopes).tags, reservation.TaskReleaseStorm, CauseMaxRelease).Scan(&approved)
	return approved, failed("look for approved halts", err)
}
