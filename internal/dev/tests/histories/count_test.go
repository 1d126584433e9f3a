package histories

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/seckill/reconciler/reservation"
)

// The count reads keys, tables and the log of writes. It uses nothing of the product but the
// names of the keys. Every exception that it allows is in docs/learn/promises.md.

// checkRelease checks S1 at the moment at which a unit is given back, by a process that has
// been at work since the given step.
func (w *world) checkRelease(r *purchase, since int) {
	v := w.verdicts()[r.id]
	fenceLostMeanwhile := r.fenceLostAt > since
	if (!v.excluded() || v.ordered()) && !fenceLostMeanwhile {
		w.breaks = append(w.breaks, fmt.Sprintf("S1: a unit is released without a fence: %s at step %d, %+v", r.name, len(w.played), v))
	}
}

// A census is one count of a system at rest.
type census struct {
	*world
	verdicts map[string]verdict
	tasks    []task
	// excused holds the buckets to which an exception applies, so that a reconciliation rightly finds something there.
	excused map[reservation.Scope]bool
	broken  []string
}

// books are the sums of one version.
type books struct {
	allocated, initial, available int64
	inClosed                      int64       // available units that nobody can buy
	idle                          int64       // units that are held without an active order
	undecided                     int64       // those of them whose release waits for an operator
	deficits                      []*purchase // active orders that hold no unit
}

func (sums *books) addAvailable(b bucket, units int64) {
	sums.available += units
	if b.State == "CLOSED" {
		sums.inClosed += units
	}
}

type stock struct {
	Initial   int64 `redis:"initial"`
	Available int64 `redis:"available"`
	Reserved  int64 `redis:"reserved"`
	Withheld  int64 `redis:"withheld"`
}

// count returns the broken guarantees, each as "promise: rule: details".
// reconciliation is the outcome of the daemon's last deep pass.
func (w *world) count(reconciliation string) []string {
	c := &census{world: w, verdicts: w.verdicts(), tasks: w.tasks()}
	for _, r := range w.purchases {
		c.countMoves(r)
	}
	buckets := w.buckets()
	newest := buckets[len(buckets)-1].Version
	for version := int64(1); version <= newest; version++ {
		var sums books
		for _, b := range buckets {
			if b.Version == version {
				c.countBucket(b, &sums)
				state := c.redis.HGet(c.ctx, reservation.DefaultKeyspace.Meta(b.Scope), "state").Val()
				c.expectf(version == newest || state == "CLOSED", "L2: two versions sell the same units: %s is %s", slotOf(b.Scope), state)
			}
		}
		if c.countVersion(version, sums); version == newest && !c.excusesVersion(version) && !w.rolling() && !w.pausedByRoll() {
			c.countOffer(version, sums)
		}
	}
	units := w.goods()
	c.expectf(units >= w.ledger.granted-w.ledger.maybeWithdrawn && units <= w.ledger.granted+w.ledger.maybeAdded+w.ledger.withdrawnWhileWithheld+w.withdrawnUnitsLostTwice(),
		"L2: the shop has other units than people have granted: it has %d, and the ledger %+v", units, w.ledger)
	if len(c.excused) == 0 {
		alarmed := strings.Contains(reconciliation, "drift=") || strings.Contains(reconciliation, "incomplete=")
		c.expectf(!alarmed, "L2: the comparison does not end as consistent: %s", reconciliation)
		c.expectf(!w.rolling(), "L1: a roll leaves the sale closed: v%d", newest)
	} else {
		c.countFindings()
		c.countUnchecked()
	}
	return c.broken
}

