package reconcile

import "time"

// excuseRepaidOrders handles late payments in a rolled bucket that is sold out. A later version provides their units,
// but no unit can enter the closed bucket, so these orders never get a reservation again. That is no drift.
func (c reconciliation) excuseRepaidOrders() {
	excused := map[Scope]int64{}
	findings, _ := c.lateFindings()
	for _, f := range findings {
		if c.report.repaid[f.Scope] {
			excused[f.Scope]++
			f.markRepaid()
		}
	}
	if len(excused) == 0 {
		return
	}
	explained := map[Scope]bool{}
	for _, row := range c.report.Scopes {
		explained[row.Scope] = row.Deviation != nil && *row.Deviation < 0 && *row.Deviation+excused[row.Scope] >= 0
	}
	for i, f := range c.report.Findings {
		if f.Check == CheckCountDrift && explained[f.Scope] {
			c.report.Findings[i].markRepaid()
		}
	}
	c.report.finish(time.Now())
}

func (f *Finding) markRepaid() {
	f.inProgress = true
	f.Severity = SeverityInfo
	f.Message += "; a later version provides the units of orders that were paid after the roll"
}
