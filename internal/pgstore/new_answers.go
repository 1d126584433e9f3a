package pgstore

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/internal/worker"
)

// forBothAnswers joins a query for each outcome that a consumer writes. Each has its own partial index.
func forBothAnswers(query func(outcome string) string) string {
	return `(` + query(`'ORDER'`) + `) UNION ALL (` + query(`'REJECTED'`) + `)`
}

var (
	countAnswersSQL = forBothAnswers(func(outcome string) string {
		return `SELECT ` + outcome + `, floor(date_part('epoch', claimed_at))::bigint, count(*)
			FROM (SELECT claimed_at FROM seckill.reservation_claim
			      WHERE outcome = ` + outcome + ` AND claimed_at >= $1 ORDER BY claimed_at DESC LIMIT $2) AS c
			GROUP BY 2`
	})

	answersInSQL = forBothAnswers(func(outcome string) string {
		return `SELECT s.outcome, s.unix, reservation_id, coalesce(activity_id, ''), coalesce(sku_id, '')
			FROM unnest($1::text[], $2::bigint[]) AS s (outcome, unix),
			     LATERAL (SELECT reservation_id, activity_id, sku_id FROM seckill.reservation_claim
			              WHERE outcome = ` + outcome + ` AND claimed_at >= to_timestamp(s.unix) AND claimed_at < to_timestamp(s.unix + 1)
			              ORDER BY claimed_at LIMIT $3) AS c
			WHERE s.outcome = ` + outcome
	})
)

// Transactions needs no privilege, unlike the start times in pg_stat_activity.
func (s *Store) Transactions(ctx context.Context) (t worker.Transactions, err error) {
	// A snapshot's xmax would not do: it only follows the newest transaction that has ended.
	err = s.pool.QueryRow(ctx, `
		SELECT statement_timestamp(), oldest::text::bigint, oldest::text::bigint + age(oldest::xid)
		FROM pg_snapshot_xmin(pg_current_snapshot()) AS oldest`).Scan(&t.At, &t.Oldest, &t.Next)

	return t, failed("ask which transactions are open", err)
}

// CountAnswers counts the ORDER and REJECTED claims of each second, among the newest limit of each outcome.
func (s *Store) CountAnswers(ctx context.Context, since time.Time, limit int) (map[worker.ClaimSecond]int, error) {
	type counted struct {
		worker.ClaimSecond
		Claims int
	}

	rows, err := collect(ctx, s, "count the newest claims", pgx.RowToStructByPos[counted], countAnswersSQL, since, limit)

	counts := make(map[worker.ClaimSecond]int, len(rows))
	for _, row := range rows {
		counts[row.ClaimSecond] = row.Claims
	}

	return counts, err
}

// AnswersIn lists up to limit claims of each of those seconds.
func (s *Store) AnswersIn(ctx context.Context, seconds []worker.ClaimSecond, limit int) ([]worker.Answer, error) {
	outcomes := make([]string, len(seconds))
	times := make([]int64, len(seconds))

	for i, second := range seconds {
		outcomes[i] = string(second.Outcome)
		times[i] = second.Unix
	}

	return collect(ctx, s, "list the newest claims", pgx.RowToStructByPos[worker.Answer], answersInSQL, outcomes, times, limit)
}
