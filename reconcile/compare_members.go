package reconcile

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reconcile/stockcount"
	"github.com/seckill/reconciler/reservation"
)

// causes maps contradictions within PostgreSQL to their checks.
var causes = map[string]string{
	reservation.CauseDuplicateOrder:     CheckDuplicateOrder,
	reservation.CauseOrderScopeMismatch: CheckOrderScopeMismatch,
	reservation.CauseUnknownOrderStatus: CheckUnknownOrderStatus,
	reservation.CauseOrderAfterFence:    CheckOrderAfterFence,
	reservation.CauseOrderMissing:       CheckOrderMissing,
}

// judge returns the contradictions in a view. It is a pure function. A fault that makes the other checks
// meaningless is returned alone.
func judge(v view) []contradiction {
	m := v.state.Member
	if m.Malformed != nil {
		return []contradiction{v.found(CheckMalformedReservation, m.Malformed.Error(), "the hash is malformed: "+m.Malformed.Error())}
	}
	if home, edited := v.record.EditedFrom(); edited && home != m.Scope && m.Missing {
		return nil // staff have moved the order here, and its reservation is compared where it is
	}
	if found, alone := judgeOrders(v); alone {
		return found
	}
	found := judgeNumber(v)
	if v.evidence.Cause == reservation.CauseOrderWithoutClaim {
		found = append(found, v.found(CheckOrderWithoutClaim, v.evidence.OrderID, "order "+v.evidence.OrderID+" has no claim"))
	}
	if m.Missing {
		return append(found, judgeMissing(v)...)
	}
	found = append(found, judgeStatus(v)...)
	found = append(found, judgeIndexes(v)...)
	found = append(found, judgeUserKey(v)...)
	found = append(found, judgeRequest(v)...)
	return append(found, judgeExpiry(v)...)
}

// judgeOrders compares the claim with the orders. If alone is true, no other check applies.
func judgeOrders(v view) (found []contradiction, alone bool) {
	check, known := causes[v.evidence.Cause]
	switch {
	case !known || v.evidence.State != reservation.OrderContradictory:
		return nil, false
	// Old orders may be archived. About an undecided reservation the workers open a task, which needs this finding to be accepted.
	case check == CheckOrderMissing && v.closed && (v.state.Missing || v.state.Reservation.Status.Terminal()):
		return nil, true
	default:
		c := v.found(check, check, texts.Clauses(texts.Verbatim(v.contradictory(check)), texts.Mismatches(v.state.Member, v.record)).EN)
		for _, m := range v.record.Mismatches(v.state.Scope, v.state.Reservation.UserID) {
			if m.Found != "" {
				c.redis[m.Field], c.pg[m.Field] = m.Reserved, m.Found
			}
		}
		return []contradiction{c}, true
	}
}

// judgeExpiry finds keys of a reservation that never expire.
func judgeExpiry(v view) []contradiction {
	s := v.state
	var keys []string
	if s.NoExpiry {
		keys = append(keys, s.Keys.Reservation(s.Scope, s.ID))
	}
	if s.MarkerNoExpiry && s.Marker == s.ID { // otherwise it is checked with the other reservation
		keys = append(keys, s.Keys.User(s.Scope, "")+"…") // a user id is not shown
	}
	if len(keys) == 0 {
		return nil
	}
	c := v.found(CheckMissingTTL, strings.Join(keys, " "), "it never expires: "+strings.Join(keys, ", "))
	c.redis["keys"] = keys
	return []contradiction{c}
}

func (v view) contradictory(check string) string {
	claim := "no claim"
	if c := v.record.Claim; c != nil {
		claim = "a claim " + string(c.Outcome)
	}
	var ids []string
	for _, o := range v.record.Orders {
		ids = append(ids, o.OrderID)
	}
	if check == CheckUnknownOrderStatus {
		return "the order view does not map the status of order " + strings.Join(ids, ", ")
	}
	return fmt.Sprintf("%s: %s and orders [%s]", check, claim, strings.Join(ids, " "))
}

