package salereport

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/redisstore"
	"github.com/seckill/reconciler/internal/repair/reconcilerun"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

// numbers are the sums of a version on both sides. A reconciliation still holds while they are the same.
type numbers struct{ available, reserved, released, returned, undecided, active, cancelled int64 }

func numbersOf(s redisstore.Snapshot) numbers {
	return numbers{available: s.Available, reserved: s.Reserved, released: max(s.ReleasedTotal, 0), returned: max(s.ReturnedTotal, 0), undecided: s.Expiry}
}

func (n *numbers) add(more numbers) {
	*n = numbers{
		n.available + more.available, n.reserved + more.reserved, n.released + more.released, n.returned + more.returned,
		n.undecided + more.undecided, n.active + more.active, n.cancelled + more.cancelled,
	}
}

func (n *numbers) String() string {
	return fmt.Sprint(n.available, n.reserved, n.released, n.returned, n.undecided, n.active, n.cancelled)
}

// comparer finds the verdict of a deep reconciliation for each version.
type comparer struct {
	*Reader
	until   time.Time                    // zero: no limit
	reports map[string]*reconcile.Report // the stored ones that were read
}

func (r *Reader) comparer(limit time.Duration) *comparer {
	c := &comparer{Reader: r, reports: map[string]*reconcile.Report{}}
	if limit > 0 {
		c.until = time.Now().Add(limit)
	}
	return c
}

// judge gives versions of one activity their verdicts. Those that need a new reconciliation share one, which would otherwise
// wait reconcile.settle for each of them.
func (c *comparer) judge(ctx context.Context, versions []*version) error {
	open := slices.DeleteFunc(slices.Clone(versions), (*version).keepsVerdict)
	if len(open) == 0 {
		return nil
	}
	reports, err := c.lastReports(ctx, open)
	if err != nil {
		return err
	}
	var unjudged []*version
	for i, v := range open {
		if reports[i] != nil && v.whole() && v.agreesWith(reports[i]) {
			v.counted.Reconciliation = v.reconciliationIn(reports[i])
		} else {
			unjudged = append(unjudged, v)
		}
	}
	if unjudged == nil {
		return nil
	}
	return c.compare(ctx, unjudged)
}

// keepsVerdict reports whether the version cannot be reconciled, or need not be: it then takes the verdict of its stored
// sale report, which was consistent and saw the same numbers.
func (v *version) keepsVerdict() bool {
	if !v.inRedis() || (v.source == Stored && !v.whole()) || !v.frozenAt().IsZero() {
		return true
	}
	s := v.stored
	same := s != nil && s.Reconciliation.Verdict == reconcile.VerdictConsistent && s.Numbers == v.numbers.String()
	if same {
		v.counted.Reconciliation = s.Reconciliation
	}
	return same
}

// lastReports returns for each version the report of the newest deep reconciliation that covered it, or nil.
func (c *comparer) lastReports(ctx context.Context, versions []*version) ([]*reconcile.Report, error) {
	filters := make([]pgstore.RunFilter, len(versions))
	for i, v := range versions {
		filters[i] = pgstore.RunFilter{
			Mode: reconcile.ModeDeep, States: []pgstore.RunState{pgstore.RunFinished}, Since: v.buckets[0].CreatedAt, Limit: 1,
			Covers: &pgstore.RunSelection{ActivityID: v.ActivityID, SKUID: v.SKUID, Version: &v.Version},
		}
	}
	found, err := c.Postgres.Runs.ListEach(ctx, filters)
	if err != nil {
		return nil, err
	}
	reports := make([]*reconcile.Report, len(versions))
	for i, runs := range found {
		if len(runs) == 0 {
			continue
		}
		id := runs[0].ID
		if c.reports[id] == nil {
			if c.reports[id], err = c.Postgres.Runs.Report(ctx, id); err != nil {
				return nil, err
			}
		}
		reports[i] = c.reports[id]
	}
	return reports, nil
}

