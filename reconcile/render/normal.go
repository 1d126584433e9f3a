package render

import (
	"maps"
	"slices"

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

// notableScopes are the buckets that are not consistent, or have one of the report's findings.
func notableScopes(r *reconcile.Report) []reconcile.ScopeReport {
	hasFinding := map[reconcile.Scope]bool{}
	for _, f := range r.Findings {
		hasFinding[f.Scope] = true
	}

	return slices.DeleteFunc(slices.Clone(r.Scopes), func(s reconcile.ScopeReport) bool {
		return s.Verdict == reconcile.VerdictConsistent && !hasFinding[s.Scope]
	})
}

// normalLine counts what a table leaves out. It is zero if that is nothing.
func normalLine(buckets int, findings normalFindings) texts.Text {
	what := texts.Clauses(counted("report.normal_buckets", buckets), findings.text())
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
