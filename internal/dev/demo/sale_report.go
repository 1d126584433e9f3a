package demo

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/internal/report/figures"
	"github.com/seckill/reconciler/internal/report/salereport"
	"github.com/seckill/reconciler/internal/report/salereport/statement"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

const saleReportFile = "account.html"

// closeBooks asks for the sale report as finance would, and checks each of its numbers against the demo's own count.
func (p *play) closeBooks(ctx context.Context) error {
	args := []string{"report", "sale", "--activity", p.stage.activity.ActivityID, "--turned-away", "--output", "json"}
	p.screen.showCommand(args)
	out, err := p.stage.daemon.command(ctx, args...).Output()
	if err != nil && len(out) == 0 {
		return fmt.Errorf("reconciler report sale: %w", err)
	}
	if err := json.Unmarshal(out, &p.report.SaleReport); err != nil {
		return fmt.Errorf("read the account: %w", err)
	}
	s, err := p.snapshot(ctx)
	if err != nil {
		return err
	}
	own, err := p.ownFigures(ctx, s)
	if err != nil {
		return err
	}
	p.report.violated(CheckSaleReport(p.report.SaleReport, own)...)
	return nil
}

// CheckSaleReport lists where a sale report differs from figures that were counted without it.
func CheckSaleReport(a *salereport.Report, own salereport.Figures) (found []Violation) {
	differs := func(what string, theirs, ours any) {
		if got, want := fmt.Sprintf("%+v", theirs), fmt.Sprintf("%+v", ours); got != want {
			found = append(found, Violation{Guarantee: "account", Subject: what, Message: "the sale report says " + got + ", but the demo counted " + want})
		}
	}
	differs("units", a.Total.Units, own.Units)
	differs("buyers", a.Total.Buyers, own.Buyers)
	differs("waits", a.Total.Waits, own.Waits)
	differs("daemon", a.Total.Daemon, own.Daemon)
	differs("what could not be read", len(a.Unread), 0)
	differs("verdict", a.Verdict, reconcile.VerdictConsistent)
	return found
}

// entry is what the demo reads of one reservation, beyond its state. Times are in milliseconds, and 0 if not known.
type entry struct {
	*Reservation
	id                             string
	reservedAt, orderedAt          int64
	claimedAt                      int64
	sent                           bool
	reason, errorCode, claimReason string // of the release, of the consumer's mark, and of the claim
}

func (p *play) ownFigures(ctx context.Context, s *State) (salereport.Figures, error) {
	entries, requests, err := p.readEntries(ctx, s)
	if err != nil {
		return salereport.Figures{}, err
	}
	f := salereport.Figures{
		Units: figures.Units{
			Offered: figures.Count(s.Activity.Total), Sold: figures.Count(s.Active), Left: figures.Count(s.Available()),
			Paid: figures.Count(s.Paid), Unpaid: figures.Count(s.Active - s.Paid),
		},
		Buyers: figures.Buyers{Queued: figures.Count(len(entries)), TurnedAway: requests, RefusedBy: map[string]figures.Count{}, ReleasedBy: map[string]figures.Count{}},
		Waits:  waitsOf(entries),
		Daemon: salereport.Daemon{Returned: figures.Count(s.Returned())},
	}
	for _, scope := range s.Scopes {
		f.Daemon.Released += figures.Count(scope.ReleasedTotal)
	}
	slices.SortFunc(entries, func(a, b entry) int {
		return cmp.Or(cmp.Compare(cmp.Or(a.reservedAt, a.claimedAt), cmp.Or(b.reservedAt, b.claimedAt)), strings.Compare(a.id, b.id))
	})
	for _, e := range entries {
		e.countIn(&f)
	}
	f.Daemon.SoldAgain = min(f.Daemon.SoldAgain, f.Daemon.Released+f.Daemon.Returned)
	f.Units.Unexplained = f.Units.Offered - f.Units.Sold - f.Units.Left - f.Units.HeldByCancelled - f.Units.HeldForWaiting
	err = p.stage.owner.QueryRow(ctx, `
		WITH restored AS (
			SELECT bool_and(action = 'order_got_unit') AS handed_over
			FROM seckill.audit_log AS entry, jsonb_array_elements_text(coalesce(detail -> 'reservations', jsonb_build_array(subject))) AS reservation
			WHERE (action = 'order_got_unit' OR detail ->> 'check' = 'lost_reservation' AND detail ->> 'outcome' ^@ 'done'
			       OR detail ->> 'action' ^@ 'restore' AND detail ->> 'outcome' = 'applied')
			  AND NOT EXISTS (SELECT FROM seckill.audit_log WHERE action = 'return' AND id < entry.id AND detail -> 'reservations' ? reservation)
			GROUP BY reservation)
		SELECT count(*) FILTER (WHERE detail ->> 'outcome' ^@ 'done') + (SELECT count(*) FROM restored WHERE handed_over),
		       count(DISTINCT command_id) FILTER (WHERE actor <> 'reconciler' AND (detail ->> 'outcome' = 'applied' OR action ^@ 'task_')),
		       (SELECT count(*) FROM restored)
		FROM seckill.audit_log WHERE scope <> ''`).Scan((*int64)(&f.Daemon.Repairs), (*int64)(&f.Daemon.Decided), (*int64)(&f.Daemon.Restored))
	return f, err
}