// countFindings checks that the last reconciliation has found drift only where an exception applies. Checks that add up
// a version, or the versions that rolls have joined, may name any of their buckets.
func (c *census) countFindings() {
	for _, f := range column[struct {
		Check           string
		Version, Bucket int64
	}](c.world, `SELECT DISTINCT (check_id, activity_version, bucket_id) FROM seckill.finding
		WHERE severity IN ('critical', 'error') AND repair_state <> 'done' AND bucket_id IS NOT NULL AND run_id = (
			SELECT coalesce(findings_of, run_id) FROM seckill.reconcile_run ORDER BY finished_at DESC NULLS LAST LIMIT 1)`) {
		scope := reservation.Scope{ActivityID: activity, SKUID: sku, Version: f.Version, Bucket: f.Bucket}
		known := c.excused[scope]
		switch f.Check {
		case "oversold": // no exception makes a false alarm true
			known = column[int64](c.world, `SELECT count(*) FROM shop.orders WHERE status <> 'CANCELLED'`)[0] > c.ledger.granted-c.ledger.maybeWithdrawn
		case "allocation_mismatch", "transfer_conflict", "stuck_transfer", "sold_mismatch", "offers_too_many":
			known = c.excusesVersion(f.Version)
		}
		c.expectf(known, "L2: the comparison does not end as consistent: %s in %s", f.Check, slotOf(scope))
	}
}

// countUnchecked checks that the last reconciliation was incomplete only where an exception applies. A damaged bucket
// keeps the sums of its version from being checked.
func (c *census) countUnchecked() {
	for _, gap := range column[struct {
		Version int64
		Reason  string
	}](c.world, `SELECT (coalesce((gap -> 'scope' ->> 'activity_version')::bigint, -1), gap ->> 'reason')
		FROM jsonb_array_elements((SELECT report -> 'incomplete' FROM seckill.reconcile_run ORDER BY finished_at DESC NULLS LAST LIMIT 1)) AS gap`) {
		c.expectf(c.excusesVersion(gap.Version), "L2: the comparison does not end as consistent: incomplete in v%d: %s", gap.Version, gap.Reason)
	}
}

func breaksRule(breaks []string, rule string) bool {
	return slices.ContainsFunc(breaks, func(broken string) bool { return strings.HasPrefix(broken, rule) })
}

func (c *census) expectf(kept bool, format string, args ...any) {
	if !kept {
		c.broken = append(c.broken, fmt.Sprintf(format, args...))
	}
}

// excuse notes that an exception applies to a bucket, if it does.
func (c *census) excuse(scope reservation.Scope, applies bool) bool {
	if applies && c.excused == nil {
		c.excused = map[reservation.Scope]bool{}
	}
	if applies {
		c.excused[scope] = true
	}
	return applies
}

func (c *census) excusesVersion(version int64) bool {
	return slices.ContainsFunc(slices.Collect(maps.Keys(c.excused)), func(s reservation.Scope) bool { return s.Version == version })
}

// asks reports whether a task of one of these kinds or causes puts the scope in front of an operator.
func (c *census) asks(scope reservation.Scope, about ...string) bool {
	return slices.ContainsFunc(c.tasks, func(t task) bool {
		return t.Slot == slotOf(scope) && (slices.Contains(about, t.Kind) || slices.Contains(about, t.Cause))
	})
}

// countMoves checks S2 and S1 on the writes in force. They also tell of reservations whose keys are gone.
func (c *census) countMoves(r *purchase) {
	moves := c.redis.moves(r)
	allowed := []int64{+1, -1}
	if r.fenceLostAt > 0 {
		allowed = append(allowed, +1) // an order came after the release, and an operator gave it a unit
	}
	c.expectf(lives(moves, allowed) <= 1+r.forgotten, "S2: a reservation moves more than its unit: %s moved %v", r.name, moves)

	if v := c.verdicts[r.id]; len(moves) > 0 && moves[len(moves)-1] < 0 {
		// Cancelling the late order is one of the task's remedies, and ends it.
		cancelled := v.ordered() && !v.active()
		known := c.excuse(r.scope, r.fenceLostAt > 0 && (!v.excluded() || v.ordered()) && (cancelled || c.asks(r.scope, "order_after_release", "not_refenced")))
		c.expectf(v.excluded() && !v.ordered() || known, "S1: a released unit has or can get an order: %s, %+v", r.name, v)
	}
}

