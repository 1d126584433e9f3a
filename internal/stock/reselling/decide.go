package reselling

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/stock/allocator"
	"github.com/seckill/reconciler/reservation"
)

// decide reads PostgreSQL, and returns the holders whose orders are cancelled. If there are any, or the version may have a gap,
// it also returns a count of the version.
func (s *sweep) decide(ctx context.Context, v *version, holders []reservation.Member) ([]cancellation, *allocator.Reading, error) {
	asked := time.Now()
	records, err := s.readRecords(ctx, v, holders)
	if err != nil {
		return nil, nil, err
	}
	answered := time.Now()

	cancelled, lagging := s.provenCancelled(holders, records)
	s.fail(s.advance(ctx, lagging))
	if len(cancelled) == 0 && !v.mayHaveGap {
		return nil, nil, nil
	}

	reading, err := s.read(ctx, v, cancelled)
	if err != nil {
		return nil, nil, err
	}
	if reading != nil && reading.Records != nil { // only these are of the same snapshot as the stock row
		cancelled, _ = s.provenCancelled(cancelled, reading.Records)
	}

	all := make([]cancellation, len(cancelled))
	for i, m := range cancelled {
		since := cmp.Or(s.cancelledSince[hashVersionOf(m)], answered)
		s.stillCancelled[hashVersionOf(m)] = since
		all[i] = cancellation{Member: m, ripe: max(asked.Sub(since), 0) >= s.policy.Grace}
	}
	return all, reading, nil
}

// cancellation is a cancelled order that still holds its unit.
type cancellation struct {
	reservation.Member
	ripe bool // its grace is over
}

// readRecords reads claims and orders. If orders name no version, their claims first learn it from the hashes.
func (s *sweep) readRecords(ctx context.Context, v *version, holders []reservation.Member) (map[string]reservation.Record, error) {
	records := map[string]reservation.Record{}
	placed := !s.act
	for page := range slices.Chunk(idsOf(holders), pageSize) {
		found, err := s.postgres.Records(ctx, page)
		if err == nil && !placed && slices.ContainsFunc(page, func(id string) bool { return lacksVersion(found[id]) }) {
			placed = true
			s.fail(s.allocator.Counter().PlaceOrders(ctx, s.postgres, v.ActivityID, v.SKUID))
			found, err = s.postgres.Records(ctx, page)
		}
		if err != nil {
			return nil, err
		}
		maps.Copy(records, found)
	}
	return records, nil
}

func lacksVersion(r reservation.Record) bool {
	return r.Claim != nil && r.Claim.Version < 0 && len(r.Orders) > 0 && r.Orders[0].Version < 0
}

// provenCancelled keeps the holders whose own evidence allows a return. It also returns the scripts for those
// whose status lags behind their order.
func (s *sweep) provenCancelled(holders []reservation.Member, records map[string]reservation.Record) (cancelled []reservation.Member, lagging chainsByScope) {
	lagging = chainsByScope{}
	for _, m := range holders {
		switch order := reservation.ClassifyOrders(m.Scope, m.Reservation.UserID, records[m.ID]); {
		case order.State == reservation.OrderExists && order.Active: // paid after all, or only one line is cancelled
		case order.State != reservation.OrderExists, order.Cause != "":
			s.wait(ReasonUnclear, order.Cause, m)
		case m.Malformed != nil:
			s.wait(ReasonUnclear, reservation.TaskMalformed, m)
		case m.Reservation.Status != reservation.StatusOrderCreated:
			s.wait(ReasonStatusLags, "", m)
			if a := reservation.Decide(reservation.Input{Member: m, Orders: order}); s.act && a.Verb == reservation.VerbAdvance {
				lagging[m.Scope] = append(lagging[m.Scope], a.Effects(m, reservation.ReservationExpiry, order))
			}
		case lacksVersion(records[m.ID]): // the hash is the last proof of its version
			s.wait(ReasonNoVersion, "", m)
		default:
			cancelled = append(cancelled, m)
		}
	}
	return cancelled, lagging
}

type chainsByScope map[reservation.Scope][][]reservation.Effect

// advance marks reservations as ORDER_CREATED whose consumer failed to. The fencer would wait until they expire.
// A later pass reads the new hash and returns the unit.
func (s *sweep) advance(ctx context.Context, lagging chainsByScope) error {
	for scope, chains := range lagging {
		reason, _, err := s.halt(ctx, scope)
		if err != nil {
			return err
		}
		if reason == "" {
			for page := range slices.Chunk(chains, pageSize) {
				s.effects.Apply(ctx, page) // what fails still lags in the next pass
			}
		}
	}
	return nil
}

func hashVersionOf(m reservation.Member) hashVersion {
	return hashVersion{reservation.Ref{Scope: m.Scope, ID: m.ID}, m.Reservation.UpdatedAtMS}
}

func idsOf(members []reservation.Member) []string {
	ids := make([]string, len(members))
	for i, m := range members {
		ids[i] = m.ID
	}
	return ids
}
