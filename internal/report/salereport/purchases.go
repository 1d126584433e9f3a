package salereport

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/redisstore"
	"github.com/seckill/reconciler/internal/report/figures"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reconcile/stockcount"
	"github.com/seckill/reconciler/reservation"
)

// Outcome is what became of a buyer who was told "queued".
type Outcome string

// The outcomes.
const (
	Ordered     Outcome = "ordered"
	Cancelled   Outcome = "cancelled"
	Refused     Outcome = "refused" // by the shop
	Released    Outcome = "released"
	Waiting     Outcome = "waiting"
	Unexplained Outcome = "unexplained" // the records contradict each other, or are lost
)

// Purchase is one reservation, and how it ended. A time that is not known is zero.
type Purchase struct { //nolint:recvcheck // templates call its methods on values
	reservation.Ref
	UserID     string
	Outcome    Outcome
	Reason     string // of a refusal or a release
	OrderID    string
	HoldsUnit  bool
	OrderGone  bool // it had an order, which the order view no longer shows
	ReservedAt time.Time
	DecidedAt  time.Time // of the order, the refusal or the release

	pgstore.OrderHistory

	HasOrderTime bool // its hash has the order's time instead of its own
}

// GotNothing reports whether the purchase has ended without an order.
func (p Purchase) GotNothing() bool { return p.Outcome == Refused || p.Outcome == Released }

// PurchaseOf joins what Redis and PostgreSQL hold of a reservation. Where they differ, PostgreSQL counts.
func PurchaseOf(m reservation.Member, record reservation.Record) Purchase {
	r := m.Reservation
	p := Purchase{
		Scope: m.Scope, ID: m.ID, UserID: r.UserID, Outcome: Unexplained, ReservedAt: atMS(r.ReservedAtMS),
		HoldsUnit: !m.Missing && r.Status != reservation.StatusReleased || m.Missing && (m.InExpiry || m.InPending),
	}
	claim := cmp.Or(record.Claim, &reservation.Claim{})
	switch {
	case len(record.Orders) > 0:
		p.takeOrder(record.Orders[0], pgstore.StampsOf(record))
	case claim.Outcome == reservation.OutcomeOrder, r.Status == reservation.StatusOrderCreated:
		p.OrderGone = true
	case claim.Outcome != "", r.Status == reservation.StatusReleased:
		p.takeRelease(r, *claim)
	case p.HoldsUnit:
		p.Outcome = Waiting
	}
	return p
}

func (p *Purchase) takeOrder(o reservation.Order, stamps pgstore.OrderStamps) {
	var clock figures.OrderClock
	now := time.Now()
	if restoredOrMissing(p.ReservedAt, stamps.CreatedAt) {
		p.HasOrderTime = !p.ReservedAt.IsZero()
		p.ReservedAt = time.Time{}
	}
	clock.Check(stamps, p.ReservedAt, cmp.Or(p.ReservedAt, now), now)
	p.OrderID, p.DecidedAt, p.UserID = o.OrderID, clock.TimeOf(stamps), cmp.Or(p.UserID, o.UserID)
	switch {
	case !o.StatusKnown:
	case o.Active:
		p.Outcome = Ordered
	default:
		p.Outcome = Cancelled
	}
}

func (p *Purchase) takeRelease(r reservation.Reservation, claim reservation.Claim) {
	p.UserID, p.DecidedAt = cmp.Or(p.UserID, claim.UserID), cmp.Or(claim.ClaimedAt, atMS(r.ReleasedAtMS))
	p.Outcome, p.Reason = Released, cmp.Or(r.ReleaseReason, claim.Reason)
	switch {
	case claim.Outcome == reservation.OutcomeRejected:
		p.Outcome, p.Reason = Refused, claim.Reason
	case figures.IsRefusal(p.Reason):
		p.Outcome, p.Reason = Refused, cmp.Or(r.ErrorCode, p.Reason)
	}
}

func storedPurchase(row pgstore.ReleasedReservation) Purchase {
	scope := reservation.Scope{ActivityID: row.ActivityID, SKUID: row.SKUID, Version: row.Version, Bucket: row.Bucket}
	return Purchase{
		Scope: scope, ID: row.ReservationID, UserID: row.UserID, Outcome: storedOutcome(row), Reason: row.Reason,
		ReservedAt: orZero(row.ReservedAt), DecidedAt: orZero(row.DecidedAt),
	}
}

