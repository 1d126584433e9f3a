package approval

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/seckill/reconciler/internal/redisstore"
	"github.com/seckill/reconciler/internal/rules/taskkind"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/internal/transfer"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reconcile/stockcount"
	"github.com/seckill/reconciler/reservation"
)

// Recounting is the basis of a recount: the stock that Redis shows, the units counted, and the stock to write.
//
// For example, a bucket of 100 units has 60 orders and 5 undecided reservations, so Held is 65. Two of the orders came after
// their units were released, so ToBeTaken is 2. Their own task takes those units later, and counting them now would deduct
// them twice. The stock becomes 65 - 2 = 63 reserved and 100 - 63 = 37 available.
type Recounting struct {
	State string        `json:"state"` // the bucket's state in Redis, such as PAUSED
	Seen  lua.StockText `json:"seen"`  // the stock in Redis, as text because it may be damaged

	Undecided int64 `json:"undecided"`   // members of reservation_expiry
	Held      int64 `json:"held"`        // units that undecided reservations and orders hold
	ToBeTaken int64 `json:"to_be_taken"` // the part of Held that is not deducted in Redis, and that another repair deducts

	Incoming int64 `json:"incoming,omitempty"` // units that are first transferred from other buckets
	Becomes  Stock `json:"becomes"`
}

// lacking is the shortfall that remains after the recount: 3 if orders hold 53 units and only 50 become reserved.
// See [Approver.coverShortfall].
func (r *Recounting) lacking() int64 { return r.Held - r.ToBeTaken - r.Becomes.Reserved }

// moved describes how a newer count differs from this one, or returns an empty text.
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

// does describes the recount to the operator.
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

func (s anyStock) Stocks(ctx context.Context, scopes []reservation.Scope) []stockcount.StockReply {
	replies := s.Store.Stocks(ctx, scopes)
	for i := range replies {
		if r := &replies[i]; strings.HasPrefix(r.Malformed, "stock.") {
			*r = stockcount.StockReply{SendPending: r.SendPending, Expiry: r.Expiry}
		}
	}
	return replies
}

// notRecountableError says why a bucket cannot be recounted now. The operator sees it as a proposal without an action.
type notRecountableError struct {
	why        texts.Text
	needsPause bool
}

func (e *notRecountableError) Error() string { return e.why.EN }

func notRecountable(why texts.Text) error { return &notRecountableError{why: why} }

// errMoving means that the bucket changed while it was counted. It is made on first use, or every command would begin by
// parsing the catalogue.
var errMoving = sync.OnceValue(func() error { return notRecountable(texts.Say("recount.moving")) })

// countTries allows for the last reservations before a pause, which are decided within seconds.
const countTries = 3

// countAtRest is [Approver.count], repeated while the bucket changes.
func (a *Approver) countAtRest(ctx context.Context, scope reservation.Scope) (r Recounting, err error) {
	for range countTries {
		if r, err = a.count(ctx, scope); !errors.Is(err, errMoving()) {
			break
		}
	}
	return r, err
}

