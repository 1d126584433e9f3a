package transfer

import (
	"context"
	"crypto/rand"
	"strings"
	"time"

	"github.com/seckill/reconciler/reservation"
)

// State is what was last seen of a transfer. Only the markers say what is true now.
type State string

// The states of a journal row.
const (
	Planned   State = "PLANNED"   // nothing has moved yet
	Out       State = "OUT"       // units are on their way, or were moved in one bucket only
	Done      State = "DONE"      // as many came in as went out
	Cancelled State = "CANCELLED" // nothing has moved, or a bucket was abandoned meanwhile; nothing will be begun
)

// KeyOf is the version that a scope is a bucket of.
func KeyOf(s reservation.Scope) reservation.VersionID { return s.VersionID() }

// Transfer is a row of the journal.
type Transfer struct {
	ID        string
	Key       reservation.VersionID
	Donor     int64 // a bucket, or [Shop]
	Receiver  int64 // a bucket, or [Shop]
	Amount    int64 // units; fewer may end up moved after a failover
	State     State
	Reason    string
	CreatedBy string
	CreatedAt time.Time
	UpdatedAt time.Time

	// Only a stock adjustment has these.
	Booked    int64  // units that PostgreSQL has accounted for
	RequestID string // shared by the rows of one request
	RefundOf  string // the withdrawal whose units this row puts back
	Kind      SupplyKind
}

// DonorScope is the bucket that gives.
func (t Transfer) DonorScope() reservation.Scope { return t.Key.Scope(t.Donor) }

// ReceiverScope is the bucket that gets.
func (t Transfer) ReceiverScope() reservation.Scope { return t.Key.Scope(t.Receiver) }

// Open reports whether the row says that work is left.
func (t Transfer) Open() bool { return t.State == Planned || t.State == Out }

// NewID is unique, sorts by time and is an identifier of the contract.
func NewID() string {
	return time.Now().UTC().Format("20060102T150405Z-") + strings.ToLower(rand.Text()[:10])
}

// Version is an activity version as registry and journal have it.
type Version struct {
	Key       reservation.VersionID
	Allocated int64 // units over all buckets, before any stock adjustment: see [Version.Total]
	Count     int64 // buckets that it has; some may not be registered
	Level     int64 // the units that its buckets are to withhold, beyond those of stored journal rows
	StartsAt  time.Time
	EndsAt    time.Time
	// RetentionUntil is when its buckets' keys expire, by the clocks of their nodes.
	RetentionUntil time.Time
	ReadAt         time.Time            // when it was read, by the journal's clock
	Buckets        []reservation.Bucket // by number
	Transfers      []Transfer           // all of them and all stock adjustments, the oldest first
}

// Filter selects versions; a field that is not set matches all. Versions past their retention are
// never selected, since their markers have expired.
type Filter struct {
	ActivityID string
	SKUID      string
	Version    *int64
	Journalled bool // only versions that have transfers or stock adjustments, or have ever withheld units
	Several    bool // only versions of several buckets
}

// FilterOf selects one version.
func FilterOf(k reservation.VersionID) Filter {
	return Filter{ActivityID: k.ActivityID, SKUID: k.SKUID, Version: &k.Version}
}

// Change moves a journal row to a new state, provided that it is still in state From.
type Change struct {
	ID       string
	From, To State
	Note     string // why, added to the row's reason; empty for nothing
}

// Journal is registry and journal, in PostgreSQL.
type Journal interface {
	Versions(ctx context.Context, f Filter) ([]Version, error)
	// CreateTransfers commits the rows, all or none, with an entry in the audit
	// trail: only then may their OUT be run.
	CreateTransfers(ctx context.Context, transfers []Transfer) error
	// NoteTransfers applies each change whose row is still in state From.
	NoteTransfers(ctx context.Context, changes []Change) error
	// BookWithdrawal raises a withdrawal's Booked to out and lowers the shop's total, in one
	// transaction. Units that the shop has sold by now, and all units of a cancelled row,
	// go back to the bucket by a new row. Repeating it changes nothing.
	BookWithdrawal(ctx context.Context, withdrawal Transfer, out int64) error
}

// Marker is a bucket's record of how many units a transfer has moved there.
type Marker struct {
	Leg         Leg   // "" when there is none
	Amount      int64 // units moved so far
	UpdatedAtMS int64 // of the last move; 0 without a marker
}

// Leg is the side of a transfer.
type Leg string

// The legs of a transfer.
const (
	LegOut Leg = "out"
	LegIn  Leg = "in"
)

// Missing stands for a number that Redis does not have.
const Missing int64 = -1

// Query asks for a bucket and its markers of some transfers.
type Query struct {
	Scope     reservation.Scope
	Transfers []string
}

// Reading is a bucket at one instant: stock and markers together.
type Reading struct {
	TimeMS           int64 // on the clock of the scope's node
	State            string
	RetentionUntilMS int64
	Initial          int64 // numbers may be [Missing]
	Available        int64
	Reserved         int64
	Withheld         int64             // taken out of Initial for the version's level; it may be negative
	Markers          map[string]Marker // by transfer, every one that was asked for
	// WrongData says which of the bucket's data breaks the contract. No retry helps.
	WrongData string
	Err       error // why it could not be read
}

// StateGivenUp is the state of a bucket that Redis has lost, and that is closed or drained. Its stock is
// taken from registry and journal, and none of it is available.
const StateGivenUp = "GIVEN_UP"

// complete reports whether meta and stock are there.
func (r Reading) complete() bool {
	return r.Err == nil && r.State != "" && min(r.Initial, r.Available, r.Reserved) >= 0
}

// Move is one call of a leg's script.
type Move struct {
	Scope      reservation.Scope
	TransferID string // empty: see [Move.OfLevel]
	Label      string // see [Transfer.Label]
	Leg        Leg
	Target     int64 // absolute
	// Second chooses the leg's second mode: partial for OUT, lower for IN;
	// otherwise whole and raise.
	Second bool
	// Takers get the units that an IN brings, before any buyer. nil: none.
	Takers *reservation.Takers
}

// Outcome is what became of a move.
type Outcome struct {
	Code    string // the script's, by name
	Changed bool   // units may have moved now
	// Insufficient: a whole OUT found too few units.
	Insufficient bool
	// Contradicts: the marker is the other leg's, or the stock does not add up:
	// no retry helps.
	Contradicts bool
	Err         error
	Handed      reservation.HandedOver // if the move had takers
}

// Stocks is the Redis side. Replies are in the order of what was asked, each
// with its own error.
type Stocks interface {
	ReadTransfers(ctx context.Context, queries []Query) []Reading
	MoveUnits(ctx context.Context, moves []Move) []Outcome
	// PublishAvailable tells gateways that units came into the buckets; best
	// effort.
	PublishAvailable(ctx context.Context, scopes []reservation.Scope) error
}

// Deviation is a bucket's reserved units minus those that reservations and orders account for.
// Below zero, reservations were lost and the bucket needs its units.
type Deviation struct {
	Units int64
	Err   error // it is unknown
	// KeepBack is how many available units may be needed by orders of an unknown version.
	KeepBack int64
}

// spare returns how many of the wanted units may leave a bucket.
// If nothing is kept back, it leaves the check of available to the script.
func (d Deviation) spare(wanted, available int64) int64 {
	if d.KeepBack == 0 {
		return wanted
	}
	return min(wanted, max(available-d.KeepBack, 0))
}

// Drift compares buckets with their orders.
type Drift interface {
	Deviations(ctx context.Context, scopes []reservation.Scope) []Deviation
}
