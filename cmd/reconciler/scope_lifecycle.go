package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/spf13/cobra"

	"github.com/seckill/reconciler/internal/apitypes"
	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/sales"
	"github.com/seckill/reconciler/internal/services"
	"github.com/seckill/reconciler/internal/stores"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/internal/texts/tabular"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

func newScopeShow(a *app) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "show",
		Short: "Show live counters for a sale or a whole activity",
		Example: `  reconciler scope show --activity 10001
  reconciler scope show --activity 10001 --sku 88001 --version 7`,
		Args: args(),
	}
	sel := selectorFlags(cmd, false).orWholeActivity(cmd)
	out := outputFlag(a, cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		return a.withScopesIf(cmd, (*stores.Redis).PingAny, func(ctx context.Context, svc *services.Services, _ config.Config) error {
			chosen, err := sel.choose(ctx, svc)
			if err != nil {
				return err
			}
			shown := sales.RolledSales{ActivityID: sel.activity}
			for _, sale := range chosen.Sales {
				shown.SKUs, shown.Version = append(shown.SKUs, sale.SKUID), &sale.VersionID.Version
			}
			return showScopesWith(ctx, svc, out, scopeDetails{layouts: a.readLayouts(ctx, svc, shown), acrossVersions: true}, scopeFilters(chosen.Scopes()))
		})
	}
	return cmd
}

func newScopePause(a *app) *cobra.Command {
	return scopeMove(a, lua.StatePaused, &cobra.Command{
		Use:   "pause",
		Short: "Pause a sale or a whole activity",
		Long: `Gateways reject all purchases until the sale is resumed. Stuck reservations are still
recovered. The command never prompts. Without --sku it pauses every SKU that can be paused
and lists the others. If a Redis node is down, it pauses what it can reach, lists the
rest, and exits with 3. If Redis has lost a sale, the pause keeps its rebuild from opening it.`,
		Example: `  reconciler scope pause --activity 10001 --reason "wrong prices"
  reconciler scope pause --activity 10001 --sku 88001 --version 7 --reason "wrong price"`,
	})
}

func newScopeResume(a *app) *cobra.Command {
	return scopeMove(a, lua.StateActive, &cobra.Command{
		Use:   "resume",
		Short: "Resume a paused sale or a whole activity",
		Long: `Without --sku it undoes only the activity-wide pause: individually paused SKUs stay paused
and are listed. If the activity was never paused as a whole, it resumes every SKU. To
resume a sale that a roll paused, pass both --sku and --version. This aborts its roll.`,
		Example: `  reconciler scope resume --activity 10001
  reconciler scope resume --activity 10001 --sku 88001 --version 7`,
	})
}

func newScopeClose(a *app) *cobra.Command {
	return scopeMove(a, lua.StateClosed, &cobra.Command{
		Use:   "close",
		Short: "Permanently close a sale or a whole activity",
		Long: `A closed version cannot be reopened. The daemon still recovers its stuck reservations
until the retention ends. If Redis has lost a bucket's meta or stock key, closing abandons
that bucket: the daemon stops managing it and opens no more tasks for it.

On a terminal it prompts before closing a running sale. For several SKUs it always needs
confirmation, so scripts must pass --yes.`,
		Example: `  reconciler scope close --activity 10001 --sku 88001 --version 7
  reconciler scope close --activity 10001 --dry-run
  reconciler scope close --activity 10001 --lost --yes --reason "the node is gone"`,
	})
}

// move is a command that changes the state of scopes.
type move struct {
	target   lua.State
	sel      *selector
	consent  *consent
	onlyLost bool
	by       *act
	out      *result
}

// scopeMove completes such a command.
func scopeMove(a *app, target lua.State, cmd *cobra.Command) *cobra.Command {
	cmd.Args = args()
	mv := &move{target: target, sel: selectorFlags(cmd, false).orWholeActivity(cmd), consent: &consent{}, by: actFlags(cmd), out: outputFlag(a, cmd)}
	ping := (*stores.Redis).PingAny
	switch target {
	case lua.StatePaused:
		mv.sel.toPause = true
	case lua.StateActive:
		cmd.Flags().BoolVar(&mv.consent.dryRun, "dry-run", false, "only show what would be resumed")
	default:
		ping = (*stores.Redis).Ping
		mv.consent = consentFlags(cmd, "close even if another PostgreSQL server is authoritative, and do not prompt for a single SKU")
		cmd.Flags().BoolVar(&mv.onlyLost, "lost", false, "only the buckets that Redis has lost")
	}
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		return a.withScopesIf(cmd, ping, func(ctx context.Context, svc *services.Services, _ config.Config) error { return mv.run(ctx, a, svc) })
	}
	return cmd
}

