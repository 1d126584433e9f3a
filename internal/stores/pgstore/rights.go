package pgstore

import (
	"context"

	"github.com/jackc/pgx/v5"
)

// LackedRights lists the rights in schema seckill that both seckill_daemon and seckill_operator have, and
// this login has not. A login that was given single rights in place of a role misses those of later steps.
func (s *Store) LackedRights(ctx context.Context) ([]string, error) {
	return collect(ctx, s, "read the rights of the login", pgx.RowTo[string], `
		SELECT format('%s on %s', string_agg(privilege, '/'), c.oid::regclass)
		FROM pg_class AS c, unnest('{SELECT,INSERT,UPDATE,DELETE}'::text[]) AS privilege
		WHERE c.relnamespace = 'seckill'::regnamespace AND c.relkind IN ('r', 'p', 'v') AND NOT has_table_privilege(c.oid, privilege)
		  AND has_table_privilege('seckill_daemon', c.oid, privilege) AND has_table_privilege('seckill_operator', c.oid, privilege)
		GROUP BY c.oid
		UNION
		SELECT format('EXECUTE on %s', p.oid::regproc) FROM pg_proc AS p
		WHERE p.pronamespace = 'seckill'::regnamespace AND NOT has_function_privilege(p.oid, 'EXECUTE')
		  AND has_function_privilege('seckill_daemon', p.oid, 'EXECUTE') AND has_function_privilege('seckill_operator', p.oid, 'EXECUTE')
		ORDER BY 1`)
}
