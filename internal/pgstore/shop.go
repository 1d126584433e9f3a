package pgstore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/internal/transfer"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

// Shop reads a database that need not have schema seckill, and may be a standby. It asks for the shop's data only in
// transactions that cannot write.
type Shop struct {
	store   *Store
	standby bool
	behind  atomic.Bool // the standby has failed to catch up once, so nobody waits for it again
}

// OpenShop connects. name shows in pg_stat_activity.
func OpenShop(ctx context.Context, c config.Postgres, name string) (*Shop, error) {
	store, err := Open(ctx, c, Named(name))
	if err != nil {
		return nil, err
	}

	store.pool.zone.alwaysUTC = true // The search for the order table compares times as text.
	shop := &Shop{store: store}
	if err := store.pool.QueryRow(ctx, `SELECT pg_is_in_recovery()`).Scan(&shop.standby); err != nil {
		store.Close()
		return nil, failed("connect to PostgreSQL", err)
	}
	return shop, nil
}

// Pooled reports whether the URL leads to a pooler, in any mode.
func (s *Shop) Pooled() bool { return s.store.pool.pooled() }

// Close ends the connections.
func (s *Shop) Close() { s.store.Close() }

// Read runs do in a transaction that cannot write.
func (s *Shop) Read(ctx context.Context, action string, do func(pgx.Tx) error) error {
	err := pgx.BeginTxFunc(ctx, s.store.pool, pgx.TxOptions{AccessMode: pgx.ReadOnly}, do)
	if sqlState(err) == stateReadOnly { // which is no fault of the server here
		return fmt.Errorf("%s: the SELECT must not write: %s", action, err.Error())
	}
	return failed(action, err)
}

// Server implements [reconcile.Server]. A standby is no fault here.
func (s *Shop) Server(ctx context.Context) (reconcile.PostgresServer, error) {
	server, err := s.store.Server(ctx)
	server.InRecovery = false
	return server, err
}

// Fenced names the tables that have the order trigger, without their partitions.
func (s *Shop) Fenced(ctx context.Context) (tables []string, _ error) {
	err := s.store.pool.QueryRow(ctx, `SELECT ARRAY(SELECT format('%I.%I', nspname, relname)
		FROM pg_trigger JOIN pg_class AS c ON c.oid = tgrelid JOIN pg_namespace AS n ON n.oid = relnamespace
		WHERE tgname = 'zzz_seckill_order_insert' AND NOT EXISTS (SELECT FROM pg_inherits WHERE inhrelid = c.oid) ORDER BY 1)`).Scan(&tables)
	return tables, failed("look for the order trigger", err)
}

// Standby reports whether the server is one.
func (s *Shop) Standby() bool { return s.standby }

// Behind reports whether the standby was cut off from its primary, or has failed to replay in time what it had received.
func (s *Shop) Behind() bool { return s.behind.Load() }

// ReplayedUntil is the time of the last commit that the standby shows, or zero if it has replayed none since its start.
func (s *Shop) ReplayedUntil(ctx context.Context) (time.Time, error) {
	if err := s.catchUp(ctx); err != nil {
		return time.Time{}, err
	}
	var at *time.Time
	err := s.store.pool.QueryRow(ctx, `SELECT pg_last_xact_replay_timestamp()`).Scan(&at)
	return moment(at), failed("ask how far the standby is", err)
}

const replayPoll = 10 * time.Millisecond

// catchUp waits until a standby shows all that it has received by now. A reconciliation reads Redis first, and takes
// PostgreSQL's answer for the newer one.
func (s *Shop) catchUp(ctx context.Context) error {
	var received *string
	for end := time.Now().Add(s.store.settings.StatementTimeout); s.standby && !s.Behind(); time.Sleep(replayPoll) {
		var replayed, paused, connected bool
		err := s.store.pool.QueryRow(ctx, `
			SELECT target::text, coalesce(pg_last_wal_replay_lsn() >= target, false), pg_is_wal_replay_paused(), EXISTS (SELECT FROM pg_stat_wal_receiver)
			FROM coalesce($1::text::pg_lsn, pg_last_wal_receive_lsn()) AS target`, received).Scan(&received, &replayed, &paused, &connected)
		if err != nil || replayed && connected {
			return failed("wait for the standby", err)
		}
		if paused || !connected || time.Now().After(end) {
			s.behind.Store(true)
		}
	}
	return nil
}

// CreateReferenceStock gives each version its row in shop.stock, unless it has one or the stock table
// is an adopter's. It needs seckill_operator.
func (s *Store) CreateReferenceStock(ctx context.Context, versions ...reservation.Version) error {
	return s.write(ctx, "create the version's stock in shop.stock", func(tx pgx.Tx) error {
		var installed bool
		if err := tx.QueryRow(ctx, referenceStock).Scan(&installed); err != nil || !installed {
			return err
		}
		var batch pgx.Batch
		for _, v := range versions {
			batch.Queue(`INSERT INTO shop.stock (activity_id, sku_id, activity_version, total) VALUES ($1, $2, $3, $4)
				ON CONFLICT DO NOTHING`, v.ActivityID, v.SKUID, v.Version, v.Total)
		}
		return tx.SendBatch(ctx, &batch).Close()
	})
}

