package ledger

// Ending holds the facts about a version that a roll has stopped, where the stock table is the shop's own.
type Ending struct {
	Version

	Available  int64 // in Redis
	Owed       int64 // units that withdrawals still wait for
	Unheld     int64 // the units of its buckets by the journal, less those that orders hold
	Registered int64 // what the total of its row should be
}

// Unsold is how many units the successor gets. Owed units stay behind, unless the shop's counter shows them as free:
// then cancelled orders hold the ones that are owed. The journal caps the result, since Redis may have accepted damage.
func (e Ending) Unsold() int64 {
	units := e.Available - e.Owed
	if e.Row != nil {
		units = max(units, min(e.Available, min(e.Row.Total, e.Registered)-e.Row.Sold))
	}
	return max(min(units, e.Unheld, e.Granted()-e.Active-e.Unknown), 0)
}

// Split divides a version's row of shop.stock at a roll. The successor gets all that the row has free, except for repaid
// units that are still in it ([Chain.RepaidInRow]). Those make the row exceed the registered total.
func (r Row) Split(registered, repaid int64) (kept, moved int64) {
	units := r.Total - min(repaid, max(r.Total-registered, 0))
	moved = max(units-r.Sold, 0)
	return units - moved, moved
}