// impossible is more lives than any reservation has.
const impossible = 1000

// lives is the least number of reservations that make these moves one after the other, if each makes the first of the allowed ones.
func lives(moves, allowed []int64) int {
	if len(moves) == 0 {
		return 0
	}
	least := impossible
	for n := 1; n <= min(len(moves), len(allowed)) && moves[n-1] == allowed[n-1]; n++ {
		least = min(least, 1+lives(moves[n:], allowed))
	}
	return least
}

// countBucket checks L1, and L2 as far as one bucket tells.
func (c *census) countBucket(b bucket, sums *books) {
	slot := slotOf(b.Scope)
	var s stock
	c.must(c.redis.HGetAll(c.ctx, reservation.DefaultKeyspace.Stock(b.Scope)).Scan(&s))
	sums.allocated += b.Initial
	sums.initial += s.Initial + s.Withheld

	// Damage stays with an operator where the recount is refused: in a closed bucket, an oversold version, and beside a lost order.
	unnamed := slices.ContainsFunc(c.purchases, func(r *purchase) bool { return r.scope == b.Scope && c.namedByNothing(r) })
	oversold := s.Available == 0 && int64(len(c.restoredAfterRelease(b))) > c.availableBeside(b)
	refused := b.State == "CLOSED" || unnamed || oversold || c.restored && c.asks(b.Scope, "order_created_without_order")
	beyondRepair := c.excuse(b.Scope, refused && c.damaged[slot] && c.asks(b.Scope, recounted...))
	if !beyondRepair {
		// Returns wait for the roll, and that for an operator. But a deficit is what a return would end.
		if !c.excuse(b.Scope, c.pausedByRoll() && slices.ContainsFunc(c.tasks, func(t task) bool { return t.Kind != "deficit" })) {
			c.countReturns(b)
		}
		sums.addAvailable(b, s.Available)
	} else if s.Initial != s.Available+s.Reserved {
		sums.initial += c.unitsKeptOutOf(b)
		if c.redis.HGet(c.ctx, reservation.DefaultKeyspace.Meta(b.Scope), "state").Val() == "CLOSED" {
			sums.initial -= c.lostDebitsOf(b) // its damaged stock cannot be debited again, and sells nothing
		}
	}
	var held int64
	for _, r := range c.purchases {
		if r.scope == b.Scope && c.holdsUnit(r, sums, beyondRepair) {
			held++
		}
	}
	if beyondRepair {
		return
	}
	c.expectf(s.Reserved <= held && s.Reserved >= held-c.lostTwice(b), "L2: reserved is not what the orders hold: %s has %+v, they hold %d", slot, s, held)
	c.expectf(s.Initial == s.Available+s.Reserved && s.Available >= 0, "L2: the stock does not add up: %s has %+v", slot, s)
}

// availableBeside counts the available units of the version's other buckets.
func (c *census) availableBeside(b bucket) (units int64) {
	for _, other := range c.buckets() {
		if other.Version == b.Version && other.Bucket != b.Bucket {
			available, _ := c.redis.HGet(c.ctx, reservation.DefaultKeyspace.Stock(other.Scope), "available").Int64()
			units += max(available, 0)
		}
	}
	return units
}

// availableIn counts the available units of a version.
func (c *census) availableIn(version int64) int64 {
	return c.availableBeside(bucket{Version: version, Bucket: -1})
}

// restoredAfterRelease lists the released reservations that lost both fence and record, and were then restored for a late
// order without taking a unit. docs/learn/promises.md lists this limit.
func (c *census) restoredAfterRelease(b bucket) []*purchase {
	return slices.DeleteFunc(slices.Clone(c.purchases), func(r *purchase) bool {
		return r.scope != b.Scope || !r.restoredWithoutUnit || r.fenceLostAt == 0
	})
}

// lostTwice counts those of them that have lost that order too. The stock is right without a unit for them.
func (c *census) lostTwice(b bucket) (n int64) {
	for _, r := range c.restoredAfterRelease(b) {
		if !c.verdicts[r.id].ordered() && c.asks(b.Scope, "order_created_without_order") {
			n++
		}
	}
	return n
}

