package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/spf13/cobra"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/rules/ledger"
	"github.com/seckill/reconciler/internal/services"
	"github.com/seckill/reconciler/internal/stock/sales"
	"github.com/seckill/reconciler/internal/stores"
	"github.com/seckill/reconciler/internal/stores/mode"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/internal/texts/tabular"
	"github.com/seckill/reconciler/reservation"
)

const rollHelp = `Closes the current version of every SKU in the activity and opens a new one with the
remaining units. Use it to change the number of buckets or the retention. Sold units stay
with the old version, whose stuck reservations are still recovered. New times apply to
every SKU unless you set --sku. To change only the times, use "scope reschedule", which
needs no new version.

With the reference schema, one transaction caps the old version at the units sold. If
buyers are queued, the roll first pauses the sale and lets the queue drain. It does not wait
for buyers whose message was consumed without an answer, unless releases are halted. Before
it drops any buyer, it asks on a terminal; in a script it warns.
With your own stock table:
  1. Roll. While the sale continues, it waits for old reservations that are not queued and
     reconciles the old version. Then it pauses the sale, waits for the other
     reservations, reconciles again, closes the old version and prepares the new one.
     The pause lasts while the consumer's backlog shrinks, for up to three minutes or
     --wait; then the roll resumes the sale and fails. If the backlog stalls, or another
     reservation outlasts a minute's pause, it resumes the sale, waits and starts over.
     After other failures the sale stays paused: roll again, or resume it with --abort.
  2. In one transaction, set the old version's total to the units sold, and add the new
     version's row with the rest of that total. Step 1 prints both totals. With one row
     per SKU and the recommended stock view, skip this step.
  3. Roll again to open it. Add --old-stock-capped unless your seckill.stock_evidence view
     shows the cap. This step records the stock layout: whether the versions share a row.
     To correct it later, pass --stock-layout, for all SKUs or those in --sku.

Closed or ended SKUs are skipped unless listed in --reopen. Checks run first, so a refused
roll leaves the sale unchanged. An interrupted roll can be rerun. On a terminal it shows
the plan and prompts for confirmation.`

func newScopeRoll(a *app) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "roll",
		Short: "Move an activity's remaining stock to a new version",
		Long:  rollHelp,
		Example: `  reconciler scope roll --activity 10001 --sku 88001 --ends +240h --reason "ten more days"
  reconciler scope roll --activity 10001 --buckets 8 --dry-run
  reconciler scope roll --activity 10001 --prepare --wait 30m
  reconciler scope roll --activity 10001 --stock-layout shared --reason "one row per SKU"`,
		Args: args(),
	}
	var r sales.Roll
	f := cmd.Flags()
	f.StringVar(&r.ActivityID, "activity", "", "activity `id`")
	f.Int64Var(&r.To, "version", 0, "the new `version` (default: the next)")
	f.Int64Var(&r.Buckets, "buckets", 0, "`number` of stock buckets, reduced if few units are left (default: unchanged)")
	f.Var(optionalInstant{&r.Starts}, "starts", "start of the sale: now, +10m or RFC 3339 (default: now, or the current start if later)")
	f.Var(optionalInstant{&r.Ends}, "ends", "end of the sale: +1h or RFC 3339 (default: unchanged)")
	f.DurationVar(&r.LongerBy, "longer-by", 0, "`duration` to add to each SKU's end time")
	f.DurationVar(&r.Retention, "retention", 0, "how long keys are kept after the end (default: unchanged)")
	f.StringSliceVar(&r.TimesOf, "sku", nil, "`SKUs` that get the new times and retention (default: all); the others roll with their own times")
	f.StringSliceVar(&r.Reopen, "reopen", nil, "`SKUs` to reopen even if their sale is paused, closed or ended")
	f.BoolVar(&r.LeaveLost, "leave-lost", false, "abandon buckets that Redis has lost since the roll began")
	f.BoolVar(&r.Prepare, "prepare", false, "stop before the new version is opened")
	f.BoolVar(&r.OldCapped, "old-stock-capped", false, "confirm that a late message for the old version cannot oversell")
	f.DurationVar(&r.Wait, "wait", 0, "`duration` to wait for the old version's reservations (default: 30s with shop.stock, otherwise 3m for the pause or a stalled consumer)")
	abort := f.Bool("abort", false, "abort an interrupted roll and resume the sales that it paused")
	agreed := consentFlags(cmd, forceUsage)
	require(cmd, "activity")
	cmd.MarkFlagsMutuallyExclusive("ends", "longer-by")
	cmd.MarkFlagsMutuallyExclusive("abort", "dry-run")
	layout := addStockLayoutFlag(cmd)
	by := actFlags(cmd)
	out := outputFlag(a, cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if f.Changed(stockLayoutFlag) {
			return a.stateLayout(cmd, out, r, ledger.Layout(*layout), by)
		}
		return a.withScopes(cmd, func(ctx context.Context, svc *services.Services, c config.Config) error {
			if *abort {
				return abortRoll(ctx, svc, out, r.ActivityID, by)
			}
			if messages, err := stores.OpenMessageSearch(c.RocketMQ, svc.Postgres, svc.Redis); err == nil { // a roll also works without RocketMQ
				defer messages.Close()
				r.Messages = messages
			}
			if err := a.checkRoll(ctx, svc, out, r, agreed); err != nil || agreed.dryRun {
				return err
			}
			return a.roll(ctx, svc, out, r, agreed, by)
		})
	}
	return cmd
}

