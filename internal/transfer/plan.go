package transfer

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reservation"
)

// Reasons of transfers that the daemon plans.
const (
	ReasonDeficit   = "deficit"   // an order's bucket has no unit left for it
	ReasonRebalance = "rebalance" // a sold-out bucket is still asked for
)

// Request asks for units to be moved.
type Request struct {
	Key      reservation.VersionID
	Donor    int64
	Receiver int64
	Amount   int64
	Reason   string
	Actor    string // who asks, for the journal and the audit trail
}

// RefusedError says why a transfer is not planned.
type RefusedError struct {
	Request Request
	Why     string
}

func (e *RefusedError) Error() string {
	r := e.Request
	return fmt.Sprintf("%d units are not moved from bucket %d to bucket %d of %s: %s", r.Amount, r.Donor, r.Receiver, r.Key, e.Why)
}

// Planner puts transfers into the journal. It moves nothing.
type Planner struct {
	Journal Journal
	Stocks  Stocks
	Drift   Drift
}

// Plan puts a transfer into the journal and returns warnings, or a [*RefusedError].
func (p *Planner) Plan(ctx context.Context, r Request) (Transfer, []string, error) {
	return p.plan(ctx, r, false)
}

// plan is Plan. With knownDeficit it settles for fewer units if the donor cannot spare all.
func (p *Planner) plan(ctx context.Context, r Request, knownDeficit bool) (Transfer, []string, error) {
	t, warnings, err := p.propose(ctx, r, knownDeficit)
	if err != nil {
		return Transfer{}, nil, err
	}
	if err := p.Journal.CreateTransfers(ctx, []Transfer{t}); err != nil {
		return Transfer{}, nil, err
	}
	return t, warnings, nil
}

// Propose is Plan without the journal: it makes every check and changes nothing.
func (p *Planner) Propose(ctx context.Context, r Request) (Transfer, []string, error) {
	return p.propose(ctx, r, false)
}

func (p *Planner) propose(ctx context.Context, r Request, knownDeficit bool) (Transfer, []string, error) {
	books, err := p.open(ctx, r)
	if err != nil {
		return Transfer{}, nil, err
	}
	fillsDeficit := knownDeficit
	if !fillsDeficit && (books.Buckets[r.Donor].State == reservation.ScopeClosed || books.Buckets[r.Receiver].State == reservation.ScopeClosed) {
		if fillsDeficit, err = p.receiverLacks(ctx, r, books); err != nil {
			return Transfer{}, nil, err
		}
		if fillsDeficit {
			r.Reason = deficitByHand + r.Reason
		}
	}
	if err := r.check(books, fillsDeficit); err != nil {
		return Transfer{}, nil, err
	}
	if r.Amount, err = p.spares(ctx, r, books, knownDeficit); err != nil {
		return Transfer{}, nil, err
	}
	var warnings []string
	if left := books.Buckets[r.Donor].Available; r.Amount > left {
		warnings = append(warnings, fmt.Sprintf("bucket %d has %d units available: unless more are released before the transfer starts, it is cancelled", r.Donor, left))
	}
	return r.transfer(), warnings, nil
}

func (r Request) transfer() Transfer {
	now := time.Now().UTC()
	return Transfer{
		ID: NewID(), Key: r.Key, Donor: r.Donor, Receiver: r.Receiver, Amount: r.Amount,
		State: Planned, Reason: r.Reason, CreatedBy: r.Actor, CreatedAt: now, UpdatedAt: now,
	}
}

func (r Request) refuse(format string, args ...any) error {
	return &RefusedError{r, fmt.Sprintf(format, args...)}
}

// open reads the books that the request is about.
func (p *Planner) open(ctx context.Context, r Request) (Books, error) {
	versions, err := p.Journal.Versions(ctx, FilterOf(r.Key))
	if err != nil {
		return Books{}, err
	}
	if len(versions) != 1 {
		return Books{}, r.refuse("no such version is registered, or its retention is over: see `reconciler sale list`")
	}
	return Reader{p.Journal, p.Stocks}.Books(ctx, versions)[0], nil
}

