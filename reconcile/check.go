package reconcile

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/seckill/reconciler/internal/rules/taskkind"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reservation"
)

// Severity decides how a finding affects the verdict. Critical and error findings are drift. The others are
// only reported.
type Severity string

// The severities of findings.
const (
	SeverityCritical Severity = "critical"
	SeverityError    Severity = "error"
	SeverityWarning  Severity = "warning"
	SeverityInfo     Severity = "info"
)

// Drift reports whether a finding of this severity is drift.
func (s Severity) Drift() bool { return s == SeverityCritical || s == SeverityError }

var gravest = []Severity{SeverityCritical, SeverityError, SeverityWarning, SeverityInfo}

// Gravity orders severities, the gravest first and unknown ones last.
func (s Severity) Gravity() int {
	if i := slices.Index(gravest, s); i >= 0 {
		return i
	}
	return len(gravest)
}

// RepairKind says who may put a finding right.
type RepairKind string

// The kinds of repair.
const (
	RepairAutomatic RepairKind = "automatic" // by a script that checks its reason again
	RepairManual    RepairKind = "manual"    // by an operator
	RepairNone      RepairKind = "none"      // another check names what is to be repaired
)

// RepairState says how far a repair has come.
type RepairState string

// The states of a repair.
const (
	RepairStateNone            RepairState = "none"
	RepairStatePlanned         RepairState = "planned"
	RepairStateDone            RepairState = "done"
	RepairStateFailed          RepairState = "failed"
	RepairStatePendingApproval RepairState = "pending_approval"
)

// The ids of the checks.
const (
	CheckConfigMissing      = reservation.TaskConfigMissing
	CheckInvariantBroken    = "invariant_broken"
	CheckAllocationMismatch = reservation.TaskAllocationMismatch
	CheckCountDrift         = reservation.TaskCountDrift
	CheckUnregisteredScope  = reservation.TaskUnregisteredScope
	CheckOversold           = "oversold"
	CheckStateRegressed     = "state_regressed"
	CheckTimesChanged       = "times_changed"
	CheckRetentionRisk      = "retention_risk"
	CheckSoldMismatch       = "sold_mismatch"
	CheckOffersTooMany      = "offers_too_many"
	CheckEnvironment        = "environment"

	CheckMalformedReservation     = "malformed_reservation"
	CheckLostReservation          = "lost_reservation"
	CheckDeficit                  = "deficit"
	CheckStatusBehind             = "status_behind"
	CheckOrderAfterReleasePending = "order_after_release_pending"
	CheckOrderAfterRelease        = "order_after_release"
	CheckReleaseWithoutClaim      = "release_without_claim"
	CheckOrderCreatedWithoutOrder = "order_created_without_order"
	CheckOrderAfterFence          = "order_after_fence"
	CheckOrderMissing             = "order_missing"
	CheckOrderWithoutClaim        = "order_without_claim"
	CheckOrderRenumbered          = "order_renumbered"
	CheckDuplicateOrder           = "duplicate_order"
	CheckOrderScopeMismatch       = "order_scope_mismatch"
	CheckUnknownOrderStatus       = "unknown_order_status"
	CheckOrphanMember             = "orphan_member"
	CheckLeakedReservation        = "leaked_reservation"
	CheckUnindexedReservation     = "unindexed_reservation"
	CheckLeftoverMember           = "leftover_member"
	CheckUserMarkerMismatch       = "user_marker_mismatch"
	CheckRequestResultMismatch    = "request_result_mismatch"
	CheckMissingTTL               = "missing_ttl"
	CheckCancelledHoldsStock      = "cancelled_order_holds_stock"
)

// The levels of checks: the cheapest pass that includes one.
const (
	LevelQuick = "quick" // every run
	LevelSet   = "set"   // a run, in scopes with drift; with --deep in all
	LevelDeep  = "deep"  // a run with --deep, or one that names the check
)

// The values of [Check].Source.
const (
	RaisedByReconcile = "reconcile" // a run looks for it
	RaisedByWorkers   = "worker"    // a worker meets it at its work, and opens a task
)