func (a *app) roll(ctx context.Context, svc *services.Services, out *result, r sales.Roll, agreed *consent, by *act) error {
	c := a.current.Config
	r.Reconcile = c.Reconcile
	guarded, err := svc.Guarded(mode.New(svc.Postgres, c, false, slog.Default()).Permit)
	if err != nil {
		return err
	}
	r.Guarded = guarded.Sales
	r.Waiting = a.tellWaiting()
	if a.asks(agreed) {
		r.MayDrop = func(buyers int) bool { return a.agreed(ctx, texts.Say("ask.drop", "n", buyers).In(a.language())) }
	}
	r.Note = func(text string) { a.warn(text) }
	rolled, err := svc.Sales.Roll(ctx, r, by.actor, by.reason)
	if errors.Is(err, sales.ErrUndecided) {
		return &verdict{exitIncomplete, err}
	}
	if err != nil {
		return err
	}
	a.warn(svc.Sales.AwaitDurability(ctx, c.Redis, rolledScopes(r.ActivityID, rolled))...)
	var layouts []layoutView
	if len(rolled) > 0 && rolled[0].Open {
		layouts = a.readLayouts(ctx, svc, sales.RolledSales{ActivityID: r.ActivityID, Version: &rolled[0].To})
	}
	return printRolled(out, r, rolled, layouts)
}

func abortRoll(ctx context.Context, svc *services.Services, out *result, activityID string, by *act) error {
	scopes, err := svc.Sales.AbortRoll(ctx, activityID, by.actor, by.reason)
	if err != nil {
		return err
	}
	return showBuckets(ctx, svc, out, scopes)
}

// checkRoll looks for typing errors in a roll, and asks. A dry run prints the plan.
func (a *app) checkRoll(ctx context.Context, svc *services.Services, out *result, r sales.Roll, c *consent) error {
	preview, err := svc.Sales.PreviewRoll(ctx, r)
	if err != nil {
		return err
	}
	a.warn(capped(preview.Notes)...)
	if err := a.refuseMistakes(preview.Mistakes, c.force); err != nil {
		return err
	}
	if needs := svc.Sales.ListedCatalogNeeds(ctx, r); !needs.IsZero() {
		a.warn(needs.In(a.language()))
	}
	var planned []sales.PlannedSKU
	if c.dryRun || a.asks(c) {
		r.Note = func(text string) { a.warn(text) }
		if planned, err = svc.Sales.PlanRoll(ctx, r); err != nil {
			return err
		}
	}
	err = a.confirm(ctx, c, question{
		slips: preview.Slips, cutsShort: slices.ContainsFunc(planned, func(p sales.PlannedSKU) bool { return p.Selling }),
		show: func(out *result) error { return printPlannedRoll(out, r, planned, false) },
	})
	if err == nil && c.dryRun {
		err = printPlannedRoll(out, r, planned, true)
	}
	return err
}

// plannedView is a SKU that would be rolled, in JSON.
type plannedView struct {
	SKUID       string    `json:"sku_id"`
	FromVersion int64     `json:"from_version"`
	ToVersion   int64     `json:"to_version"`
	Available   int64     `json:"available"` // in Redis, now
	Buckets     int64     `json:"buckets"`
	StartsAt    time.Time `json:"starts_at"`
	EndsAt      time.Time `json:"ends_at"`
	Queued      int       `json:"queued"` // buyers whom a roll of shop.stock may drop
}