// storedOutcome is [counted.reclassify] for one buyer.
func storedOutcome(row pgstore.ReleasedReservation) Outcome {
	if figures.IsRefusal(row.Reason) {
		return Refused
	}
	return Outcome(row.Outcome)
}

func atMS(ms int64) time.Time {
	if ms == 0 {
		return time.Time{}
	}
	return time.UnixMilli(ms).UTC()
}

// Story says in a sentence what happened, and when.
func (p Purchase) Story(zone *time.Location) texts.Text {
	began := texts.Say("story.began", "at", when(p.ReservedAt, zone))
	at := when(p.DecidedAt, zone)
	var ended texts.Text
	switch p.Outcome {
	case Ordered:
		ended = texts.Say("story.ordered", "order", p.OrderID, "at", at)
	case Cancelled:
		ended = texts.Say("story.cancelled", "order", p.OrderID, "at", at)
	case Refused:
		ended = texts.Say("story.refused", "at", at, "reason", ReasonText(p.Outcome, p.Reason))
	case Released:
		ended = texts.Say("story.released", "at", at, "reason", ReasonText(p.Outcome, p.Reason))
	case Waiting:
		ended = texts.Say("story.waiting")
	default:
		ended = texts.Say("story.unexplained")
		if p.OrderGone {
			ended = texts.Say("story.order_gone")
		}
	}
	return texts.Sentences(append([]texts.Text{began, ended}, p.afterTheOrder(zone)...)...)
}

// PaidLate reports whether the order was cancelled, and is active again.
func (p Purchase) PaidLate() bool { return p.Outcome == Ordered && !p.ReturnedAt.IsZero() }

// afterTheOrder tells of the order's cancellation and payment.
func (p Purchase) afterTheOrder(zone *time.Location) (sentences []texts.Text) {
	switch {
	case p.PaidLate():
		return p.latePayment(zone)
	case p.Outcome == Cancelled && !p.HoldsUnit && !p.ReturnedAt.IsZero():
		sentences = append(sentences, texts.Say("story.returned", "at", when(p.ReturnedAt, zone)))
	case p.Outcome == Ordered && p.Paid != nil && *p.Paid:
		sentences = append(sentences, texts.Say("story.paid"))
	}

	if p.HasOrderTime {
		sentences = append(sentences, texts.Say("story.order_time"))
	}

	return sentences
}

func (p Purchase) latePayment(zone *time.Location) []texts.Text {
	cancelled := texts.Say("story.cancelled_and_returned", "at", when(p.ReturnedAt, zone))
	if !p.ReservedAt.IsZero() { // a return deletes the reservation, so the payment has overtaken it
		cancelled = texts.Say("story.found_cancelled", "at", when(p.ReturnedAt, zone))
	}

	switch {
	case p.Paid != nil && !*p.Paid:
		return []texts.Text{cancelled, texts.Say("story.revived")}
	case p.RevivedAt.IsZero():
		return []texts.Text{cancelled, texts.Say("story.paid_late")}
	default:
		return []texts.Text{cancelled, texts.Say("story.paid_late_at", "at", when(p.RevivedAt, zone))}
	}
}

func when(at time.Time, zone *time.Location) texts.Text {
	if at.IsZero() {
		return texts.Say("story.no_time")
	}
	return texts.Say("story.at", "time", at.In(zone).Format(time.DateTime), "zone", zone)
}

// ReasonText explains why a buyer got nothing. The shop's own reasons, and rare ones, stay as they are.
func ReasonText(outcome Outcome, reason string) texts.Text {
	switch explained := texts.ReleaseReason(reason); {
	case reason == "":
		return texts.Say("reason.none")
	case (outcome == Released || figures.IsRefusal(reason) || reason == reservation.ReasonSaleIsFull) && !explained.IsZero():
		return explained
	default:
		return texts.Verbatim(reason)
	}
}

// found is one reservation of a version.
type found struct {
	scope  reservation.Scope
	userID string                       // by its request, or by the stored sale report
	stored *pgstore.ReleasedReservation // how it ended, by the stored sale report
	order  *pgstore.SaleOrder           // nil: the version's orders do not have it
	loaded bool
	member reservation.Member
	record reservation.Record
}

