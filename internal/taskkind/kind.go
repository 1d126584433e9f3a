// Package taskkind defines the properties of each kind of task or finding, such as whether it halts releases or can be
// approved. [table] has one row for each kind.
//
// The words for a kind are in internal/texts/catalogue/kinds.yaml, and its check is in package reconcile. A rule that
// depends on a task's cause is code, where it applies.
package taskkind

import "slices"

// Traits is the row of a kind. The zero value is the cautious one, and is what a kind from a newer release gets: it
// asks an operator, offers nothing to approve or accept, and blocks a recount.
type Traits struct {
	// What its task does.

	Halt         Halt
	LiftedByHand bool // an operator ends the halt by resolving the task
	// Gathered: the cause is in a service, which fails all scopes at once. So there is one task for each cause.
	Gathered bool
	// EndsWhenQuiet: workers report the task for as long as a reservation waits, so it is over when they stop.
	EndsWhenQuiet bool

	// What an operator can do about its task.

	Remedy     Remedy
	SomeCauses bool // the remedy helps only with some causes, and says with which
	Accept     Acceptance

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

// Of returns the row of a kind.
func Of(id string) Traits { return table[id] }

// Where lists the kinds whose rows match, sorted.
func Where(matches func(Traits) bool) (ids []string) {
	for id, row := range table {
		if matches(row) {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}

// Halts reports whether releases or returns stand still while its task is open.
func (t Traits) Halts() bool { return t.Halt != NoHalt }

// HoldsReleases reports whether its open task is what holds releases back.
func (t Traits) HoldsReleases() bool { return t.Halt == HoldsReleases }

// Approvable reports whether a plain approval acts on its task, whatever the cause.
func (t Traits) Approvable() bool {
	return !slices.Contains([]Remedy{NoRemedy, BothSides, LostOrder, RolledBack}, t.Remedy) && !t.SomeCauses
}