// judgeMissing handles a reservation whose hash is gone.
func judgeMissing(v view) []contradiction {
	s := v.state
	indexed := s.InPending || s.InExpiry
	named := namesRequest(s.Request, s.ID)
	switch {
	case v.evidence.State == reservation.OrderExists && v.evidence.Active:
		c := v.lost("active", "active order "+v.evidence.OrderID+", and no reservation")
		c.redis[evidenceUnitDeducted] = indexed || named || s.Marker == s.ID // restore.lua asks the same
		return []contradiction{c}
	case v.evidence.State == reservation.OrderExists && v.deducted():
		return []contradiction{v.lost("cancelled", "cancelled order "+v.evidence.OrderID+" whose unit is still deducted, and no reservation")}
	case v.evidence.State == reservation.OrderExists: // the whole reserve was undone: it holds nothing
		return nil
	case indexed:
		return []contradiction{v.found(CheckOrphanMember, "hash_missing", "an index holds it, its hash is gone, and there is no order")}
	case named:
		return judgeLeaked(v)
	default: // not there at all
		return nil
	}
}

// deducted reports whether a cancelled order without a hash still holds its unit. The request result alone does not
// prove that: it also stays where the shop has given the unit back itself.
func (v view) deducted() bool {
	s := v.state
	return s.InPending || s.InExpiry || s.Marker == s.ID || v.leaks && namesRequest(s.Request, s.ID)
}

// judgeLeaked handles a reservation of which only the request result is left. That result survives a release,
// so it proves no deduction. Once fenced, it is a finding only while the scope has units that nobody holds.
func judgeLeaked(v view) []contradiction {
	const what = "its request was accepted, its hash is gone, no index holds it, and "
	decided := v.evidence.State == reservation.OrderFenced || v.evidence.State == reservation.OrderRejected
	switch {
	case !decided:
		return []contradiction{v.found(CheckLeakedReservation, "hash_missing", what+"there is no order")}
	case v.leaks:
		return []contradiction{v.found(CheckLeakedReservation, "fenced", what+"no order can come any more: its unit may be one of those that nobody holds")}
	default:
		return nil
	}
}

// lost reports a lost reservation. It can be restored automatically only if its order names user and request.
func (v view) lost(cause, message string) contradiction {
	c := v.found(CheckLostReservation, cause, message)
	o := v.record.Orders[0]
	if reservation.ValidateBuyerID(o.UserID) != nil || reservation.ValidateBuyerID(o.RequestID) != nil {
		c.manual, c.message = true, message+"; restore_impossible: the order names no user or no request"
	}
	return c
}

// judgeStatus compares the status with what PostgreSQL has decided.
func judgeStatus(v view) []contradiction {
	status := v.state.Reservation.Status
	decided := v.evidence.State == reservation.OrderFenced || v.evidence.State == reservation.OrderRejected
	switch {
	case v.evidence.State == reservation.OrderExists:
		return judgeOrdered(v)
	case status == reservation.StatusOrderCreated:
		return []contradiction{v.disagreement(CheckOrderCreatedWithoutOrder)}
	case decided && status != reservation.StatusReleased:
		return []contradiction{v.disagreement(CheckStatusBehind)}
	case !decided && status == reservation.StatusReleased:
		return []contradiction{v.found(CheckReleaseWithoutClaim, v.statuses(), "RELEASED without a claim: an order could still be created")}
	default:
		return nil
	}
}

// judgeOrdered compares the status with an order.
func judgeOrdered(v view) []contradiction {
	switch r, order := v.state.Reservation, v.evidence; {
	case r.Status == reservation.StatusReleased && order.Active:
		return []contradiction{v.found(CheckOrderAfterRelease, v.statuses(), "RELEASED, and active order "+order.OrderID)}
	case r.Status == reservation.StatusReleased:
		return nil // cancelled: neither side holds a unit
	case r.Status.Releasing():
		return []contradiction{v.disagreement(CheckOrderAfterReleasePending)}
	case r.Status != reservation.StatusOrderCreated:
		return []contradiction{v.disagreement(CheckStatusBehind)}
	case !order.Active:
		return []contradiction{v.found(CheckCancelledHoldsStock, "cancelled", "cancelled order "+order.OrderID+" holds a unit")}
	default:
		return nil
	}
}