func (mv *move) run(ctx context.Context, a *app, svc *services.Services) error {
	chosen, err := mv.sel.choose(ctx, svc)
	if err != nil {
		return err
	}
	if mv.onlyLost {
		if chosen = chosen.Lost(); len(chosen.Sales) == 0 {
			a.warn("nothing was closed: Redis shows none of these buckets as lost")
			return showScopes(ctx, svc, mv.out)
		}
	}
	version := chosen.IDs()[0].Version
	if chosen, err = svc.Sales.PlanChange(ctx, chosen, mv.target, mv.sel.exact()); err != nil {
		return err
	}
	if !mv.sel.oneSKU() || mv.consent.dryRun {
		a.tellLifted(chosen)
	}
	leftOut := a.tellLeftOut(chosen)
	if mv.target == lua.StateClosed {
		err := a.confirm(ctx, mv.consent, question{
			cutsShort: slices.ContainsFunc(chosen.Sales, sales.Sale.Selling), wholeActivity: !mv.sel.oneSKU(),
			show: func(out *result) error { return printClosing(out, chosen, false) },
		})
		if err != nil {
			return err
		}
	}
	if mv.consent.dryRun {
		return errors.Join(mv.preview(ctx, svc, chosen), leftOut)
	}
	if err := a.moveScopes(ctx, svc, chosen, mv.target, mv.by, mv.consent.force); err != nil {
		return err
	}
	a.warnIfNotCurrent(ctx, svc, mv.sel.activity, version)
	shown := chosen.Scopes()
	if mv.target == lua.StatePaused {
		shown = a.tellPausedLost(chosen)
	}
	return errors.Join(showBuckets(ctx, svc, mv.out, shown), leftOut)
}

// tellPausedLost names the paused sales that Redis has lost. It returns the other buckets, which have numbers to show.
func (a *app) tellPausedLost(chosen sales.Chosen) []reservation.Scope {
	lost := chosen.Lost()
	var skus []string
	for _, id := range lost.IDs() {
		skus = append(skus, id.SKUID)
	}
	if len(skus) > 0 {
		a.warn(texts.Say("pause.lost", "skus", strings.Join(skus, ", ")).In(a.language()))
	}
	isLost := map[reservation.Scope]bool{}
	for _, scope := range lost.Scopes() {
		isLost[scope] = true
	}
	return slices.DeleteFunc(chosen.Scopes(), func(s reservation.Scope) bool { return isLost[s] })
}

func (mv *move) preview(ctx context.Context, svc *services.Services, chosen sales.Chosen) error {
	if mv.target == lua.StateClosed {
		return printClosing(mv.out, chosen, true)
	}
	mv.out.a.sayf("%s", texts.Say("ask.dry_run").In(mv.out.a.language()))
	return showBuckets(ctx, svc, mv.out, chosen.Scopes())
}

func showBuckets(ctx context.Context, svc *services.Services, out *result, scopes []reservation.Scope) error {
	return showScopes(ctx, svc, out, scopeFilters(scopes)...)
}

func scopeFilters(scopes []reservation.Scope) (filters []pgstore.ScopeFilter) {
	for _, scope := range scopes {
		filters = append(filters, pgstore.ScopeFilter{Selection: scope.Selection()})
	}
	return filters
}

// tellLifted says whose pauses a resume ends.
func (a *app) tellLifted(chosen sales.Chosen) {
	for _, p := range chosen.Lifted {
		a.warn(texts.Say("resume.lifts", "sku", p.SKUID, "why", p.Why).In(a.language()))
	}
}

