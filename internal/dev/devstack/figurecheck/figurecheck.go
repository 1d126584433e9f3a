// Package figurecheck compares the figures that the console, the CLI, the timeline and the sale report show of an activity
// at rest with an independent count: from the reference shop's own tables, and from what its buyers heard.
//
// It reads pages and tables in English, as people do. It imports nothing from the product, so it cannot share its mistakes.
package figurecheck

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/seckill/reconciler/internal/dev/demo/answercheck"
)

// Shop is what a test knows of an activity without asking the product. No buyer may be waiting.
type Shop struct {
	DB         *pgxpool.Pool
	ActivityID string
	Opened     map[string]int64 // by SKU: the units that it opened with
	OnSale     map[string]int64 // by SKU: the units that buyers can still get, or could at the end
	Surplus    map[string]int64 // by SKU: the goods in the stock table beyond the quota
	// AddedAgain is, by SKU, the units of a rolled version's cancelled orders that an operator has added to a later one.
	// Each counts as withdrawn from the old version, and as added.
	AddedAgain map[string]int64
	// PaidBeyondQuota is, by SKU, the goods that have gone to late payments, and that nobody has added to the quota.
	PaidBeyondQuota map[string]int64
	// OnSaleAtLoss replaces OnSale in the sale report, for the SKUs that Redis lost after they had drained.
	OnSaleAtLoss map[string]int64
	Ended        bool
	Clicks       []answercheck.Click
	Refused      int64 // reservations that the shop's consumer refused
	Forgotten    int64 // reservations that Redis lost. Those without an order or a claim are in no figure
	// LostUnstored says that Redis lost a rolled version before its sale report could be stored. The report then cannot
	// know that version's buyers without an order, nor who holds its unsold units, and must say so. The overview
	// has only lower bounds.
	LostUnstored bool
	// OverviewMayLag makes [Check] leave out the overview's sold units, for which the caller waits with [CheckOverviewSold].
	OverviewMayLag bool
}

// Product gives access to what people see.
type Product struct {
	Page    func(path string) (html string, err error)
	Command func(args ...string) (printed string, err error)
	// Reconciles says that `reconcile` can run. It cannot on a simulation's clock.
	Reconciles bool
}

// count is the truth about a SKU, or about all of them.
type count struct {
	opened, total, sold, paid, cancelled, available, addedAgain, beyondQuota int64
}

// added is the units that operators have added.
func (c count) added() int64 { return c.quota() - c.opened + c.addedAgain }

// quota is the total that every page but the sale report shows.
func (c count) quota() int64 { return c.total - c.beyondQuota }

// held is the units of cancelled orders that nobody can buy.
func (c count) held() int64 { return c.total - c.sold - c.available }

type checker struct {
	Shop
	Product

	skus        map[string]count
	all         count
	queued      int64 // reservations that buyers heard of, or that got an order
	differences []string
}

// Check lists every figure that differs from the count, or is missing.
func Check(ctx context.Context, shop Shop, product Product) []string {
	return compare(ctx, shop, product, (*checker).checkAll)
}

// CheckOverviewSold is like [Check], for the sold units on the console's overview alone.
func CheckOverviewSold(ctx context.Context, shop Shop, product Product) []string {
	return compare(ctx, shop, product, func(c *checker) { c.checkOverviewSold(c.open(overviewPath).row(c.ActivityID)) })
}

func compare(ctx context.Context, shop Shop, product Product, check func(*checker)) []string {
	c := &checker{Shop: shop, Product: product, skus: map[string]count{}}
	if err := c.countShop(ctx); err != nil {
		return []string{"count the shop's tables: " + err.Error()}
	}

	check(c)

	return c.differences
}

func (c *checker) checkAll() {
	c.checkSaleReport()
	c.checkActivityPage()
	c.checkScopeTables()
	c.checkOverview()

	if c.Reconciles {
		c.checkReconcile()
	}
}

func (c *checker) countShop(ctx context.Context) error {
	var sku string
	var n count
	rows, _ := c.DB.Query(ctx, `
		SELECT sku_id, total, count(order_id) FILTER (WHERE status <> 'CANCELLED'), count(order_id) FILTER (WHERE status = 'PAID'),
		       count(order_id) FILTER (WHERE status = 'CANCELLED')
		FROM (SELECT activity_id, sku_id, sum(total)::bigint AS total FROM shop.stock WHERE activity_id = $1 GROUP BY 1, 2) AS stock
		LEFT JOIN shop.orders USING (activity_id, sku_id) GROUP BY 1, 2`, c.ActivityID)
	_, err := pgx.ForEachRow(rows, []any{&sku, &n.total, &n.sold, &n.paid, &n.cancelled}, func() error {
		n.total -= c.Surplus[sku]
		n.opened, n.available = c.Opened[sku], c.OnSale[sku]
		if c.Ended { // a late payment may since have used a unit that was left
			n.available = min(n.available, n.total-n.sold)
		}
		n.addedAgain = c.AddedAgain[sku]
		n.beyondQuota = c.PaidBeyondQuota[sku]
		a := c.all
		c.skus[sku] = n
		c.all = count{
			a.opened + n.opened, a.total + n.total, a.sold + n.sold, a.paid + n.paid, a.cancelled + n.cancelled,
			a.available + n.available, a.addedAgain + n.addedAgain, a.beyondQuota + n.beyondQuota,
		}
		return nil
	})
	if err != nil {
		return err
	}
	heard := map[string]bool{}
	for _, click := range c.Clicks {
		for _, answer := range click.Answers {
			if click.ActivityID == c.ActivityID && answer.ReservationID != "" && !answer.Refused() && answer.Code != answercheck.NotFound && answer.Code != answercheck.Busy {
				heard[answer.ReservationID] = true
			}
		}
	}
	return c.DB.QueryRow(ctx, `SELECT count(*) FROM (SELECT unnest($2::text[]) UNION SELECT reservation_id FROM shop.orders WHERE activity_id = $1) AS ids`,
		c.ActivityID, slices.Collect(maps.Keys(heard))).Scan(&c.queued)
}

func (c *checker) failf(format string, args ...any) {
	c.differences = append(c.differences, fmt.Sprintf(format, args...))
}

// want compares the figures that have these labels.
func (c *checker) want(where string, shown figures, truth map[string]int64) {
	for _, label := range slices.Sorted(maps.Keys(truth)) {
		c.wantBetween(where, shown, label, truth[label], truth[label])
	}
}

func (c *checker) wantBetween(where string, shown figures, label string, least, most int64) {
	switch n, has := shown[label]; {
	case !has:
		c.failf("%s shows no number for %q: %v", where, label, shown)
	case n < least || n > most:
		c.failf("%s shows %s: %d, and the count gives %d to %d", where, label, n, least, most)
	}
}

// wantBuyers allows for the buyers of whom Redis has lost every record.
func (c *checker) wantBuyers(where string, shown figures, label string, truth int64) {
	c.wantBetween(where, shown, label, truth-c.Forgotten, truth)
}

func (c *checker) open(path string) page {
	text, err := c.Page(path)
	if err != nil {
		c.failf("%v", err)
	}
	return parsePage(text)
}

func (c *checker) run(args ...string) string {
	out, err := c.Command(append(args, "--activity", c.ActivityID)...)
	if err != nil {
		c.failf("%v: %v", args, err)
	}
	return out
}