func (v *version) meet(ref reservation.Ref) *found {
	if v.found[ref.ID] == nil {
		v.found[ref.ID] = &found{scope: ref.Scope}
	}
	return v.found[ref.ID]
}

// readIndexes meets the undecided reservations. Each round trip reads about a page of them.
func (r *Reader) readIndexes(ctx context.Context, versions []*version) error {
	var requests []stockcount.PageRequest
	byID := map[reservation.VersionID]*version{}
	for _, v := range versions {
		v.found, byID[v.VersionID] = map[string]*found{}, v
		for i, b := range v.buckets {
			if v.stocks[i].Expiry > 0 {
				requests = append(requests, stockcount.PageRequest{Scope: b.Scope})
			}
		}
	}
	const smallestPage = 100
	for len(requests) > 0 {
		some := requests[:min(len(requests), page/smallestPage)]
		requests = requests[len(some):]
		for i := range some {
			some[i].Limit = page / len(some)
		}
		for i, reply := range r.Redis.ExpiryPages(ctx, some) {
			if reply.Err != nil {
				return reply.Err
			}
			scope := some[i].Scope
			for _, id := range reply.IDs {
				byID[scope.VersionID()].meet(reservation.Ref{Scope: scope, ID: id})
			}
			if !reply.Cursor.End {
				requests = append(requests, stockcount.PageRequest{Scope: scope, Cursor: reply.Cursor})
			}
		}
	}
	return nil
}

// readPurchases finds and counts the reservations. Nearly each has an order, a claim or a member of an index. The request
// results name them all, but lie among a hundred times as many refusals: they are read if the counters miss one.
func (r *Reader) readPurchases(ctx context.Context, versions []*version) error {
	if err := r.meetDecided(ctx, versions); err != nil {
		return err
	}
	if err := r.load(ctx, versions); err != nil {
		return err
	}
	var searched []*version
	for _, v := range versions {
		v.counted.Buyers.TurnedAway = figures.Unknown
		if v.sku.everyRequest || v.missesSome() {
			if err := r.readRequests(ctx, v); err != nil {
				return err
			}
			searched = append(searched, v)
		}
	}
	if err := r.load(ctx, searched); err != nil {
		return err
	}
	for _, v := range versions {
		v.count()
	}
	return nil
}

func (r *Reader) meetDecided(ctx context.Context, versions []*version) error {
	claimed, err := r.Postgres.SaleReports.UnorderedClaims(ctx, idsOf(versions)...)
	if err != nil {
		return err
	}
	for i, v := range versions {
		for j, o := range v.orders {
			v.meet(v.refOf(o)).order = &v.orders[j]
		}
		for _, ref := range claimed[i] {
			ref.Scope.Bucket = max(ref.Scope.Bucket, 0)
			v.meet(ref)
		}
	}
	versions = only(versions, func(v *version) bool { return v.stored != nil })
	stored, err := r.Postgres.SaleReports.ReleasedOfVersions(ctx, idsOf(versions)...)
	if err != nil {
		return err
	}
	for i, v := range versions {
		for j, row := range stored[i] {
			f := v.meet(reservation.Ref{Scope: v.Scope(row.Bucket), ID: row.ReservationID})
			f.userID, f.stored = row.UserID, &stored[i][j]
		}
	}
	return nil
}

// unloaded is a reservation of which only the id is known so far.
type unloaded struct {
	*found
	id string
}

// load reads both sides of the reservations that are new, and then looks whether the stock has changed meanwhile.
func (r *Reader) load(ctx context.Context, versions []*version) error {
	var all []unloaded
	var scopes []reservation.Scope
	for _, v := range versions {
		scopes = append(scopes, pgstore.ScopesOf(v.buckets)...)
		for _, id := range slices.Sorted(maps.Keys(v.found)) {
			switch f := v.found[id]; {
			case f.order == nil && v.sku.ordered[id]: // its order is counted in another version
				delete(v.found, id)
			case !f.loaded:
				all = append(all, unloaded{f, id})
			}
		}
	}
	if scopes == nil {
		return nil
	}
	for some := range slices.Chunk(all, page) {
		if err := r.loadPage(ctx, some); err != nil {
			return err
		}
	}
	stocks := r.Redis.Snapshots(ctx, scopes)
	for _, v := range versions {
		if err := v.noteMotion(stocks[:len(v.buckets)]); err != nil {
			return err
		}
		stocks = stocks[len(v.buckets):]
	}
	return nil
}

