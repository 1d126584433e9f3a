package inspect

import (
	"context"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/pgauthority"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reservation"
)

const kindLostCommits = "lost_commits"

// readLostCommits finds out whether PostgreSQL has lost commits since the newest reconciliation began. The halt for that
// can end within a second, but only a reconciliation finds the lost orders.
func (f *facts) readLostCommits(ctx context.Context, runs []pgstore.RunSummary) error {
	var began time.Time
	for _, r := range runs {
		began = latest(began, r.StartedAt)
	}

	const wholeInstallation = ""
	ended, err := f.Postgres.Tasks.DecidedSince(ctx, []string{wholeInstallation}, began)

	f.lostCommits = slices.ContainsFunc(ended, func(t pgstore.Task) bool {
		return t.Kind == reservation.TaskPostgresChanged && t.Detail == pgauthority.DetailLoss && t.LastSeenAt.After(began)
	})

	return err
}

func (f *facts) doubtLostCommits(add addDoubt) {
	p := Problem{Title: texts.Say("problem.lost_commits"), Step: texts.Say("problem.lost_commits_step"), Path: "/reports", kind: kindLostCommits}

	add(f.lostCommits, []string{OrdersWithoutStock}, stopsWork, p)
}
