package timeline

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seckill/reconciler/internal/report/figures"
	"github.com/seckill/reconciler/reservation"
)

const pagePatience = 3 * time.Second

// orderTable gains one order with each scan, so that a page shows which scan it has got.
type orderTable struct {
	reader *Reader
	takes  time.Duration
	before int64 // orders
	scans  atomic.Int64
}

func (o *orderTable) scan(ctx context.Context) (versionOrders, bool, error) {
	orders, began := versionOrders{{}: figures.Orders{Active: o.before + o.scans.Add(1)}}, time.Now()
	select {
	case <-time.After(o.takes):
		return orders, o.reader.isCostly(orders, time.Since(began)), nil
	case <-ctx.Done():
		return nil, o.reader.isCostly(nil, time.Since(began)), ctx.Err()
	}
}

// tabsShow opens several pages at once. Scan 0 means that they get no orders.
func (o *orderTable) tabsShow(t *testing.T, scan, scansSoFar int64) {
	t.Helper()
	var tabs sync.WaitGroup
	for range 5 {
		tabs.Go(func() {
			ctx, cancel := context.WithTimeout(t.Context(), pagePatience)
			defer cancel()
			orders, err := o.reader.share(ctx, "activity", o.scan)
			if got := max(orders[reservation.VersionID{}].Active-o.before, 0); got != scan || errors.Is(err, context.DeadlineExceeded) != (scan == 0) {
				t.Errorf("a page shows scan %d, want %d: %v", got, scan, err)
			}
		})
	}
	tabs.Wait()
	if got := o.scans.Load(); got != scansSoFar {
		t.Errorf("%d scans, want %d", got, scansSoFar)
	}
}

func TestASlowOrderCountServesLaterPages(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		table := &orderTable{reader: NewReader(pagePatience), takes: 8 * time.Second}
		table.tabsShow(t, 0, 1)
		table.tabsShow(t, 0, 1)
		table.tabsShow(t, 1, 1)
		time.Sleep(reusedFor - time.Second)
		table.tabsShow(t, 1, 1)
		time.Sleep(2 * time.Second)
		table.tabsShow(t, 1, 2)
		time.Sleep(table.takes)
		table.tabsShow(t, 2, 2)
		time.Sleep(keptFor)
		table.tabsShow(t, 0, 3)
		time.Sleep(table.takes)
	})
}

func TestAnOrderCountThatNeverEndsIsStoppedAndNotRepeatedAtOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		table := &orderTable{reader: NewReader(pagePatience), takes: time.Hour}
		table.tabsShow(t, 0, 1)
		time.Sleep(countLimit)
		table.tabsShow(t, 0, 1)
		table.takes = time.Second
		time.Sleep(reusedFor)
		table.tabsShow(t, 2, 2)
	})
}

func TestAQuickOrderCountIsReusedOnlyForManyOrders(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		for before, scans := range map[int64]int64{0: 2, manyOrders: 1} {
			table := &orderTable{reader: NewReader(pagePatience), takes: time.Second, before: before}
			table.tabsShow(t, 1, 1)
			table.tabsShow(t, scans, scans)
		}
	})
}
