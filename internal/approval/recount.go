package approval

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/seckill/reconciler/internal/stores/redisstore"
	"github.com/seckill/reconciler/internal/taskkind"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
	"github.com/seckill/reconciler/transfer"
)

// Recounting is the basis of a recount: the stock seen, the units counted, and the resulting numbers.
type Recounting struct {
	State string        `json:"state"` // of meta
	Seen  lua.StockText `json:"seen"`  // the stock as it stands

	Undecided int64 `json:"undecided"`   // members of reservation_expiry
	Held      int64 `json:"held"`        // units that undecided reservations and orders hold
	ToBeTaken int64 `json:"to_be_taken"` // those of them that no unit was ever taken for, or whose unit was released

	Incoming int64 `json:"incoming,omitempty"` // units that are first transferred from other buckets
	Becomes  Stock `json:"becomes"`
}

// lacking is how many held units remain uncovered after the recount.
func (r *Recounting) lacking() int64 { return r.Held - r.ToBeTaken - r.Becomes.Reserved }

// moved describes what has changed, or returns an empty text.
func (r *Recounting) moved(is *Recounting) texts.Text {
	switch {
	case (r == nil) != (is == nil):
		return texts.Say("recount.moving")
	case r == nil || *r == *is:
		return texts.Text{}
	case r.State != is.State:
		return changed("state", r.State, is.State)
	case r.Seen != is.Seen:
		return texts.Say("recount.stock_changed", "was", textOf(r.Seen), "now", textOf(is.Seen))
	default:
		return texts.Say("recount.result_changed", "was", textOf(r.Becomes.text()), "now", textOf(is.Becomes.text()))
	}
}

func textOf(s lua.StockText) texts.Text {
	return texts.Say("recount.stock",
		"initial", orNone(s.Initial), "available", orNone(s.Available), "reserved", orNone(s.Reserved), "released", orNone(s.ReleasedTotal))
}

func (s Stock) text() lua.StockText {
	n := func(n int64) string { return strconv.FormatInt(n, 10) }
	return lua.StockText{Initial: n(s.Initial), Available: n(s.Available), Reserved: n(s.Reserved), ReleasedTotal: n(s.ReleasedTotal)}
}

func (r *Recounting) does() texts.Text {
	text := texts.Say("recount.does", "n", r.Held, "seen", textOf(r.Seen), "becomes", textOf(r.Becomes.text()))
	if r.ToBeTaken > 0 {
		text = texts.Clauses(text, texts.Say("recount.later", "n", r.ToBeTaken))
	}
	if r.Incoming > 0 {
		text = texts.Clauses(text, texts.Say("recount.incoming", "n", r.Incoming))
	}
	if r.lacking() > 0 {
		text = texts.Clauses(text, texts.Say("recount.lacking", "n", r.lacking()))
	}
	return text
}

// anyStock lets a scope be compared even if its stock fields are not numbers.
type anyStock struct{ *redisstore.Store }

func (s anyStock) Stocks(ctx context.Context, scopes []reservation.Scope) []reconcile.StockReply {
	replies := s.Store.Stocks(ctx, scopes)
	for i := range replies {
		if r := &replies[i]; strings.HasPrefix(r.Malformed, "stock.") {
			*r = reconcile.StockReply{Stock: reconcile.Stock{SendPending: r.SendPending, Expiry: r.Expiry}}
		}
	}
	return replies
}

type notRecountableError struct {
	why        texts.Text
	needsPause bool
}

func (e *notRecountableError) Error() string { return e.why.EN }

func notNow(why texts.Text) error { return &notRecountableError{why: why} }

// errMoving means that the bucket changed while it was counted.
var errMoving = notNow(texts.Say("recount.moving"))

// countTries allows for the last reservations before a pause, which are decided within seconds.
const countTries = 3

