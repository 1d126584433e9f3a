package status

import (
	"cmp"
	"time"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/mode"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

// Next is what the daemon does next with a reservation, in words for operators.
type Next struct {
	Does     texts.Text   // what
	Why      texts.Text   // the evidence that it rests on
	When     texts.Text   // in words
	At       time.Time    // the earliest time, on the clock of the scope's node; zero: no time is set
	HeldBack []texts.Text // what keeps it from happening
	Tasks    []int64      // the open tasks among those
}

// next puts the decision into words.
func (now situation) next(e Explanation, c config.Config) Next {
	if !e.Decided {
		return now.withTasks(undecided(e), e)
	}
	if e.Against != nil {
		return now.withTasks(contradicted(e), e)
	}
	n := Next{Does: does(e), Why: why(e)}
	job, every := firstWorker(e, c)
	n.When, n.At = when(e, job, every)

	a, atMS, earlyEvery, early := earlyRecovery(e.Input, c)
	earlyPause := now.pauseOf(worker.JobEarlyRecovery)
	if early && earlyPause == nil {
		if a.Verb == reservation.VerbResend { // the table still says "wait", and this send is not one of the resends
			e.Action = a
			n.Does, n.Why = texts.Say("next.send"), why(e)
		}
		e.Input.Member.ExpiryScoreMS = atMS
		n.When, n.At = when(e, worker.JobEarlyRecovery, earlyEvery)
	}

	n = now.withTasks(n, e)
	n.HeldBack = append(n.HeldBack, now.heldBack(e, job)...)
	if early {
		n.HeldBack = append(n.HeldBack, earlyPause...)
	}

	return n
}

// earlyRecovery returns what is done for a sent reservation before the fencer comes to it, from when, and how often
// the feed runs that finds it first.
func earlyRecovery(in reservation.Input, c config.Config) (_ reservation.Action, atMS int64, every time.Duration, ok bool) {
	a, atMS, ok := reservation.PlanEarly(in, in.Policy.HintDelay())

	hintsResend := in.Messages.State == reservation.MessageAbsent && in.Policy.HintDelay().Resend() < in.Policy.WalkDelay().Resend()

	every = worker.WalkEvery
	if a.Verb != reservation.VerbResend || hintsResend {
		every = c.Fencer.Every
	}

	m := in.Member

	return a, atMS, every, ok && m.Reservation.Status == reservation.StatusEnqueued && m.InExpiry && m.ExpiryScoreMS > atMS
}

// never stands for a time when nothing will happen.
var never = texts.Verbatim("-")

// undecided explains a reservation that no worker would look at.
func undecided(e Explanation) Next {
	switch {
	case hasUnread(e, SourceRedis):
		return Next{Does: texts.Say("next.unread"), Why: texts.Say("problem.away", "service", "Redis"), When: texts.Say("next.unread_when")}
	case e.ScopeLost && e.needsNoKeys:
		return Next{Does: texts.Say("next.postgres_only"), Why: texts.Say("next.sale_over"), When: never}
	case e.ScopeLost:
		const kind = reservation.TaskConfigMissing
		return Next{Does: texts.Say("next.scope_lost"), Why: titled(kind), When: texts.Say("next.by_person", "kind", kind)}
	case cancelled(e.Record):
		return Next{Does: texts.Say("next.cancelled"), Why: texts.Say("next.cancelled_why"), When: texts.Say("next.gone_when")}
	case e.Scope == (reservation.Scope{}) && inPostgres(e.Record):
		return Next{Does: texts.Say("next.postgres_only"), Why: texts.Say("next.postgres_only_why"), When: never}
	case e.Scope == (reservation.Scope{}):
		return Next{Does: texts.Say("next.unknown"), Why: texts.Say("next.unknown_why"), When: never}
	case e.PaidLate:
		return Next{Does: texts.Say("next.paid_late"), Why: texts.Say("next.paid_late_why"), When: texts.Say("next.paid_late_when")}
	case hasActiveOrder(e.Record):
		return Next{Does: texts.Say("next.restore"), Why: titled(reconcile.CheckLostReservation), When: texts.Say("next.by_repair")}
	default:
		return Next{Does: texts.Say("next.gone"), Why: texts.Say("next.gone_why"), When: texts.Say("next.gone_when")}
	}
}

func cancelled(r reservation.Record) bool {
	return len(r.Orders) == 1 && r.Orders[0].StatusKnown && !r.Orders[0].Active
}

func titled(kind string) texts.Text { return texts.Named(texts.Kind(kind, texts.About{}).Title, kind) }

// contradicted explains a final status that PostgreSQL contradicts.
func contradicted(e Explanation) Next {
	check := e.Against.Check
	entry := texts.Kind(check.ID, texts.About{Scope: e.Scope.Tag()})
	n := Next{
		Does: texts.Say("next.contradiction", "what", texts.Clauses(titled(check.ID), texts.Mismatches(e.Input.Member, e.Record))),
		Why:  texts.Sentences(entry.Means, entry.Wait),
		When: texts.Say("next.by_person", "kind", check.ID),
	}
	if check.Repair == reconcile.RepairAutomatic {
		n.When = texts.Say("next.by_repair")
	}
	return n
}

func does(e Explanation) texts.Text {
	a, m := e.Action, e.Input.Member
	switch a.Verb {
	case reservation.VerbUnindex:
		if !m.InPending && !m.InExpiry {
			return texts.Say("next.finished", "status", m.Reservation.Status)
		}
		return texts.Say("next.unindex", "status", m.Reservation.Status)
	case reservation.VerbConfirm, reservation.VerbAdvance:
		return texts.Say("next.ordered")
	case reservation.VerbCompensate:
		return texts.Say("next.compensate")
	case reservation.VerbRelease:
		return texts.Say("next.release")
	case reservation.VerbSend:
		return texts.Say("next.send")
	case reservation.VerbResend:
		return texts.Say("next.resend", "n", m.Reservation.ResendCount+1, "most", e.Input.Policy.MaxResends)
	default:
		if a.Task != nil {
			return texts.Say("next.asks", "what", titled(a.Task.Kind))
		}
		return texts.Say("next.waits")
	}
}

func why(e Explanation) texts.Text {
	name := e.Action.Cause
	if malformed := e.Input.Member.Malformed; malformed != nil {
		name = malformed.Error()
	}
	cause := cmp.Or(texts.Cause(name), texts.Say("next.other_cause", "cause", name))
	if e.Action.Verb == reservation.VerbWait && e.unanswered() && e.Messages.State == reservation.MessageConsumed {
		cause = texts.Clauses(cause, texts.Say("next.consumed")) // the table asks about that only at the expiry
	}
	return texts.Clauses(cause, texts.Mismatches(e.Input.Member, e.Record))
}

// firstWorker is the job that comes to the reservation first.
func firstWorker(e Explanation, c config.Config) (name string, every time.Duration) {
	m, row := e.Input.Member, e.Action.Row
	scanners := row == 1 || row == 2 || row == 6 || row == 9 && e.Action.Verb != reservation.VerbRelease
	switch {
	case scanners && m.InPending && (!m.InExpiry || m.PendingScoreMS <= m.ExpiryScoreMS || e.Action.Verb == reservation.VerbSend):
		return worker.JobScanner, c.Scanner.Every
	case row >= 3 && row <= 5:
		return worker.JobCompensator, c.Compensator.Every
	default:
		return worker.JobFencer, c.Fencer.Every
	}
}

func when(e Explanation, job string, every time.Duration) (texts.Text, time.Time) {
	m, now := e.Input.Member, e.Input.NowMS
	due, listed := m.ExpiryScoreMS, m.InExpiry
	if job == worker.JobScanner {
		due, listed = m.PendingScoreMS, m.InPending
	}
	if !listed {
		if e.Action.Verb == reservation.VerbUnindex {
			return never, time.Time{}
		}
		return texts.Say("next.unindexed"), time.Time{}
	}

	text := texts.Say("next.soon", "time", duration(every.Milliseconds()))
	at := max(due, now)
	if due > now {
		text = texts.Say("next.later", "due", duration(due-now))
	}
	if e.Action.Verb == reservation.VerbWait && e.Action.DeferMS > at {
		text = texts.Clauses(text, texts.Say("next.again", "after", duration(e.Action.DeferMS-at)))
	}
	return text, time.UnixMilli(at).UTC()
}

// duration rounds up to whole seconds, and from two minutes on to whole minutes.
func duration(ms int64) texts.Text {
	seconds := (ms + 999) / 1000
	if seconds < 120 {
		return texts.Say("next.seconds", "n", seconds)
	}
	return texts.Say("next.minutes", "n", (seconds+59)/60)
}

// ModeText says which mode is in force, and why.
func ModeText(s mode.State) texts.Text {
	switch {
	case s.DryRun:
		return texts.Verbatim("`--dry-run`")
	case s.Configured != config.ModeAct:
		return texts.Say("mode.observe")
	case s.Unread != nil:
		return texts.Say("mode.unread")
	case s.Switched():
		return texts.Say("mode.switched", "by", s.Switch.By, "at", s.Switch.At.Format(time.RFC3339), "reason", s.Switch.Reason)
	default:
		return texts.Say("mode.act")
	}
}