func (v *version) noteMotion(stocks []redisstore.Snapshot) error {
	for i, now := range stocks {
		if before := v.stocks[i]; present(before) && !present(now) {
			return fmt.Errorf("read the stock of %s again: %w", v.buckets[i].Scope, cmp.Or(now.Err, redisstore.ErrNoStock))
		} else if numbersOf(before) != numbersOf(now) {
			v.counted.InMotion = true
		}
	}
	return nil
}

func (r *Reader) loadPage(ctx context.Context, some []unloaded) error {
	refs := make([]reservation.Ref, len(some))
	for i, f := range some {
		refs[i] = reservation.Ref{Scope: f.scope, ID: f.id}
	}
	var unordered []string
	for i, reply := range r.Redis.Members(ctx, refs) {
		if reply.Err != nil {
			return reply.Err
		}
		f := some[i]
		if f.member, f.loaded = reply.Member, true; f.order == nil && reservation.ValidateID(f.id) == nil {
			unordered = append(unordered, f.id)
		}
	}
	records, err := r.Postgres.Records(ctx, slices.Compact(slices.Sorted(slices.Values(unordered))))
	for _, f := range some {
		if f.order == nil {
			f.record = records[f.id]
		}
	}
	return err
}

// missesSome reports whether the counters know of more units than the reservations that were found.
func (v *version) missesSome() bool {
	var reserved, released int64
	for _, stock := range v.stocks {
		reserved, released = reserved+max(stock.Reserved, 0), released+max(stock.ReleasedTotal, 0)
	}
	for _, f := range v.found {
		if v.purchase(f).HoldsUnit {
			reserved--
		}
		if r := f.member.Reservation; r.ReleasedAtMS != 0 || r.Status == reservation.StatusReleased {
			released--
		}
	}
	return released > 0 || reserved > 0 && !v.counted.InMotion
}

// returnedStatus is the result of a request whose unit was returned.
const returnedStatus = "ORDER_CANCELLED"

func accepted(r reservation.RequestResult) bool {
	return r.Accepted() || r.ReservationID != "" && r.Status == returnedStatus
}

func (r *Reader) readRequests(ctx context.Context, v *version) error {
	v.counted.Buyers.TurnedAway = 0
	for _, b := range v.buckets {
		err := r.Redis.EachResult(ctx, b.Scope, func(result reservation.RequestResult) {
			if !accepted(result) {
				v.counted.Buyers.TurnedAway++
				return
			}
			f := v.meet(reservation.Ref{Scope: b.Scope, ID: result.ReservationID})
			if f.userID = result.UserID; f.scope != b.Scope && f.member.Missing {
				f.scope, f.loaded = b.Scope, false
			}
		})
		if _, damaged := errors.AsType[*worker.UnreadableError](err); damaged {
			v.counted.Unread = append(v.counted.Unread, Unread{reconcile.SourceRedis, b.Scope.Tag(), err.Error()})
		} else if err != nil {
			return err
		}
	}
	return nil
}

func (v *version) purchase(f *found) Purchase {
	record := f.record
	if o := f.order; o != nil {
		record.Orders = []reservation.Order{{UserID: o.UserID, Active: o.Active > 0, StatusKnown: o.Active > 0 || o.Cancelled}}
	}
	p := PurchaseOf(f.member, record)
	if f.stored != nil && f.member.Missing && !p.HoldsUnit && (p.GotNothing() || record.Claim == nil && len(record.Orders) == 0) {
		return storedPurchase(*f.stored) // it was stored while Redis still had the reason and the times
	}
	p.UserID = cmp.Or(p.UserID, f.userID)
	if f.order != nil {
		p.DecidedAt = v.clock.TimeOf(f.order.OrderStamps)
	}
	if len(f.record.Orders) > 0 { // it was made a moment ago, or is counted elsewhere
		if o := f.record.Orders[0]; o.ActivityID != v.ActivityID || o.SKUID != v.SKUID || o.Version >= 0 && o.Version != v.Version {
			p.Outcome = Unexplained
		}
	}
	return p
}
