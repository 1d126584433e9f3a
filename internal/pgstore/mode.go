package pgstore

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/internal/config"
)

// ModeSwitch is the mode that a person chose for every instance. It can restrict the setting
// `mode`, but never widen it.
type ModeSwitch struct {
	Mode   string // [config.ModeObserve] or [config.ModeAct]; empty: never switched
	By     string
	Reason string
	At     time.Time
}

// Observes reports whether the switch keeps mode act from changing anything.
func (m ModeSwitch) Observes() bool { return m.Mode == config.ModeObserve }

// ErrNoModeSwitch means that the schema is older than the switch.
var ErrNoModeSwitch = errors.New("the schema does not know the mode's switch: run \"reconciler migrate up\"")

// ModeSwitch reads the switch. Errors: [ErrNoModeSwitch].
func (s *Store) ModeSwitch(ctx context.Context) (ModeSwitch, error) {
	var m ModeSwitch
	err := s.pool.QueryRow(ctx, `SELECT mode, switched_by, reason, switched_at FROM seckill.mode_switch`).Scan(&m.Mode, &m.By, &m.Reason, &m.At)
	if errors.Is(err, pgx.ErrNoRows) {
		return ModeSwitch{}, nil
	}
	if state := sqlState(err); state == "42P01" || state == "3F000" { // no such table, no such schema
		return ModeSwitch{}, fmt.Errorf("%w: %w", ErrNoModeSwitch, err)
	}
	m.At = m.At.UTC()
	return m, failed("read the mode's switch", err)
}

// SwitchMode sets the switch and returns it. Every instance sees it before its next batch.
func (s *Store) SwitchMode(ctx context.Context, mode, actor, reason string) (ModeSwitch, error) {
	turned := ModeSwitch{Mode: mode, By: actor, Reason: reason}
	err := s.write(ctx, "switch the mode to "+mode, func(tx pgx.Tx) error {
		err := tx.QueryRow(ctx, `
			INSERT INTO seckill.mode_switch (mode, switched_by, reason) VALUES ($1, $2, $3)
			ON CONFLICT (only_row) DO UPDATE SET mode = excluded.mode, switched_by = excluded.switched_by, reason = excluded.reason,
				switched_at = excluded.switched_at
			RETURNING switched_at`, mode, actor, reason).Scan(&turned.At)
		if err != nil {
			return err
		}
		return addAudit(ctx, tx, AuditEntry{Actor: actor, Action: "mode_switched", Subject: mode, Reason: reason})
	})
	if err != nil {
		return ModeSwitch{}, err
	}
	turned.At = turned.At.UTC()
	return turned, nil
}
