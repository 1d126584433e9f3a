package histories

import (
	"context"
	"fmt"
	"slices"

	"github.com/seckill/reconciler/internal/daemon"
	"github.com/seckill/reconciler/internal/sales"
	"github.com/seckill/reconciler/internal/transfer"
	"github.com/seckill/reconciler/reservation"
)

func adjustment(w *world, s step, scopes []reservation.Scope) string {
	request := transfer.SupplyRequest{Key: scopes[0].VersionID(), Units: s.number("units"), Actor: operatorName, Reason: "delivery " + s.option("delivery")}
	if len(scopes) == 1 {
		request.Bucket = &scopes[0].Bucket
	}
	return w.inDaemon(operatorName, s, func(ctx context.Context, d *daemon.Daemon) (any, error) {
		maybe := &w.ledger.maybeAdded
		if request.Units < 0 {
			maybe = &w.ledger.maybeWithdrawn
		}
		units := max(request.Units, -request.Units)
		*maybe += units
		if w.played[0].option("orders") != "" {
			w.exec(`UPDATE public.announced SET units = $1`, max(request.Units, 0))
			defer w.exec(`UPDATE public.announced SET units = 0`)
		}
		ownPart := func(units int64) { // of a shop whose stock table the command may not write
			if w.has("table", "own") {
				w.exec(`UPDATE shop.stock SET total = greatest(total + $2, sold) WHERE activity_version = $1`, request.Key.Version, units)
			}
		}
		ownPart(max(request.Units, 0))
		withheld := max(w.levelOf(request.Key.Version), 0)
		done, err := manager(d).Adjustment(ctx, sales.Adjustment{SupplyRequest: request, Confirmed: true, TotalRaised: w.has("table", "own") && w.has("view", "none") && request.Units > 0})
		ownPart(done.Units - max(request.Units, 0))
		if !done.Repeated {
			w.ledger.granted += done.Units
		}
		if request.Units < 0 && !done.Repeated && len(done.Rows) > 0 {
			w.ledger.withdrawnWhileWithheld += min(units, withheld)
		}
		if err == nil {
			*maybe -= units
		}
		return fmt.Sprintf("%+d units, repeated: %v", done.Units, done.Repeated), err
	})
}

// followAdjustments makes an adopter who does their part of a stock adjustment without delay. The view shows
// announced units ahead of time, so that a refused stock adjustment leaves no trace in the stock. A booking moves Redis alone.
func (w *world) followAdjustments() {
	w.exec(`
		CREATE TABLE public.announced AS SELECT 0::bigint AS units;
		CREATE OR REPLACE VIEW seckill.stock_evidence AS
			SELECT activity_id, sku_id, activity_version, total + (TABLE public.announced) AS total, sold FROM shop.stock;
		CREATE FUNCTION public.follow() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER AS $$ BEGIN
			UPDATE shop.stock SET total = total + NEW.added - OLD.added - NEW.withdrawn + OLD.withdrawn
			WHERE activity_version = NEW.activity_version AND current_setting('history.booking', true) IS DISTINCT FROM 'on';
			RETURN NULL;
		END $$;
		CREATE FUNCTION public.booking() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
			PERFORM set_config('history.booking', 'on', true);
			RETURN NULL;
		END $$;
		CREATE TRIGGER booking AFTER UPDATE OF bookings ON seckill.scope_allocation FOR EACH ROW EXECUTE FUNCTION public.booking();
		CREATE TRIGGER follow AFTER UPDATE OF added, withdrawn ON seckill.scope FOR EACH ROW EXECUTE FUNCTION public.follow()`)
}

// adjustment has few names for its deliveries, so that some commands are repetitions.
func (d *dice) adjustment() history {
	buckets := d.w.buckets()
	target := pick(d, d.slot(), fmt.Sprint("v", buckets[len(buckets)-1].Version))
	return d.by(operatorName, stepf("supply %s units=%d delivery=%d", target, pick(d, -3, -2, -1, -1, 1, 3), d.IntN(2)))
}

// adjusted is by how much the journal says that a version's units in Redis have changed. Redis must agree with it.
// Whether it is right is for the ledger and the shop's tables to say.
func (c *census) adjusted(version int64) int64 {
	return column[int64](c.world, `SELECT coalesce(sum(sign(amount) * booked), 0)::bigint FROM seckill.stock_supply
		WHERE activity_version = $1`, version)[0]
}

