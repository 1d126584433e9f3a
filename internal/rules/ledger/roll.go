package ledger

// Ending holds the facts about a version that a roll has stopped, where the stock table is the shop's own.
type Ending struct {
	Version

	Available  int64 // in Redis
	Owed       int64 // units that withdrawals still wait for
	Unheld     int64 // the units of its buckets by the journal, less those that orders hold
	Registered int64 // what the total of its row should be
	Doubtful   int64 // see [Plan]; the roll only names them
}

// Unsold is how many units the successor gets. Owed units stay behind, unless the shop's counter shows them as free:
// then cancelled orders hold the ones that are owed. The journal caps the result, since Redis may have accepted damage.
func (e Ending) Unsold() int64 {
	units := e.Available - e.Owed
	if e.Row != nil && !e.Row.FreeOnly {
		total := min(e.Row.Total, e.Registered)
		free := min(e.Available, total-e.Row.Sold)
		units = max(units, free)
	}

	units = min(units, e.Unheld, e.Granted()-e.Active-e.Unknown)
	return max(units, 0)
}

// Totals are what a shop with a row per version writes during a roll.
type Totals struct{ Old, New int64 }

// Totals divides the total of the closed row: 100/20 becomes 20 and 80, even if cancelled orders hold 10 of the 80 in
// Redis. It returns nil if the view lacks the old row, shows it under the new version, or shows that the shop is done.
func (r RollReadings) Totals() *Totals {
	if r.Closed == nil || r.Old == nil {
		return nil
	}
	if r.New != nil && (*r.New == *r.Old || r.Old.Total <= r.Old.Sold) {
		return nil
	}

	sold := min(r.Old.Sold, r.Closed.Total)
	return &Totals{Old: sold, New: r.Closed.Total - sold}
}

// SharedBeforeLastRoll reports whether the roll before the newest one has found a shared row, whose total no roll changes.
func (c Chain) SharedBeforeLastRoll() bool { return len(c) > 2 && c[len(c)-3].Layout == SharedLayout }

// TotalsChange is by how much the sum of separate totals has changed during the roll: -10 if a row of 100/20 has become
// 20/20 and 70/0. A deleted row counts with the units that it had sold.
func (r RollReadings) TotalsChange() int64 {
	isEmpty := r.New != nil && *r.New == Row{} // it fits either layout
	if r.Closed == nil || (r.Layout() != SeparateLayout && !isEmpty) {
		return 0
	}

	oldTotal := r.Closed.Sold
	if r.Old != nil {
		oldTotal = r.Old.Total
	}
	return oldTotal + r.New.Total - r.Closed.Total
}

// Split is how a roll divides a version's row of shop.stock.
type Split struct {
	Kept        int64 // stay with the version
	Doubtful    int64 // free units that are left out of the new row
	Total       int64 // of the new row
	OnSale      int64 // that total, less the overdraft and the repaid units that wait for a carry
	RepaidInRow int64 // the repaid units in that total, which turn doubtful if the shop raises only the old total
}

// Split divides the last version's row, whose total should be the registered one. Suppose that it reads 80/10, and that 5
// of its units were repaid. Beside an old row of 25/25 they are doubtful, and the new row and Redis get 65. Beside one of
// 20/25 the new row gets 70, and Redis 65. The same holds if cancellations have since brought the old row back to 20/20:
// the 5 units are then that version's, and wait in the new row for a carry.
func (c Chain) Split(row Row, registered int64) (s Split) {
	b := c.books()
	settled := c.SettledOverdraft()
	repaid := min(b.repaidInRow(), b.doubt())
	surplus := row.Total - settled - registered
	arrived := upTo(b.arrived(), surplus)
	awaitCarry := min(arrived, repaid)
	doubtful := upTo(surplus-arrived, repaid)
	offSale := awaitCarry + doubtful

	free := max(row.Total-row.Sold, 0)
	s.Doubtful = min(doubtful, free)
	s.Total = free - s.Doubtful
	s.OnSale = max(free-offSale-b.overdraft(), 0)
	s.RepaidInRow = min(b.repaidInRow(), settled+awaitCarry)
	s.Kept = min(row.Sold, row.Total-settled-offSale)
	return s
}
