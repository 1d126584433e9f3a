package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/spf13/cobra"

	"github.com/seckill/reconciler/internal/daemon"
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/repair/approval"
	"github.com/seckill/reconciler/internal/repair/rebuild"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reservation"
)

// selectionFlags adds --action, --reservation and --max.
func selectionFlags(cmd *cobra.Command) *approval.Selection {
	var sel approval.Selection
	cmd.Flags().StringVar((*string)(&sel.Action), "action", "", "the `action` that the task's advice offers: accept, resend or release")
	cmd.Flags().StringSliceVar(&sel.Reservations, "reservation", nil, "only these `ids`")
	cmd.Flags().IntVar(&sel.Max, "max", approval.DefaultMax, "maximum number of reservations")
	return &sel
}

// checkSelection completes the selection from its flags, and refuses an unknown action.
func checkSelection(cmd *cobra.Command, sel *approval.Selection) error {
	sel.Many = cmd.Flags().Changed("max")
	if _, err := approval.ParseAction(string(sel.Action)); err != nil {
		return usageError(cmd, fmt.Errorf("--action %w", err))
	}
	return nil
}

type approveFlags struct {
	*taskGroup

	sel   *approval.Selection
	by    *act
	scope string

	overrides rebuild.Overrides
}

func newTaskApprove(a *app) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "approve [ID]",
		Short: "Apply a task's proposed repairs",
		Long: `Applies the repairs proposed by task show, for one task or all tasks of a kind, to at most
--max reservations. It rereads Redis and PostgreSQL first. A reservation that has changed
since it was shown is skipped and needs a new approval. Units are released only through
the fence. The audit trail records the actor, the reason, and the old and new values. The
task is resolved when no reservations remain.

Some tasks offer a choice of actions, listed in their advice. --action resend resends the
order messages. --action release releases the units; the buyers lose their purchase.
--action accept records a difference so that it is not reported again unless it changes;
no units move. For evidence_stuck and release_storm tasks, approve one --reservation or
give a count with --max.

--kind release_storm decides the halts of all activities together, or those of one --activity.
Releases need --max, and take effect at once. A buyer whose order came first keeps it, which is
no failure. --action resend covers all buyers unless you set --max. The tasks then close
automatically when the orders arrive.

Approving config_missing rebuilds all lost buckets of the task's activity from PostgreSQL,
regardless of --max, and refuses --scope. It first waits up to two minutes for the consumer to
handle the queued buyers. Approve again to continue an interrupted rebuild. Several activities
share that wait, and those that are selling come first.

It prompts for confirmation unless you pass --yes. It only prints the plan with --dry-run,
with the setting mode: observe, or with neither a terminal nor --yes, and its last line
then says that nothing was changed. It is refused while the mode is switched to observe.

Exit status: 0 everything was applied, or the plan was only printed; 1 something failed or
was skipped; 3 a dependency is unreachable.`,
		Example: `  reconciler task approve 12 --actor alice --reason "the gateway lost them in the failover"
  reconciler task approve 13 --action resend --max 5000 --reason "the consumer is fixed"
  reconciler task approve --kind release_storm --activity 10001 --action resend --reason "wrong tag"
  reconciler task approve --kind release_storm --max 5000 --reason "risk control declined them"
  reconciler task approve --kind config_missing --activity 10001 --reason "Redis restarted empty"
  reconciler task approve 14 --action accept --reason "support changed the size"
  reconciler task approve 15 --reservation uekb4ncu7j4dst4xyjqugyamc3 --reason "consumer is gone" --yes
  reconciler task approve --kind orphan_member --activity 10001 --max 5000 --reason "failover"
  reconciler task approve --kind orphan_member --scope a:10001:s:88001:v:7:b:0 --max 50 --reason "failover" --dry-run`,
	}
	f := approveFlags{taskGroup: groupFlags(cmd), sel: selectionFlags(cmd), by: actFlags(cmd)}
	cmd.Flags().StringVar(&f.scope, "scope", "", "with --kind: only reservations in the bucket with this `tag`")
	cmd.Flags().BoolVar(&f.overrides.IgnoreBacklog, "ignore-backlog", false, "config_missing: rebuild although the consumer has not passed all messages")
	cmd.Flags().BoolVar(&f.overrides.DiscardKeys, "discard-keys", false, "config_missing: delete the keys that a lost bucket still has")
	out := outputFlag(a, cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		id, err := f.check(cmd, args)
		if err != nil {
			return err
		}
		return a.withDaemon(cmd, f.dryRun, func(ctx context.Context, d *daemon.Daemon) error {
			return a.approveTasks(ctx, d, out, f, id)
		})
	}
	return cmd
}

