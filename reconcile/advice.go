package reconcile

import "github.com/seckill/reconciler/internal/texts"

// advice returns a check's steps, with the scope's values in the commands. TASK stays a placeholder, because tasks
// are opened after the report is made.
func advice(check, tag string) string {
	return texts.Sentences(texts.Kind(check, texts.About{Scope: tag}).Steps...).EN
}

// fillAdvice replaces the general advice of each finding with that for its scope. Alike findings share one text.
func (r *Report) fillAdvice() {
	if len(r.Findings) == 0 {
		return
	}
	type key struct {
		check string
		scope Scope
	}
	general, filled := map[string]string{}, map[key]string{}
	for _, c := range advised() {
		general[c.ID] = c.Advice
	}
	for i, f := range r.Findings {
		if text, known := general[f.Check]; !known || f.Repair.Detail != text {
			continue
		}
		k := key{f.Check, f.Scope}
		if filled[k] == "" {
			filled[k] = advice(f.Check, f.Scope.Reservation().Tag())
		}
		r.Findings[i].Repair.Detail = filled[k]
	}
}

// DetailIsAdvice reports whether Repair.Detail only repeats the check's advice.
func (f *Finding) DetailIsAdvice() bool {
	kind, _ := Kind(f.Check)
	return f.Repair.Detail == kind.Advice || f.Repair.Detail == advice(f.Check, f.Scope.Reservation().Tag())
}
