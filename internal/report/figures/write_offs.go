package figures

import (
	"slices"

	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/reservation"
)

// Row is a stock row. Sale reports store it, so its names must stay.
type Row struct {
	Total int64 `json:"total"`
	Sold  int64 `json:"sold"`
}

// sharingWith returns the versions that were rolled into the given one and draw on its stock row, the newest first.
func (s Stock) sharingWith(version int64) (rolled []reservation.VersionID) {
	if len(s.Rolls) == 0 {
		return nil
	}

	for _, b := range slices.Backward(s.Scopes) {
		if b.Moved && b.Successor == version && s.sharesRow(b.Scope.Version) {
			rolled = append(rolled, b.Scope.VersionID())
			version = b.Scope.Version
		}
	}

	return rolled
}

// SharedRow returns the row that the bucket's version shares with those that were rolled into it. It is nil if that version was
// rolled too, or if the stock view shows no total, as after a reset.
func (s Stock) SharedRow(bucket pgstore.RegisteredScope) *Row {
	if bucket.Moved {
		return nil
	}

	rolled := s.sharingWith(bucket.Scope.Version)
	if len(rolled) == 0 {
		return nil
	}

	for _, id := range append(rolled, bucket.Scope.VersionID()) {
		if row := s.Rows[id]; row.Total > 0 && !row.FreeOnly {
			return &Row{Total: row.Total, Sold: row.Sold}
		}
	}

	return nil
}

// countWriteOffs counts the units of a rolled version's cancelled orders as withdrawn if the shared row no longer has them.
//
// Suppose a sale of 60 units is rolled, and 2 old orders are cancelled. If the shop then lowers its total to 52, Redis gives up
// only 6 units, because those 2 were not on sale. All 8 are gone.
func (s Stock) countWriteOffs(versions []Counted, shares []Share) {
	shareOf := map[int64]*Share{}

	for i, v := range versions {
		number := v.Buckets[0].Scope.Version
		shareOf[number] = &shares[i]
		if v.SharedRow == nil || shares[i].Rolled {
			continue
		}

		var rolled []*Share
		for _, id := range s.sharingWith(number) {
			rolled = append(rolled, shareOf[id.Version])
		}
		writeOff(rolled, shares[i].Units, *v.SharedRow)
	}
}

func writeOff(rolled []*Share, last Units, row Row) {
	missing := last.Total() - Count(row.Total)

	var sold Count
	for _, share := range rolled {
		missing += share.Units.Total()
		sold += max(share.Units.Sold, 0)
	}

	if Count(row.Sold) < sold { // the shop has reused the row, so its total is not that of this sale
		return
	}

	for _, share := range rolled {
		gone := min(missing, share.Units.HeldByCancelled)
		share.WrittenOff = max(gone, 0)
		share.Units.HeldByCancelled -= share.WrittenOff
		share.Units.Withdrawn += share.WrittenOff
		missing -= share.WrittenOff
	}
}
