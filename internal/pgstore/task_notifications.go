package pgstore

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/internal/rules/taskkind"
)

// Notifies is false for a task that is only listed.
func (t Task) Notifies() bool {
	if t.Traits().Notifies == taskkind.WithSample {
		return len(t.Sample) > 0
	}

	return !t.Routine
}

// ReportsFault is true for a task that notifies, and may explain other problems of its sale.
func (t Task) ReportsFault() bool { return t.Notifies() && t.Traits().Notifies != taskkind.Once }

// mayBeMaintenance is [Task].Routine at that time of the server's clock.
func (t Task) mayBeMaintenance(now time.Time) bool {
	return t.Traits().Notifies == taskkind.AfterMaintenance && t.Detail == "" && now.Sub(t.FirstSeenAt) < taskkind.MaintenanceLasts
}

// notice is an unresolved task as the webhook and the metrics see it.
type notice struct {
	id       int64
	kind     string
	notifies bool
	age      time.Duration
}

// notices lists the unresolved tasks, those of the given kinds first and then by id. It reads only what
// [Task.Notifies] needs, since it runs every few seconds.
func (s Tasks) notices(ctx context.Context, action string, first []string) ([]notice, error) {
	return collect(ctx, s, action, func(row pgx.CollectableRow) (notice, error) {
		var t Task
		var now time.Time
		err := row.Scan(&t.ID, &t.Kind, &t.Cause, &t.Sample, &t.Detail, &t.FirstSeenAt, &now)
		t.Routine = t.mayBeMaintenance(now)
		return notice{t.ID, t.Kind, t.Notifies(), now.Sub(t.FirstSeenAt)}, err
	}, `SELECT id, kind, cause, sample[1:1], left(detail, 1), first_seen_at, clock_timestamp() FROM seckill.manual_task
		WHERE state IN ('open', 'approved') ORDER BY kind = ANY ($1) DESC, id`, first)
}

// UnresolvedIDs lists the unresolved tasks that notify somebody: those of the given kinds first, and then the oldest.
func (s Tasks) UnresolvedIDs(ctx context.Context, limit int, first ...string) (ids []int64, _ error) {
	all, err := s.notices(ctx, "list unresolved tasks", first)
	for _, n := range all {
		if n.notifies && len(ids) < limit {
			ids = append(ids, n.id)
		}
	}
	return ids, err
}

// TaskAge is how many tasks of a kind are open, and how long the oldest has been.
type TaskAge struct {
	Kind   string
	Count  int
	Oldest time.Duration
}

// Ages counts the unresolved tasks by kind, with the age of the oldest that notifies somebody, by the server's clock.
func (s Tasks) Ages(ctx context.Context) ([]TaskAge, error) {
	all, err := s.notices(ctx, "count open tasks", nil)
	byKind := map[string]TaskAge{}
	for _, n := range all {
		age := byKind[n.kind]
		age.Kind, age.Count = n.kind, age.Count+1
		if n.notifies {
			age.Oldest = max(age.Oldest, n.age)
		}
		byKind[n.kind] = age
	}
	return slices.SortedFunc(maps.Values(byKind), func(a, b TaskAge) int { return cmp.Compare(a.Kind, b.Kind) }), err
}