// check refuses flags and arguments that conflict, before any connection is made.
func (f approveFlags) check(cmd *cobra.Command, args []string) (id int64, err error) {
	switch {
	case len(args) == 1 && f.scope != "":
		return 0, usageError(cmd, errors.New("--scope goes with --kind"))
	case f.kind != "" && len(f.sel.Reservations) > 0:
		return 0, usageError(cmd, errors.New("--reservation requires a task ID"))
	case f.overrides != rebuild.Overrides{} && !f.rebuildsActivity():
		return 0, usageError(cmd, errors.New("--ignore-backlog and --discard-keys go with --kind config_missing and --activity"))
	case f.sel.Max <= 0:
		return 0, usageError(cmd, errors.New("--max must be above 0"))
	}
	if len(args) == 1 {
		id, err = taskID(cmd, args[0])
	}
	return id, cmp.Or(err, checkSelection(cmd, f.sel), f.by.checkReason(cmd))
}

// approveTasks plans, asks, and carries out.
func (a *app) approveTasks(ctx context.Context, d *daemon.Daemon, out *result, f approveFlags, id int64) error {
	if err := d.Refusal(ctx); err != nil && !f.dryRun {
		return err
	}
	tasks, err := a.tasksToApprove(ctx, d, f, id)
	if err != nil {
		return err
	}
	approver := d.Approver().WaitingOnce(tasks)
	approver.Rebuilder().Progress, approver.Rebuilder().Overrides = a.rebuildProgress(), f.overrides
	plans, unplanned := a.plansFor(ctx, approver.Together(tasks, f.sel.Action), approval.OneRebuildPerActivity(tasks), f)
	if len(plans) == 0 && unplanned != nil {
		return unplanned
	}
	reports, actions := previewOf(plans)
	ask := !f.yes && isTerminal(a.stdin)
	if why := onlyPlanned(f.dryRun, d.MayChange(ctx), f.yes || ask); !why.IsZero() {
		return errors.Join(printPlans(out, reports, why), unplanned)
	}
	if ask && actions > 0 && !a.confirmed(ctx, plans, actions) {
		return errors.New("nothing was carried out")
	}
	return errors.Join(carryOut(ctx, approver.Together(tasks, f.sel.Action), out, plans, approval.Act{Actor: f.by.actor, Reason: f.by.reason}), unplanned)
}

// previewOf turns plans into reports without outcomes, and counts the actions that they propose.
func previewOf(plans []approval.Plan) (reports []approval.Report, actions int) {
	reports = make([]approval.Report, len(plans))
	for i, plan := range plans {
		reports[i].Plan = plan
		for _, p := range plan.Proposals {
			if p.Action != approval.None {
				actions++
			}
			reports[i].Results = append(reports[i].Results, approval.Result{Proposal: p})
		}
	}
	return reports, actions
}

// onlyPlanned returns why the plans are only printed. It is zero if they are carried out.
func onlyPlanned(dryRun bool, observes error, agreed bool) texts.Text {
	switch {
	case dryRun:
		return texts.Say("task.dry_run")
	case observes != nil:
		return texts.Verbatim(observes.Error())
	case !agreed:
		return texts.Say("task.needs_yes")
	default:
		return texts.Text{}
	}
}

// printPlans ends with the news that nothing was changed, which a long plan would hide. Beside JSON, that line goes to
// standard error.
func printPlans(out *result, reports []approval.Report, why texts.Text) error {
	if err := printReports(out, reports, true); err != nil {
		return err
	}

	last := texts.Say("task.only_planned", "why", why).In(out.a.language())
	if out.format.value == "json" {
		out.a.sayf("%s", last)
		return nil
	}

	return out.line("\n%s", last)
}

// tasksToApprove returns the task with the id, or else those that --kind and --scope select.
func (a *app) tasksToApprove(ctx context.Context, d *daemon.Daemon, f approveFlags, id int64) ([]pgstore.Task, error) {
	store := d.Postgres
	if f.kind == "" {
		t, err := store.Tasks.Get(ctx, id)
		return []pgstore.Task{t}, err
	}
	tasks, err := a.tasksOfGroup(ctx, store, f.taskGroup)
	if err == nil && f.rebuildsActivity() && !slices.ContainsFunc(tasks, func(t pgstore.Task) bool { return !t.Past }) {
		unreported, err := d.Approver().UnreportedLoss(ctx, f.filter.ActivityID)
		return append(tasks, unreported...), err
	}
	if err != nil || f.scope == "" {
		return tasks, err
	}
	scope, err := reservation.ParseTag(f.scope)
	if err != nil {
		return nil, fmt.Errorf("--scope: %w", err)
	}
	if tasks = slices.DeleteFunc(tasks, func(t pgstore.Task) bool { return t.Scope != f.scope && !t.Gathered() }); len(tasks) == 0 {
		a.explainEmpty(ctx, store, scope.Selection())
	}
	return tasks, nil
}