// tellLeftOut warns of the sales that a change leaves out. It returns an error if one of them needed the change.
func (a *app) tellLeftOut(chosen sales.Chosen) error {
	var reasons []texts.Text
	skus, failed := map[texts.Text][]string{}, 0
	for _, out := range chosen.LeftOut {
		at := len(reasons)
		if out.Failed {
			at, failed = 0, failed+1
		}
		if skus[out.Why] = append(skus[out.Why], out.SKUID); len(skus[out.Why]) == 1 {
			reasons = slices.Insert(reasons, at, out.Why)
		}
	}
	var lines []string
	for _, why := range reasons {
		lines = append(lines, texts.Say("left_out.line", "skus", strings.Join(skus[why], ", "), "why", why).In(a.language()))
	}
	a.warn(lines...)
	if failed > 0 {
		return &verdict{exitIncomplete, fmt.Errorf("%d of the sales were left out although they needed the change: see the warnings", failed)}
	}
	return nil
}

// closingView is a sale that would be closed, in JSON. The numbers lack buckets that cannot be read.
type closingView struct {
	SKUID           string              `json:"sku_id"`
	ActivityVersion int64               `json:"activity_version"`
	Buckets         int                 `json:"buckets"`
	Sale            stores.Availability `json:"sale"`
	Available       int64               `json:"available"`
	Undecided       int64               `json:"undecided"`
}

func printClosing(out *result, chosen sales.Chosen, dryRun bool) error {
	var views []closingView
	var rows []table.Row
	var unsold, undecided int64
	for _, s := range chosen.Sales {
		v := closingView{s.SKUID, s.VersionID.Version, len(s.Live), s.Availability(), s.Available(), s.Undecided()}
		views, unsold, undecided = append(views, v), unsold+v.Available, undecided+v.Undecided
		rows = append(rows, table.Row{v.SKUID, v.ActivityVersion, v.Buckets, v.Sale.Words(), v.Available, v.Undecided, out.a.stamp(s.EndsAt)})
	}
	activity := chosen.Sales[0].ActivityID
	return out.printSheet(struct {
		Schema     int           `json:"schema"`
		DryRun     bool          `json:"dry_run"`
		ActivityID string        `json:"activity_id"`
		SKUs       []closingView `json:"skus"`
	}{1, dryRun, activity, views}, func(sheet *tabular.Sheet) {
		addPreview(sheet, table.Row{"SKU", "VERSION", "BUCKETS", "SALE", "AVAILABLE", "UNDECIDED", "ENDS"}, rows,
			texts.Say("ask.close", "n", len(rows), "activity", activity, "unsold", unsold, "undecided", undecided), dryRun)
	})
}

// addPreview says what a change will do. Before a question it must fit on the screen; a dry run has every row.
func addPreview(sheet *tabular.Sheet, header table.Row, rows []table.Row, effect texts.Text, dryRun bool) {
	addCapped(sheet, header, rows, dryRun, "--dry-run")
	sheet.Gap()
	if sheet.Line(effect); dryRun {
		sheet.Line(texts.Say("ask.dry_run"))
	}
}

// moveScopes moves the scopes, and says which of them Redis has lost.
func (a *app) moveScopes(ctx context.Context, svc *services.Services, chosen sales.Chosen, target lua.State, by *act, force bool) error {
	if target == lua.StatePaused {
		return svc.Sales.Pause(ctx, chosen, by.actor, by.reason)
	}
	scopes := chosen.Scopes()
	if target != lua.StateClosed {
		return svc.Sales.Change(ctx, scopes, target, by.actor, by.reason)
	}
	closeScopes := svc.Sales.Close
	if force {
		closeScopes = svc.Sales.ForceClose
	}
	lost, err := closeScopes(ctx, scopes, by.actor, by.reason)
	if err != nil {
		return err
	}
	var lines []string
	for _, scope := range lost {
		lines = append(lines, scope.Tag()+": Redis has lost its meta or stock. It is now registered as CLOSED and abandoned: the daemon skips it and opens no more tasks for it.")
	}
	for _, line := range capped(lines) {
		a.sayf("%s", line)
	}
	return nil
}

// showScopes prints the selected scopes with their live numbers. A scope that
// cannot be read is shown as such, and makes the command fail unless it is given up.
func showScopes(ctx context.Context, svc *services.Services, out *result, filters ...pgstore.ScopeFilter) error {
	return showScopesWith(ctx, svc, out, scopeDetails{}, filters)
}

