package probe

import "github.com/seckill/reconciler/reservation"

// SuppliedVersion is a version whose stock was changed, and that is not closed yet.
type SuppliedVersion struct {
	reservation.VersionID
	Added, Withdrawn int64
	Total            int64 // including both
	Unfinished       int64 // rows of the journal
}

// ShopTotal sets a supplied version beside the shop's stock table.
type ShopTotal struct {
	SuppliedVersion
	Visible bool  // seckill.stock_evidence shows the version
	InShop  int64 // its total there
}
