package migrations

import (
	"context"
	"database/sql"
	"fmt"
)

// advanceSequences moves each sequence of schema seckill past the numbers in its
// column. Logical replication copies rows and leaves sequences at their start.
//
// The column is read before the sequence, so one that is in use is never found
// behind and never touched. It is no step of the schema, since recording a step
// draws from a sequence too.
func advanceSequences(ctx context.Context, db *sql.DB) error {
	_, err := db.ExecContext(ctx, `DO $$
	DECLARE
		owned   record;
		highest bigint;
		drawn   bigint;
	BEGIN
		FOR owned IN
			SELECT s.oid::regclass AS sequence, d.refobjid::regclass AS relation, a.attname
			FROM pg_class AS s
			JOIN pg_depend AS d ON d.classid = 'pg_class'::regclass AND d.objid = s.oid
			                   AND d.refclassid = 'pg_class'::regclass AND d.deptype IN ('a', 'i')
			JOIN pg_attribute AS a ON a.attrelid = d.refobjid AND a.attnum = d.refobjsubid
			WHERE s.relkind = 'S' AND s.relnamespace = 'seckill'::regnamespace AND pg_has_role(s.relowner, 'USAGE')
		LOOP
			EXECUTE format('SELECT max(%I) FROM %s', owned.attname, owned.relation) INTO highest;
			EXECUTE format('SELECT last_value - (NOT is_called)::int FROM %s', owned.sequence) INTO drawn;
			IF highest > drawn THEN
				PERFORM setval(owned.sequence, highest);
			END IF;
		END LOOP;
	END $$`)
	if err != nil {
		return fmt.Errorf("advance the sequences of schema seckill: %w", err)
	}
	return nil
}
