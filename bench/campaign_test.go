package bench

// measureCampaign reports on a campaign and rolls it. It comes last, because it turns shop.stock into the shop's own table.
func (s *realShop) measureCampaign() {
	const (
		activity, skus = "campaign", 200
		setting        = "Each SKU has 100 orders, of which 10 are cancelled, and the stock table is the shop's own."
	)
	file, scopes := s.saleFile(activity, skus)
	s.command("sale", "create", "--file", file)
	for _, scope := range scopes {
		s.sell(scope, 100)
	}
	must(s.db.Exec(s.ctx, `SELECT count(shop.cancel_order(order_id)) FROM (
		SELECT order_id, row_number() OVER (PARTITION BY sku_id) AS n FROM shop.orders WHERE activity_id = $1) AS o WHERE n <= 10`, activity))
	must(s.db.Exec(s.ctx, `ALTER TABLE shop.stock RENAME TO quota; ANALYZE`))
	measure := func(work string, targetSeconds, mostTrips float64, args ...string) {
		trips, seconds := s.command(append(args, "--activity", activity)...)
		s.add(result{
			work: work, unit: "s", value: seconds, aim: bound{atMost: targetSeconds}, does: setting,
			limit: "CPU time of the deep reconciliation, which reads every order and request shard. A roll makes two.",
		})
		s.add(result{work: work + ": round trips per SKU", value: trips / skus, want: bound{atMost: mostTrips}})
	}
	measure("Sale report of 200 SKUs", 6, 7.8, "report", "sale")
	measure("Roll of 200 SKUs", 7, 12.6, "sale", "roll", "--buckets", "2")
}