// unitsKeptOutOf counts the units that have left other buckets for this one, whose damaged stock takes none.
func (c *census) unitsKeptOutOf(b bucket) (units int64) {
	for _, t := range column[struct {
		ID    string
		Donor int64
	}](c.world, `SELECT (transfer_id, donor_bucket) FROM seckill.bucket_transfer WHERE activity_version = $1 AND receiver_bucket = $2`, b.Version, b.Bucket) {
		out, _ := c.redis.HGet(c.ctx, reservation.DefaultKeyspace.Transfer(b.VersionID().Scope(t.Donor), t.ID), "amount").Int64()
		in, _ := c.redis.HGet(c.ctx, reservation.DefaultKeyspace.Transfer(b.Scope, t.ID), "amount").Int64()
		units += max(out-in, 0)
	}
	c.expectf(!c.asks(b.VersionID().Scope(0), "marker"), "L1: a task blames a transfer's record for a damaged stock: %s", slotOf(b.Scope))
	return units
}

// lostDebitsOf counts the units that a failover put back into a bucket after they had arrived elsewhere.
func (c *census) lostDebitsOf(b bucket) (units int64) {
	for _, t := range column[struct {
		ID       string
		Receiver int64
	}](c.world, `SELECT (transfer_id, receiver_bucket) FROM seckill.bucket_transfer WHERE activity_version = $1 AND donor_bucket = $2`, b.Version, b.Bucket) {
		out, _ := c.redis.HGet(c.ctx, reservation.DefaultKeyspace.Transfer(b.Scope, t.ID), "amount").Int64()
		in, _ := c.redis.HGet(c.ctx, reservation.DefaultKeyspace.Transfer(b.VersionID().Scope(t.Receiver), t.ID), "amount").Int64()
		units += max(in-out, 0)
	}
	return units
}

// lostDebitsIn counts them for all buckets of a version.
func (c *census) lostDebitsIn(version int64) (units int64) {
	for _, b := range c.buckets() {
		if b.Version == version {
			units += c.lostDebitsOf(b)
		}
	}
	return units
}

// holdsUnit checks one reservation, and reports whether it accounts for a reserved unit. No unit moves in a bucket whose
// numbers are beyond repair, so there a reservation may be left half way to its release, and an order without a unit.
func (c *census) holdsUnit(r *purchase, sums *books, frozen bool) bool {
	v := c.verdicts[r.id]
	status := c.redis.HGet(c.ctx, reservation.DefaultKeyspace.Reservation(r.scope, r.id), "status").Val()
	marked := c.redis.Get(c.ctx, reservation.DefaultKeyspace.User(r.scope, r.user)).Val() == r.id
	requestLost := status != "" && status != "RELEASED" && !c.redis.HExists(c.ctx, reservation.DefaultKeyspace.Request(r.scope, r.name), r.name).Val()
	c.excuse(r.scope, requestLost && c.damaged[slotOf(r.scope)] && c.asks(r.scope, "request_result_mismatch"))
	halfReleased := frozen && v.excluded() && (c.indexed(r) || status != "" && !reservation.Status(status).Terminal())
	if c.excuse(r.scope, c.indexed(r) && c.waitsForAnOperator(r, status) || halfReleased) {
		sums.idle++
		sums.undecided++
		return true
	}
	c.expectf(!c.indexed(r), "L1: a reservation stays in an index: %s is %q, %+v", r.name, status, v)
	if status == "" && v.active() && c.holdsUnprovedUnit(r) {
		c.excuse(r.scope, true)
		return true
	}
	switch status {
	case "ORDER_CREATED":
		if c.namedByNothing(r) && len(c.redis.moves(r)) == 0 {
			return false // its unit serves an order whose reservation a failover lost, so no count shows either loss
		}
		known := c.excuse(r.scope, r.orderLost && !v.ordered() && (frozen || c.asks(r.scope, "order_created_without_order")))
		c.expectf(v.ordered() || known, "L2: a unit is held for no order: %s, %+v", r.name, v)
		if !v.active() {
			sums.idle++
		}
		return true
	case "RELEASED", "":
		c.expectf(status == "" || !marked, "L1: a released reservation keeps its user from buying: %s", r.name)
		if v.active() && !frozen {
			sums.deficits = append(sums.deficits, r)
		}
		return false
	default:
		// Only a recount finds one that is in no index and has no request result.
		closed := c.redis.HGet(c.ctx, reservation.DefaultKeyspace.Meta(r.scope), "state").Val() == "CLOSED"
		c.expectf(frozen && closed && requestLost, "L1: a reservation stays undecided: %s is %s, %+v", r.name, status, v)
		return true
	}
}

