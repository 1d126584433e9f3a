//go:build integration

package scale_test

import (
	"slices"
	"testing"

	"github.com/seckill/reconciler/internal/pgstore"
)

func TestASearchByUserFindsMovedOrdersAndUsesTheShopsIndex(t *testing.T) {
	s := newShop(t)

	const past = 5000

	s.create(1, 1)
	s.exec(`INSERT INTO shop.orders (order_id, reservation_id, request_id, activity_id, sku_id, activity_version, bucket_id, user_id)
		SELECT n, n, n, CASE WHEN n < 0 THEN $1 ELSE 'past' || n % 50 END, 's0', 1, 0, 'user' || n FROM generate_series(-2, $2::int) AS n`, s.activity, past)
	s.exec(`UPDATE shop.orders SET user_id = 'user7' WHERE order_id IN ('-1', '8')`) // staff have moved a live order and a past one
	s.exec(`CREATE INDEX orders_by_user ON shop.orders (user_id)`)
	s.exec(`ANALYZE shop.orders, seckill.reservation_claim`)

	store := s.onlySession()

	for user, want := range map[string][]string{"user7": {"-1", "7", "8"}, "user-2": {"-2"}, "user-1": nil, "nobody": nil} {
		var got []string

		rows := s.rowsReadOf("orders%", store, func() error {
			found, err := store.FindOrders(t.Context(), pgstore.OrderQuery{UserID: user, Limit: 10})
			for _, o := range found {
				got = append(got, o.OrderID)
			}

			return err
		})

		slices.Sort(got)

		if !slices.Equal(got, want) || rows > 30 {
			t.Errorf("%s has the orders %v, want %v; read %d of %d", user, got, want, rows, past)
		}
	}
}
