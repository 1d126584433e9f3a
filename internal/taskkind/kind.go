// Package taskkind defines the properties of each task or finding, such as who closes it, whether it halts releases
// and what an approval does. [table] has a row for each kind, and for each cause that differs from its kind.
//
// The words for a kind are in internal/texts/catalogue/kinds.yaml, and its check is in package reconcile.
package taskkind

import "slices"

// Traits is the row of a kind or cause. The zero value is the cautious one, and is what a kind from a newer release gets:
// no detector closes it, it notifies, offers nothing to approve or accept, and blocks a recount.
type Traits struct {
	Severity Severity // the same for all causes of a kind
	Risk     Risk
	// Compares describes a kind that is no check of package reconcile, for `reconcile --list-checks`.
	Compares string
	// NothingToRepair makes that list show the repair "none" instead of "manual".
	NothingToRepair bool

	// The life cycle of its task.

	Closer    Closer
	Notifies  Notification
	Dismissal Dismissal

	// What its task does.

	Halt Halt // the same for all causes of a kind
	// DoubtsClaims: a claim may not stop a late order, so the halt also holds back reservations that are already fenced.
	DoubtsClaims bool
	Precedence   Precedence
	// Gathered: the cause is in a service, which fails all scopes at once. So there is one task for each cause.
	Gathered bool
	// AboutWaits: workers report the task for as long as a reservation waits. Its sample keeps those that no longer do.
	AboutWaits bool
	// DelaysNobody: the reservations of its sample are only examples, and do not wait for the task.
	DelaysNobody bool

	// What an operator can do about its task.

	Remedy Remedy
	Accept Acceptance
	// ResolvedPerActivity: a restore or failover causes this halt in every SKU, so one answer holds for all of them.
	ResolvedPerActivity bool

	// What its finding means to a reconciliation.

	OnlyReported bool   // it opens no task
	FoundBy      string // for a kind that is no check of its own: the check that finds it
	Turn         Turn   // when a run repairs it
	// AboutOrders: the difference lies in a reservation's claim and orders. Accepting it also takes its unit out of
	// the deviation.
	AboutOrders     bool
	AboutVersion    bool // the buckets of a version do not add up, so the finding may name the wrong one
	ExplainsNoDrift bool // it does not say where a unit went
	AllowsRecount   bool // it does not falsify the number of held units

	// What it means to `reconciler check`, in a shop with nothing installed.

	Needs       Need
	CausedByLag bool // a change in Redis causes it until a standby shows the transaction
}

// Halt says what stands still while a task is open.
type Halt int

// The halts.
const (
	NoHalt         Halt = iota
	HoldsReleases       // the open task holds releases back
	HaltsReselling      // the open task holds returns back
	ReportsHalt         // releases stand still because of what the task reports, whatever becomes of the task
)

// Precedence moves a task up in the status summary, which otherwise sorts by risk.
type Precedence int

// The precedences.
const (
	ByRisk        Precedence = iota
	BeforeHalts              // the shop refuses its buyers, and their releases may be what has caused a halt
	BeforeRepairs            // no repair helps while it lasts
)

// Remedy names what `task approve` does. Package approval has a file remedy_NAME.go for each.
type Remedy string

// The remedies.
const (
	NoRemedy   Remedy = ""
	BothSides  Remedy = "both_sides"  // no action is provably safe, so it only shows the evidence
	LostOrder  Remedy = "lost_order"  // the same, unless the operator chooses to resend or to release
	RolledBack Remedy = "rolled_back" // the same, unless the operator chooses to release
	Confirm    Remedy = "confirm"
	DeadLetter Remedy = "dead_letter"
	Declined   Remedy = "declined"
	Import     Remedy = "import"
	LateOrder  Remedy = "late_order"
	Leak       Remedy = "leak"
	Orphan     Remedy = "orphan"
	Rebuild    Remedy = "rebuild"
	Recount    Remedy = "recount"
	ShopStock  Remedy = "shop_stock"
	Stuck      Remedy = "stuck"
	Unsent     Remedy = "unsent"

	notInherited Remedy = "-" // in the row of a cause: its kind's remedy does not fit
)

// Acceptance says when an operator may accept a difference, which is then no finding while it stays the same.
type Acceptance int

// When a difference may be accepted.
const (
	Never      Acceptance = iota
	OnceClosed            // while its bucket can sell, it must be repaired
	Always                // it may be the shop's will, or beyond anybody's repair
)

// Turn orders the automatic repairs of a run. Stopping a sale is the most urgent. Units are released before the
// restores that can take them.
type Turn int

// The turns, in their order.
const (
	NotRepaired Turn = iota
	ReapplyTurn
	FenceTurn
	StatusTurn
	ReturnTurn
	RestoreTurn
	TransferTurn
	FollowTurn
	IndexTurn
	RenumberTurn

	Turns // how many there are, with NotRepaired
)

// Restores reports whether the turn's repairs restore what Redis has lost.
func (t Turn) Restores() bool { return t == ReapplyTurn || t == RestoreTurn }

// Need is what a check cannot be made without.
type Need int

// The needs.
const (
	NeedsNothing Need = iota
	NeedsClaims
	NeedsRegistry
	NeedsStockView
	NeedsRepair // only an attempt to repair finds it
)

// Halts reports whether releases or returns stand still while its task is open.
func (t Traits) Halts() bool { return t.Halt != NoHalt }

// HoldsReleases reports whether its open task is what holds releases back.
func (t Traits) HoldsReleases() bool { return t.Halt == HoldsReleases }

// LiftedByHand reports whether its task is a halt that an operator lifts by resolving it.
func (t Traits) LiftedByHand() bool {
	return (t.Halt == HoldsReleases || t.Halt == HaltsReselling) && t.Dismissal != Refused
}

// Approvable reports whether a plain approval acts on its task.
func (t Traits) Approvable() bool {
	return !slices.Contains([]Remedy{NoRemedy, BothSides, LostOrder, RolledBack}, t.Remedy)
}