// agreesWith reports whether the reconciliation found every bucket consistent, with the numbers of now.
func (v *version) agreesWith(report *reconcile.Report) bool {
	var seen numbers
	buckets := 0
	for _, s := range report.Scopes {
		if s.Reservation().VersionID() != v.VersionID {
			continue
		}
		if s.Verdict != reconcile.VerdictConsistent || s.Redis == nil || s.Postgres == nil {
			return false
		}
		r := s.Redis
		seen.add(numbers{known(r.Available), known(r.Reserved), known(r.ReleasedTotal), r.ReturnedTotal, known(r.ReservationExpiry), s.Postgres.Active, s.Postgres.Cancelled})
		buckets++
	}
	return len(report.Incomplete)+report.AcceptedOmitted == 0 && buckets == len(v.buckets) && seen == v.numbers
}

func known(n *int64) int64 {
	if n == nil {
		return 0
	}
	return *n
}

// compare makes a deep reconciliation of the versions. It repairs nothing, takes no lock and stores no report.
func (c *comparer) compare(ctx context.Context, versions []*version) error {
	filter := versions[0].Selection()
	if len(versions) > 1 {
		filter = reservation.Selection{ActivityID: filter.ActivityID}
	}
	wanted := map[reservation.VersionID]bool{}
	for _, v := range versions {
		v.counted.Reconciliation = noReconciliation()
		wanted[v.VersionID] = true
	}
	limited := ctx
	if !c.until.IsZero() {
		var cancel context.CancelFunc
		limited, cancel = context.WithDeadline(ctx, c.until)
		defer cancel()
	}
	o := reconcilerun.Options(c.Config, filter, true)
	o.Only = func(s reservation.Scope) bool { return wanted[s.VersionID()] }
	o.AwaitLatePayments = false // a sale report may be stored as final
	for _, check := range reconcile.Checks() {
		if check.ID != reconcile.CheckEnvironment { // the servers' settings say nothing of a sale
			o.Checks = append(o.Checks, check.ID)
		}
	}
	report, err := c.NewReconciler().Run(limited, o)
	switch {
	case limited.Err() != nil, errors.Is(err, reconcile.ErrNoScope):
		return ctx.Err()
	case err != nil:
		return err
	}
	for _, v := range versions {
		if own := report.OfVersion(v.VersionID); own != nil {
			v.takeVerdict(own)
		}
	}
	return nil
}

func (v *version) takeVerdict(report *reconcile.Report) {
	v.counted.Reconciliation = v.reconciliationIn(report)
	v.counted.Reconciliation.Verdict = report.Verdict
	for _, gap := range report.Incomplete[:min(len(report.Incomplete), mostGaps)] {
		v.counted.Unread = append(v.counted.Unread, Unread{gap.Source, v.String(), gap.Reason})
	}
}

// mostGaps is how many of a reconciliation's reasons for being incomplete are named.
const mostGaps = 5

// reconciliationIn picks the version's findings out of a report that found it consistent.
func (v *version) reconciliationIn(report *reconcile.Report) Reconciliation {
	c := noReconciliation()
	c.Verdict, c.At = reconcile.VerdictConsistent, &report.FinishedAt
	for _, f := range report.Findings {
		if f.Stands() && f.Scope.Reservation().VersionID() == v.VersionID {
			c.Findings[f.Check]++
		}
	}
	for _, a := range report.Accepted {
		if a.Scope.Reservation().VersionID() != v.VersionID {
			continue
		}
		i := slices.IndexFunc(c.Accepted, func(b Accepted) bool { return b.Check == a.Check && b.By == a.By && b.Reason == a.Reason })
		if i < 0 {
			i, c.Accepted = len(c.Accepted), append(c.Accepted, Accepted{Check: a.Check, Message: a.Message, By: a.By, Reason: a.Reason})
		}
		c.Accepted[i].Count++
	}
	return c
}
