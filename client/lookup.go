package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/seckill/reconciler/reservation"
)

// Query names a request or a reservation. With neither, it asks what the user holds: an active order in any retained
// version, or else an undecided reservation, or else the newest outcome. It skips a cancelled order whose unit
// was returned, or whose version has been replaced.
// A released reservation is no longer the user's, so poll with the id that was found.
type Query struct {
	ActivityID string
	SKUID      string
	// UserID limits the search to this user's own. It may be empty with a ReservationID; then all buckets are read.
	// A record that names no user is nobody's.
	UserID        string
	RequestID     string // or
	ReservationID string
	// WasQueued says that the request or reservation has been [StateQueued], and that Redis has lost it since. Its message
	// may still become an order, so a lookup by either id asks [Options].Orders even if Redis has stored a refusal.
	// The error is a [*BusyError] if that fails.
	WasQueued bool
}

// Source says where a lookup found its answer.
type Source string

// The sources of [Found].
const (
	FromRedis    Source = "redis"
	FromPostgres Source = "postgres"
)

// State is how far a request has come, as a user may be told.
type State string

// The states of [Found]. A refused request has the name of reserve.lua's code,
// for example SOLD_OUT.
const (
	StateQueued       State = "QUEUED"
	StateOrderCreated State = "ORDER_CREATED"
	StateReleasing    State = "RELEASING" // there will be no order, the unit is about to be released
	StateReleased     State = "RELEASED"
	// StateOrderCancelled means that the shop has cancelled the order. Once its unit is returned, the user may buy
	// again, with a new request id. Without [Options].Orders, a lookup says so only then.
	StateOrderCancelled State = "ORDER_CANCELLED"
)

// Found is what is known of a request or a reservation.
type Found struct {
	Source        Source
	State         State
	Scope         reservation.Scope
	ReservationID string // "" for a request that was refused
	OrderID       string // when there is an order with a number; without [Options].Orders it may be outdated
	// Reservation is Redis's; empty when only PostgreSQL knows it.
	Reservation reservation.Reservation
	// RequestID is empty if neither the query nor the store names it.
	RequestID string
	// SaleOver comes with [ErrNotFound], and makes it final: the request can no longer reserve. Otherwise its purchase
	// may still arrive. It is set only for a query with a RequestID.
	SaleOver bool
}

// Lookup returns the state of a request or a reservation. Poll until it is neither [StateQueued] nor a [*BusyError].
//
// It searches every version that the source knows, and an order outranks a refusal or release in another one.
// It asks Redis, and then PostgreSQL if [Options].Orders is set. Each store gets [Options].Timeout, and Redis at most
// half of the time left in ctx. Whatever it says about an order comes from the order view. If Redis has an answer, it
// waits for the view at most 400 ms, and not at all while PostgreSQL fails or is too slow. Redis's answer then stands.
// A rejection is reported once Redis has it, or once it is five seconds old, because a failover may lose it until then.
//
// While the truth is unknown the error is a [*BusyError], never [ErrNotFound]: if a store does not answer, if the Redis
// node is a replica, if keys are missing while the request could still become an order, and if the version on sale is
// undecided. In Redis, a sale that is over or has never existed
// looks like a lost one. The gateway needs [Options].Orders to tell them apart, and asks it in batches that all buyers share.
func (g *Gateway) Lookup(ctx context.Context, q Query) (Found, error) {
	found, err := g.lookup(ctx, q)
	if err != nil {
		g.countError(ctx, g.metrics.lookups, skuKey{q.ActivityID, q.SKUID}, err)
		return Found{SaleOver: found.SaleOver}, err
	}

	g.metrics.lookups.inc(found.State)
	found.RequestID = cmp.Or(q.RequestID, found.RequestID)

	return found, nil
}

var errNeedsOrders = errors.New("set Options.Orders to tell an expired sale from a lost one")

func (g *Gateway) lookup(ctx context.Context, q Query) (Found, error) {
	if err := q.validate(); err != nil {
		return Found{}, &RefusedError{q.RequestID, CodeInvalidRequest, err}
	}
	s, err := g.searchStores(ctx, q, g.versionsToSearch(ctx, q))
	if err != nil {
		return Found{}, err
	}
	switch _, err = g.outcome(s); {
	case errors.Is(err, ErrNotFound):
		return g.afterNothing(ctx, s)
	case err == nil:
		return g.checkOutcome(ctx, s), nil
	case errors.Is(err, errBucketMissing) && g.o.Orders == nil:
		err = fmt.Errorf("%w; %w", err, errNeedsOrders)
	case errors.Is(err, errBucketMissing) && q.byUser():
		return g.lookupLostSale(ctx, s)
	}
	return Found{}, s.places[0].busy(q, err)
}

func (g *Gateway) versionsToSearch(ctx context.Context, q Query) skuVersions {
	inCatalog, cancel := context.WithTimeout(ctx, g.redisTime(ctx))
	defer cancel()

	sale, err := g.saleOf(inCatalog, q.ActivityID, q.SKUID)

	return g.versionsOf(q.ActivityID, q.SKUID, sale, err)
}

