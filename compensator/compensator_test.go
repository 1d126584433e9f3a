package compensator

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reservation"
)

// shop is a fake that records the order of calls. The consumer rejects the reservation that the daemon is about to
// fence, and PostgreSQL changes at that moment. A real server cannot be timed like that. The scripts and claims are
// tested against real servers elsewhere.
type shop struct {
	did     []string
	changed error
	// whileApplying, if set, is called once, before the first effects are run.
	whileApplying func()
}

func (s *shop) Ready(context.Context, []reservation.Scope) error { return s.changed }

func (s *shop) Fence(_ context.Context, cases []worker.Case, _ *worker.Tally) Fenced {
	s.did = append(s.did, "fence")
	s.changed = &NotReadyError{Kind: reservation.TaskPostgresChanged, Err: errors.New("another timeline")}
	return Fenced{Lost: cases}
}

func (s *shop) PublishAvailable(context.Context, []reservation.Scope) error { return nil }

func (s *shop) Records(_ context.Context, ids []string) (map[string]reservation.Record, error) {
	records := map[string]reservation.Record{}
	for _, id := range ids {
		records[id] = reservation.Record{Claim: &reservation.Claim{Outcome: reservation.OutcomeRejected}}
	}
	return records, nil
}

func (s *shop) Apply(_ context.Context, chains [][]reservation.Effect) [][]reservation.Applied {
	if call := s.whileApplying; call != nil {
		s.whileApplying = nil
		call()
	}
	results := make([][]reservation.Applied, len(chains))
	for i, chain := range chains {
		for _, e := range chain {
			if e.Op == reservation.OpCompensate {
				s.did = append(s.did, "release "+e.ID)
			}
			results[i] = append(results[i], reservation.Applied{Effect: e, Result: reservation.Changed})
		}
	}
	return results
}

// settled decides a reservation in RELEASE_PENDING.
func settled(id string, records map[string]reservation.Record) worker.Case {
	scope := reservation.Scope{ActivityID: "a", SKUID: "s", Version: 1}
	in := reservation.Input{
		Member: reservation.Member{Scope: scope, ID: id, Reservation: reservation.Reservation{
			ID: id, Status: reservation.StatusReleasePending, ExpiresAtMS: 1,
		}},
		NowMS: 2, Policy: reservation.DefaultPolicy(),
	}
	in.Orders = reservation.ClassifyOrders(scope, "", records[id])
	return worker.Decide(in, reservation.ReservationExpiry, worker.NewTally())
}

func TestTwoWorkersDoNotReleaseAReservationAtOnce(t *testing.T) {
	s := &shop{}
	c := &Compensator{Gate: s, Events: s}
	c.Actor, c.Claims = &worker.Actor{Effects: s}, s
	records, _ := s.Records(t.Context(), []string{"both", "second"})
	both := settled("both", records)
	s.whileApplying = func() { c.Settle(t.Context(), []worker.Case{both, settled("second", records)}, worker.NewTally()) }
	c.Settle(t.Context(), []worker.Case{both}, worker.NewTally())
	c.Settle(t.Context(), []worker.Case{both}, worker.NewTally()) // as after a failover of Redis
	if want := []string{"release second", "release both", "release both"}; !slices.Equal(s.did, want) {
		t.Errorf("did %q, want %q", s.did, want)
	}
}

// Reservations that already have a claim are released first, because fencing may take long. A claim that was read after
// PostgreSQL changed releases nothing.
func TestSettleReleasesOnlyByClaimsThatReadySpeaksFor(t *testing.T) {
	s := &shop{}
	c := &Compensator{Gate: s, Events: s}
	c.Actor, c.Claims = &worker.Actor{Effects: s}, s
	records, _ := s.Records(t.Context(), []string{"rejected"})
	tally := worker.NewTally()
	c.Settle(t.Context(), []worker.Case{settled("unclaimed", nil), settled("rejected", records)}, tally)
	if want := []string{"release rejected", "fence"}; !slices.Equal(s.did, want) {
		t.Errorf("did %q, want %q", s.did, want)
	}
	if tally.Done[worker.DoneHalted] != 1 {
		t.Errorf("%s; want what the consumer rejected meanwhile to be held", fmt.Sprint(tally.Done))
	}
}