func printPlannedRoll(out *result, r sales.Roll, planned []sales.PlannedSKU, dryRun bool) error {
	var views []plannedView
	var rows []table.Row
	var queued, silent, stragglers int
	for _, p := range planned {
		queued += p.Queued
		silent += p.Silent
		stragglers += p.Stragglers
		n := p.Next
		views = append(views, plannedView{n.SKUID, p.From, n.Version, n.Total, n.Buckets, n.StartsAt.UTC(), n.EndsAt.UTC(), p.Queued + p.Silent})
		rows = append(rows, table.Row{n.SKUID, p.From, n.Version, n.Total, n.Buckets, out.a.stamp(n.StartsAt), out.a.stamp(n.EndsAt)})
	}
	next := planned[0].Next
	effect := texts.Say("ask.roll", "n", len(rows), "version", next.Version)
	if queued > 0 {
		effect = texts.Sentences(effect, texts.Say("ask.roll_queued", "n", queued, "time", r.DrainLimit().String()))
	}
	if silent > 0 {
		effect = texts.Sentences(effect, texts.Say("roll.drops_silent", "n", silent))
	}
	if stragglers > 0 {
		effect = texts.Sentences(effect, texts.Say("roll.waits_selling", "n", stragglers))
	}
	return out.printSheet(struct {
		Schema     int           `json:"schema"`
		DryRun     bool          `json:"dry_run"`
		ActivityID string        `json:"activity_id"`
		SKUs       []plannedView `json:"skus"`
	}{1, dryRun, next.ActivityID, views}, func(sheet *tabular.Sheet) {
		addPreview(sheet, table.Row{"SKU", "VERSION", "NEW VERSION", "AVAILABLE", "BUCKETS", "STARTS", "ENDS"}, rows, effect, dryRun)
	})
}

// tellEvery is how often a wait says that it is still waiting.
const tellEvery = 10 * time.Second

// tellWaiting says on standard error what is waited for.
func (a *app) tellWaiting() func(texts.Text) {
	var last time.Time
	return func(what texts.Text) {
		if time.Since(last) >= tellEvery {
			last = time.Now()
			a.sayf("%s", what.In(a.language()))
		}
	}
}

func rolledScopes(activityID string, rolled []sales.RolledSKU) []reservation.Scope {
	var scopes []reservation.Scope
	for _, r := range rolled {
		scopes = append(scopes, sales.Spec{ActivityID: activityID, SKUID: r.SKUID, Version: r.To, Buckets: r.Buckets}.Scopes()...)
	}
	return scopes
}

// rolledView is a rolled SKU in JSON.
type rolledView struct {
	SKUID       string `json:"sku_id"`
	FromVersion int64  `json:"from_version"`
	ToVersion   int64  `json:"to_version"`
	Sold        int64  `json:"sold"`
	Left        int64  `json:"left"`
	Buckets     int64  `json:"buckets"`
	Doubtful    int64  `json:"doubtful,omitempty"` // free units that the roll has left off sale
	// The totals to write in a stock table with a row per version, after step 1.
	OldTotal *int64 `json:"old_total,omitempty"`
	NewTotal *int64 `json:"new_total,omitempty"`
}

func printRolled(out *result, r sales.Roll, rolled []sales.RolledSKU, layouts []layoutView) error {
	prepared := slices.ContainsFunc(rolled, func(s sales.RolledSKU) bool { return !s.Open })
	views := make([]rolledView, len(rolled))
	rows := make([]table.Row, len(rolled))
	for i, s := range rolled {
		views[i] = rolledView{SKUID: s.SKUID, FromVersion: s.From, ToVersion: s.To, Sold: s.Sold, Left: s.Left, Buckets: s.Buckets, Doubtful: s.Doubtful}
		rows[i] = table.Row{s.SKUID, s.From, s.To, s.Sold, s.Left, s.Buckets}
		if s.Totals != nil {
			views[i].OldTotal = &s.Totals.Old
			views[i].NewTotal = &s.Totals.New
		}
	}
	return out.print(struct {
		Schema     int          `json:"schema"`
		ActivityID string       `json:"activity_id"`
		Prepared   bool         `json:"prepared"` // not open yet: another roll opens it
		SKUs       []rolledView `json:"skus"`
		Layouts    []layoutView `json:"stock_layouts,omitempty"`
	}{1, r.ActivityID, prepared, views, layouts}, func() error {
		err := out.table("no SKU", table.Row{"SKU", "VERSION", "NEW VERSION", "SOLD", "AVAILABLE", "BUCKETS"}, rows)
		if err == nil && prepared {
			err = printNextStep(out, r, rolled)
		}
		return errors.Join(err, printLayouts(out.a.stderr, layouts))
	})
}

// printNextStep says what to do with a prepared roll. The totals are sentences, so that scripts which read the table's
// rows do not mistake them for more SKUs.
func printNextStep(out *result, r sales.Roll, rolled []sales.RolledSKU) error {
	again := "run this command again"
	if r.Prepare {
		again += " without --prepare"
	}

	lines := []string{
		"\nprepared and not open yet: nobody can buy until you " + again + ".",
		"If your own table has one row per SKU, change no total, and add --old-stock-capped. The recommended stock view needs no change; any other must show the row under the new version.",
		"If your own table has a row per version, update it first: the new row gets the old row's total minus sold. Do not copy AVAILABLE: it leaves out the units of cancelled orders.",
	}
	for _, s := range rolled {
		if s.Totals != nil {
			lines = append(lines, fmt.Sprintf("  If SKU %s has a row per version, set the total of version %d to %d, and that of version %d to %d.", s.SKUID, s.From, s.Totals.Old, s.To, s.Totals.New))
		}
	}
	return out.line("%s", strings.Join(lines, "\n"))
}
