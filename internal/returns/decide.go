package returns

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/counting"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reservation"
)

// decide reads PostgreSQL and returns, by scope, the holders whose units are due.
func (s *sweep) decide(ctx context.Context, v *version, holders []reservation.Member) (map[reservation.Scope][]reservation.Member, error) {
	if len(holders) == 0 {
		return nil, nil
	}
	asked := time.Now()
	evidence, err := s.readEvidence(ctx, v, holders)
	if err != nil {
		return nil, err
	}
	answered := time.Now()
	cancelled, lagging := s.provenCancelled(holders, evidence.Records)
	s.fail(s.advance(ctx, lagging))
	if len(cancelled) == 0 {
		return nil, nil
	}
	mismatch, numbers, err := s.compareStock(ctx, v, evidence)
	if err != nil {
		return nil, err
	}
	due := map[reservation.Scope][]reservation.Member{}
	for _, m := range cancelled {
		since := cmp.Or(s.cancelledSince[hashVersionOf(m)], answered)
		s.stillCancelled[hashVersionOf(m)] = since
		switch {
		case mismatch != "":
			s.wait(mismatch, numbers, m)
		case max(asked.Sub(since), 0) < s.policy.Grace:
			s.wait(ReasonGrace, "", m)
		default:
			due[m.Scope] = append(due[m.Scope], m)
		}
	}
	return due, nil
}

// readEvidence takes the snapshot. If orders name no version, their claims first learn it from the hashes.
func (s *sweep) readEvidence(ctx context.Context, v *version, holders []reservation.Member) (pgstore.ReturnEvidence, error) {
	ids := idsOf(holders)
	evidence, err := s.Postgres.ReturnEvidence(ctx, v.VersionID, ids)
	if err != nil || !s.act || !slices.ContainsFunc(ids, func(id string) bool { return lacksVersion(evidence.Records[id]) }) {
		return evidence, err
	}
	counter := counting.Counter{Registry: s.Postgres, Orders: s.Postgres, Stocks: s.Redis, Members: s.Redis}
	s.fail(counter.PlaceOrders(ctx, s.Postgres, v.ActivityID, v.SKUID))
	return s.Postgres.ReturnEvidence(ctx, v.VersionID, ids)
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
				s.Effects.Apply(ctx, page) // what fails still lags in the next pass
			}
		}
	}
	return nil
}

// compareStock returns no reason if the shop has the stock of all cancelled orders back, but for the difference that
// is booked. Returning only as many as it has back would not do: two passes at once could each spend the same unit.
func (s *sweep) compareStock(ctx context.Context, v *version, e pgstore.ReturnEvidence) (_ Reason, numbers string, _ error) {
	if !e.StockView { // then returns.enabled is the shop's word for it
		return "", "", nil
	}
	if e.Sold == nil {
		return ReasonNoStockRow, "", nil
	}
	unnamed, err := s.countHashes(ctx, v, e.Versionless)
	sold, active := *e.Sold, e.Active+unnamed
	if err != nil || sold-active == e.Booked {
		v.proven = err == nil && e.Booked == 0
		return "", "", err
	}
	return reasonOf(sold-active, e.Booked), texts.SoldCounter(sold, active), nil
}

func reasonOf(difference, booked int64) Reason {
	if difference < booked {
		return ReasonSoldBelow
	}
	return ReasonSoldAbove
}

// countHashes counts the orders whose reservations are in this version.
func (s *sweep) countHashes(ctx context.Context, v *version, orders []pgstore.OrderRef) (n int64, _ error) {
	for _, refs := range v.locate(orders) {
		for page := range slices.Chunk(refs, pageSize) {
			for _, hash := range s.Redis.Held(ctx, page) {
				if hash.Err != nil {
					return 0, hash.Err
				}
				if hash.There {
					n++
				}
			}
		}
	}
	return n, nil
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
