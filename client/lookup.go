package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/internal/stores/pgstore/claims"
	"github.com/seckill/reconciler/internal/stores/pipeline"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

// Query names a request or a reservation.
type Query struct {
	ActivityID string
	SKUID      string
	// UserID limits the search to this user's own. It may be empty with a ReservationID; then all buckets are read.
	UserID        string
	RequestID     string // or
	ReservationID string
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
	StateReleasing    State = "RELEASING" // there will be no order, the unit is about to be given back
	StateReleased     State = "RELEASED"
	// StateOrderCancelled means that the shop has cancelled the order. Redis says so once the unit is returned.
	// The user may then buy again, with a new request id.
	StateOrderCancelled State = "ORDER_CANCELLED"
)

// Found is what is known of a request or a reservation.
type Found struct {
	Source        Source
	State         State
	Scope         reservation.Scope
	ReservationID string // "" for a request that was refused
	OrderID       string // when there is an order
	// Reservation is Redis's; empty when only PostgreSQL knows it.
	Reservation reservation.Reservation
}

// Lookup finds what became of a request or a reservation. It asks Redis, and then PostgreSQL if [Options].Orders
// is set. If a store does not answer, the error is a [*BusyError], never [ErrNotFound]. Each store gets
// [Options].Timeout, and Redis at most half of the time left in ctx. Beyond [Options].MaxLookups queries to
// PostgreSQL, the error is a [*BusyError] too.
func (g *Gateway) Lookup(ctx context.Context, q Query) (Found, error) {
	places, err := g.places(q)
	if err != nil {
		return Found{}, err
	}
	found, err := g.lookupRedis(ctx, places, q)
	// A cancelled order may have been paid late. Redis learns that only with the next comparison.
	if g.o.Orders != nil && (err != nil || found.State == StateOrderCancelled) {
		if current, fromPostgres := g.lookupPostgres(ctx, places, q); !errors.Is(fromPostgres, ErrNotFound) {
			found, err = current, fromPostgres
		}
	}
	if err == nil || errors.Is(err, ErrNotFound) {
		return found, err
	}
	kind := KindNotRead
	if errors.Is(err, errLookupLimit) {
		kind = KindOverloaded
	}
	return Found{}, &BusyError{RequestID: q.RequestID, Scope: places[0].scope, ReservationID: places[0].id, Kind: kind, Err: err}
}

// place is a scope to search, with the id that the reservation would have there.
type place struct {
	scope reservation.Scope
	id    string
}

// places returns at least one place: for each version the user's bucket, or all buckets if there is no user.
func (g *Gateway) places(q Query) ([]place, error) {
	if err := q.validate(); err != nil {
		return nil, &RefusedError{q.RequestID, CodeInvalidRequest, err}
	}
	sales, err := g.versions(q)
	for _, s := range sales {
		if err == nil {
			err = s.validate()
		}
	}
	switch {
	case errors.Is(err, ErrNotOnSale):
		return nil, &RefusedError{q.RequestID, CodeNotOnSale, err}
	case err != nil:
		return nil, &BusyError{RequestID: q.RequestID, Kind: KindScopeUnknown, Err: err}
	}
	var places []place
	for _, sale := range sales {
		id := q.ReservationID
		if id == "" {
			id = sale.ReservationID(q.UserID, q.RequestID)
		}
		if q.UserID != "" {
			places = append(places, place{sale.ScopeOf(q.UserID), id})
			continue
		}
		for bucket := range max(sale.Buckets, 1) {
			places = append(places, place{sale.scope(bucket), id})
		}
	}
	return places, nil
}

func (q Query) validate() error {
	switch {
	case (q.RequestID == "") == (q.ReservationID == ""):
		return errors.New("either a request_id or a reservation_id is wanted")
	case q.RequestID != "" && reservation.ValidateID(q.RequestID) != nil,
		q.ReservationID != "" && reservation.ValidateID(q.ReservationID) != nil,
		(q.UserID != "" || q.RequestID != "") && reservation.ValidateID(q.UserID) != nil:
		return reservation.ErrInvalidID
	}
	return nil
}

