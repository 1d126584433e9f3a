package migrations

import (
	"context"
	"database/sql"
	_ "embed"
	"fmt"

	"github.com/seckill/reconciler/internal/schemaaccess"
)

// grantsSQL holds the privileges that all steps together grant.
//
//go:embed grants.sql
var grantsSQL string

// privilegesDropped reports whether schema seckill was restored without its privileges, as by pg_restore --no-acl. It
// then creates the roles that a new server lacks, because pending steps grant to them.
func privilegesDropped(ctx context.Context, db *sql.DB) (bool, error) {
	access, err := schemaaccess.Scan(db.QueryRowContext(ctx, schemaaccess.Query))
	if err != nil || !access.GrantsDropped {
		return false, err
	}
	if !access.ActsAsOwner {
		return false, fmt.Errorf("schema seckill has lost its grants, and only its owner %s can restore them: use that login in postgres.migrate_url", access.Owner)
	}
	_, err = db.ExecContext(ctx, `DO $$
	DECLARE
		wanted text;
	BEGIN
		FOREACH wanted IN ARRAY ARRAY['seckill_consumer', 'seckill_daemon', 'seckill_operator', 'seckill_installer'] LOOP
			IF to_regrole(wanted) IS NULL THEN
				EXECUTE format('CREATE ROLE %I NOLOGIN', wanted);
			END IF;
		END LOOP;
	END $$`)
	if err != nil {
		return false, fmt.Errorf("create the roles of schema seckill (docs/adopt/adopting.md): %w", err)
	}
	return true, nil
}

// restorePrivileges needs the schema at this binary's last step.
func restorePrivileges(ctx context.Context, db *sql.DB) error {
	const stockView = `DO $$ BEGIN
		IF (SELECT pg_has_role(relowner, 'USAGE') FROM pg_class WHERE oid = to_regclass('seckill.stock_evidence')) THEN
			GRANT SELECT ON seckill.stock_evidence TO seckill_daemon, seckill_operator;
		END IF;
	END $$`
	// Statements that are sent together are one transaction.
	if _, err := db.ExecContext(ctx, fmt.Sprintf("SELECT pg_advisory_xact_lock(%d);\n%s%s", grantsLock, grantsSQL, stockView)); err != nil {
		return fmt.Errorf("restore the grants of schema seckill: %w", err)
	}
	return nil
}
