package pgstore

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/seckill/reconciler/internal/pgstore/claims"
	"github.com/seckill/reconciler/reconcile/stockcount"
	"github.com/seckill/reconciler/reservation"
)

// ShopOrders answers a reconciliation from a SELECT instead of the view order_evidence, and as if there were no claim.
// It runs the statements of [Store], with the SELECT in a WITH clause: a standby refuses even temporary objects.
type ShopOrders struct {
	shop       *Shop
	query      string
	ofSKU      string   // a condition with the parameters activity and SKU
	conditions []string // on the columns of query
}

// viewColumns are those of order_evidence, with their types.
var viewColumns = []string{
	"reservation_id::text", "order_id::text", "request_id::text", "activity_id::text", "sku_id::text",
	"activity_version::bigint", "bucket_id::bigint", "user_id::text", "active::boolean", "created_at::timestamptz",
}

const noClaims = `reservation_claim AS MATERIALIZED (
	SELECT t AS reservation_id, t AS outcome, t AS activity_id, t AS sku_id, n AS activity_version, n AS bucket_id, t AS user_id,
	       t AS order_id, t AS reason, t AS claimed_by, NULL::timestamptz AS claimed_at
	FROM (SELECT NULL::text, NULL::bigint) AS nothing (t, n) WHERE false) `

var (
	finalSemicolon = regexp.MustCompile(`;(\s|;|--[^\n]*|/\*([^*]|\*+[^*/])*\*+/)*$`)
	withoutSchema  = strings.NewReplacer("seckill.order_evidence", "order_evidence", "seckill.reservation_claim", "reservation_claim")
)

// WithoutSemicolon makes a statement from a file fit to stand in brackets.
func WithoutSemicolon(query string) string {
	return strings.TrimSpace(finalSemicolon.ReplaceAllString(query, ""))
}

// Orders takes one SELECT with the columns of order_evidence.
func (s *Shop) Orders(ctx context.Context, query string) (*ShopOrders, error) {
	o := &ShopOrders{shop: s, query: WithoutSemicolon(query)}
	return o, s.Read(ctx, "read the query for the orders, which must be one SELECT", func(tx pgx.Tx) error {
		described, err := tx.Prepare(ctx, "", query)
		if err != nil {
			return err
		}
		if len(described.ParamOIDs) > 0 {
			return errors.New("it must have no parameters")
		}
		types := map[string]uint32{}
		var missing []string
		for _, column := range viewColumns {
			name, _, _ := strings.Cut(column, "::")
			if at := slices.IndexFunc(described.Fields, func(f pgconn.FieldDescription) bool { return f.Name == name }); at >= 0 {
				types[name] = described.Fields[at].DataTypeOID
			} else {
				missing = append(missing, name)
			}
		}
		if len(missing) > 0 {
			return fmt.Errorf("it lacks the columns %s", strings.Join(missing, ", "))
		}

		activity := idColumn{name: "activity_id", typ: types["activity_id"]}
		sku := idColumn{name: "sku_id", typ: types["sku_id"]}
		o.ofSKU = activity.equals("$1::text") + " AND " + sku.equals("$2::text")

		_, err = tx.Prepare(ctx, "", o.byID(`SELECT FROM order_evidence`))
		return err
	})
}

// Where returns the orders that also meet conditions on the SELECT's columns.
func (o *ShopOrders) Where(conditions ...string) *ShopOrders {
	fewer := *o
	fewer.conditions = slices.Concat(o.conditions, conditions)
	return &fewer
}

func (o *ShopOrders) from(more ...string) string {
	return "FROM (\n" + o.query + "\n) AS orders WHERE " + strings.Join(slices.Concat([]string{`reservation_id::text <> ''`}, o.conditions, more), " AND ")
}

// byID makes a statement that names reservations read these orders. Without a receiver, it reads the view.
func (o *ShopOrders) byID(sql string) string {
	if o == nil {
		return sql
	}
	return o.with("NOT MATERIALIZED", o.from(), sql)
}

// bySKU is byID for a statement whose first parameters are activity and SKU. The SKU's orders are read first,
// or a page in the order of the reservations might walk over those of all years.
func (o *ShopOrders) bySKU(sql string) string {
	if o == nil {
		return sql
	}
	return o.with("MATERIALIZED", o.from(o.ofSKU), sql)
}

func (o *ShopOrders) with(how, from, sql string) string {
	return "WITH order_evidence AS " + how + " (SELECT " + strings.Join(viewColumns, ", ") + " " + from + "), " + noClaims + withoutSchema.Replace(sql)
}

// Freeze implements [stockcount.Orders].
func (o *ShopOrders) Freeze(ctx context.Context) (stockcount.Frozen, error) {
	frozen, err := o.shop.store.freeze(ctx)
	if err != nil {
		return nil, err
	}
	frozen.shop = o
	frozen.stock = &stockView{}
	return shopSnapshot{frozen}, nil
}

type shopSnapshot struct{ *frozenOrders }

// Fix takes the snapshot, on a standby once it has caught up.
func (f shopSnapshot) Fix(ctx context.Context) error {
	if err := f.shop.shop.catchUp(ctx); err != nil {
		return err
	}
	_, err := f.tx.Exec(ctx, `SELECT`)
	return failed("take a snapshot of the orders", err)
}