// versions returns the sales to search, at least one.
func (g *Gateway) versions(q Query) ([]Sale, error) {
	if all, ok := g.source.(VersionSource); ok {
		if sales := all.Versions(q.ActivityID, q.SKUID); len(sales) > 0 {
			return sales, nil
		}
	}
	sale, err := g.source.Sale(q.ActivityID, q.SKUID)
	return []Sale{sale}, err
}

// redisTime is how long a lookup may wait for Redis: PostgreSQL needs its time, too.
func (g *Gateway) redisTime(ctx context.Context) time.Duration {
	if end, ok := ctx.Deadline(); ok && g.o.Orders != nil {
		return min(g.o.Timeout, time.Until(end)/2)
	}
	return g.o.Timeout
}

// lookupRedis asks for all places in one round trip.
func (g *Gateway) lookupRedis(ctx context.Context, places []place, q Query) (Found, error) {
	ctx, cancel := context.WithTimeout(ctx, g.redisTime(ctx))
	defer cancel()
	pipe := g.redis.Pipeline()
	hashes, kept := make([]*redis.SliceCmd, len(places)), make([]*redis.StringCmd, len(places))
	for i, p := range places {
		hashes[i] = pipe.HMGet(ctx, g.keys.Reservation(p.scope, p.id), reservation.Fields...)
		if q.RequestID != "" {
			kept[i] = pipe.HGet(ctx, g.keys.Request(p.scope, q.RequestID), q.RequestID)
		}
	}
	pipeline.Run(ctx, pipe)
	var errs []error
	for i, hash := range hashes {
		found, err := foundReservation(hash, kept[i], places[i], q)
		if err == nil || errors.Is(err, errUnproven) {
			return found, err
		}
		if !errors.Is(err, ErrNotFound) {
			errs = append(errs, err)
		}
	}
	for i, result := range kept {
		if result == nil {
			continue
		}
		found, err := foundResult(result, places[i].scope, q)
		if err == nil && len(errs) == 0 {
			return found, nil
		}
		if err != nil && !errors.Is(err, ErrNotFound) {
			errs = append(errs, err)
		}
	}
	if len(errs) > 0 {
		return Found{}, readsFailed(ctx, g.redis, errs...)
	}
	return Found{}, ErrNotFound
}

// foundReservation reads a reservation's hash. The request result, if it was read, shows whether a unit was taken.
func foundReservation(hash *redis.SliceCmd, kept *redis.StringCmd, p place, q Query) (Found, error) {
	values, err := hash.Result()
	if err != nil {
		return Found{}, fmt.Errorf("read reservation %s of %s: %w", p.id, p.scope, err)
	}
	r, ok := parse(p.scope, p.id, values)
	if !ok || (q.UserID != "" && r.UserID != q.UserID) {
		return Found{}, ErrNotFound
	}
	if kept != nil && r.Status == reservation.StatusReserved {
		if result, err := reservation.ParseRequestResult(kept.Val()); err != nil || result.Remaining == lua.Missing {
			return Found{}, errUnproven
		}
	}
	return Found{Source: FromRedis, State: stateOf(r.Status), Scope: p.scope, ReservationID: p.id, OrderID: r.OrderID, Reservation: r}, nil
}

// foundResult reads the result of a refused request. An accepted request whose reservation is gone is not found,
// because the stored QUEUED says nothing about its state today.
func foundResult(kept *redis.StringCmd, scope reservation.Scope, q Query) (Found, error) {
	value, err := kept.Result()
	if errors.Is(err, redis.Nil) {
		return Found{}, ErrNotFound
	}
	if err != nil {
		return Found{}, fmt.Errorf("read request %s of %s: %w", q.RequestID, scope, err)
	}
	result, err := reservation.ParseRequestResult(value)
	if err != nil || result.UserID != q.UserID || result.Code == int64(lua.ReserveAccepted) {
		return Found{}, ErrNotFound
	}
	return Found{Source: FromRedis, State: State(result.Status), Scope: scope, ReservationID: result.ReservationID}, nil
}

