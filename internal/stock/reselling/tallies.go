package reselling

import (
	"context"
	"slices"

	"github.com/seckill/reconciler/internal/rules/ledger"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/reservation"
)

// The waiver compares a version's [ledger.Tally] with one from before the cancellations that wait. This file keeps that one stored.

// tallyReading is the tally of one count.
type tallyReading struct {
	ledger.Tally
	noneCancelled bool
}

func readTally(chain ledger.Chain) *tallyReading {
	return &tallyReading{chain.Tally(), !slices.ContainsFunc(chain, func(v ledger.Version) bool { return v.Cancelled > 0 })}
}

// tallyMemory is what earlier sweeps have read and stored for a version.
type tallyMemory struct {
	reading *tallyReading
	stored  *pgstore.TallyNote
}

// next returns what to store, given a sweep's reading, which may be nil.
//
// A sweep lists the cancelled orders before it counts, so its own reading may include some that it has missed. But if it finds
// none that holds a unit, the previous reading is from before any that will.
func (m tallyMemory) next(now *tallyReading, noneHolds bool) (note pgstore.TallyNote, found bool) {
	switch {
	case now != nil && now.noneCancelled:
		return pgstore.TallyNote{Tally: now.Tally, Settled: true}, true
	case noneHolds && m.reading != nil:
		note = pgstore.TallyNote{Tally: m.reading.Tally, Settled: true}
		if now != nil && now.FreeOnly == note.FreeOnly {
			note.Units = max(note.Units, now.Units)
		}
		return note, true
	case now != nil:
		return pgstore.TallyNote{Tally: now.Tally}, true
	default:
		return note, false
	}
}

// noteTallies stores those that have changed. It ends a sweep, whose errors may have hidden cancelled orders.
func (s *sweep) noteTallies(ctx context.Context, versions []*version) error {
	memory := map[reservation.VersionID]tallyMemory{}
	notes := map[reservation.VersionID]pgstore.TallyNote{}

	for _, v := range versions {
		m := s.tallies[v.VersionID]
		note, found := m.next(v.tally, !v.holds && s.out.Err == nil && !s.timedOut(v))
		if !found && m.reading == nil {
			continue
		}

		if found && (m.stored == nil || *m.stored != note) {
			notes[v.VersionID] = note
			m.stored = &note
		}
		if v.tally != nil {
			m.reading = v.tally
		}
		memory[v.VersionID] = m
	}

	if len(notes) > 0 {
		if err := s.postgres.NoteTallies(ctx, notes); err != nil {
			return err
		}
	}
	s.tallies = memory

	return nil
}
