package main

import (
	"cmp"
	"errors"
	"slices"

	"github.com/jedib0t/go-pretty/v6/table"

	"github.com/seckill/reconciler/internal/approval"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/internal/texts/tabular"
	"github.com/seckill/reconciler/internal/view"
	"github.com/seckill/reconciler/reconcile"
)

func printTasks(out *result, tasks []pgstore.Task) error {
	views := make([]view.Task, len(tasks))
	rows := make([]table.Row, len(tasks))
	for i, t := range tasks {
		views[i] = view.OfTask(t)
		rows[i] = table.Row{
			t.ID, t.Kind, orAll(t.Scope), t.Cause, t.Count, texts.Label(string(t.State)), stamp(t.FirstSeenAt), stamp(t.LastSeenAt),
			texts.Kind(t.Kind, t.About()).Title,
		}
	}
	return out.printSheet(struct {
		Schema int         `json:"schema"`
		Tasks  []view.Task `json:"tasks"`
	}{1, views}, func(sheet *tabular.Sheet) {
		if len(tasks) == 0 {
			sheet.Line(texts.Say("task.none"))
		}
		sheet.Table(table.Row{"ID", "KIND", "SCOPE", "CAUSE", "COUNT", "STATE", "FIRST SEEN", "LAST SEEN", "WHAT"}, rows)
	})
}

// printTask prints a task with its advice, its findings and its plan. noPlan is why there is no plan.
func printTask(out *result, t pgstore.Task, findings []reconcile.Finding, plan approval.Plan, noPlan error) error {
	return out.printSheet(view.OfProposed(t, plan, noPlan), func(sheet *tabular.Sheet) {
		open := slices.Contains(pgstore.Unresolved, t.State)
		if open {
			sheet.Entry(texts.Kind(t.Kind, t.About()))
		}
		sheet.Table(nil, taskFacts(t, findings))
		sheet.Gap()
		_, noAction := errors.AsType[*approval.NoActionError](noPlan)
		switch {
		case noPlan == nil:
			addPlan(sheet, plan)
		case open && !noAction && !errors.Is(noPlan, approval.ErrNoReservation): // the steps cover these
			sheet.Line(texts.Say("task.no_proposal", "error", oneLine(noPlan.Error())))
		}
	})
}

func taskFacts(t pgstore.Task, findings []reconcile.Finding) (rows []table.Row) {
	add := func(label string, value any) { rows = append(rows, table.Row{texts.Label(label), value}) }
	add("ID", t.ID)
	add("KIND", t.Kind)
	add("SCOPE", orAll(t.Scope))
	add("CAUSE", causeText(t.Cause))
	if t.Detail != "" {
		add("DETAIL", oneLine(t.Detail))
	}
	add("STATE", texts.Label(string(t.State)))
	add("COUNT", texts.Say("task.count", "n", t.Occurrences, "count", t.Count))
	add("FIRST SEEN", stamp(t.FirstSeenAt))
	add("LAST SEEN", stamp(t.LastSeenAt))
	if t.DecidedBy != "" {
		add("DECIDED", texts.Say("task.decided", "at", stamp(t.DecidedAt), "by", t.DecidedBy))
		add("DECISION", orDash(oneLine(t.Decision)))
	}
	for _, f := range findings {
		add("FOUND", texts.Finding(f.Message, f.Evidence.Redis, f.Evidence.Postgres))
	}
	label := "SAMPLE"
	for _, subject := range t.Sample {
		add(label, texts.Sample(subject))
		label = ""
	}
	return rows
}

// printReports prints what was done, or with dryRun what would be.
func printReports(out *result, reports []approval.Report, dryRun bool) error {
	views := make([]view.Approval, len(reports))
	for i, r := range reports {
		views[i] = view.OfApproval(r, dryRun)
	}
	return out.printSheet(struct {
		Schema int             `json:"schema"`
		DryRun bool            `json:"dry_run"`
		Tasks  []view.Approval `json:"tasks"`
	}{1, dryRun, views}, func(sheet *tabular.Sheet) {
		if len(reports) == 0 {
			sheet.Line(texts.Say("task.none"))
		}
		for _, r := range reports {
			addHeading(sheet, r.Plan.Task)
			if dryRun {
				addPlan(sheet, r.Plan)
			} else {
				addResults(sheet, r)
			}
		}
	})
}

func addHeading(sheet *tabular.Sheet, t pgstore.Task) {
	sheet.Gap()
	sheet.Line(texts.Say("task.heading", "task", t.ID, "title", texts.Named(texts.Kind(t.Kind, t.About()).Title, t.Kind), "scope", orAll(t.Scope)))
}

func addResults(sheet *tabular.Sheet, r approval.Report) {
	rows := make([]table.Row, len(r.Results))
	for i, one := range r.Results {
		if one.Expected.Recount != nil && one.After.Recount == nil { // not recounted, so not read again
			one.Before.World, one.After.World = one.Expected, one.Expected
		}
		rows[i] = table.Row{
			one.ID, actionText(one.Action), texts.Outcome(string(one.Outcome)), statusOf(one.Before.World), statusOf(one.After.World),
			oneLine(one.Detail.In(sheet.Language)),
		}
	}
	sheet.Table(table.Row{"RESERVATION", "ACTION", "OUTCOME", "BEFORE", "AFTER", "DETAIL"}, rows)
	if len(r.Plan.Proposals) == 0 {
		sheet.Line(texts.Say("task.no_reservations"))
	}
	if r.Resolved {
		sheet.Line(texts.Say("task.resolved"))
	}
	if r.StillPaused() {
		sheet.Line(texts.Say("task.still_paused", "flags", texts.BucketFlags(r.Plan.Scope)))
	}
}

func addPlan(sheet *tabular.Sheet, plan approval.Plan) {
	rows := make([]table.Row, len(plan.Proposals))
	for i, p := range plan.Proposals {
		rows[i] = table.Row{p.ID, actionText(p.Action), statusOf(p.Expected), orDash(string(p.Expected.Orders)), orDash(p.Expected.OrderID), cmp.Or(p.Why, p.Does)}
	}
	sheet.Table(table.Row{"RESERVATION", "PROPOSED", "STATUS", "ORDERS", "ORDER", "WHAT IT DOES"}, rows)
	if len(rows) == 0 {
		sheet.Line(texts.Say("task.no_reservations"))
	}
	if plan.Truncated {
		sheet.Line(texts.Say("task.truncated", "max", plan.Selection.Max))
	}
	if plan.Unclear > 0 {
		sheet.Line(texts.Say("task.unclear", "n", plan.Unclear))
	}
}

func actionText(a approval.Action) texts.Text { return texts.Named(texts.Action(string(a)), string(a)) }

func causeText(name string) texts.Text { return texts.Named(texts.Cause(name), name) }

// statusOf is the status of a reservation, or the state of a recounted bucket.
func statusOf(w approval.World) texts.Text {
	if w.Recount != nil {
		return texts.Verbatim(w.Recount.State)
	}
	if w.Difference != "" || w.Offer != nil {
		return texts.Verbatim(orDash(string(w.Status)))
	}
	return cmp.Or(texts.Verbatim(string(w.Status)), texts.Label("(record lost)"))
}

func orAll(scope string) texts.Text { return cmp.Or(texts.Verbatim(scope), texts.Label("(all)")) }