// Check is one thing that a run may look for.
type Check struct {
	ID       string     `json:"id"`
	Severity Severity   `json:"severity"`
	Source   string     `json:"source"`   // reconcile or worker: who raises it
	Level    string     `json:"level"`    // quick, set or deep: the cheapest pass that includes it; "" where no run looks for it
	Compares string     `json:"compares"` // what it compares
	Cost     string     `json:"cost"`     // what it reads
	Repair   RepairKind `json:"repair"`
	Advice   string     `json:"advice"` // what an operator does about a finding

	needs   needs
	compare func(*skuReading) []contradiction // nil at LevelSet, where [judge] makes them, and at LevelDeep
}

// needs lists the reads that a check depends on. A run makes only the reads that its checks need.
type needs struct {
	config    bool // the fields of meta and stock, one by one
	orders    bool // the orders of each scope, counted
	siblings  bool // the stocks of all buckets of a version
	allOrders bool // the orders of all versions of the SKU, counted
	sold      bool // PostgreSQL's counter of sold units
	transfers bool // the journal of transfers, with the buckets' markers
}

// registry lists the checks, cheapest first.
var registry = withSourceAndSeverity(slices.Concat(quickChecks, transferChecks, setChecks, deepChecks))

func withSourceAndSeverity(checks []Check) []Check {
	for i := range checks {
		checks[i].Source = RaisedByReconcile
		checks[i].Severity = Severity(taskkind.Of(checks[i].ID).Severity)
	}
	return checks
}

var quickChecks = []Check{
	{
		ID: CheckConfigMissing, Level: LevelQuick,
		Compares: "the registry with the keys meta and stock of each confirmed scope",
		Cost:     "two HMGET a scope",
		Repair:   RepairManual,
		needs:    needs{config: true}, compare: missingConfig,
	},
	{
		ID: CheckInvariantBroken, Level: LevelQuick,
		Compares: "initial with available + reserved of each scope, none of them negative",
		Cost:     "one script call a scope",
		Repair:   RepairManual,
		needs:    needs{}, compare: brokenInvariant,
	},
	{
		ID: CheckAllocationMismatch, Level: LevelQuick,
		Compares: "the units allocated to a version with the initial stocks of its buckets and what is in transit",
		Cost:     "one script call a bucket",
		Repair:   RepairManual,
		needs:    needs{siblings: true, transfers: true}, compare: mismatchedAllocation,
	},
	{
		ID: CheckCountDrift, Level: LevelQuick,
		Compares: "reserved with the undecided reservations in Redis and the orders in PostgreSQL",
		Cost:     "two script calls a scope, the pages of reservation_expiry, a count of the SKU's orders, its cancelled orders",
		Repair:   RepairNone,
		needs:    needs{orders: true}, compare: countDrift,
	},
	{
		ID: CheckUnregisteredScope, Level: LevelQuick,
		Compares: "the registry with the versions and buckets that orders of a registered SKU name, and with those that Redis holds up to current_version",
		Cost:     "a count of the SKU's orders, and one key",
		Repair:   RepairManual,
		needs:    needs{allOrders: true}, compare: unregisteredScopes,
	},
	{
		ID: CheckOversold, Level: LevelQuick,
		Compares: "the active orders of a version, and of the versions that rolls have joined, with their units, where all its buckets are selected",
		Cost:     "the counts of count_drift",
		Repair:   RepairManual,
		needs:    needs{orders: true, sold: true}, compare: oversoldVersions,
	},
	{
		ID: CheckStateRegressed, Level: LevelQuick,
		Compares: "the state of each scope in the registry with that in Redis",
		Cost:     "one script call a scope",
		Repair:   RepairManual,
		needs:    needs{}, compare: regressedStates,
	},
	{
		ID: CheckTimesChanged, Level: LevelQuick,
		Compares: "the times of each imported or rescheduled version in Redis with the registry, and among its buckets",
		Cost:     "one key for each such scope",
		Repair:   RepairManual,
		needs:    needs{}, compare: changedTimes,
	},
	{
		ID: CheckRetentionRisk, Level: LevelQuick,
		Compares: "the end of each scope's retention with what is undecided in it",
		Cost:     "one script call a scope",
		Repair:   RepairManual,
		needs:    needs{}, compare: retentionRisks,
	},
	{
		ID: CheckSoldMismatch, Level: LevelQuick,
		Compares: "PostgreSQL's counter of a version's sold units with its orders, where the view seckill.stock_evidence says where the counter is",
		Cost:     "the counts of count_drift, and the version's row of the counter, in one snapshot",
		Repair:   RepairManual,
		needs:    needs{orders: true, sold: true}, compare: mismatchedSold,
	},
	{
		ID: CheckOffersTooMany, Level: LevelQuick,
		Compares: "the units that Redis offers of a version on sale with those that seckill.stock_evidence shows as free: Redis offers more, or the view has no row for the version",
		Cost:     "the reads of sold_mismatch",
		Repair:   RepairManual,
		needs:    needs{orders: true, sold: true}, compare: tooManyOffered,
	},
}