// scopeDetails is what some commands show with the scopes.
type scopeDetails struct {
	list    *apitypes.SKUList // that the scopes were created from; only in JSON
	layouts []layoutView
	// acrossVersions adds the figures of rolled SKUs to the table. That reads their orders.
	acrossVersions bool
}

func showScopesWith(ctx context.Context, svc *services.Services, out *result, details scopeDetails, filters []pgstore.ScopeFilter) error {
	registered, err := svc.Postgres.Registry.ScopesOfAll(ctx, filters)
	if err != nil {
		return err
	}
	scopes := pgstore.ScopesOf(registered)
	var live []apitypes.LiveScope
	var rows []table.Row
	incomplete := false
	for i, snapshot := range svc.Redis.Snapshots(ctx, scopes) {
		v := apitypes.OfLiveScope(registered[i], snapshot)
		s := scopes[i]
		row := table.Row{s.ActivityID, s.SKUID, s.Version, s.Bucket}
		if n := v.Redis; n != nil {
			row = append(row, n.State, n.Initial, n.Available, n.Reserved, n.ReleasedTotal, n.SendPending, n.ReservationExpiry, out.a.stamp(v.EndsAt))
		} else {
			row = append(row, v.Error)
		}
		incomplete = incomplete || v.Error != "" && stores.ConditionOf(registered[i], snapshot) != stores.ScopeAbandoned
		live, rows = append(live, v), append(rows, row)
	}
	err = out.print(struct {
		Schema  int                  `json:"schema"`
		Scopes  []apitypes.LiveScope `json:"scopes"`
		List    *apitypes.SKUList    `json:"list,omitempty"`
		Layouts []layoutView         `json:"stock_layouts,omitempty"`
	}{1, apitypes.NonNil(live), details.list, details.layouts}, func() error {
		err := errors.Join(out.table("no scopes", table.Row{"ACTIVITY", "SKU", "VERSION", "BUCKET", "STATE", "TOTAL", "AVAILABLE", "RESERVED", "RELEASED", "TO SEND", "UNDECIDED", "ENDS"}, rows),
			printAdjustmentSums(out, registered), printReturned(out, scopes, live), printLayouts(out.a.stderr, details.layouts))
		if details.acrossVersions {
			out.a.printRolledSKUs(ctx, svc, registered)
		}
		return err
	})
	if err == nil && incomplete {
		return &verdict{exitIncomplete, errors.New("not every scope could be read")}
	}
	return err
}

func printReturned(out *result, scopes []reservation.Scope, live []apitypes.LiveScope) (err error) {
	for i, v := range live {
		if v.Redis != nil && v.Redis.ReturnedTotal > 0 {
			err = errors.Join(err, out.line("%s: cancelled orders gave %d back", scopes[i], v.Redis.ReturnedTotal))
		}
	}
	return err
}

func newScopeReschedule(a *app) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "reschedule",
		Short: "Change the start or end time of a sale or a whole activity",
		Long: `Changes the schedule in place; buyers keep their reservations. --longer-by 1h extends each
sale by an hour, while --ends +1h means an hour from now. The retention never changes, and
a sale must end at least a day before it. You cannot postpone a sale that has buyers:
pause it instead.

On a terminal it prompts before shortening a sale. For several SKUs it always needs
confirmation, so scripts must pass --yes. It then changes all SKUs or none, skipping those
that are closed or lost, or that have ended while others are still on sale.

With no times given, it rewrites the registered schedule to Redis. Use this after a crash
or failover.`,
		Example: `  reconciler scope reschedule --activity 10001 --longer-by 1h --reason "one more hour"
  reconciler scope reschedule --activity 10001 --sku 88001 --version 7 --ends +2h --dry-run
  reconciler scope reschedule --activity 10001 --sku 88001 --ends now --reason "ended early"`,
		Args: args(),
	}
	r := &rescheduling{
		sel: saleFlags(cmd).orWholeActivity(cmd), by: actFlags(cmd), out: outputFlag(a, cmd),
		consent: consentFlags(cmd, "proceed even if a date looks mistyped, and do not prompt for a single SKU"),
	}
	f := cmd.Flags()
	f.Var(optionalInstant{&r.times.Starts}, "starts", "start of the sale: now, +10m or RFC 3339 (default: unchanged)")
	f.Var(optionalInstant{&r.times.Ends}, "ends", "end of the sale: now, +1h (from now) or RFC 3339 (default: unchanged)")
	f.DurationVar(&r.times.LongerBy, "longer-by", 0, "`duration` to add to the current end time")
	cmd.MarkFlagsMutuallyExclusive("ends", "longer-by")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		return a.withScopes(cmd, func(ctx context.Context, svc *services.Services, _ config.Config) error { return r.run(ctx, a, svc) })
	}
	return cmd
}

