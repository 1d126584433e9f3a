package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/seckill/reconciler/internal/approval"
	"github.com/seckill/reconciler/internal/daemon"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/texts"
)

func newTask(a *app) *cobra.Command {
	cmd := group("task", "See, approve and end the tasks that wait for a person",
		`There is one task for each kind, scope and cause, however many reservations it concerns.
show explains it and proposes repairs; approve carries them out.`,
		newTaskList(a), newTaskShow(a), newTaskApprove(a), newTaskReject(a), newTaskResolve(a))
	cmd.Example = "  reconciler task list"
	return cmd
}

func newTaskList(a *app) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List the open tasks, most recently seen first",
		Example: `  reconciler task list
  reconciler task list --kind release_storm --output json
  reconciler task list --all`,
		Args: args(),
	}
	var (
		filter pgstore.TaskFilter
		all    bool
	)
	cmd.Flags().StringSliceVar(&filter.Kinds, "kind", nil, "only tasks of these `kinds`")
	cmd.Flags().BoolVar(&all, "all", false, "also those that were rejected or resolved")
	cmd.Flags().IntVar(&filter.Limit, "limit", 0, "most rows to list (0: no limit)")
	out := outputFlag(a, cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		a.warnOfUnknownKinds(filter.Kinds...)
		if !all {
			filter.States = pgstore.Unresolved
		}
		return a.withStore(cmd, func(ctx context.Context, store *pgstore.Store) error {
			tasks, err := store.Tasks(ctx, filter)
			if err != nil {
				return err
			}
			return printTasks(out, tasks)
		})
	}
	return cmd
}

func newTaskShow(a *app) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "show ID",
		Short: "Show one task and what could be approved for its reservations",
		Long: `Shows what a task means for buyers and money, what to do, and whether it can wait. For kinds
that can be approved, it also proposes an action for each reservation. The proposals are
saved, so that approve does exactly what you saw. Nothing else is changed.`,
		Example: `  reconciler task show 12
  reconciler task show 13 --action resend
  reconciler task show 12 --reservation uekb4ncu7j4dst4xyjqugyamc3 --output json`,
		Args: args("ID"),
	}
	sel := selectionFlags(cmd)
	out := outputFlag(a, cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		id, err := taskID(cmd, args[0])
		if err := cmp.Or(err, checkSelection(cmd, sel)); err != nil {
			return err
		}
		return a.withStore(cmd, func(ctx context.Context, store *pgstore.Store) error {
			t, err := store.Task(ctx, id)
			if err != nil {
				return err
			}
			findings, err := store.TaskFindings(ctx, t)
			if err != nil {
				return err
			}
			if err := approval.Check(t, *sel); err != nil {
				return printTask(out, t, findings, approval.Plan{}, err)
			}
			plan, err := a.propose(cmd, t, *sel)
			return errors.Join(printTask(out, t, findings, plan, err), err)
		})
	}
	return cmd
}

// propose looks for the reservations behind the task, and keeps what it proposes.
func (a *app) propose(cmd *cobra.Command, t pgstore.Task, sel approval.Selection) (plan approval.Plan, err error) {
	loaded, err := a.settings(cmd)
	if err != nil {
		return plan, err
	}
	err = openDaemon(cmd.Context(), daemon.Options{Config: loaded.Config, DryRun: true}, func(ctx context.Context, d *daemon.Daemon) error {
		approver := d.Approver()
		if plan, err = approver.Propose(ctx, t, sel); err != nil {
			return err
		}
		return approver.Keep(ctx, plan)
	})
	return plan, err
}

func newTaskReject(a *app) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "reject ID",
		Short: "End a task without doing what it proposes",
		Long: `Ends a task: nothing is done for its reservations. If the cause is still there, a
later pass opens another task. A halt is not rejected: it is resolved or stays.`,
		Example: `  reconciler task reject 12 --reason "the data is from a load test"`,
		Args:    args("ID"),
	}
	endTask(a, cmd, true, (*pgstore.Store).RejectTask)
	return cmd
}

func newTaskResolve(a *app) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "resolve ID",
		Short: "End a task: what it asked for is done",
		Long: `Ends a task. If its cause remains, a new one is opened.

Resolving release_storm lets releases go on, so a terminal asks what you found. A script
answers with --reason; without it, the audit trail says that no reason was given. Staying
halted is safe. Only the daemon can end postgres_changed.`,
		Example: `  reconciler task resolve 12 --reason "consumer group corrected"`,
		Args:    args("ID"),
	}
	endTask(a, cmd, false, (*pgstore.Store).ResolveTask)
	return cmd
}

// endTask makes cmd end a task.
func endTask(a *app, cmd *cobra.Command, needsReason bool, end func(*pgstore.Store, context.Context, int64, string, string) error) {
	by := actFlags(cmd)
	out := outputFlag(a, cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		id, err := taskID(cmd, args[0])
		if err != nil {
			return err
		}
		if needsReason {
			if err := by.checkReason(cmd); err != nil {
				return err
			}
		}
		return a.withStore(cmd, func(ctx context.Context, store *pgstore.Store) error {
			if strings.TrimSpace(by.reason) == "" {
				if by.reason, err = a.askWhatWasFound(ctx, store, id); err != nil {
					return err
				}
			}
			if err := end(store, ctx, id, by.actor, by.reason); err != nil {
				return err
			}
			t, err := store.Task(ctx, id)
			if err != nil {
				return err
			}
			return printTask(out, t, nil, approval.Plan{}, approval.Check(t, approval.Selection{}))
		})
	}
}

// askWhatWasFound gets the answer that some kinds need before they are resolved. For other kinds it returns "".
func (a *app) askWhatWasFound(ctx context.Context, store *pgstore.Store, id int64) (string, error) {
	t, err := store.Task(ctx, id)
	if err != nil {
		return "", err
	}
	e := texts.Kind(t.Kind, t.About())
	if e.Ask.IsZero() || t.EndsOnlyItself() || !slices.Contains(pgstore.Unresolved, t.State) {
		return "", nil
	}
	if !a.canAsk() {
		a.warn(texts.Say("task.no_answer", "question", e.Ask).In(a.language()))
		return "no reason was given", nil
	}
	if answer := a.ask(ctx, texts.Sentences(e.Wait, e.Ask).In(a.language())); answer != "" {
		return answer, nil
	}
	return "", errors.New(texts.Say("task.needs_answer", "question", e.Ask, "wait", e.Wait).In(a.language()))
}

func taskID(cmd *cobra.Command, text string) (int64, error) {
	id, err := strconv.ParseInt(text, 10, 64)
	if err != nil || id <= 0 {
		return 0, usageError(cmd, fmt.Errorf("%q is not the number of a task", text))
	}
	return id, nil
}