// Records reads orders in the snapshot.
func (f shopSnapshot) Records(ctx context.Context, ids []string) (map[string]reservation.Record, error) {
	records, err := claims.Read(ctx, rewriting{f.tx, f.shop.byID}, ids)
	return records, failed("read the orders of reservations", err)
}

// Records is part of [reconcile.Claims].
func (o *ShopOrders) Records(ctx context.Context, ids []string) (records map[string]reservation.Record, _ error) {
	if err := o.shop.catchUp(ctx); err != nil {
		return nil, err
	}
	err := o.shop.Read(ctx, "read the orders of reservations", func(tx pgx.Tx) (err error) {
		records, err = claims.Read(ctx, rewriting{tx, o.byID}, ids)
		return err
	})
	return records, err
}

// OrderRows implements [reconcile.Claims].
func (o *ShopOrders) OrderRows(ctx context.Context, activityID, skuID, after string, limit int) (orders []stockcount.Order, _ error) {
	err := o.shop.Read(ctx, "read a page of the orders", func(tx pgx.Tx) (err error) {
		orders, err = orderRows(ctx, rewriting{tx, o.bySKU}, activityID, skuID, after, limit)
		return err
	})
	return orders, err
}

// rewriting changes the text of each query.
type rewriting struct {
	querier
	rewrite func(sql string) string
}

// Query is that of [pgx.Tx].
func (r rewriting) Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error) {
	return r.querier.Query(ctx, r.rewrite(sql), args...)
}

// notAPlaceholder leaves out the values that regular orders have in place of NULL, such as 0 or the nil UUID.
const notAPlaceholder = `reservation_id !~ '^[0-]+$' COLLATE "C"`

// HaveReservation reports whether any order has a reservation id.
func (o *ShopOrders) HaveReservation(ctx context.Context) (found bool, _ error) {
	err := o.shop.Read(ctx, "look for an order with a reservation", func(tx pgx.Tx) error {
		return tx.QueryRow(ctx, o.byID(`SELECT EXISTS (SELECT FROM order_evidence WHERE `+notAPlaceholder+`)`)).Scan(&found)
	})

	return found, err
}

// Shown returns what the SELECT shows of the orders of these reservations or, if they have none, of some others. A value
// that several orders have for their reservation id is left out: it may stand for "none".
func (o *ShopOrders) Shown(ctx context.Context, ids []string) (shown []reservation.Reservation, _ error) {
	const few = `SELECT reservation_id, min(order_id), coalesce(min(request_id), ''), coalesce(min(activity_id), ''), coalesce(min(sku_id), ''),
			coalesce(min(user_id), ''), coalesce(min(activity_version), 0), coalesce(min(bucket_id), 0)
		FROM (SELECT reservation_id, order_id, request_id, activity_id, sku_id, user_id, activity_version, bucket_id
		      FROM order_evidence WHERE %s LIMIT 1000) AS o
		GROUP BY 1 HAVING count(DISTINCT order_id) = 1 LIMIT 300`
	scan := func(row pgx.CollectableRow) (r reservation.Reservation, _ error) {
		r.Status = reservation.StatusOrderCreated
		err := row.Scan(&r.ID, &r.OrderID, &r.RequestID, &r.ActivityID, &r.SKUID, &r.UserID, &r.Version, &r.Bucket)
		return r, err
	}
	err := o.shop.Read(ctx, "read some orders", func(tx pgx.Tx) (err error) {
		if len(ids) > 0 {
			shown, err = query(ctx, tx, scan, o.byID(fmt.Sprintf(few, `reservation_id = ANY ($1::text[])`)), ids)
		}
		if err == nil && len(shown) == 0 {
			shown, err = query(ctx, tx, scan, o.byID(fmt.Sprintf(few, notAPlaceholder)))
		}
		return err
	})
	return shown, err
}

// Earlier counts a SKU's orders that name a version below first, or name none and were created before a time.
// It also returns the versions that they name.
func (o *ShopOrders) Earlier(ctx context.Context, first reservation.VersionID, before time.Time) (n int64, versions []int64, _ error) {
	err := o.shop.Read(ctx, "count the orders of earlier sales", func(tx pgx.Tx) error {
		return tx.QueryRow(ctx, o.bySKU(`SELECT count(DISTINCT reservation_id), array_agg(DISTINCT activity_version) FILTER (WHERE activity_version >= 0)
			FROM order_evidence WHERE coalesce(activity_version < $3, created_at < $4)`),
			first.ActivityID, first.SKUID, first.Version, before).Scan(&n, &versions)
	})
	return n, versions, err
}

// CountValues calls add with each value that a SKU's orders have in the SELECT's further column "statuses", an array
// of texts. place is the value's index there.
func (o *ShopOrders) CountValues(ctx context.Context, activityID, skuID string, add func(place int, value string, orders int64)) error {
	return o.shop.Read(ctx, "count the statuses of the orders", func(tx pgx.Tx) error {
		rows, err := tx.Query(ctx, `SELECT place - 1, value, count(DISTINCT reservation_id)
			FROM (SELECT reservation_id, statuses `+o.from(o.ofSKU)+`) AS o, unnest(statuses) WITH ORDINALITY AS s (value, place)
			GROUP BY place, value`, activityID, skuID)
		if err != nil {
			return err
		}
		var place int
		var value string
		var orders int64
		_, err = pgx.ForEachRow(rows, []any{&place, &value, &orders}, func() error {
			add(place, value, orders)
			return nil
		})
		return err
	})
}
