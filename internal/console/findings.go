package console

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reconcile"
)

// checkGroup is the findings of one check.
type checkGroup struct {
	ID       string
	Severity reconcile.Severity
	Entry    texts.Entry
	Open     bool // not all of them are repaired
	Findings []reconcile.Finding
	More     int // cut off
}

// Count is the number of findings, shown or not.
func (g checkGroup) Count() int { return len(g.Findings) + g.More }

// byCheck groups findings, the worst check first.
func byCheck(findings []reconcile.Finding, open []taskRow) []checkGroup {
	var all []checkGroup
	for _, f := range findings {
		if slices.ContainsFunc(all, func(g checkGroup) bool { return g.ID == f.Check }) {
			continue
		}
		alike := only(findings, func(other reconcile.Finding) bool { return other.Check == f.Check })
		g := checkGroup{ID: f.Check, Severity: f.Severity, Entry: adviceFor(alike, open)}
		g.Open = slices.ContainsFunc(alike, func(f reconcile.Finding) bool { return f.Stands() })
		g.Findings, g.More = first(alike)
		all = append(all, g)
	}
	slices.SortStableFunc(all, func(a, b checkGroup) int { return cmp.Compare(a.Severity.Gravity(), b.Severity.Gravity()) })
	return all
}

// adviceFor explains the findings of one check. Its commands name the scope and the task if there is only one.
func adviceFor(alike []reconcile.Finding, open []taskRow) texts.Entry {
	one := alike[0]
	if slices.ContainsFunc(alike, func(f reconcile.Finding) bool { return f.Scope != one.Scope }) {
		return texts.Kind(one.Check, texts.About{})
	}
	if tasks := only(open, func(t taskRow) bool { return t.covers(one) }); len(tasks) == 1 {
		return tasks[0].Entry
	}
	return texts.Kind(one.Check, texts.About{Scope: one.Scope.Reservation().Tag()})
}

// repairDetail is empty where the report only repeats the advice, which the page shows already.
func repairDetail(f reconcile.Finding) string {
	if f.DetailIsAdvice() {
		return ""
	}
	return f.Repair.Detail
}

// namedValue is one value of a finding's evidence.
type namedValue struct {
	Name  string
	Value link
}

// values flattens one side of the evidence.
func (s translator) values(evidence map[string]any) []namedValue {
	var all []namedValue
	for _, name := range slices.Sorted(maps.Keys(evidence)) {
		all = append(all, s.flatten(name, evidence[name])...)
	}
	return all
}

func (s translator) flatten(name string, value any) (all []namedValue) {
	text := fmt.Sprint(value)
	switch v := value.(type) {
	case map[string]any:
		for _, inner := range s.values(v) {
			all = append(all, namedValue{name + "." + inner.Name, inner.Value})
		}
		return all
	case []any:
		for _, item := range v {
			all = append(all, s.flatten(name, item)...)
		}
		return all
	case nil:
		text = dash
	case bool:
		text = s.state("is", v)
	case float64:
		text = strconv.FormatFloat(v, 'f', -1, 64)
	}
	return []namedValue{{name, link{Text: cmp.Or(text, dash)}}}
}
