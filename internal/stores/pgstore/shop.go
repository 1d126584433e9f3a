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
	"github.com/seckill/reconciler/internal/rules/ledger"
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

// ShopStock is a version's stock in the shop's table.
type ShopStock struct {
	Reference   bool  // the table is shop.stock, which we keep up to date
	Visible     bool  // seckill.stock_evidence shows a total and a counter for the version
	Total, Sold int64 // if Visible; of a row that rolled versions share, this version's part
	Registered  int64 // what Total should be: the registry's total, with all stock adjustments and withheld units

	// RowTotal is the total that the shop sees in its table, and OfOthers the part of it that belongs to other versions.
	// Advice about that table must use them: with 20 units kept by a rolled version, a version of 80 needs a total of 100.
	RowTotal, OfOthers int64

	Free    *int64 // set if the view shows only the free units. Visible is then false
	derived bool   // Total and Sold are: see [ledger.Chain.Derived]
}

// ShopStock reads a registered version's stock.
func (s *Store) ShopStock(ctx context.Context, v reservation.VersionID) (ShopStock, error) {
	stock, err := readShopStock(ctx, s.pool, v)
	return stock, failed("read the shop's stock of "+v.String(), err)
}

// ShopStocks is [Store.ShopStock] for several versions, in their order.
func (s *Store) ShopStocks(ctx context.Context, versions []reservation.VersionID) ([]ShopStock, error) {
	stocks, err := readShopStocks(ctx, s.pool, versions)
	return stocks, failed("read the shop's stock", err)
}

// registeredTotal selects [ShopStock].Registered from the row of scope_allocation that [ofVersion] names.
const registeredTotal = `coalesce(allocated, total) + withheld + total_offset + (SELECT sum(added - withdrawn)::bigint FROM seckill.scope WHERE ` + ofVersion + `)`

func readShopStock(ctx context.Context, db batchQuerier, v reservation.VersionID) (ShopStock, error) {
	stocks, err := readShopStocks(ctx, db, []reservation.VersionID{v})
	if err != nil {
		return ShopStock{}, err
	}
	return stocks[0], nil
}

func readShopStocks(ctx context.Context, db batchQuerier, versions []reservation.VersionID) ([]ShopStock, error) {
	if len(versions) == 0 {
		return nil, nil
	}

	var reference bool
	if err := db.QueryRow(ctx, referenceStock).Scan(&reference); err != nil {
		return nil, err
	}

	view, err := describeStockView(ctx, db)
	if err != nil {
		return nil, err
	}

	stocks, readings := make([]ShopStock, len(versions)), make([]*stockReading, len(versions))
	for i, v := range versions {
		stocks[i].Reference = reference
		readings[i] = &stockReading{ShopStock: &stocks[i], id: v, view: view}
	}
	if err := inBatches(ctx, db, readings, (*stockReading).queue); err != nil || reference || !view.exists || view.freeOnly {
		return stocks, err
	}
	var rolled []reservation.VersionID
	for _, r := range readings {
		if r.rolled {
			rolled = append(rolled, r.id)
		}
	}
	chains, err := chainsOf(ctx, db, rolled, rowCountsOthers)
	for _, r := range readings {
		r.takeShare(chains[r.id])
	}
	return stocks, err
}

// stockReading fills in a version's [ShopStock] from the registry and from its own row.
type stockReading struct {
	*ShopStock
	id     reservation.VersionID
	view   stockView
	rolled bool // a roll has joined it to another version, or it inherits its row
}

func (r *stockReading) queue(batch *pgx.Batch) {
	batch.Queue(`SELECT `+registeredTotal+`,
		       moved_at IS NOT NULL OR EXISTS (SELECT FROM seckill.scope_allocation WHERE activity_id = $1 AND sku_id = $2 AND successor = $3)
		       OR `+rowServedEarlier+`
		FROM seckill.scope_allocation AS a WHERE `+ofVersion, versionArgs(r.id)...).
		QueryRow(func(row pgx.Row) error { return row.Scan(&r.Registered, &r.rolled) })

	switch {
	case r.view.freeOnly:
		batch.Queue(`SELECT sum(total)::bigint FROM `+r.view.ofVersion(), versionArgs(r.id)...).
			QueryRow(func(row pgx.Row) error { return row.Scan(&r.Free) })
	case r.view.exists:
		batch.Queue(`SELECT count(*) > 0, coalesce(sum(total), 0)::bigint, coalesce(sum(sold), 0)::bigint
			FROM `+r.view.ofVersion(), versionArgs(r.id)...).
			QueryRow(func(row pgx.Row) error {
				err := row.Scan(&r.Visible, &r.Total, &r.Sold)
				r.RowTotal = r.Total
				return err
			})
	}
}

// takeShare replaces a row that also counts other versions with this version's part of it. The chain may be nil.
func (r *stockReading) takeShare(joined ledger.Chain) {
	version := joined.Shares().Find(r.id.Version)
	if version == nil || version.Row == nil {
		return
	}

	r.Visible = true
	r.derived = joined.Derived()
	r.Total = version.Row.Total
	r.Sold = version.Row.Sold

	// A total_offset from before the row was inherited stands for sales that now count as earlier ones, and have left Total.
	if joined.InheritsRow() && version.Successor == 0 {
		r.Registered = version.Units + max(version.Withheld, 0)
	}

	r.RowTotal = joined.WholeRow(r.id.Version).Total
	r.OfOthers = r.RowTotal - r.Total
	if joined.SharesRow() && version.Successor == 0 { // its share includes the units of cancelled orders that are not carried yet
		r.OfOthers = joined.KeptByRolled() + joined.EarlierSales()
	}
}

// StockCap tells whether an adopter's stock row has nothing left to sell.
type StockCap struct {
	Capped bool
	// Known is false without a row in seckill.stock_evidence, and if the next version shows the same row, which then
	// cannot be capped.
	Known bool
}

// StockCaps reads the rows of versions that are rolled to the version next. The result is in their order.
func (s *Store) StockCaps(ctx context.Context, versions []reservation.VersionID, next int64) ([]StockCap, error) {
	var caps []StockCap
	for page := range slices.Chunk(versions, subjectsPerBatch) {
		successors := slices.Clone(page)
		for i := range successors {
			successors[i].Version = next
		}
		rows, err := shopCounters(ctx, s.pool, ownRow, slices.Concat(page, successors))
		if err != nil {
			return nil, failed("read the stock of the old version", err)
		}
		for i, v := range page {
			old, shown := rows[v]
			known := shown && !old.FreeOnly
			following, visible := rows[successors[i]]
			capped := known && old.Total <= old.Sold
			same := visible && following.Total == old.Total && following.Sold == old.Sold
			caps = append(caps, StockCap{Capped: capped, Known: capped || known && !same})
		}
	}
	return caps, nil
}

func raiseReferenceStock(ctx context.Context, tx pgx.Tx, v reservation.VersionID, units int64) error {
	tag, err := tx.Exec(ctx, `UPDATE shop.stock SET total = total + $4 WHERE `+ofVersion, versionArgs(v, units)...)
	if err == nil && tag.RowsAffected() == 0 {
		return fmt.Errorf("%w: %w", transfer.ErrSupplyRefused, ErrNoStockRow)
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
	return fmt.Errorf("%w: adding to shop.stock needs a login that is a member of seckill_operator", transfer.ErrSupplyRefused)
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
