package consumer

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// errSetup marks the errors that only an operator can end.
var errSetup = errors.New("PostgreSQL is not set up for this consumer")

// checkSQL finds place_order in the catalog, because the login may lack USAGE on its schema.
const checkSQL = `
SELECT current_setting('transaction_read_only')::boolean, quote_ident(current_user),
       (SELECT bool_and(has_schema_privilege(pronamespace, 'USAGE') AND has_function_privilege(oid, 'EXECUTE'))
        FROM pg_proc WHERE proname = 'place_order' AND pronamespace = to_regnamespace('seckill')),
       (SELECT has_function_privilege(oid, 'EXECUTE') FROM pg_proc WHERE oid = to_regprocedure($1 || '(jsonb)') AND prokind = 'f')`

const maxStall = 5 * time.Second

// checkProgress fails while every connection is stuck in a call, because the buyers of all SKUs then wait.
func (o *orders) checkProgress() error {
	last := o.lastCallAt.Load()
	if last == nil || len(o.slots) < cap(o.slots) || time.Since(*last) < maxStall {
		return nil
	}

	return errors.New("all of consumer.connections are waiting for PostgreSQL: look for a transaction that locks your order or stock table, with `reconciler doctor`")
}

// check reports why no order can be placed. It involves no message, so its errors cannot quote a user id.
func (o *orders) check(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), connectTimeout)
	defer cancel()

	var (
		readOnly            bool
		login               string
		mayPlace, mayCreate *bool // nil if the function is missing
	)

	err := o.db.QueryRow(ctx, checkSQL, o.function).Scan(&readOnly, &login, &mayPlace, &mayCreate)

	switch {
	case hasState(err, "28", "3D", "42", "22", "0A"): // The login, the database or the function's name was refused.
		return fmt.Errorf("%w: check consumer.postgres_url and consumer.function: %w", errSetup, err)
	case err != nil:
		return fmt.Errorf("consumer.postgres_url reaches no writable PostgreSQL: %w", err)
	case readOnly:
		o.db.Reset()
		return errors.New("PostgreSQL is read-only: consumer.postgres_url must lead to the primary")
	case mayPlace == nil:
		return fmt.Errorf("%w: seckill.place_order is missing. Run `reconciler adopt apply`, or after an upgrade `reconciler migrate up`", errSetup)
	case !*mayPlace:
		return fmt.Errorf("%w: its login may not call seckill.place_order. Run GRANT seckill_consumer TO %s", errSetup, login)
	case mayCreate == nil:
		return fmt.Errorf("%w: function %s(jsonb) is missing. Create it as in docs/reference/consumer.md, or correct consumer.function", errSetup, o.function)
	case !*mayCreate:
		return fmt.Errorf("%w: its login may not call your function. Run GRANT EXECUTE ON FUNCTION %s(jsonb) TO %s", errSetup, o.function, login)
	case o.awaitsBackfill.Load():
		return errors.New("no order can be placed until the claims' backfill is complete: finish `reconciler adopt apply`, or follow `reconciler doctor`")
	default:
		return nil
	}
}
