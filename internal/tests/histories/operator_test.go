package histories

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/seckill/reconciler/internal/daemon"
	"github.com/seckill/reconciler/internal/stock/approval"
	"github.com/seckill/reconciler/internal/stock/sales"
	"github.com/seckill/reconciler/internal/transfer"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

const reason = "a step of a history"

func manager(d *daemon.Daemon) *sales.Manager { return d.Services.Sales }

// approve agrees to whatever is proposed for a task.
func (w *world) approve(s step) string {
	open := first(w.tasks(), func(t task) bool { return t.Kind == s.subject() && t.Slot == s.option("in") })
	if open.ID == 0 {
		return skipped("no such task")
	}
	return w.inDaemon(operatorName, s, func(ctx context.Context, d *daemon.Daemon) (any, error) {
		t, err := d.Postgres.Tasks.Get(ctx, open.ID)
		w.must(err)
		selection := approval.Selection{Action: approval.Action(s.option("action"))}
		if t.Kind == reservation.TaskEvidenceStuck {
			selection.Reservations = []string{slices.Min(t.Sample)}
		}
		approver := d.Approver()
		plan, err := approver.Propose(ctx, t, selection)
		if err != nil {
			return "no proposal", err
		}
		report, err := approver.Apply(ctx, plan, approval.Act{Actor: operatorName, Reason: reason})
		var results []string
		for _, r := range report.Results {
			results = append(results, fmt.Sprintf("%s %s: %s %s", r.Action, r.ID, r.Outcome, r.Detail))
		}
		return results, err
	})
}

const orderWithoutVersion = "order_without_version"

// placeOrders looks up the versions of the task's reservations, as in the gateway's log.
func (w *world) placeOrders(s step) string {
	open := first(w.tasks(), func(t task) bool { return t.Kind == orderWithoutVersion && t.Slot == s.subject() })
	if open.ID == 0 {
		return skipped("no such task")
	}
	ids := column[string](w, `SELECT unnest(sample) FROM seckill.manual_task WHERE id = $1`, open.ID)
	for _, id := range ids {
		w.exec(`SELECT seckill.place_claims($1, $2, $3, $4)`, []string{id}, activity, sku, w.purchaseWithID(id).scope.Version)
	}
	return fmt.Sprint("placed ", ids)
}

func changeState(w *world, s step, scopes []reservation.Scope) string {
	return w.inDaemon(operatorName, s, func(ctx context.Context, d *daemon.Daemon) (any, error) {
		return "asked", manager(d).Change(ctx, scopes, lua.State(s.option("to")), operatorName, reason)
	})
}

func hold(w *world, s step, scopes []reservation.Scope) string {
	return w.inDaemon(operatorName, s, func(ctx context.Context, d *daemon.Daemon) (any, error) {
		if s.verb() == "unhold" {
			return "asked", d.Postgres.Registry.UnholdScopes(ctx, scopes, operatorName, reason)
		}
		return "asked", d.Postgres.Registry.HoldScopes(ctx, scopes, operatorName, reason)
	})
}

func planTransfer(w *world, s step, donor []reservation.Scope) string {
	return w.inDaemon(operatorName, s, func(ctx context.Context, d *daemon.Daemon) (any, error) {
		planner := d.Services.Allocator.As(operatorName).Filler().Planner
		_, _, err := planner.Plan(ctx, transfer.Request{
			Key: transfer.KeyOf(donor[0]), Donor: donor[0].Bucket, Receiver: s.number("to"), Amount: s.number("units"), Actor: operatorName, Reason: reason,
		})
		return "asked", err
	})
}

// roll begins a roll, or goes on with the one that was begun. It waits for undecided reservations only if the step says so.
func (w *world) roll(s step) string {
	return w.inDaemon(operatorName, s, func(ctx context.Context, d *daemon.Daemon) (any, error) {
		prepared := column[int64](w, `SELECT DISTINCT activity_version FROM seckill.scope WHERE state = 'PREPARED'`)
		var capIsHidden bool // the manual then asks for --old-stock-capped
		for _, version := range prepared {
			if w.has("orders", "versionless") || w.has("table", "own") {
				w.moveOwnStock(version-1, version)
			}
			capIsHidden = w.has("view", "none") || w.hasOneRow() || !slices.ContainsFunc(w.shelves(), func(s shelf) bool { return s.Version == version-1 })
		}
		rolled, err := manager(d).Roll(ctx, sales.Roll{
			Reopen:     strings.Fields(s.option("reopen")),
			ActivityID: activity, Buckets: s.number("buckets"), Wait: w.span(cmp.Or(s.option("wait"), "1ns")), OldCapped: capIsHidden,
			Reconcile: w.settings.Reconcile,
		}, operatorName, reason)
		return fmt.Sprintf("%+v", rolled), err
	})
}

// carry runs the commands that `status` shows for the units that rolled versions have left.
func (w *world) carry(s step) string {
	return w.inDaemon(operatorName, s, func(ctx context.Context, d *daemon.Daemon) (any, error) {
		leftovers, err := d.Postgres.Leftovers(ctx)
		w.must(err)
		if w.has("orders", "versionless") { // carried units are no delivery
			w.exec(`ALTER TABLE seckill.scope DISABLE TRIGGER follow`)
			defer w.exec(`ALTER TABLE seckill.scope ENABLE TRIGGER follow`)
		}
		var carried int64
		for _, l := range leftovers {
			if !l.Reference || l.NeedsFollow {
				w.moveTotals(l.From.Version, l.To.Version, l.InOldRow())
			}
			command := manager(d).Adjustment
			if l.NeedsFollow {
				command = manager(d).FollowShop
			}
			done, err := command(ctx, sales.Adjustment{SupplyRequest: transfer.SupplyRequest{
				Key: l.To, Units: l.Units, From: &l.From.Version, Actor: operatorName, Reason: fmt.Sprint("carried at step ", len(w.played)),
			}})
			if carried += done.Units; err != nil {
				return carried, err
			}
		}
		return carried, nil
	})
}

// moveTotals moves units between the totals of an own stock table. Without a view, the advice is to move only those that
// the old row has restocked.
func (w *world) moveTotals(from, to, units int64) {
	w.exec(`UPDATE shop.stock SET total = total + CASE activity_version WHEN $1 THEN -moved ELSE moved END
		FROM (SELECT least(CASE WHEN $4 THEN total - sold END, $3) AS moved FROM shop.stock WHERE activity_version = $1) AS old
		WHERE activity_version IN ($1, $2) AND EXISTS (SELECT FROM shop.stock WHERE activity_version = $2)`, from, to, units, w.has("view", "none"))
}

// switchMode turns the switch in every daemon, since each believes its last reading for a moment.
func (w *world) switchMode(s step) string {
	w.mode = s.subject()
	for _, p := range w.processes {
		if p.daemon != nil {
			_, err := p.daemon.SwitchMode(w.ctx, w.mode, operatorName, reason)
			w.must(err)
		}
	}
	return "done"
}