// ErrNotOperator means that the login may not write the reference schema's stock.
var ErrNotOperator = errors.New("the login may not write shop.stock, so nothing was created: grant it seckill_operator")

// MayCreateReferenceStock returns [ErrNotOperator] if [Store.CreateReferenceStock] would be refused.
func (s *Store) MayCreateReferenceStock(ctx context.Context) error {
	var refused bool
	err := s.pool.QueryRow(ctx, referenceStock+` AND NOT EXISTS (
		SELECT FROM pg_class AS c JOIN pg_namespace AS n ON n.oid = c.relnamespace
		WHERE (n.nspname, c.relname) = ('shop', 'stock') AND has_schema_privilege(n.oid, 'USAGE') AND NOT EXISTS (
			SELECT FROM pg_attribute AS a
			WHERE a.attrelid = c.oid AND a.attname IN ('activity_id', 'sku_id', 'activity_version', 'total')
			AND NOT has_column_privilege(c.oid, a.attnum, 'INSERT')))`).Scan(&refused)
	if refused {
		return ErrNotOperator
	}
	return failed("read the login's privileges on shop.stock", err)
}

// ErrNoStockRow means that the reference schema has no stock of a version.
var ErrNoStockRow = errors.New("shop.stock has no row of this version")

// referenceStock asks whether orders deduct from shop.stock.
const referenceStock = `SELECT seckill.reference_stock_counts()`

// HasReferenceStock reports whether the stock table is that of the reference schema.
// Otherwise it is the adopter's.
func (s *Store) HasReferenceStock(ctx context.Context) (bool, error) {
	var ours bool
	err := s.pool.QueryRow(ctx, referenceStock).Scan(&ours)
	return ours, failed("look for the reference schema", err)
}

func raiseReferenceStock(ctx context.Context, tx pgx.Tx, v reservation.VersionID, units int64) error {
	tag, err := tx.Exec(ctx, `UPDATE shop.stock SET total = total + $4 WHERE `+ofVersion, versionArgs(v, units)...)
	if err == nil && tag.RowsAffected() == 0 {
		return transfer.RefuseSupplyAs(errors.Join(transfer.ErrSupplyRefused, ErrNoStockRow), texts.Say("supply.no_reference_row"))
	}
	return err
}

// mayRaiseReferenceStock refuses a login without the right. The daemon's role lacks it on purpose,
// because that total is the last guard against overselling.
func mayRaiseReferenceStock(ctx context.Context, db querier) error {
	var allowed bool
	err := db.QueryRow(ctx, `SELECT has_table_privilege(oid, 'UPDATE') FROM pg_class WHERE relname = 'stock' AND relnamespace = 'shop'::regnamespace`).Scan(&allowed)
	if err != nil || allowed {
		return err
	}
	return transfer.RefuseSupply(texts.Say("supply.not_operator"))
}

// ReadWhole names the tables that a reconciliation would read whole for lack of an index, and their size in bytes.
// It reads no order: it only has the two kinds of statements explained.
func (o *ShopOrders) ReadWhole(ctx context.Context, of reservation.VersionID, ids []string) (tables []string, bytes int64, _ error) {
	err := o.shop.Read(ctx, "explain the query for the orders", func(tx pgx.Tx) error {
		bySKU, err := wholeReads(ctx, tx, o.bySKU(`TABLE order_evidence`), of.ActivityID, of.SKUID)
		if err != nil {
			return err
		}
		//nolint:unqueryvet // only its plan is read
		byID, err := wholeReads(ctx, tx, o.byID(`SELECT * FROM order_evidence WHERE reservation_id = ANY ($1::text[])`), ids)
		if err != nil {
			return err
		}
		tables = slices.Compact(slices.Sorted(slices.Values(append(bySKU, byID...))))
		// A plan names no schema. Its locks tell its tables from those of the same name, which somebody else may have locked.
		return tx.QueryRow(ctx, `SELECT coalesce(sum(bytes), 0)::bigint FROM (
			SELECT max(pg_table_size(oid)) AS bytes FROM pg_class WHERE relname = ANY ($1) AND relkind IN ('r', 'm')
			AND oid = ANY (ARRAY(SELECT relation FROM pg_locks WHERE pid = pg_backend_pid())) GROUP BY relname) AS sizes`, tables).Scan(&bytes)
	})
	return tables, bytes, err
}

func wholeReads(ctx context.Context, tx pgx.Tx, sql string, args ...any) (tables []string, _ error) {
	reads, err := plannedReads(ctx, tx, sql, args...)
	for _, read := range reads {
		if read.whole || !strings.ContainsAny(read.condition, "=@") { // IS NOT NULL, for one, leaves out next to nothing
			tables = append(tables, read.table)
		}
	}
	return tables, err
}
