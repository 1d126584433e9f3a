package render

import (
	"maps"

	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reconcile"
)

// normalFindings counts, by check, the findings that every healthy shop has, such as cancelled orders. People get their
// number, and programs get each of them.
type normalFindings map[string]int

// isNormal is false once a repair has been asked for, because its outcome is news.
func isNormal(f reconcile.Finding) bool {
	untouched := f.Repair.State == reconcile.RepairStateNone || f.Repair.State == ""

	return f.Severity == reconcile.SeverityInfo && untouched && !f.RepairSkipped()
}

// withoutNormal returns a report with only the findings that need somebody or were repaired, and counts the others.
func withoutNormal(r *reconcile.Report) (*reconcile.Report, normalFindings) {
	rest := *r
	rest.Findings = nil
	rest.Summary = maps.Clone(r.Summary)
	rest.Omitted = maps.Clone(r.Omitted)
	normal := normalFindings{}

	for _, f := range r.Findings {
		if isNormal(f) {
			normal[f.Check]++
		} else {
			rest.Findings = append(rest.Findings, f)
		}
	}

	for check, n := range r.Omitted {
		if severityOf(check) == reconcile.SeverityInfo {
			normal[check] += n
			delete(rest.Omitted, check)
		}
	}

	for check, n := range normal {
		if _, counted := rest.Summary[check]; counted {
			rest.Summary[check] -= n
		}
	}

	return &rest, normal
}

// text is zero if there are none.
func (n normalFindings) text() texts.Text {
	cancelled := n[reconcile.CheckCancelledHoldsStock]
	renumbered := n[reconcile.CheckOrderRenumbered]

	others := -cancelled - renumbered
	for _, each := range n {
		others += each
	}

	return texts.Clauses(counted("report.normal_cancelled", cancelled), counted("report.normal_renumbered", renumbered), counted("report.normal_other", others))
}

func counted(phrase string, n int) texts.Text {
	if n == 0 {
		return texts.Text{}
	}

	return texts.Say(phrase, "n", n)
}

// unlistedBuckets counts the consistent buckets that a table leaves out. Their verdict alone does not say that they agree
// with the orders: a run of a few checks may not have compared them, and a difference may be brief or explained.
type unlistedBuckets struct{ agreeing, differing, unchecked int }

// splitScopes returns the buckets that are not consistent or have one of the report's findings, and counts the others.
func splitScopes(r *reconcile.Report) (notable []reconcile.ScopeReport, others unlistedBuckets) {
	hasFinding := map[reconcile.Scope]bool{}
	for _, f := range r.Findings {
		hasFinding[f.Scope] = true
	}

	_, countsChecked := r.Summary[reconcile.CheckCountDrift]

	for _, s := range r.Scopes {
		switch {
		case s.Verdict != reconcile.VerdictConsistent || hasFinding[s.Scope]:
			notable = append(notable, s)
		case s.Deviation != nil && *s.Deviation == 0:
			others.agreeing++
		case s.Deviation != nil && countsChecked:
			others.differing++
		default:
			others.unchecked++
		}
	}

	return notable, others
}

// normalLine counts what is normal. It is zero if that is nothing.
func normalLine(buckets unlistedBuckets, findings normalFindings) texts.Text {
	what := texts.Clauses(counted("report.normal_buckets", buckets.agreeing), counted("report.normal_differing", buckets.differing), findings.text())
	if what.IsZero() {
		return what
	}

	return texts.Say("report.normal", "what", what)
}

// of returns the tally of another report, for the same reader.
func (t tally) of(r *reconcile.Report) tally {
	other := tallyOf(r)
	other.language = t.language
	other.zone = t.zone
	other.width = t.width

	return other
}
