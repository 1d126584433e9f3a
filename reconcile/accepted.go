package reconcile

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/seckill/reconciler/internal/rules/taskkind"
	"github.com/seckill/reconciler/reconcile/stockcount"
	"github.com/seckill/reconciler/reservation"
)

// Accepted is a difference that still stands and is no finding, because an operator has accepted it. A bucket that Redis
// has lost and an operator has closed is listed so too, under the check config_missing.
type Accepted struct {
	Check   string    `json:"check"`
	Scope   Scope     `json:"scope"`
	Subject string    `json:"subject"`
	Message string    `json:"message"`
	By      string    `json:"by,omitempty"`
	Reason  string    `json:"reason,omitempty"`
	At      time.Time `json:"at,omitzero"`
}

// Difference is what there is to accept about a finding of a run. A stored finding has none.
func (f *Finding) Difference() stockcount.Acceptance {
	return stockcount.Acceptance{Check: f.Check, Scope: f.Scope.Reservation(), Subject: f.Subject, Facts: f.facts, Status: f.status, Message: f.Message}
}

// identity tells a contradiction from every other one of its check and subject.
func (c contradiction) identity() string {
	switch {
	case c.digest != "":
		return c.digest
	case c.lo != 0 || c.hi != 0: // the message has numbers that buyers move
		return fmt.Sprintf("%s %+d", c.cause, c.lo)
	case c.subject == "":
		return c.message
	default:
		return c.cause
	}
}

// identified adds what an acceptance of the contradiction rests on.
func (v view) identified(c contradiction) contradiction {
	switch {
	case c.check == CheckOrderScopeMismatch: // the reservation goes on with its life, so its status is left out
		c.digest = v.record.OwnerDigest()
	case taskkind.Of(c.check).AboutOrders:
		c.digest, c.status = v.record.Digest(), v.state.Reservation.Status
	}
	return c
}

// acceptances are those of a run's SKUs, with what the run has seen of each.
type acceptances map[findingKey]*followed

type followed struct {
	stockcount.Acceptance
	stands bool // the same difference was seen
	read   bool // its reservation was read, so it is over unless it stands
}

// add takes the acceptances that are new since the last round.
func (all acceptances) add(skus []stockcount.SKU) {
	for _, sku := range skus {
		for _, a := range sku.Accepted {
			if key := (findingKey{a.Check, a.Scope, a.Subject}); all[key] == nil || !all[key].At.Equal(a.At) {
				all[key] = &followed{Acceptance: a}
			}
		}
	}
}

// cover reports whether the contradiction is accepted, and notes that it still stands.
func (all acceptances) cover(c contradiction) bool {
	if len(all) == 0 {
		return false
	}
	a := all[findingKey{c.check, c.scope, cmp.Or(c.subject, c.scope.Tag())}]
	if a == nil || a.Facts != c.identity() || a.Status != c.status {
		return false
	}
	a.stands = true
	return true
}

// rereadAccepted reads the accepted reservations in every run, since the count no longer shows what becomes of them.
// It returns the scopes in which one of them has a new difference.
func (r *run) rereadAccepted(ctx context.Context) (changed map[reservation.Scope]bool) {
	changed = map[reservation.Scope]bool{}
	reader := memberReader{redis: r.source.Members, claims: r.source.Claims, scopes: r.latest}
	for page := range slices.Chunk(r.acceptedReservations(), r.options.Batch) {
		queries := make([]stockcount.MemberQuery, len(page))
		for i, a := range page {
			queries[i].Ref = reservation.Ref{Scope: a.Scope, ID: a.Subject}
		}
		for i, v := range reader.views(ctx, queries, nil) {
			a := page[i]
			if v.err != nil {
				r.latest[a.Scope].Fail(stockcount.SourceOf(v.err), v.err.Error())
				continue
			}
			a.read, a.stands = true, a.IsEdit() && a.Covers(v.record)
			for _, c := range judge(v) {
				if check, _ := FindCheck(c.check); !r.accepted.cover(c) && check.Severity.Drift() {
					changed[a.Scope] = true
				}
			}
		}
	}
	return changed
}

// acceptedReservations are the acceptances that name a reservation of a scope that this run has read.
func (r *run) acceptedReservations() (members []*followed) {
	for _, a := range r.accepted {
		made := slices.ContainsFunc(r.checks, func(c Check) bool { return c.ID == a.Check && c.Level == LevelSet })
		named := a.Check != CheckRequestResultMismatch && a.Subject != a.Scope.Tag()
		if s := r.latest[a.Scope]; made && named && s != nil && s.Asked && !s.Failed() && !s.Abandoned {
			members = append(members, a)
		}
	}
	return members
}

// listAccepted adds the differences that stand to the report, and keeps the other acceptances for [Report.Outdated].
func (r *run) listAccepted() {
	for _, a := range r.accepted {
		if a.stands || r.stillUnsold(a.Acceptance) {
			r.report.Accepted = append(r.report.Accepted, Accepted{a.Check, jsonScope(a.Scope), a.Subject, a.Message, a.By, a.Reason, a.At})
		} else {
			r.report.unseen = append(r.report.unseen, *a)
		}
	}
	slices.SortFunc(r.report.Accepted, func(a, b Accepted) int {
		return cmp.Or(compareScopes(a.Scope, b.Scope), cmp.Compare(a.Check, b.Check), cmp.Compare(a.Subject, b.Subject))
	})
}

// stillUnsold reports whether the acceptance is about the units that a version's cancelled orders hold, and their
// number is the same.
func (r *run) stillUnsold(a stockcount.Acceptance) bool {
	if a.Check != CheckCancelledHoldsStock {
		return false
	}
	var units int64
	for scope, s := range r.latest {
		if scope.VersionID() == a.Scope.VersionID() {
			units += s.Holding
		}
	}
	return a.Facts == strconv.FormatInt(units, 10)
}

// Outdated lists the acceptances whose difference has gone or changed. They must be deleted, or they would hide the
// next difference of the same size.
func (r *Report) Outdated() (over []stockcount.Acceptance) {
	for _, a := range r.unseen {
		// The daemon's probe judges cancelled orders. A check that this release does not know is left alone too.
		ours := a.Check != CheckCancelledHoldsStock && slices.Contains(ReportKinds(), a.Check)
		if ours && (a.read && r.Complete() || r.Disproves(a.Check, a.Scope)) {
			over = append(over, a.Acceptance)
		}
	}
	return over
}

// Accepts reports whether the report lists a difference of this check in the scope as accepted.
func (r *Report) Accepts(check string, scope Scope) bool {
	return slices.ContainsFunc(r.Accepted, func(a Accepted) bool { return a.Check == check && a.Scope == scope })
}
