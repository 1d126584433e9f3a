package pgstore

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/internal/stores/mode"
)

// ErrNoModeSwitch means that the schema is older than the switch.
var ErrNoModeSwitch = errors.New("the schema does not know the mode's switch: run \"reconciler migrate up\"")

// ModeSwitch reads the switch. Errors: [ErrNoModeSwitch].
func (s *Store) ModeSwitch(ctx context.Context) (mode.Turn, error) {
	var m mode.Turn
	err := s.pool.QueryRow(ctx, `SELECT mode, switched_by, reason, switched_at FROM seckill.mode_switch`).Scan(&m.Mode, &m.By, &m.Reason, &m.At)
	if errors.Is(err, pgx.ErrNoRows) {
		return mode.Turn{}, nil
	}
	if state := sqlState(err); state == "42P01" || state == "3F000" { // no such table, no such schema
		return mode.Turn{}, fmt.Errorf("%w: %w", ErrNoModeSwitch, err)
	}
	m.At = m.At.UTC()
	return m, failed("read the mode's switch", err)
}

// SwitchMode sets the switch and returns it. Every instance sees it before its next batch.
func (s *Store) SwitchMode(ctx context.Context, to, actor, reason string) (mode.Turn, error) {
	turned := mode.Turn{Mode: to, By: actor, Reason: reason}
	err := s.write(ctx, "switch the mode to "+to, func(tx pgx.Tx) error {
		err := tx.QueryRow(ctx, `
			INSERT INTO seckill.mode_switch (mode, switched_by, reason) VALUES ($1, $2, $3)
			ON CONFLICT (only_row) DO UPDATE SET mode = excluded.mode, switched_by = excluded.switched_by, reason = excluded.reason,
				switched_at = excluded.switched_at
			RETURNING switched_at`, to, actor, reason).Scan(&turned.At)
		if err != nil {
			return err
		}
		return addAudit(ctx, tx, AuditEntry{Actor: actor, Action: "mode_switched", Subject: to, Reason: reason})
	})
	if err != nil {
		return mode.Turn{}, err
	}
	turned.At = turned.At.UTC()
	return turned, nil
}
