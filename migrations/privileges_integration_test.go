//go:build integration

package migrations_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/seckill/reconciler/internal/devstack/stacktest"
	"github.com/seckill/reconciler/migrations"
)

func TestMigrateUpRestoresDroppedGrants(t *testing.T) {
	t.Parallel()
	const privileges = `SELECT format('%s %s %s', role, c.oid::regclass, privilege)
		FROM unnest('{public,seckill_consumer,seckill_daemon,seckill_operator,seckill_installer}'::name[]) AS role,
		     pg_class AS c, unnest('{SELECT,INSERT,UPDATE,DELETE}'::text[]) AS privilege
		WHERE relnamespace = 'seckill'::regnamespace AND relkind IN ('r', 'v') AND has_table_privilege(role, c.oid, privilege)
		UNION SELECT format('%s %s', role, p.oid::regprocedure)
		FROM unnest('{public,seckill_consumer,seckill_daemon,seckill_operator,seckill_installer}'::name[]) AS role, pg_proc AS p
		WHERE pronamespace = 'seckill'::regnamespace AND has_function_privilege(role, p.oid, 'EXECUTE')
		ORDER BY 1`
	stack := stacktest.Shared(t)
	url := stacktest.Database(t, stack)
	db, daemon := connect(t, url), connect(t, stacktest.LoginURL(t, stack, url, "seckill_daemon"))
	up := func() {
		t.Helper()
		if _, err := migrations.Up(t.Context(), url, migrations.Options{}); err != nil {
			t.Fatal(err)
		}
	}
	before := all(t, db, privileges)

	// This is what pg_restore --no-acl leaves.
	exec(t, db, `UPDATE pg_namespace SET nspacl = NULL WHERE nspname = 'seckill';
		UPDATE pg_class SET relacl = NULL WHERE relnamespace = 'seckill'::regnamespace;
		UPDATE pg_proc SET proacl = NULL WHERE pronamespace = 'seckill'::regnamespace`)
	if err := migrations.Check(t.Context(), daemon); state(err) != "42501" {
		t.Fatalf("without grants: %v", err)
	}
	up()
	if diff := cmp.Diff(before, all(t, db, privileges)); diff != "" {
		t.Errorf("privileges (-before +restored):\n%s", diff)
	}
	if err := migrations.Check(t.Context(), daemon); err != nil {
		t.Error(err)
	}

	exec(t, db, `REVOKE DELETE ON seckill.manual_task FROM seckill_daemon`)
	up()
	if get[bool](t, db, `SELECT has_table_privilege('seckill_daemon', 'seckill.manual_task', 'DELETE')`) {
		t.Error("a privilege that an administrator revoked is granted again")
	}
}