// countAtRest is [Approver.count], repeated while the bucket changes.
func (a *Approver) countAtRest(ctx context.Context, scope reservation.Scope) (r Recounting, err error) {
	for range countTries {
		if r, err = a.count(ctx, scope); !errors.Is(err, errMoving) {
			break
		}
	}
	return r, err
}

// count computes the right stock from a complete reconciliation.
func (a *Approver) count(ctx context.Context, scope reservation.Scope) (Recounting, error) {
	var r Recounting
	var err error
	if r.State, r.Seen, err = a.redis.StockText(ctx, scope); err != nil {
		return r, err
	}
	if err := r.stopped(scope); err != nil {
		return r, err
	}
	books, err := a.books(ctx, scope)
	if err != nil {
		return r, err
	}
	initial := books.Expected(scope.Bucket)
	report, err := a.evidence(ctx, scope, "")
	if err != nil {
		return r, err
	}
	if err := r.take(report); err != nil {
		return r, err
	}
	if err := a.refuseLostReleases(ctx, scope, report); err != nil {
		return r, err
	}
	state, stock, err := a.redis.StockText(ctx, scope)
	if err != nil {
		return r, err
	}
	if state != r.State || stock != r.Seen {
		return r, errMoving
	}
	r.Becomes = Stock{Initial: initial, Reserved: r.Held - r.ToBeTaken}
	r.Becomes.Available = initial - r.Becomes.Reserved
	if err := fits(books, scope, initial); err != nil {
		return r, err
	}
	if err := a.coverShortfall(&r, books, scope); err != nil {
		return r, err
	}
	r.Becomes.ReleasedTotal, err = a.releasedTotal(ctx, scope, r.Seen.ReleasedTotal)
	return r, err
}

// releasedTotal keeps released_total. If that is no number, it counts the released reservations: a scope that shows
// none is not fenced again after a failover of PostgreSQL.
func (a *Approver) releasedTotal(ctx context.Context, scope reservation.Scope, seen string) (total int64, _ error) {
	if n, err := reservation.ParseNumber(seen); err == nil {
		return n, nil
	}
	err := a.redis.EachReleased(ctx, scope, func(_ context.Context, ids []string) error {
		total += int64(len(ids))
		return nil
	})
	return total, err
}

// stopped fails unless the scope is PAUSED and has its stock.
func (r *Recounting) stopped(scope reservation.Scope) error {
	switch {
	case r.Seen.Initial == "" || r.Seen.Available == "" || r.Seen.Reserved == "":
		return notNow(texts.Named(texts.Cause(reservation.CauseRedisLostIt), reservation.TaskConfigMissing))
	case r.State == "CLOSED":
		return notNow(texts.Say("recount.closed"))
	case r.State != "PAUSED":
		return &notRecountableError{why: texts.Say("recount.pause", "state", orNone(r.State), "flags", texts.BucketFlags(scope)), needsPause: true}
	default:
		return nil
	}
}

// books reads the transfers of the scope's version. Of the scope itself it reads only the markers, since its
// stock may be damaged.
func (a *Approver) books(ctx context.Context, scope reservation.Scope) (transfer.Books, error) {
	versions, err := a.postgres.Versions(ctx, transfer.FilterOf(transfer.KeyOf(scope)))
	if err != nil {
		return transfer.Books{}, err
	}
	if len(versions) != 1 || !slices.ContainsFunc(versions[0].Buckets, func(b transfer.Bucket) bool { return b.ID == scope.Bucket }) {
		return transfer.Books{}, notNow(texts.Say("recount.unregistered"))
	}
	queries := versions[0].Queries()
	books := versions[0].Keep(a.redis.ReadTransfers(ctx, queries))
	for _, q := range queries {
		r := books.Buckets[q.Scope.Bucket]
		if q.Scope == scope {
			if r.Markers, err = a.redis.TransferMarkers(ctx, scope, q.Transfers); err != nil {
				return books, notNow(texts.Say("approval.error", "error", err))
			}
			books.Buckets[scope.Bucket] = transfer.Reading{Markers: r.Markers}
			continue
		}
		if err := siblingReadable(q.Scope, r); err != nil {
			return books, err
		}
	}
	return books, nil
}

