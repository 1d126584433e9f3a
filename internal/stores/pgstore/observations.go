package pgstore

import (
	"context"
	"encoding/json"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/internal/pass"
	"github.com/seckill/reconciler/reservation"
)

// ObservationLasts is how long an observation counts. The daemon renews each one well within that time.
const ObservationLasts = 90 * time.Second

// Observations are what the working daemon has seen lately. What is older than [ObservationLasts] is left out.
type Observations struct {
	Waits   *pass.Waits // nil: nobody has looked lately
	Returns []BlockedReturns
}

// BlockedReturns are the cancelled orders whose units have long been kept from sale for one reason.
type BlockedReturns struct {
	Reason  string                `json:"reason"`
	Units   int                   `json:"units"`
	Longest time.Duration         `json:"longest"`
	Sale    reservation.VersionID `json:"sale"` // of the unit that has waited longest
}

const (
	subjectWaits   = "waits"
	subjectReturns = "returns"
)

// NoteWaits replaces what is known of the buyers who wait.
func (s *Store) NoteWaits(ctx context.Context, waits pass.Waits) error {
	return s.observe(ctx, subjectWaits, waits)
}

// NoteBlockedReturns replaces what is known of the returns that are blocked.
func (s *Store) NoteBlockedReturns(ctx context.Context, blocked []BlockedReturns) error {
	return s.observe(ctx, subjectReturns, blocked)
}

func (s *Store) observe(ctx context.Context, subject string, value any) error {
	encoded, err := json.Marshal(value)
	if err == nil {
		_, err = s.pool.Exec(ctx, `
			INSERT INTO seckill.observation (subject, seen_at, value) VALUES ($1, clock_timestamp(), $2::text::jsonb)
			ON CONFLICT (subject) DO UPDATE SET seen_at = excluded.seen_at, value = excluded.value`, subject, string(encoded))
	}
	return failed("note the "+subject, err)
}

// Observations reads what the daemon has noted.
func (s *Store) Observations(ctx context.Context) (o Observations, err error) {
	rows, err := s.pool.Query(ctx, `SELECT subject, value::text FROM seckill.observation WHERE seen_at > clock_timestamp() - $1::interval`, ObservationLasts)
	if err == nil {
		var subject, value string
		into := map[string]any{subjectWaits: &o.Waits, subjectReturns: &o.Returns}
		_, err = pgx.ForEachRow(rows, []any{&subject, &value}, func() error {
			if into[subject] == nil { // of a newer release
				return nil
			}
			return json.Unmarshal([]byte(value), into[subject])
		})
	}
	return o, failed("read what the daemon has seen", err)
}