// afterNothing answers a lookup whose search has found no outcome.
func (g *Gateway) afterNothing(ctx context.Context, s *search) (Found, error) {
	switch q := s.query; {
	case s.unknownSKU:
		return Found{}, notOnSale(q)
	case q.byUser() && s.over && s.lacksVersion() && !s.hasUserKey():
		return g.lookupLostSale(ctx, s)
	case q.byUser():
		return g.lookupHoldings(ctx, s)
	default:
		return Found{SaleOver: q.RequestID != "" && g.saleIsOver(ctx, s)}, ErrNotFound
	}
}

// searchStores reads what a lookup needs. An error is its answer.
func (g *Gateway) searchStores(ctx context.Context, q Query, versions skuVersions) (*search, error) {
	switch {
	case len(versions.all) > 0:
	case !versions.undecided():
		return nil, &RefusedError{q.RequestID, CodeNotOnSale, versions.err}
	case g.asksRegistry(versions):
		return g.searchDeadEnd(ctx, q, versions, g.o.Timeout)
	default:
		return nil, &BusyError{RequestID: q.RequestID, Kind: KindScopeUnknown, Err: versions.err}
	}
	s := newSearch(q, versions)
	inRedis, cancel := context.WithTimeout(ctx, g.redisTime(ctx))
	defer cancel()
	g.searchRedis(inRedis, s)
	if s.atDeadEnd() && g.asksRegistry(versions) {
		return g.searchDeadEnd(ctx, q, versions, g.o.Timeout)
	}
	if !s.holdsUnit() && g.mayLagBehind() {
		g.checkVersions(inRedis, &s.check)
	}
	if err := g.completeFromPostgres(ctx, s); err != nil {
		return nil, s.places[0].busy(q, err)
	}
	return s, nil
}

// completeFromPostgres asks PostgreSQL where it may know better than Redis.
func (g *Gateway) completeFromPostgres(ctx context.Context, s *search) error {
	wasQueued := s.query.WasQueued && !s.query.byUser() && !s.holdsUnit()
	if g.o.Orders == nil || (!wasQueued && !s.needsOrders()) {
		return nil
	}

	return g.searchPostgres(ctx, s, g.o.Timeout)
}

// outcome is the answer of a search that has read all it needs.
func (g *Gateway) outcome(s *search) (Found, error) {
	if s.over {
		s.forgetMissing()
	}
	switch best := s.best(); {
	case s.over, best.rank() >= rankUnknown, best.err == nil && s.query.ReservationID != "":
		return best.found, best.err
	case s.check.err != nil:
		return Found{}, s.check.err
	case s.versions.undecided() && g.mayHide(s.versions, best):
		return Found{}, fmt.Errorf("%w: %w", errVersionUnknown, s.versions.err)
	default:
		return best.found, best.err
	}
}

// mayHide reports whether an undecided source may hide a better outcome. A listed catalog has no further versions.
func (g *Gateway) mayHide(versions skuVersions, best *place) bool {
	return g.mayLagBehind() && !versions.complete || best.rank() == rankNothing && slices.ContainsFunc(versions.all, g.retentions.retained)
}

// searchFailure names the kind of a [BusyError] for a search without an answer.
func searchFailure(err error) string {
	switch {
	case errors.Is(err, errPollBacklog), errors.Is(err, errReadBacklog):
		return KindOverloaded
	case errors.Is(err, errBucketMissing):
		return KindConfigMissing
	case errors.Is(err, errVersionUnknown):
		return KindScopeUnknown
	default:
		return KindNotRead
	}
}

func (q Query) validate() error {
	switch {
	case q.RequestID != "" && q.ReservationID != "":
		return errors.New("give a request_id or a reservation_id, not both")
	case q.byUser() && q.UserID == "":
		return errors.New("a user_id or a reservation_id is wanted")
	case q.RequestID != "" && reservation.ValidateID(q.RequestID) != nil,
		q.ReservationID != "" && reservation.ValidateID(q.ReservationID) != nil:
		return reservation.ErrInvalidID
	case q.UserID != "" || q.RequestID != "":
		return reservation.ValidateUserID(q.UserID)
	}
	return nil
}

// owns reports whether the query may see a reservation of that buyer. Another user's must look like none. A request's
// reservation is always the user's own, whomever the stores name, because its id is derived from user and request.
func (q Query) owns(buyer string) bool {
	return q.RequestID != "" || q.UserID == "" || buyer == q.UserID
}

// redisTime is how long a lookup may wait for Redis: PostgreSQL needs its time, too.
func (g *Gateway) redisTime(ctx context.Context) time.Duration {
	if end, ok := ctx.Deadline(); ok && g.o.Orders != nil {
		return min(g.o.Timeout, time.Until(end)/2)
	}
	return g.o.Timeout
}