// siblingReadable fails, with the remedy, unless another bucket of the version shows its initial stock.
func siblingReadable(scope reservation.Scope, r transfer.Reading) error {
	switch {
	case r.WrongData != "", r.Err != nil && redisstore.Damaged(r.Err):
		return notNow(texts.Say("recount.sibling_damaged", "scope", scope, "flags", texts.BucketFlags(scope)))
	case r.Err != nil:
		return notNow(texts.Say("recount.sibling_away", "scope", scope))
	case r.Initial == lua.Missing:
		steps := texts.Kind(reservation.TaskConfigMissing, texts.About{Scope: scope.Tag()}).Steps
		return notNow(texts.Say("recount.sibling_lost", "scope", scope, "steps", texts.Sentences(steps...)))
	default:
		return nil
	}
}

// fits refuses a recount that would exceed the allocation. That happens if the journal has lost a transfer
// whose units are in another bucket.
func fits(books transfer.Books, scope reservation.Scope, initial int64) error {
	own := books.Buckets[scope.Bucket]
	own.Initial = initial
	books.Buckets[scope.Bucket] = own
	if over := books.Difference(); over > 0 {
		return notNow(texts.Say("recount.too_many", "n", initial, "sum", books.Version.Total()+over, "allocated", books.Version.Total()))
	}
	return nil
}

// take counts the held units from a complete report.
func (r *Recounting) take(report *reconcile.Report) error {
	if len(report.Scopes) != 1 || report.Scopes[0].Deviation == nil || report.Scopes[0].Redis == nil {
		return errMoving
	}
	row := report.Scopes[0]
	if !report.Exact(row.Scope) { // orders may change meanwhile: a cancelled one still holds its unit
		return errMoving
	}
	r.Undecided = *row.Redis.ReservationExpiry
	r.Held = *row.Redis.Reserved - *row.Deviation
	for _, f := range report.Findings {
		if err := blocksRecount(f); err != nil {
			return err
		}
		if f.LacksUnit() {
			r.ToBeTaken++
		}
	}
	return nil
}

// blocksRecount fails if the finding forbids a recount.
func blocksRecount(f reconcile.Finding) error {
	listed, indexRead := f.Evidence.InExpiryIndex()
	_, deductionKnown := f.Evidence.UnitDeducted()
	switch {
	case !taskkind.Of(f.Check).AllowsRecount:
		return notNow(blockedBy(f.Check, f.Scope.Reservation(), f.Subject))
	case f.Check == reconcile.CheckOrphanMember && indexRead && !listed:
		return notNow(texts.Say("recount.orphan", "id", f.Subject))
	case f.Check == reconcile.CheckLeakedReservation && !f.Evidence.Claimed():
		return notNow(texts.Say("recount.leaked", "id", f.Subject))
	case f.Check == reconcile.CheckLostReservation && !deductionKnown:
		return notNow(texts.Say("recount.lost", "id", f.Subject))
	default:
		return nil
	}
}

func blockedBy(check string, scope reservation.Scope, id string) texts.Text {
	steps := texts.Kind(check, texts.About{Scope: scope.Tag()}).Steps
	return texts.Say("recount.blocked", "check", check, "id", id, "step", steps[0])
}

// refuseLostReleases keeps a recount from counting a unit that the task will take once more.
func (a *Approver) refuseLostReleases(ctx context.Context, scope reservation.Scope, report *reconcile.Report) error {
	for _, f := range report.Findings {
		if deducted, _ := f.Evidence.UnitDeducted(); f.Check != reconcile.CheckLostReservation || !deducted {
			continue
		}
		switch waits, err := a.guard.AfterRelease(ctx, reservation.Ref{Scope: scope, ID: f.Subject}); {
		case err != nil:
			return err
		case waits:
			return notNow(texts.Say("approval.decide_first"))
		}
	}
	return nil
}