// ErrMoved means that a transfer cannot be cancelled any more.
var ErrMoved = errors.New("units have left the donor's bucket: it is too late to cancel; move them back with another transfer")

// Cancellable returns [ErrMoved] if the journal or a marker shows that units have moved.
func Cancellable(p Pair) error {
	switch {
	case p.Transfer.State == Cancelled:
		return nil
	case p.Transfer.State != Planned, p.Out().Amount > 0, p.In().Amount > 0:
		return ErrMoved
	default:
		return nil
	}
}

// MostPerBucket bounds the transfers of one bucket in one version, since each
// pass reads the markers of all of them.
const MostPerBucket = 1000

// check returns an error if the books forbid the transfer.
func (r Request) check(b Books, fillsDeficit bool) error {
	switch {
	case b.Version.Count < 2:
		return r.refuse("the version has one bucket")
	case r.Donor == r.Receiver:
		return r.refuse("a bucket cannot give units to itself")
	case r.Amount < 1 || r.Amount >= reservation.MaxNumber:
		return r.refuse("the amount is not a number of units")
	}
	for _, side := range []struct {
		bucket int64
		name   string
	}{{r.Donor, "the source bucket"}, {r.Receiver, "the receiving bucket"}} {
		reading, there := b.Buckets[side.bucket]
		registered, transfers := b.bucket(side.bucket)
		switch {
		case !there:
			return r.refuse("%s is not part of the version, which has %d", side.name, b.Version.Count)
		case registered.Held:
			return r.refuse("%s is on hold", side.name)
		case transfers >= MostPerBucket:
			return r.refuse("%s has %d transfers in this version already, which is the limit: to move more, roll the sale to a new version", side.name, transfers)
		case reading.Err == nil && reading.State != "" && !takesPart(reading.State, fillsDeficit):
			return r.refuse("%s is %s: only ACTIVE and PAUSED buckets take part, and CLOSED ones for as many units as the receiving bucket's orders lack", side.name, reading.State)
		}
	}
	if err := b.Check(); err != nil {
		return err
	}
	if b.Difference() != 0 {
		return r.refuse("%v: %d units, %+d in transit, %d allocated; "+texts.Say("supply.mend_the_sum").EN,
			errSum, b.Initial(), b.InTransit(), b.Version.Total())
	}
	return nil
}

// bucket finds what is registered of a bucket, and counts its transfers.
func (b Books) bucket(id int64) (registered reservation.Bucket, transfers int) {
	for _, one := range b.Version.Buckets {
		if one.ID == id {
			registered = one
		}
	}
	for _, t := range b.Version.Transfers {
		if t.Donor == id || t.Receiver == id {
			transfers++
		}
	}
	return registered, transfers
}

// spares returns how many of the requested units the donor can spare. It refuses if that is not
// all of them, unless partWillDo.
func (p *Planner) spares(ctx context.Context, r Request, b Books, partWillDo bool) (int64, error) {
	d := p.Drift.Deviations(ctx, []reservation.Scope{r.Key.Scope(r.Donor)})[0]
	switch spare := d.spare(r.Amount, b.Buckets[r.Donor].Available); {
	case d.Err != nil:
		return 0, fmt.Errorf("cannot tell whether the source bucket's own orders need its units: %w", d.Err)
	case d.Units < 0:
		return 0, r.refuse("the source bucket has lost %d reservations, whose units it needs: run `reconciler reconcile --repair` first", -d.Units)
	case spare == 0, spare < r.Amount && !partWillDo:
		return 0, r.refuse("the source bucket can spare %d units, because %d orders of an unknown version may be its own: name their version first (task order_without_version)",
			spare, d.KeepBack)
	default:
		return spare, nil
	}
}

// MayTransfer reports whether both buckets are below [MostPerBucket].
func (v Version) MayTransfer(donor, receiver int64) bool {
	_, ofDonor := Books{Version: v}.bucket(donor)
	_, ofReceiver := Books{Version: v}.bucket(receiver)
	return max(ofDonor, ofReceiver) < MostPerBucket
}
