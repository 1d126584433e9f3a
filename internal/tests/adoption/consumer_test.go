package adoption_test

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/seckill/reconciler/reservation"
)

// outcome is the result of handling an order message. Every outcome is acknowledged. After an error, the message must
// be delivered again.
type outcome string

const (
	created  outcome = "created"  // mark it ORDER_CREATED in Redis, with transition.lua
	existed  outcome = "existed"  // mark it ORDER_CREATED too
	fenced   outcome = "fenced"   // released or refused earlier: mark it REJECTED
	rejected outcome = "rejected" // refused by this call: mark it REJECTED too
)

var errSoldOut = errors.New("sold out")

// consume turns an order message into an order, at most once.
func consume(ctx context.Context, db *pgx.Conn, m reservation.OrderMessage) (result outcome, err error) {
	err = pgx.BeginFunc(ctx, db, func(tx pgx.Tx) error {
		// Claim early, before the stock is touched. The claim commits or rolls back with this transaction.
		var claim string
		var order *string
		err := tx.QueryRow(ctx,
			`SELECT outcome, order_id FROM seckill.claim_reservation($1, scope => $2, user_id => $3)`,
			m.ReservationID, m.Scope().Tag(), m.UserID).Scan(&claim, &order)
		switch {
		case err != nil:
			return err
		case claim != "ORDER":
			result = fenced
			return nil
		case order != nil:
			result = existed
			return nil
		}
		result = created
		return insertOrder(ctx, tx, m)
	})
	var refused *pgconn.PgError
	switch {
	case errors.Is(err, errSoldOut):
		// Everything above was rolled back, including the claim. This refusal is final, so the unit in Redis can be
		// released without waiting.
		var inForce string
		err = db.QueryRow(ctx, `SELECT seckill.reject_reservation($1, 'sold_out', $2)`,
			m.ReservationID, m.Scope().Tag()).Scan(&inForce)
		return rejected, err
	case errors.As(err, &refused) && refused.Code == "SK001":
		return fenced, nil // raised by the trigger, and only without the early claim
	case errors.As(err, &refused) && refused.Code == "SK002":
		return existed, nil // raised by the trigger: the reservation has another order
	case err != nil:
		return "", fmt.Errorf("order of reservation %s: %w", m.ReservationID, err)
	}
	return result, nil
}

// insertOrder is the shop's own insert. The adoption adds only two columns to it.
func insertOrder(ctx context.Context, tx pgx.Tx, m reservation.OrderMessage) error {
	_, err := tx.Exec(ctx, `
		WITH b AS (
			INSERT INTO laden.bestellung (kunde_nr, aktion, vormerkung, anfrage)
			VALUES ($1::bigint, $2, $3, $4) RETURNING bestell_nr, angelegt_am
		)
		INSERT INTO laden.position (bestell_nr, angelegt_am, zeile, artikel, aktionsware)
		SELECT bestell_nr, angelegt_am, zeile, artikel, zeile < 3
		FROM b, (VALUES (1, $5), (2, $5), (3, 'geschenkpapier')) AS z (zeile, artikel)`,
		m.UserID, m.ActivityID, m.ReservationID, m.RequestID, m.SKUID)
	if err != nil {
		return err
	}
	deducted, err := tx.Exec(ctx, `
		UPDATE laden.kontingent SET verkauft = verkauft + 1
		WHERE aktion = $1 AND artikel = $2 AND verkauft < menge`, m.ActivityID, m.SKUID)
	if err == nil && deducted.RowsAffected() == 0 {
		err = errSoldOut
	}
	return err
}