// statuses names what both sides say, as the cause of a contradiction.
func (v view) statuses() string {
	return string(v.state.Reservation.Status) + "/" + string(v.evidence.State)
}

func (v view) disagreement(check string) contradiction {
	return v.found(check, v.statuses(), "Redis says "+string(v.state.Reservation.Status)+", PostgreSQL "+string(v.evidence.State))
}

// judgeIndexes compares the status with the indexes. An undecided hash must be in reservation_expiry whatever
// PostgreSQL says, because its unit is counted there.
func judgeIndexes(v view) []contradiction {
	m := v.state.Member
	status := m.Reservation.Status
	if status.Terminal() {
		if m.InPending || m.InExpiry {
			return []contradiction{v.found(CheckLeftoverMember, string(status), string(status)+", and still in an index")}
		}
		return nil
	}
	var missing []string
	if !m.InExpiry {
		missing = append(missing, string(reservation.ReservationExpiry))
	}
	if status.Unsent() && !m.InPending && v.evidence.State == reservation.OrderNone {
		missing = append(missing, string(reservation.SendPending))
	}
	if len(missing) == 0 {
		return nil
	}
	where := strings.Join(missing, ", ")
	return []contradiction{v.found(CheckUnindexedReservation, where, string(status)+", and not in "+where)}
}

// judgeUserKey compares a reservation with its user key. It skips cancelled orders and reservations that
// are about to be released.
func judgeUserKey(v view) []contradiction {
	s := v.state
	if s.Reservation.Status == reservation.StatusReleased {
		if s.Marker == s.ID {
			c := v.found(CheckUserMarkerMismatch, "of_released", "the user's marker names it, and it is RELEASED")
			c.manual = true // no script removes a user key alone
			return []contradiction{c}
		}
		return nil
	}
	live := v.evidence.State == reservation.OrderNone || (v.evidence.State == reservation.OrderExists && v.evidence.Active)
	if !live || s.Marker == s.ID {
		return nil
	}
	if s.Marker == "" {
		return []contradiction{v.found(CheckUserMarkerMismatch, "none", "the user has no marker")}
	}
	return []contradiction{v.found(CheckUserMarkerMismatch, "names:"+s.Marker, "the user's marker names reservation "+s.Marker)}
}

// judgeRequest compares a live reservation with the result of its request. A
// result that is malformed is found where the shard is read.
func judgeRequest(v view) []contradiction {
	s := v.state
	if s.Reservation.Status == reservation.StatusReleased {
		return nil
	}
	var c contradiction
	switch result, err := reservation.ParseRequestResult(s.Request); {
	case s.Request == "":
		c = v.found(CheckRequestResultMismatch, "none", "reservation "+s.ID+" has no request result")
	case err != nil: // another finding
		return nil
	case !result.Accepts(s.ID) || result.UserID != s.Reservation.UserID:
		c = v.found(CheckRequestResultMismatch, "other", "the request result is not that of reservation "+s.ID)
	default:
		return nil
	}
	c.subject = s.Reservation.RequestID
	return []contradiction{c}
}

// judgeResult compares one request result with the contract.
func judgeResult(r RequestResult) []contradiction {
	c := contradiction{check: CheckRequestResultMismatch, scope: r.Scope, subject: r.RequestID}
	switch _, err := reservation.ParseRequestResult(r.Value); {
	case reservation.RequestShard(r.RequestID) != r.Shard:
		c.cause, c.message = fmt.Sprint("shard:", r.Shard), fmt.Sprintf("the request result is in shard %03d and belongs into %03d", r.Shard, reservation.RequestShard(r.RequestID))
	case err != nil:
		c.cause, c.message = "malformed", err.Error()
	default:
		return nil
	}
	c.redis = map[string]any{"shard": r.Shard, "value": reservation.RequestResultWithoutUser(r.Value)}
	return []contradiction{c}
}

// namesRequest reports whether a request result accepted the reservation. Like restore.lua, it ignores damage
// in the rest of the result, which must not hide a deducted unit.
func namesRequest(value, id string) bool {
	result, _ := reservation.ParseRequestResult(value)
	return result.Accepts(id)
}