// rebuildsActivity reports whether the flags select every config_missing task of one activity.
func (f approveFlags) rebuildsActivity() bool {
	return f.kind == reservation.TaskConfigMissing && f.filter.ActivityID != "" && f.filter.Cause == "" && len(f.filter.Severities) == 0
}

// taskError names the task, if it is stored.
func taskError(t pgstore.Task, err error) error {
	if t.ID == 0 {
		return err
	}
	return fmt.Errorf("task %d: %w", t.ID, err)
}

var errHaltsNeedMax = errors.New("say how many buyers may lose their purchase with --max N. That covers all activities, unless you add --activity")

// plansFor plans the named tasks, with the proposals that were shown before. It returns
// the plans that succeeded together with the errors of the others.
func (a *app) plansFor(ctx context.Context, approver *approval.Approver, tasks []pgstore.Task, f approveFlags) ([]approval.Plan, error) {
	var plans []approval.Plan
	var errs []error
	sel := *f.sel
	sel.Scope = f.scope
	if !sel.Many && slices.ContainsFunc(tasks, sel.ResendsSilent) {
		sel.Max = math.MaxInt32
	}
	group := approval.Group{Decision: approval.Decision(sel.Action), ActivityID: f.filter.ActivityID, MaxStated: sel.Many}
	for i, t := range tasks {
		if sel.Max <= 0 {
			a.warn(texts.Say("task.beyond_max", "n", len(tasks)-i, "max", f.sel.Max).In(a.language()))
			break
		}
		if why := group.Excludes(t); why != nil && f.kind != "" {
			if errors.Is(why, approval.ErrHaltNeedsActivity) {
				why = errHaltsNeedMax
			}
			errs = append(errs, taskError(t, why))
			continue
		}
		plan, err := planFor(ctx, approver, t, sel)
		if err != nil {
			errs = append(errs, taskError(t, err))
			continue
		}
		if plan.Rebuild == nil {
			sel.Max -= len(plan.Proposals)
		}
		plans = append(plans, plan)
	}
	approval.ShareMax(plans, f.sel.Max)
	if more := len(errs) - mostListed; more > 0 {
		errs = append(errs[:mostListed], fmt.Errorf("and %d more tasks", more))
	}
	return plans, errors.Join(errs...)
}

func planFor(ctx context.Context, approver *approval.Approver, t pgstore.Task, sel approval.Selection) (approval.Plan, error) {
	if err := approval.CheckUnseen(t, sel); err != nil {
		return approval.Plan{}, err
	}
	plan, err := approver.Propose(ctx, t, sel)
	if err != nil {
		return plan, err
	}
	return approver.Recall(ctx, plan)
}

// confirmed shows the plans and asks.
func (a *app) confirmed(ctx context.Context, plans []approval.Plan, actions int) bool {
	sheet := a.sheetFor(a.stderr)
	for _, plan := range plans {
		addHeading(sheet, plan.Task)
		addPlan(sheet, plan)
	}
	addWarnings(sheet, plans...)
	if _, err := fmt.Fprintln(a.stderr, sheet); err != nil {
		return false // nobody can approve what they have not seen
	}
	return a.agreed(ctx, texts.Say("task.confirm", "n", actions).In(sheet.Language))
}

// carryOut applies the plans, one after another, and prints what became of them.
func carryOut(ctx context.Context, approver *approval.Approver, out *result, plans []approval.Plan, by approval.Act) error {
	reports := make([]approval.Report, len(plans))
	var errs []error
	for i := range approver.InTurn(ctx, plans) {
		var err error
		if reports[i], err = approver.Apply(ctx, plans[i], by); err != nil {
			errs = append(errs, taskError(plans[i].Task, err))
		}
	}
	approver.RestateLosses(ctx, reports)

	var open, moved, all int
	for _, report := range reports {
		all += len(report.Plan.Proposals)
		moved += report.Counts()[approval.Outdated] - report.OrderedFirst()
		open += len(report.Plan.Proposals) - report.Finished()
	}
	if open > 0 && len(errs) == 0 {
		err := fmt.Errorf("%d of %d were not carried out", open, all)
		if moved > 0 {
			err = fmt.Errorf("%w: the data has changed since it was shown, so review the task and approve again", err)
		}
		errs = append(errs, &verdict{exitFailed, err})
	}
	return errors.Join(append([]error{printReports(out, reports, false)}, errs...)...)
}
