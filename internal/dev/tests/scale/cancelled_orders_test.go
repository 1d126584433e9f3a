//go:build integration

package scale_test

import (
	"fmt"
	"testing"

	"github.com/seckill/reconciler/reservation"
)

func TestTheSearchForCancelledOrdersReadsNoActiveOnes(t *testing.T) {
	for name, analyzed := range map[string]bool{"a new table": false, "an analyzed table": true} {
		t.Run(name, func(t *testing.T) {
			s := newShop(t)

			const (
				skus      = 100
				each      = 200
				cancelled = 2
			)

			s.exec(`ALTER TABLE shop.orders DISABLE TRIGGER USER`)
			s.exec(`INSERT INTO shop.orders (order_id, reservation_id, request_id, activity_id, sku_id, activity_version, bucket_id, user_id, status)
			SELECT id, CASE WHEN n % 3 > 0 OR n <= $4 THEN id END, id, $1, 's' || sku, 1, 0, id, CASE WHEN n <= $4 THEN 'CANCELLED' ELSE 'PAID' END
			FROM generate_series(1, $2::int) AS sku, generate_series(1, $3::int) AS n, concat(sku, '-', n) AS id`, s.activity, skus, each, cancelled)

			if analyzed {
				s.exec(`ANALYZE shop.orders`)
			}

			var versions []reservation.VersionID
			for sku := range skus {
				versions = append(versions, reservation.VersionID{ActivityID: s.activity, SKUID: fmt.Sprint("s", sku+1), Version: 1})
			}

			store := s.onlySession()
			found := 0

			rows := s.rowsReadOf("orders%", store, func() error {
				lines, err := store.CancelledLines(t.Context(), versions)
				found = len(lines[versions[0]])

				return err
			})
			if found != cancelled || rows > 2*skus*cancelled {
				t.Errorf("found %d in a SKU, and read %d of %d orders", found, rows, skus*each)
			}
		})
	}
}
