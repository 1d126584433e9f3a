package transfer

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/seckill/reconciler/reservation"
)

// Reasons of transfers that the daemon plans.
const (
	ReasonDeficit   = "deficit"   // an order's bucket has no unit left for it
	ReasonRebalance = "rebalance" // a sold-out bucket is still asked for
)

// Request asks for units to be moved.
type Request struct {
	Key      Key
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
		warnings = append(warnings, fmt.Sprintf("bucket %d has %d units available: unless more come free before the transfer begins, it is cancelled", r.Donor, left))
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
		return Books{}, r.refuse("no such version is registered, or its retention is over: see `reconciler scope list`")
	}
	return Reader{p.Journal, p.Stocks}.Books(ctx, versions)[0], nil
}

// ErrMoved means that a transfer cannot be cancelled any more.
var ErrMoved = errors.New("units have left the donor's bucket: a transfer is stopped only before that; move them back by another one")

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