// waitsForAnOperator reports whether a task rightly keeps the reservation from being released.
func (c *census) waitsForAnOperator(r *purchase, status string) bool {
	ownerUnknown := r.nameless && status == "" && c.asks(r.scope, "orphan_member")
	halted := c.restored && c.damaged[slotOf(r.scope)] && c.asks(r.scope, "not_refenced")
	return ownerUnknown || halted && !c.verdicts[r.id].ordered() && !reservation.Status(status).Terminal()
}

// namedByNothing reports whether a confirmed reservation has lost both its order and its request.
// A reconciliation sees only its unit, and a recount is refused.
func (c *census) namedByNothing(r *purchase) bool {
	confirmed := c.redis.HGet(c.ctx, reservation.DefaultKeyspace.Reservation(r.scope, r.id), "status").Val() == "ORDER_CREATED"
	return confirmed && r.orderLost && !c.verdicts[r.id].ordered() && !c.redis.HExists(c.ctx, reservation.DefaultKeyspace.Request(r.scope, r.name), r.name).Val()
}

// holdsUnprovedUnit reports whether the reservation still has its unit, although every key that
// would prove it is gone. The daemon wants another unit for it and, finding none, asks an operator.
func (c *census) holdsUnprovedUnit(r *purchase) bool {
	return r.nameless && slices.Equal(c.redis.moves(r), []int64{+1}) && c.asks(r.scope, "deficit")
}

func (c *census) indexed(r *purchase) bool {
	return slices.ContainsFunc([]reservation.Index{reservation.SendPending, reservation.ReservationExpiry}, func(index reservation.Index) bool {
		return c.redis.ZScore(c.ctx, reservation.DefaultKeyspace.Index(r.scope, index), r.id).Err() == nil
	})
}

// countVersion checks L2 across the buckets.
func (c *census) countVersion(version int64, sums books) {
	undone := c.countAdjustments(version, sums)
	sums.allocated += c.adjusted(version) + undone
	// A failover may have doubled a unit on its way between two buckets. That is harmless while nobody can buy, and the
	// active orders hold no more units than there are. An operator has nothing to do then, so nothing is excused.
	doubled := min(c.lostDebitsIn(version), sums.initial-sums.allocated)
	if doubled > 0 && sums.available == sums.inClosed && doubled+undone <= sums.idle+sums.inClosed {
		sums.allocated += doubled
		undone += doubled
	}
	c.expectf(sums.initial == sums.allocated, "L2: transfers changed the number of units: v%d has %d of %d", version, sums.initial, sums.allocated)

	undone += max(c.untaken(version), 0)
	// PostgreSQL may have sold the unit of a cancelled order again, while Redis still holds it.
	soldAgain := sums.available == 0 && int64(len(sums.deficits))+undone <= sums.idle
	for _, r := range sums.deficits {
		c.excuse(r.scope, true)
		covered := r.uncancelledAt > 0 && c.hasGoodsBeyondGrant()
		c.expectf(soldAgain && (covered || c.asks(r.scope, "deficit", "order_after_release")),
			"L2: an order holds no unit: %s in %s; its version has %d available and %d idle", r.name, slotOf(r.scope), sums.available, sums.idle)
	}
}
