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

// decide reads PostgreSQL and returns, by scope, the holders whose units are due.
func (s *sweep) decide(ctx context.Context, v *version, holders []reservation.Member) (map[reservation.Scope][]reservation.Member, error) {
	if len(holders) == 0 {
		return nil, nil
	}
	asked := time.Now()
	records, err := s.readRecords(ctx, v, holders)
	if err != nil {
		return nil, err
	}
	answered := time.Now()
	cancelled, lagging := s.provenCancelled(holders, records)
	s.fail(s.advance(ctx, lagging))
	since := func(m reservation.Member) time.Time { return cmp.Or(s.cancelledSince[hashVersionOf(m)], answered) }
	ripe := func(m reservation.Member) bool { return max(asked.Sub(since(m)), 0) >= s.policy.Grace }
	var reading *allocator.Reading
	if slices.ContainsFunc(cancelled, ripe) || len(cancelled) > 0 && s.mayHaveTask(v.VersionID) { // a count costs too much for every grace
		if reading, err = s.read(ctx, v, cancelled); err != nil {
			return nil, err
		}
		if reading != nil && reading.Records != nil { // only these are of the same snapshot as the counter
			cancelled, _ = s.provenCancelled(cancelled, reading.Records)
		}
	}
	if reading != nil && reading.HasRow {
		s.judgeTotal(ctx, v, holders, records, reading)
	}
	for _, m := range cancelled {
		s.stillCancelled[hashVersionOf(m)] = since(m)
	}
	return s.passGate(v, cancelled, reading, ripe), nil
}

// mayHaveTask reports whether a task returns_waiting may be open for the version. It must not end without a count.
func (s *sweep) mayHaveTask(v reservation.VersionID) bool {
	_, mismatched := s.mismatched[v]
	return mismatched || !s.checkedAll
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