// deepChecks are made once a run, and not for each scope.
var deepChecks = []Check{
	{
		ID: CheckEnvironment, Level: LevelDeep,
		Compares: "the settings of each Redis server that takes writes, and of PostgreSQL, with what the promises rest on",
		Cost:     "INFO, ACL WHOAMI and ACL GETUSER on each server, one row of PostgreSQL",
		Repair:   RepairManual,
	},
}

// Checks lists the checks, in the order in which they run.
func Checks() []Check { return slices.Clone(advised()[:len(registry)]) }

// advised is the registry and then the other kinds, each with its advice from the catalogue of texts.
var advised = sync.OnceValue(func() []Check {
	all := slices.Concat(registry, taskKinds)
	for i, c := range all {
		all[i].Advice = advice(c.ID, "")
	}
	return all
})

// errUnknownCheck means that no check has the given name.
var errUnknownCheck = errors.New("unknown check")

// selectChecks finds checks by name. No names means all. Deficits are found by restoring, so they bring
// lost_reservation along. The checks lack their advice: a run that finds nothing need not load the texts.
func selectChecks(names []string) ([]Check, error) {
	if len(names) == 0 {
		return slices.Clone(registry), nil
	}
	var known []string
	for _, c := range registry {
		known = append(known, c.ID)
	}
	for _, name := range names {
		if slices.Contains(known, name) {
			continue
		}
		if i := slices.IndexFunc(taskKinds, func(c Check) bool { return c.ID == name }); i >= 0 {
			return nil, &NotACheckError{taskKinds[i]}
		}
		return nil, fmt.Errorf("%w %q: there are %s", errUnknownCheck, name, strings.Join(known, ", "))
	}
	if slices.Contains(names, CheckDeficit) {
		names = append(slices.Clone(names), CheckLostReservation)
	}
	return slices.DeleteFunc(slices.Clone(registry), func(c Check) bool { return !slices.Contains(names, c.ID) }), nil
}

func union(checks []Check) needs {
	var n needs
	for _, c := range checks {
		n.config = n.config || c.needs.config
		n.orders = n.orders || c.needs.orders
		n.siblings = n.siblings || c.needs.siblings
		n.allOrders = n.allOrders || c.needs.allOrders
		n.sold = n.sold || c.needs.sold
		n.transfers = n.transfers || c.needs.transfers
	}
	return n
}

// checkOf returns the check with an id that is known to exist.
func checkOf(id string) Check {
	return advised()[slices.IndexFunc(registry, func(c Check) bool { return c.ID == id })]
}

// advice returns a check's steps, with the scope's values in the commands. They select tasks by kind, because tasks
// are opened after the report is made.
func advice(check, tag string) string {
	return texts.Sentences(texts.Kind(check, texts.About{Scope: tag}).Steps...).EN
}

// fillAdvice replaces the general advice of each finding with that for its scope. Alike findings share one text.
func (r *Report) fillAdvice() {
	if len(r.Findings) == 0 {
		return
	}
	type key struct {
		check string
		scope Scope
	}
	general, filled := map[string]string{}, map[key]string{}
	for _, c := range advised() {
		general[c.ID] = c.Advice
	}
	for i, f := range r.Findings {
		if text, known := general[f.Check]; !known || f.Repair.Detail != text {
			continue
		}
		k := key{f.Check, f.Scope}
		if filled[k] == "" {
			filled[k] = advice(f.Check, f.Scope.Reservation().Tag())
		}
		r.Findings[i].Repair.Detail = filled[k]
	}
}

// DetailIsAdvice reports whether Repair.Detail only repeats the check's advice.
func (f *Finding) DetailIsAdvice() bool {
	kind, _ := FindCheck(f.Check)
	return f.Repair.Detail == kind.Advice || f.Repair.Detail == f.ownAdvice()
}
