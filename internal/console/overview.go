package console

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/inspect"
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/stores"
	"github.com/seckill/reconciler/internal/view"
)

// overviewData is the first page: whether everything is well, and if not, where
// to look.
type overviewData struct {
	Answers  []stores.Answer
	Versions []versionRow // the worst first
	More     int          // versions that are not shown
	Problems []unread
	Known    *knownData // nil: PostgreSQL cannot be read
	Away     string     // why not
	KnownAt  time.Time  // when it was last said what is on sale; zero: it never was
	Waiting  inspect.Status
}

// knownData is what PostgreSQL alone knows.
type knownData struct {
	Lease    pgstore.LeaseHolder
	Halts    []haltRow
	Halted   int    // tasks behind them
	NotReady string // why the order fence holds releases back
	Tasks    int64
	Jobs     []jobRow
	Runs     []runRow
	Compared compared // the last comparison of everything
}

// haltRow is a kind of halt with its tasks.
type haltRow struct {
	Kind  string
	Tasks []view.Task
	More  int // that are not shown
}

// shownHalts bounds the tasks that the first page names of each kind of halt.
const shownHalts = 5

func haltRows(halts []pgstore.Task) []haltRow {
	var rows []haltRow
	for _, t := range halts {
		i := slices.IndexFunc(rows, func(r haltRow) bool { return r.Kind == t.Kind })
		if i < 0 {
			i = len(rows)
			rows = append(rows, haltRow{Kind: t.Kind})
		}
		if len(rows[i].Tasks) < shownHalts {
			rows[i].Tasks = append(rows[i].Tasks, view.OfTask(t))
		} else {
			rows[i].More++
		}
	}
	return rows
}

// shownWaiting bounds the undecided reservations that the first page looks at.
const shownWaiting = 500

// withPatience bounds a call to a service that may be down.
func (c *Console) withPatience(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, c.Patience)
}

// overview answers even while services are down, since that is when people look.
func (c *Console) overview(w http.ResponseWriter, r *http.Request) error {
	ctx := r.Context()
	answering, cancel := c.withPatience(ctx)
	defer cancel()
	data := overviewData{Answers: c.Daemon.Answers(answering)}
	listing, cancel := c.withPatience(ctx)
	defer cancel()
	registered, at, err := c.Daemon.Monitor.LiveScopes(listing)
	data.KnownAt = at
	data.Versions, data.Problems = c.live(ctx, registered)
	if err == nil {
		data.Known, err = c.known(ctx)
	}
	if err != nil {
		data.Known, data.Away = nil, err.Error()
	} else {
		counting, cancel := c.withPatience(ctx)
		defer cancel()
		data.Waiting = c.Daemon.Inspector().Waiting(counting, pgstore.ScopesOf(registered), shownWaiting)
		for i := range data.Versions {
			data.Versions[i].Verdict = data.Known.Compared.verdict(data.Versions[i])
		}
	}
	slices.SortStableFunc(data.Versions, func(a, b versionRow) int { return cmp.Compare(a.urgency(), b.urgency()) })
	if r.URL.Query().Get("all") == "" {
		data.Versions, data.More = first(data.Versions)
	}
	c.render(w, r, http.StatusOK, "overview", data)
	return nil
}

func (c *Console) known(ctx context.Context) (*knownData, error) {
	var known knownData
	var err error
	if known.Lease, err = c.Daemon.Postgres.LeaseHolder(ctx, pgstore.LeaseDaemon); err != nil {
		return nil, err
	}
	open, err := c.Daemon.Postgres.OpenTasks(ctx)
	if err != nil {
		return nil, err
	}
	for _, n := range open {
		known.Tasks += n
	}
	halts, err := c.Daemon.Postgres.Halts(ctx)
	if err != nil {
		return nil, err
	}
	known.Halts, known.Halted = haltRows(halts), len(halts)
	if err := c.Daemon.Postgres.FenceReady(ctx); err != nil {
		known.NotReady = err.Error()
	}
	if known.Jobs, err = c.jobRows(ctx); err != nil {
		return nil, err
	}
	if known.Runs, err = c.runRows(ctx, pgstore.RunFilter{Limit: shownRuns}); err != nil {
		return nil, err
	}
	known.Compared, err = c.comparedAll(ctx, pgstore.RunSelection{})
	return &known, err
}

const shownRuns = 5