func (v view) found(check, cause, message string) contradiction {
	return v.identified(contradiction{
		check: check, scope: v.state.Scope, subject: v.state.ID, cause: cause, message: message,
		redis: v.redis(), pg: v.postgres(),
	})
}

// redis returns the evidence from Redis. It contains no user id.
func (v view) redis() map[string]any {
	s := v.state
	out := map[string]any{"hash": !s.Missing, "send_pending": s.InPending, evidenceInExpiry: s.InExpiry}
	for name, value := range map[string]string{
		"status": string(s.Reservation.Status), "order_id": s.Reservation.OrderID, "request_id": s.Reservation.RequestID, "user_marker": s.Marker,
		"lost_order_id": s.Reservation.LostOrderID,
	} {
		if value != "" {
			out[name] = value
		}
	}
	return out
}

func (v view) postgres() map[string]any {
	out := map[string]any{"state": v.evidence.State, evidenceClaim: nil}
	if c := v.record.Claim; c != nil {
		out[evidenceClaim] = c.Outcome
	}
	if len(v.record.Orders) > 0 {
		var ids []string
		for _, o := range v.record.Orders {
			ids = append(ids, o.OrderID)
		}
		slices.Sort(ids)
		out["orders"], out["active"] = ids, v.evidence.Active
	}
	return out
}

// causeUnnumbered is that of an order whose number Redis merely lacks. In some shops that is every order.
const causeUnnumbered = "unnumbered"

// causeNumberOfLost is that of a number which Redis has, although PostgreSQL has lost the order.
const causeNumberOfLost = "order_lost"

// judgeNumber compares the number of a reservation's one order with those that
// its hash and its claim have noted.
func judgeNumber(v view) []contradiction {
	if v.state.NamesLostOrder(v.evidence) {
		return []contradiction{v.found(CheckOrderRenumbered, causeNumberOfLost, "Redis has the number "+v.state.Reservation.OrderID+" of a lost order, which another buyer may get")}
	}

	var noted []string
	if len(v.state.Renumber(v.evidence)) > 0 {
		noted = append(noted, "Redis has "+cmp.Or(v.state.Reservation.OrderID, "none"))
	}
	if v.claimHasOldNumber() {
		noted = append(noted, "the claim has "+v.record.Claim.OrderID)
	}
	if len(noted) == 0 {
		return nil
	}

	// A number that was removed with its lost order is replaced like any other, and does not wait for a deep run.
	neverNumbered := v.state.Reservation.OrderID == "" && v.state.Reservation.LostOrderID == ""

	cause := "renumbered"
	if neverNumbered && !v.claimHasOldNumber() {
		cause = causeUnnumbered
	}

	return []contradiction{v.found(CheckOrderRenumbered, cause, "the order's number is "+v.evidence.OrderID+" now; "+strings.Join(noted, ", "))}
}

func (v view) claimHasOldNumber() bool {
	return v.record.Claim != nil && v.evidence.Supersedes(v.record.Claim.OrderID)
}

// Contradiction is evidence in PostgreSQL against a reservation's final status in Redis.
type Contradiction struct {
	Check   Check
	Message string
}

// ContradictsDecided returns the evidence against a final status, or nil. Workers never look at a decided
// reservation again, so only a reconciliation finds this. Set closed if the version is CLOSED.
func ContradictsDecided(m reservation.Member, record reservation.Record, closed bool) *Contradiction {
	if m.Missing || m.Malformed != nil || !m.Reservation.Status.Terminal() {
		return nil
	}
	v := view{
		state: stockcount.MemberState{Member: m}, record: record, closed: closed,
		evidence: reservation.ClassifyOrders(m.Scope, m.Reservation.UserID, record),
	}
	found, alone := judgeOrders(v)
	if !alone {
		found = judgeStatus(v)
	}
	for _, c := range found {
		if check, _ := FindCheck(c.check); check.Severity.Drift() {
			return &Contradiction{check, c.message}
		}
	}
	return nil
}
