package reconcile

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/seckill/reconciler/internal/transfer"
	"github.com/seckill/reconciler/reconcile/stockcount"
	"github.com/seckill/reconciler/reservation"
)

// The checks of cross-bucket transfers.
const (
	CheckStuckTransfer    = "stuck_transfer"
	CheckTransferConflict = reservation.TaskTransferConflict
)

// defaultStuckAfter is how long a pair of markers may be unequal.
const defaultStuckAfter = time.Minute

var transferChecks = []Check{
	{
		ID: CheckStuckTransfer, Level: LevelQuick,
		Compares: "the units that each transfer took out of a bucket with those that came into the other",
		Cost:     "the journal of transfers, and one script call a bucket of the versions that have any",
		Repair:   RepairAutomatic,
		needs:    needs{transfers: true}, compare: stuckTransfers,
	},
	{
		ID: CheckTransferConflict, Level: LevelQuick,
		Compares: "the markers of transfers with the journal and, where units are still to be moved, the sums of the version",
		Cost:     "the same reads",
		Repair:   RepairManual,
		needs:    needs{transfers: true}, compare: conflictingTransfers,
	},
}

// readTransfers lists the versions that have transfers. It must run before the round reads any bucket.
func (r *run) readTransfers(ctx context.Context) {
	r.reader.journalled, r.reader.journalErr = nil, nil
	if !r.reader.needs.transfers || r.source.Transfers == nil {
		return
	}
	f := r.options.Filter
	versions, err := r.source.Transfers.Journal.Versions(ctx, transfer.Filter{
		ActivityID: f.ActivityID, SKUID: f.SKUID, Version: f.Version, Journalled: true,
	})
	r.reader.journalled, r.reader.journalErr = map[skuName][]transfer.Version{}, err
	for _, v := range versions {
		name := skuName{v.Key.ActivityID, v.Key.SKUID}
		r.reader.journalled[name] = append(r.reader.journalled[name], v)
	}
}

// readBooks reads the transfer markers and stocks of the SKUs' buckets. A failure fails the whole version, since
// its sum is unknown.
func (r *reader) readBooks(ctx context.Context, g group) {
	if !r.needs.transfers || r.transfers == nil {
		return
	}
	var versions []transfer.Version
	var owners group
	for _, k := range g {
		for _, v := range r.beginBooks(k) {
			versions, owners = append(versions, v), append(owners, k)
		}
	}
	if len(versions) == 0 {
		return
	}
	for i, b := range r.transfers.Books(ctx, versions) {
		if err := b.Check(); err != nil && !errors.Is(err, transfer.ErrContradictory) {
			owners[i].failTransfers(b.Version.Key.Version, SourceRedis, err)
		} else {
			owners[i].books[b.Version.Key.Version] = b
		}
	}
}

// beginBooks returns the versions of a SKU whose books are to be read.
func (r *reader) beginBooks(k *skuReading) []transfer.Version {
	k.books, k.unread, k.stuckAfter = map[int64]transfer.Books{}, map[int64]bool{}, r.stuckAfter
	if r.journalErr != nil {
		for _, v := range k.SKU.Versions {
			k.failTransfers(v.Number, SourcePostgres, r.journalErr)
		}
		return nil
	}
	return slices.DeleteFunc(slices.Clone(r.journalled[nameOf(k.SKU)]), func(v transfer.Version) bool { return !k.full(v.Key.Version) })
}

func (k *skuReading) failTransfers(version int64, source string, err error) {
	k.unread[version] = true
	stockcount.FailAll(k.where(func(s *scopeReading) bool { return s.Full && s.Scope.Version == version }), source, err)
}

func (k *skuReading) full(version int64) bool {
	return slices.ContainsFunc(k.Scopes, func(s *scopeReading) bool { return s.Full && s.Scope.Version == version })
}

// expected returns the initial stock that a bucket should have after its transfers and its withholding.
func (k *skuReading) expected(v stockcount.Version, b reservation.Bucket) int64 {
	if books, journalled := k.books[v.Number]; journalled && books.Check() == nil {
		return books.Expected(b.ID)
	}

	units := b.Initial + b.Supplied
	if s := k.ByName[k.SKU.Scope(v, b)]; s != nil && s.Stock != nil {
		units -= s.Stock.Withheld
	}
	return units
}

// stuckTransfers finds transfers whose two markers have differed for too long, with one finding for each donor,
// and units that should be withheld and are on sale.
func stuckTransfers(k *skuReading) []contradiction {
	var out []contradiction
	for _, books := range k.books {
		if books.Check() != nil || books.Difference() != 0 {
			continue // transfer_conflict, or allocation_mismatch
		}

		stuck := k.stuckPairs(books)
		for _, b := range books.Version.Buckets {
			scope := books.Version.Key.Scope(b.ID)
			if pairs := stuck[scope]; len(pairs) > 0 && k.ByName[scope] != nil && k.ByName[scope].Full {
				out = append(out, stuckIn(scope, pairs))
			}
		}

		if c, found := k.unreachedLevel(books); found && len(stuck[c.scope]) == 0 { // one repair finishes both
			out = append(out, c)
		}
	}
	return out
}