// count computes a paused bucket's correct stock, and changes nothing. The initial stock comes from the registry and the
// transfers, and the reserved units from a deep reconciliation. The rest is available. See [Recounting] for an example.
func (a *Approver) count(ctx context.Context, scope reservation.Scope) (Recounting, error) {
	var r Recounting
	var err error
	if r.State, r.Seen, err = a.redis.StockText(ctx, scope); err != nil {
		return r, err
	}

	if err := r.requirePaused(scope); err != nil {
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

	if err := r.countHeld(report); err != nil {
		return r, err
	}

	if err := a.refuseLostReleases(ctx, scope, report); err != nil {
		return r, err
	}

	// The count is valid only if the bucket has not changed meanwhile.
	state, stock, err := a.redis.StockText(ctx, scope)
	if err != nil {
		return r, err
	}
	if state != r.State || stock != r.Seen {
		return r, errMoving()
	}

	reserved := r.Held - r.ToBeTaken
	r.Becomes = Stock{Initial: initial, Available: initial - reserved, Reserved: reserved}

	if err := checkAllocation(books, scope, initial); err != nil {
		return r, err
	}

	if err := a.coverShortfall(ctx, &r, books, scope); err != nil {
		return r, err
	}

	r.Becomes.ReleasedTotal, err = a.releasedTotal(ctx, scope, r.Seen.ReleasedTotal)

	return r, err
}

// releasedTotal returns the released_total to write: the current one, or a count of the released reservations if that is
// not a number. Writing 0 would be unsafe, because after a PostgreSQL failover only buckets with releases are fenced again.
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

// requirePaused fails unless the scope is PAUSED and has its stock.
func (r *Recounting) requirePaused(scope reservation.Scope) error {
	switch {
	case r.Seen.Initial == "" && r.Seen.Available == "" && r.Seen.Reserved == "":
		return notRecountable(texts.Named(texts.Cause(reservation.CauseRedisLostIt), reservation.TaskConfigMissing))
	case r.State == "CLOSED":
		return notRecountable(texts.Say("recount.closed"))
	case r.State != "PAUSED":
		return &notRecountableError{why: texts.Say("recount.pause", "state", orNone(r.State), "flags", texts.BucketFlags(scope)), needsPause: true}
	default:
		return nil
	}
}

// books reads the transfers of the bucket's version, with the stock and transfer markers of its other buckets. Of the bucket
// itself it keeps only the markers and the withheld units, since its stock may be damaged.
func (a *Approver) books(ctx context.Context, scope reservation.Scope) (transfer.Books, error) {
	versions, err := a.postgres.Versions(ctx, transfer.FilterOf(transfer.KeyOf(scope)))
	if err != nil {
		return transfer.Books{}, err
	}
	if len(versions) != 1 || !slices.ContainsFunc(versions[0].Buckets, func(b reservation.Bucket) bool { return b.ID == scope.Bucket }) {
		return transfer.Books{}, notRecountable(texts.Say("recount.unregistered"))
	}

	queries := versions[0].Queries()
	books := versions[0].Keep(a.redis.ReadTransfers(ctx, queries))
	for _, q := range queries {
		r := books.Buckets[q.Scope.Bucket]
		if q.Scope == scope {
			if books.Buckets[scope.Bucket], err = a.redis.ReadDamaged(ctx, q); err != nil {
				return books, notRecountable(texts.Say("approval.error", "error", err))
			}
			continue
		}

		if r.WrongData != "" && a.readDamagedSibling(ctx, books, q) {
			continue
		}

		if err := siblingReadable(q.Scope, r); err != nil {
			return books, err
		}
	}

	return books, nil
}

// readDamagedSibling enters another bucket with damaged counters in the books, so that two such buckets do not wait for
// each other. It has no units to spare. Its initial stock must come from Redis, because [checkAllocation] tests the journal
// against it. The result is false if Redis does not tell it.
func (a *Approver) readDamagedSibling(ctx context.Context, books transfer.Books, q transfer.Query) bool {
	sibling, markersErr := a.redis.ReadDamaged(ctx, q)
	_, stock, stockErr := a.redis.StockText(ctx, q.Scope)

	initial, err := reservation.ParseNumber(stock.Initial)
	if err != nil {
		available, availableErr := reservation.ParseNumber(stock.Available)
		reserved, reservedErr := reservation.ParseNumber(stock.Reserved)
		initial = available + reserved
		err = cmp.Or(availableErr, reservedErr)
	}
	if cmp.Or(markersErr, stockErr, err) != nil {
		return false
	}

	sibling.Initial = initial
	books.Buckets[q.Scope.Bucket] = sibling

	return true
}

// siblingReadable fails, with the remedy, unless another bucket of the version shows its initial stock.
func siblingReadable(scope reservation.Scope, r transfer.Reading) error {
	switch {
	case r.WrongData != "", r.Err != nil && redisstore.Damaged(r.Err):
		return notRecountable(texts.Say("recount.sibling_damaged", "scope", scope, "flags", texts.BucketFlags(scope)))
	case r.Err != nil:
		return notRecountable(texts.Say("recount.sibling_away", "scope", scope))
	case r.Initial == lua.Missing:
		steps := texts.Kind(reservation.TaskConfigMissing, texts.About{Scope: scope.Tag()}).Steps
		return notRecountable(texts.Say("recount.sibling_lost", "scope", scope, "steps", texts.Sentences(steps...)))
	default:
		return nil
	}
}

// checkAllocation enters the bucket's new initial stock in the books, and fails if the version would then have more units
// than were allocated to it.
//
// For example, bucket 0 gave 10 of its 50 units to bucket 1, and a PostgreSQL restore has lost that transfer. Bucket 0 now
// seems entitled to 50 while bucket 1 has 60, which would make 110 units in a sale of 100.
func checkAllocation(books transfer.Books, scope reservation.Scope, initial int64) error {
	own := books.Buckets[scope.Bucket]
	own.Initial = initial
	books.Buckets[scope.Bucket] = own
	if over := books.Difference(); over > 0 {
		return notRecountable(texts.Say("recount.too_many", "n", initial, "sum", books.Version.Total()+over, "allocated", books.Version.Total()))
	}
	return nil
}

// countHeld sets Undecided, Held and ToBeTaken from the bucket's deep reconciliation. It fails if the counts are not exact,
// or a finding must be repaired first.
func (r *Recounting) countHeld(report *reconcile.Report) error {
	if len(report.Scopes) != 1 || report.Scopes[0].Deviation == nil || report.Scopes[0].Redis == nil {
		return errMoving()
	}

	row := report.Scopes[0]
	if !report.Exact(row.Scope) { // orders may change meanwhile: a cancelled one still holds its unit
		return errMoving()
	}
	r.Undecided = *row.Redis.ReservationExpiry

	// The deviation is how far the reserved counter is too high. If it shows 70 with a deviation of 5, 65 units are held.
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

// blocksRecount fails if the finding leaves it uncertain whether a reservation holds a unit, or can still get an order.
func blocksRecount(f reconcile.Finding) error {
	listed, indexRead := f.Evidence.InExpiryIndex()
	_, deductionKnown := f.Evidence.UnitDeducted()
	switch {
	case !taskkind.Of(f.Check).AllowsRecount:
		return notRecountable(blockedBy(f.Check, f.Scope.Reservation(), f.Subject))
	case f.Check == reconcile.CheckOrphanMember && indexRead && !listed:
		return notRecountable(texts.Say("recount.orphan", "id", f.Subject))
	case f.Check == reconcile.CheckLeakedReservation && !f.Evidence.Claimed():
		return notRecountable(texts.Say("recount.leaked", "id", f.Subject))
	case f.Check == reconcile.CheckLostReservation && !deductionKnown:
		return notRecountable(texts.Say("recount.lost", "id", f.Subject))
	default:
		return nil
	}
}

func blockedBy(check string, scope reservation.Scope, id string) texts.Text {
	steps := texts.Kind(check, texts.About{Scope: scope.Tag()}).Steps
	return texts.Say("recount.blocked", "check", check, "id", id, "step", steps[0])
}

// refuseLostReleases fails if a reservation whose hash is lost may belong to an open order_after_release task. It looks as if
// its unit were deducted, so the recount would reserve one, and approving that task would then take a second.
func (a *Approver) refuseLostReleases(ctx context.Context, scope reservation.Scope, report *reconcile.Report) error {
	for _, f := range report.Findings {
		if deducted, _ := f.Evidence.UnitDeducted(); f.Check != reconcile.CheckLostReservation || !deducted {
			continue
		}

		switch concerns, err := a.guard.AfterRelease(ctx, scope); {
		case err != nil:
			return err
		case concerns(f.Subject):
			return notRecountable(texts.Say("approval.decide_first"))
		}
	}

	return nil
}
