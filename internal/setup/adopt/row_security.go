package adopt

import (
	"context"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/internal/texts"
)

// securedTable is a table that row security keeps the daemon from reading. No policy helps, because the daemon reads with
// row_security off, so that a policy can never hide a row from it.
type securedTable struct {
	Name, Owner string
	Forced      bool // row security binds even its owner
}

// securedSQL takes the relations that a SELECT reads. A table is read as the owner of schema seckill, or as that of a view over it.
const securedSQL = `
WITH readers (role, relation) AS (
    SELECT nspowner, NULL::oid FROM pg_namespace WHERE nspname = 'seckill'
    UNION ALL
    SELECT v.relowner, d.refobjid FROM pg_class AS v JOIN pg_rewrite AS r ON r.ev_class = v.oid
    JOIN pg_depend AS d ON d.classid = 'pg_rewrite'::regclass AND d.objid = r.oid AND d.refclassid = 'pg_class'::regclass WHERE v.oid = ANY ($1))
SELECT t.oid::regclass::text, t.relowner::regrole::text, t.relforcerowsecurity FROM pg_class AS t
WHERE t.oid = ANY ($1) AND t.relrowsecurity AND NOT EXISTS (
    SELECT FROM readers JOIN pg_roles AS r ON r.oid = role
    WHERE coalesce(relation, t.oid) = t.oid AND (r.rolsuper OR r.rolbypassrls OR NOT t.relforcerowsecurity AND pg_has_role(r.oid, t.relowner, 'USAGE')))
ORDER BY 1`

func readSecured(ctx context.Context, tx pgx.Tx, relations []uint32) ([]securedTable, error) {
	rows, err := tx.Query(ctx, securedSQL, relations)
	if err != nil {
		return nil, err
	}

	return pgx.CollectRows(rows, pgx.RowToStructByPos[securedTable])
}

// securedMarks takes the flag that gives the plan a SELECT over the tables.
func (p Plan) securedMarks(tables []securedTable, flag string) string {
	var marks strings.Builder
	for _, t := range tables {
		question := texts.Say("adopt.mark_secured", "table", t.Name, "owner", t.Owner, "flag", flag)
		if t.Forced {
			question = texts.Sentences(question, texts.Say("adopt.mark_forced", "table", t.Name))
		}

		marks.WriteString(p.mark("--", question))
	}

	return marks.String()
}