// countAdjustments checks that every stock adjustment has ended, and returns by how many units Redis is above the
// journal. That happens to withdrawn units: a failover can put them back on sale. If no unit is free by then, an operator is asked.
func (c *census) countAdjustments(version int64, sums books) (undone int64) {
	for _, row := range column[struct {
		ID, State              string
		Bucket, Amount, Booked int64
	}](c.world, `SELECT (supply_id, state, bucket_id, amount, booked) FROM seckill.stock_supply WHERE activity_version = $1`, version) {
		scope := reservation.Scope{ActivityID: activity, SKUID: sku, Version: version, Bucket: row.Bucket}
		moved, _ := c.redis.HGet(c.ctx, reservation.DefaultKeyspace.Transfer(scope, row.ID), "amount").Int64()
		if row.State == "OUT" && c.excuse(scope, c.asks(scope, "invariant_broken")) { // no script changes a damaged stock
			undone += stillInRedis(row.Amount, max(row.Booked-moved, 0))
			continue
		}
		// A withdrawal does not begin while the bucket's own orders lack units.
		heldBack := row.State == "PLANNED" && slices.ContainsFunc(sums.deficits, func(r *purchase) bool { return r.scope == scope })
		closed := c.redis.HGet(c.ctx, reservation.DefaultKeyspace.Meta(scope), "state").Val() == "CLOSED"
		c.expectf(row.State == "DONE" || row.State == "CANCELLED" || heldBack, "L1: a supply stays open: %+v", row)
		if moved != row.Booked {
			short := stillInRedis(row.Amount, row.Booked-moved)
			undone += short
			noUnitIsFree := c.excuse(scope, row.Amount < 0 && short > 0 && sums.available == 0 && undone <= sums.idle && c.reportsStuckTransfer(scope))
			// A closed bucket sells nothing. A roll has left its withdrawn units behind, or an operator has been told of its damage.
			known := noUnitIsFree || closed && (short > 0 || c.excuse(scope, c.damaged[slotOf(scope)] && c.asks(scope, recounted...)))
			c.expectf(known, "L2: Redis and the shop disagree on a supply: %+v, %d moved", row, moved)
		}
	}
	return undone
}

// levelOf is how many units the registry says that a version withholds.
func (w *world) levelOf(version int64) int64 {
	return column[int64](w, `SELECT withheld_level FROM seckill.scope_allocation WHERE activity_version = $1`, version)[0]
}

// takenBy is how many units a version's buckets have withheld.
func (w *world) takenBy(version int64) (units int64) {
	for _, bucket := range column[int64](w, `SELECT bucket_id FROM seckill.scope WHERE activity_version = $1`, version) {
		scope := reservation.Scope{ActivityID: activity, SKUID: sku, Version: version, Bucket: bucket}
		withheld, _ := w.redis.HGet(w.ctx, reservation.DefaultKeyspace.Stock(scope), "withheld").Int64()
		units += withheld
	}
	return units
}

// untaken is how many units they have yet to withhold, or below zero to give back.
func (w *world) untaken(version int64) int64 { return w.levelOf(version) - w.takenBy(version) }

// stillInRedis is the surplus that an adjustment's unmoved units leave in Redis. For an addition it is negative.
func stillInRedis(amount, unmoved int64) int64 {
	if amount > 0 {
		return -unmoved
	}
	return unmoved
}

// reportsStuckTransfer reads the last reconciliation, because this finding opens no task.
func (c *census) reportsStuckTransfer(scope reservation.Scope) bool {
	return column[bool](c.world, `SELECT EXISTS (SELECT FROM seckill.finding
		WHERE check_id = 'stuck_transfer' AND activity_version = $1 AND bucket_id = $2 AND run_id = (
			SELECT coalesce(findings_of, run_id) FROM seckill.reconcile_run ORDER BY finished_at DESC NULLS LAST LIMIT 1))`,
		scope.Version, scope.Bucket)[0]
}

type withdrawal struct {
	ID                     string
	Version, Bucket, Units int64
}

func (w *world) bookedWithdrawals() []withdrawal {
	return column[withdrawal](w, `SELECT (supply_id, activity_version, bucket_id, booked) FROM seckill.stock_supply
		WHERE kind = 'supply' AND amount < 0 AND booked > 0`)
}

func (w *world) noteUnbooked(beforeRestore []withdrawal) {
	known := append(w.bookedWithdrawals(), w.ledger.unbooked...)
	for _, one := range beforeRestore {
		if !slices.Contains(known, one) {
			w.ledger.unbooked = append(w.ledger.unbooked, one)
		}
	}
}

// withdrawnUnitsLostTwice counts the withdrawals that both a restore and a failover have undone. Nothing shows that they
// ever ran, so they may be cancelled like an interrupted one. docs/learn/promises.md lists this limit.
func (w *world) withdrawnUnitsLostTwice() (units int64) {
	for _, one := range w.ledger.unbooked {
		scope := reservation.Scope{ActivityID: activity, SKUID: sku, Version: one.Version, Bucket: one.Bucket}
		if w.redis.Exists(w.ctx, reservation.DefaultKeyspace.Transfer(scope, one.ID)).Val() == 0 {
			units += one.Units
		}
	}
	return units
}