func (k *skuReading) stuckPairs(books transfer.Books) map[reservation.Scope][]transfer.Pair {
	stuck := map[reservation.Scope][]transfer.Pair{}
	for _, p := range books.Unequal() {
		if books.Idle(p) > k.stuckAfter && !k.mayWait(books, p) && (p.InTransit() < 0 || !p.Frozen()) { // a closed bucket would not sell them
			scope := p.Transfer.Scope()
			stuck[scope] = append(stuck[scope], p)
		}
	}
	return stuck
}

func (k *skuReading) beingRolled(books transfer.Books) bool {
	return slices.ContainsFunc(k.SKU.Versions, func(v stockcount.Version) bool { return v.Number == books.Version.Key.Version && v.Successor != 0 })
}

// mayWait reports whether the pair only waits to keep units from buyers, and no buyer can get one meanwhile: the sale is
// sold out, has ended, is closed or is being rolled. It may then wait indefinitely, and a roll allows for its units.
// It goes on when a unit comes free.
func (k *skuReading) mayWait(books transfer.Books, p transfer.Pair) bool {
	rolled := k.beingRolled(books)
	inRedisAlone := p.Transfer.Kind != "" || books.Untaken() < 0 // the latter: its units are still withheld
	ended := p.Donor.TimeMS >= books.Version.EndsAt.UnixMilli()
	over := ended || p.Donor.State == reservation.ScopeClosed
	offered := slices.ContainsFunc(books.Version.Buckets, func(b reservation.Bucket) bool {
		return b.State != reservation.ScopeClosed && books.Buckets[b.ID].Available > 0
	})
	if !p.Transfer.IsSupply() { // orders beyond the version's units are the finding oversold
		return p.Starved() && (ended || !offered || (rolled && !sells(books)))
	}
	return p.Starved() && (rolled || inRedisAlone && (over || !offered))
}

// sells reports whether a buyer can get a unit now, as is still possible if a roll was interrupted before its pause.
func sells(books transfer.Books) bool {
	return slices.ContainsFunc(books.Version.Buckets, func(b reservation.Bucket) bool {
		stock := books.Buckets[b.ID]
		return stock.State == reservation.ScopeActive && stock.Available > 0
	})
}

func stuckIn(scope reservation.Scope, pairs []transfer.Pair) contradiction {
	var causes, texts []string
	markers := map[string]any{}
	rows := map[string]any{}
	for _, p := range pairs {
		t, out, in := p.Transfer, p.Out().Amount, p.In().Amount
		causes = append(causes, fmt.Sprint(t.ID, "=", out, "/", in))
		name := fmt.Sprintf("transfer %s to bucket %d", t.ID, t.Receiver)
		if t.IsSupply() {
			name = "supply " + t.ID
		}
		texts = append(texts, name+": "+p.Step().Why)
		markers[t.ID] = map[string]any{"out": out, "in": in}
		rows[t.ID] = map[string]any{"receiver": t.Receiver, "amount": t.Amount, "state": t.State}
	}
	return contradiction{
		check: CheckStuckTransfer, scope: scope, cause: "unequal:" + strings.Join(causes, ","), message: strings.Join(texts, "; "),
		redis: map[string]any{"transfers": markers}, pg: map[string]any{"transfers": rows},
	}
}

// conflictingTransfers finds the contradictions that stop the transfer worker.
func conflictingTransfers(k *skuReading) []contradiction {
	var out []contradiction
	for _, v := range k.SKU.Versions {
		books, journalled := k.books[v.Number]
		at := k.firstFull(v)
		if !journalled || at == nil {
			continue
		}
		c := contradiction{check: CheckTransferConflict, scope: at.Scope}
		switch err := books.Check(); {
		case err != nil:
			c.cause, c.message = transfer.CauseMarker, err.Error()
		case books.Difference() != 0 && waiting(books) > 0:
			c.cause, c.lo, c.hi = transfer.CauseSum, books.Difference(), books.Difference()
			c.message = fmt.Sprintf("%d transfers wait: the initial stocks of %d buckets are %d units and %d are in transit, but %d were allocated",
				waiting(books), v.Count, books.Initial(), books.InTransit(), books.Version.Total())
			c.redis = map[string]any{
				"initial_of_all_buckets": books.Initial(), "in_transit": books.InTransit(), "unexpected_initial": unexpected(books),
			}
			c.pg = map[string]any{"allocated": books.Version.Total(), "waiting": waiting(books)}
		default:
			continue
		}
		out = append(out, c)
	}
	return out
}

// firstFull returns the first bucket of the version that is read. The worker names the same one, so both
// report one task.
func (k *skuReading) firstFull(v stockcount.Version) *scopeReading {
	for _, b := range v.Buckets {
		if s := k.ByName[k.SKU.Scope(v, b)]; s != nil && s.Full {
			return s
		}
	}
	return nil
}

// unexpected returns the buckets whose initial stock differs from registration plus transfers.
func unexpected(books transfer.Books) map[string]any {
	out := map[string]any{}
	for _, b := range books.Version.Buckets {
		if is, should := books.Buckets[b.ID].Initial, books.Expected(b.ID); is != should {
			out[strconv.FormatInt(b.ID, 10)] = map[string]any{"is": is, "expected": should}
		}
	}
	return out
}

// waiting counts the transfers that a recount of the version would let go on.
func waiting(b transfer.Books) (n int) {
	if b.Closed() {
		return 0
	}
	for _, p := range b.Pairs() {
		if p.Unfinished() {
			n++
		}
	}
	return n
}