func stateOf(s reservation.Status) State {
	switch {
	case s == reservation.StatusOrderCreated:
		return StateOrderCreated
	case s == reservation.StatusReleased:
		return StateReleased
	case s.Releasing():
		return StateReleasing
	default:
		return StateQueued
	}
}

// lookupWait lets a short burst of lookups pass the limit one after another.
const lookupWait = 100 * time.Millisecond

var errLookupLimit = errors.New("not read: Options.MaxLookups queries to PostgreSQL are running; repeat the lookup")

// readClaims keeps a polling crowd from taking PostgreSQL away from the order consumer.
func (g *Gateway) readClaims(ctx context.Context, ids []string) (map[string]reservation.Record, error) {
	if g.lookups != nil {
		select {
		case g.lookups <- struct{}{}:
			defer func() { <-g.lookups }()
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(lookupWait):
			g.metrics.shed.WithLabelValues(shedLookup).Inc()
			return nil, errLookupLimit
		}
	}
	return claims.Read(ctx, g.o.Orders, ids)
}

// lookupPostgres looks for an order, or for a claim that excludes one.
func (g *Gateway) lookupPostgres(ctx context.Context, places []place, q Query) (Found, error) {
	ctx, cancel := context.WithTimeout(ctx, g.o.Timeout)
	defer cancel()
	var ids []string
	for _, p := range places {
		if !slices.Contains(ids, p.id) {
			ids = append(ids, p.id)
		}
	}
	records, err := g.readClaims(ctx, ids)
	if err != nil {
		return Found{}, err
	}
	err = ErrNotFound
	for _, id := range ids {
		found, inRecord := foundRecord(places, id, records[id], q.UserID)
		if inRecord == nil {
			return found, nil
		}
		if !errors.Is(inRecord, ErrNotFound) {
			err = inRecord
		}
	}
	return Found{}, err
}

func foundRecord(places []place, id string, record reservation.Record, userID string) (Found, error) {
	if !belongs(record, userID) {
		return Found{}, ErrNotFound
	}
	found := Found{Source: FromPostgres, Scope: scopeOf(places, id, record), ReservationID: id}
	switch orders := reservation.ClassifyOrders(found.Scope, userID, record); orders.State {
	case reservation.OrderExists:
		found.State, found.OrderID = StateOrderCreated, orders.OrderID
		if !orders.Active {
			found.State = StateOrderCancelled
		}
		return found, nil
	case reservation.OrderFenced, reservation.OrderRejected:
		found.State = StateReleasing
		return found, nil
	case reservation.OrderNone:
		return Found{}, ErrNotFound
	default:
		return Found{}, fmt.Errorf("reservation %s: %s", id, orders.Cause)
	}
}

// belongs reports whether the record names no other user. Another user's record must look like no record.
func belongs(record reservation.Record, userID string) bool {
	other := func(named string) bool { return userID != "" && named != "" && named != userID }
	return (record.Claim == nil || !other(record.Claim.UserID)) &&
		!slices.ContainsFunc(record.Orders, func(o reservation.Order) bool { return other(o.UserID) })
}

// scopeOf picks the place that fits the record, or else the first. A shop's tables may lack version and bucket.
func scopeOf(places []place, id string, record reservation.Record) reservation.Scope {
	version, bucket := int64(-1), int64(-1)
	if record.Claim != nil {
		version, bucket = record.Claim.Version, record.Claim.Bucket
	}
	for _, o := range record.Orders {
		version, bucket = max(version, o.Version), max(bucket, o.Bucket)
	}
	of := func(p place) bool {
		return p.id == id && (version < 0 || p.scope.Version == version) && (bucket < 0 || p.scope.Bucket == bucket)
	}
	if i := slices.IndexFunc(places, of); i >= 0 {
		return places[i].scope
	}
	return places[slices.IndexFunc(places, func(p place) bool { return p.id == id })].scope
}