type rescheduling struct {
	sel     *selector
	times   sales.Times
	consent *consent
	by      *act
	out     *result
}

func (r *rescheduling) run(ctx context.Context, a *app, svc *services.Services) error {
	whole := !r.sel.oneSKU()
	chosen, err := r.sel.choose(ctx, svc)
	if err == nil && whole {
		chosen, err = chosen.ForTimes(r.times)
	}
	if err = cmp.Or(err, a.tellLeftOut(chosen)); err != nil {
		return err
	}
	plans, err := svc.Sales.PreviewTimes(ctx, chosen.IDs(), r.times)
	if err != nil {
		return err
	}
	err = a.confirm(ctx, r.consent, question{
		slips: sales.SlipsOf(plans), wholeActivity: whole, cutsShort: shortened(plans) > 0,
		show: func(out *result) error { return printRescheduled(out, plans, whole, false, false) },
	})
	if err == nil && !r.consent.dryRun {
		plans, err = svc.Sales.SetTimes(ctx, chosen.IDs(), r.times, r.by.actor, r.by.reason)
	}
	if err != nil {
		return err
	}
	a.warnIfNotCurrent(ctx, svc, r.sel.activity, chosen.IDs()[0].Version)
	return printRescheduled(r.out, plans, whole, r.consent.dryRun, true)
}

// shortened counts the sales whose buyers lose time.
func shortened(plans []sales.Rescheduled) (n int) {
	for _, p := range plans {
		if p.Shortens {
			n++
		}
	}
	return n
}

// printRescheduled prints the result, or else what an operator is about to be asked.
func printRescheduled(out *result, plans []sales.Rescheduled, whole, dryRun, isResult bool) error {
	var views []apitypes.Rescheduled
	var rows []table.Row
	var mostLost time.Duration
	stamp := out.a.stamp
	for _, p := range plans {
		views = append(views, apitypes.OfRescheduled(p, dryRun))
		rows = append(rows, table.Row{p.After.SKUID, stamp(p.After.StartsAt), stamp(p.Before.EndsAt), stamp(p.After.EndsAt), fromNow(p.After.EndsAt)})
		if p.Shortens {
			mostLost = max(mostLost, p.Before.EndsAt.Sub(p.After.EndsAt), time.Until(p.After.StartsAt))
		}
	}
	header := table.Row{"SKU", "STARTS", "OLD END", "ENDS", "FROM NOW"}
	var value any = struct {
		Schema int                    `json:"schema"`
		DryRun bool                   `json:"dry_run"`
		SKUs   []apitypes.Rescheduled `json:"skus"`
	}{1, dryRun, views}
	if before, after := plans[0].Before, plans[0].After; !whole {
		value, header, rows = views[0], table.Row{"", "BEFORE", "AFTER", "FROM NOW"}, []table.Row{
			{"starts", stamp(before.StartsAt), stamp(after.StartsAt), fromNow(after.StartsAt)},
			{"ends", stamp(before.EndsAt), stamp(after.EndsAt), fromNow(after.EndsAt)},
		}
	}
	return out.printSheet(value, func(sheet *tabular.Sheet) {
		if isResult && !dryRun {
			sheet.Table(header, rows)
			return
		}
		effect := texts.Say("ask.reschedule", "n", len(plans))
		if n := shortened(plans); n > 0 {
			effect = texts.Say("ask.shorten", "n", n, "time", roughly(mostLost))
		}
		addPreview(sheet, header, rows, effect, dryRun)
	})
}

// fromNow shows a wrong zone or year better than a date does.
func fromNow(t time.Time) string {
	if left := time.Until(t); left > 0 {
		return "in " + roughly(left)
	}
	return roughly(time.Since(t)) + " ago"
}