// countIn must be called in the order in which the reservations were made.
func (e entry) countIn(f *salereport.Figures) {
	b := &f.Buyers
	everyUnitWasTaken := b.Ordered+b.Cancelled+b.Refused+b.Released+b.Waiting >= f.Units.Offered
	switch reason := cmp.Or(e.reason, e.claimReason); {
	case e.Cancelled():
		if b.Cancelled++; e.Status == reservation.StatusOrderCreated {
			f.Units.HeldByCancelled++
		}
	case len(e.Orders) > 0:
		if b.Ordered++; everyUnitWasTaken {
			f.Daemon.SoldAgain++
		}
	case e.Claim == reservation.OutcomeRejected:
		b.Refused++
		b.RefusedBy[e.claimReason]++
	case reason == "release_pending":
		b.Refused++
		b.RefusedBy[cmp.Or(e.errorCode, reason)]++
	case e.Claim == reservation.OutcomeFenced:
		b.Released++
		b.ReleasedBy[reason]++
	case e.Indexed:
		b.Waiting++
		f.Units.HeldForWaiting++
	default:
		b.Unexplained++
	}
	if e.sent && len(e.Orders) > 0 && !e.Cancelled() {
		f.Daemon.ResentOrdered++
	}
}

// waitsOf leaves out what a repair has restored, which bears the time of its order.
func waitsOf(entries []entry) salereport.Waits {
	var waits []figures.Count
	for _, e := range entries {
		if e.reservedAt > 0 && e.orderedAt > 0 && e.orderedAt != e.reservedAt {
			waits = append(waits, figures.Count(max(e.claimedAt-e.reservedAt, 0)))
		}
	}
	if len(waits) == 0 {
		return salereport.Waits{MedianMS: figures.Unknown, P99MS: figures.Unknown, LongestMS: figures.Unknown}
	}
	slices.Sort(waits)
	n := len(waits)
	return salereport.Waits{Orders: figures.Count(n), MedianMS: waits[(n-1)/2], P99MS: waits[n-1-n/100], LongestMS: waits[n-1]}
}

// readEntries also counts the requests that got no reservation.
func (p *play) readEntries(ctx context.Context, s *State) (entries []entry, turnedAway figures.Count, _ error) {
	pipe := p.stage.client.Pipeline()
	var hashes []*redis.MapStringStringCmd
	var shards []*redis.StringSliceCmd
	place := map[string]int{}
	for _, scope := range s.Scopes {
		for id, r := range scope.Reservations {
			place[id] = len(entries)
			entries = append(entries, entry{Reservation: r, id: id})
			hashes = append(hashes, pipe.HGetAll(ctx, reservation.DefaultKeyspace.Reservation(scope.Scope, id)))
		}
		for shard := range reservation.RequestShards {
			shards = append(shards, pipe.HVals(ctx, reservation.DefaultKeyspace.RequestShard(scope.Scope, shard)))
		}
	}
	if _, err := pipe.Exec(ctx); err != nil {
		return nil, 0, fmt.Errorf("read the reservations: %w", err)
	}
	for i, hash := range hashes {
		e, fields := &entries[i], hash.Val()
		e.reservedAt, _ = strconv.ParseInt(fields["reserved_at_ms"], 10, 64) // 0 without a hash
		e.sent, e.reason, e.errorCode = fields["last_sent_at_ms"] != "", fields["release_reason"], fields["error_code"]
	}
	for _, shard := range shards {
		for _, kept := range shard.Val() {
			if !strings.HasPrefix(kept, "0|") && !strings.Contains(kept, "|ORDER_CANCELLED|") {
				turnedAway++
			}
		}
	}
	rows, _ := p.stage.owner.Query(ctx, `
		SELECT reservation_id, coalesce(reason, ''),
		       floor(extract(epoch FROM claimed_at) * 1000)::bigint, coalesce(floor(extract(epoch FROM created_at) * 1000), 0)::bigint
		FROM seckill.reservation_claim LEFT JOIN shop.orders USING (reservation_id)`)
	var read entry
	_, err := pgx.ForEachRow(rows, []any{&read.id, &read.claimReason, &read.claimedAt, &read.orderedAt}, func() error {
		if i, known := place[read.id]; known {
			entries[i].claimReason, entries[i].claimedAt, entries[i].orderedAt = read.claimReason, read.claimedAt, read.orderedAt
		}
		return nil
	})
	return entries, turnedAway, err
}

// saleReportAs is the sale report in one of its formats, or empty if the demo did not get that far.
func (r *Report) saleReportAs(format string) string {
	var b strings.Builder
	if r.SaleReport != nil {
		_ = statement.Of(r.SaleReport, texts.English, time.UTC).Write(&b, format) // a builder takes everything
	}
	return b.String()
}
