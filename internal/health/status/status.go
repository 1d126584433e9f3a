package status

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/gatewayreport"
	"github.com/seckill/reconciler/internal/mode"
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/redisstore"
	"github.com/seckill/reconciler/internal/report/figures"
	"github.com/seckill/reconciler/internal/rocketmq"
	"github.com/seckill/reconciler/internal/rules/taskkind"
	salesfinder "github.com/seckill/reconciler/internal/sales"
	"github.com/seckill/reconciler/internal/stock/reselling"
	"github.com/seckill/reconciler/internal/telemetry/servicehealth"
	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reservation"
	"github.com/seckill/reconciler/scanner"
)

// Status is the live state of the installation. What could not be read is listed in Incomplete.
type Status struct {
	StatusSummary Summary
	// PostgresErr and RedisErr are set if the service is down. What only it knows is empty then.
	PostgresErr, RedisErr error

	Gateways gatewayreport.Fleet
	Running  []RunningActivity

	Lease       pgstore.LeaseHolder
	Mode        mode.State
	Jobs        []pgstore.Job
	Halts       []pgstore.Task      // open tasks that hold back releases
	ReturnHalts []pgstore.Task      // those that hold back returns
	NotReady    string              // why nothing may be released, if so
	NeverFenced []reservation.Scope // their releases wait until those from before the daemon are fenced
	Tasks       []pgstore.Task      // all open tasks
	Scopes      []reservation.Scope
	Backlogs    []redisstore.Backlog       // of Scopes
	Stocks      []redisstore.Snapshot      // of Scopes
	Retired     map[reservation.Scope]bool // see [figures.Retired]
	Drained     map[reservation.Scope]bool // see [figures.Drained]
	Abandoned   map[reservation.Scope]bool // see [figures.Abandoned]
	Waiting     []worker.Counted           // undecided reservations by row, verb and cause
	Checked     int                        // reservations that Waiting counts
	Truncated   bool                       // there are more than it looked at
	Reselling   []reselling.Wait           // cancelled orders that hold a unit; only with returns.enabled
	Adjustments []servicehealth.AdjustedVersion
	Incomplete  []string
}

// HeldBack names the workers of the running daemon whose last pass waited for the limiter.
func (s Status) HeldBack() []string { return heldBack(s.Jobs, s.Lease) }

func heldBack(all []pgstore.Job, lease pgstore.LeaseHolder) (jobs []string) {
	for _, job := range all {
		var counts map[string]int
		if lease.Held && !job.Paused && json.Unmarshal(job.LastResult, &counts) == nil && counts[worker.CountHeldBack] > 0 {
			jobs = append(jobs, job.Name)
		}
	}
	return jobs
}

// Status reads the state. most bounds how many undecided reservations it looks at.
// While PostgreSQL cannot list the scopes, it reads the fallback ones from Redis.
func (i *Inspector) Status(ctx context.Context, most int, fallback ...reservation.Scope) (Status, error) {
	s := Status{PostgresErr: i.Stores.PostgresErr, RedisErr: i.Stores.RedisErr, Scopes: fallback}
	f := &facts{Postgres: i.Stores.Postgres, Redis: i.Stores.Redis, Allocator: i.Allocator, Config: i.Config, WithNextSale: true, now: time.Now(), postgresDown: true}
	if s.PostgresErr == nil {
		s.PostgresErr = i.readPostgres(ctx, f, &s)
	}
	switch {
	case s.PostgresErr == nil && f.commitsHang(): // the check of reselling would wait for its own commit
		s.Incomplete = append(s.Incomplete, f.PostgresErr.Error())
	case s.PostgresErr == nil:
		f.RocketMQErr = i.Stores.RocketMQErr(ctx)
	case errors.Is(s.PostgresErr, pgstore.ErrUnavailable):
		f.PostgresErr, s.Mode = s.PostgresErr, mode.State{Configured: i.Config.Mode, Unread: s.PostgresErr}
		s.Incomplete = append(s.Incomplete, s.PostgresErr.Error())
	default:
		return s, s.PostgresErr
	}
	i.readRedis(ctx, &s)
	if s.PostgresErr == nil {
		f.Snapshots = s.Stocks
		s.Retired = f.bucketsThatAre(figures.Retired)
		s.Drained = f.bucketsThatAre(figures.Drained)
		s.Abandoned = f.bucketsThatAre(figures.Abandoned)
	}
	f.redisErr = s.RedisErr
	f.readRedis(ctx)
	if f.redisErr == nil { // a Redis that hangs is not waited for again
		s.Gateways = ReadGateways(ctx, i.Stores.Redis, i.Config, f.Scopes)
	}
	if s.RedisErr == nil && s.PostgresErr == nil {
		f.readBoth(ctx, len(s.Scopes))
		i.countWaiting(ctx, s.Scopes, most, &s)
		i.readReselling(ctx, f, &s)
		i.findUnregistered(ctx, f, &s)
		s.NeverFenced = f.neverFenced

		f.readWithheld(ctx)
		f.readEndedFigures(ctx)
		f.Replaced = ReadReplacedRounds(ctx, f.Sources)
		if err := cmp.Or(f.Replaced.Err, f.withheldErr); err != nil {
			s.Incomplete = append(s.Incomplete, err.Error())
		}
	}
	if err := cmp.Or(f.authorityErr, f.fenceErr); err != nil {
		s.NotReady = err.Error()
	}
	f.Mode = s.Mode
	f.readReadiness(ctx)
	s.StatusSummary = f.summary()
	s.Running = f.runningActivities(ctx, s.StatusSummary.Sales)
	return s, nil
}

func (i *Inspector) readPostgres(ctx context.Context, f *facts, s *Status) (err error) {
	store := i.Stores.Postgres
	if s.Adjustments, err = store.AdjustedVersions(ctx); err != nil {
		return err
	}
	live, err := store.Registry.Scopes(ctx, pgstore.ScopeFilter{Live: true})
	if err == nil {
		err = f.readPostgres(ctx)
	}
	if err != nil {
		return err
	}
	f.Scopes, s.Scopes = live, pgstore.ScopesOf(live)
	if err := f.readUnanswered(ctx); err != nil {
		s.Incomplete = append(s.Incomplete, err.Error())
	}
	s.Mode, s.Lease, s.Jobs, s.Tasks = i.Stores.Mode.Now(ctx), f.lease, f.jobs, f.tasks
	s.Halts, s.ReturnHalts = ofKinds(f.tasks, taskkind.Where(taskkind.Traits.HoldsReleases)...), ofKinds(f.tasks, reservation.TaskReturnStorm)
	return nil
}

func (f *facts) bucketsThatAre(presence figures.Presence) map[reservation.Scope]bool {
	found := map[reservation.Scope]bool{}
	for i, b := range f.Scopes {
		if figures.PresenceOf(b, f.Snapshots[i]) == presence {
			found[b.Scope] = true
		}
	}

	return found
}

func ofKinds(tasks []pgstore.Task, kinds ...string) []pgstore.Task {
	return slices.DeleteFunc(slices.Clone(tasks), func(t pgstore.Task) bool { return !slices.Contains(kinds, t.Kind) })
}

func (i *Inspector) readRedis(ctx context.Context, s *Status) {
	// With scopes, each one has its own error, so one dead node does not hide the others.
	if s.RedisErr == nil && len(s.Scopes) == 0 {
		s.RedisErr = i.Stores.PingRedis(ctx)
	}
	if s.RedisErr != nil {
		s.Incomplete = append(s.Incomplete, s.RedisErr.Error())
		for _, scope := range s.Scopes {
			s.Backlogs = append(s.Backlogs, redisstore.Backlog{Scope: scope, Err: s.RedisErr})
			s.Stocks = append(s.Stocks, redisstore.Snapshot{Err: s.RedisErr})
		}
		return
	}
	s.Backlogs, s.Stocks = i.Stores.Redis.Backlogs(ctx, s.Scopes), i.Stores.Redis.Snapshots(ctx, s.Scopes)
	for _, b := range s.Backlogs {
		if b.Err != nil {
			s.Incomplete = append(s.Incomplete, b.Err.Error())
		}
	}
}

func (i *Inspector) readReselling(ctx context.Context, f *facts, s *Status) {
	if !i.Config.Returns.Enabled || f.commitsHang() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, statusLimit)
	defer cancel()
	out := i.Reseller.Look(ctx, reservation.Selection{})
	if s.Reselling = out.Waiting; out.Err != nil {
		s.Incomplete = append(s.Incomplete, out.Err.Error())
	}
}

// countWaiting counts what the daemon would do with the undecided reservations.
func (i *Inspector) countWaiting(ctx context.Context, scopes []reservation.Scope, most int, s *Status) {
	const index = reservation.ReservationExpiry
	waits, tally := Waits{Redis: i.Stores.Redis, Orders: i.Stores.Postgres, Messages: i.Stores.Evidence, Config: i.Config}, worker.NewTally()
	if i.SkipDelayed {
		waits.Messages = rocketmq.WithoutDelayed{Evidence: i.Stores.Evidence}
	}
	undecided := i.Stores.Redis.WithMembers(ctx, index, scopes) // a walk takes a round trip for every few scopes
	scopes = slices.DeleteFunc(slices.Clone(scopes), func(scope reservation.Scope) bool {
		err, has := undecided[scope]
		if err != nil {
			tally.Unread(scope, fmt.Errorf("read %s of %s: %w", index, scope, err), false)
		}
		return !has || err != nil
	})
	waits.each(ctx, cmp.Or(i.Sends, &scanner.Dispatcher{}), scopes, most, tally, func(in reservation.Input, tally *worker.Tally) { worker.Decide(in, index, tally) })
	if err := tally.Err(); err != nil {
		s.Incomplete = append(s.Incomplete, err.Error())
	}
	s.Waiting, s.Checked = tally.Sorted(), tally.Seen
	s.Truncated = !tally.Complete && tally.Seen >= most
}

const statusLimit = 20 * time.Second

// Waiting is the part of [Inspector.Status] that counts what undecided reservations wait for.
func (i *Inspector) Waiting(ctx context.Context, scopes []reservation.Scope, most int) Status {
	var s Status
	i.countWaiting(ctx, scopes, most, &s)
	return s
}

// findUnregistered looks for our sales that no task names yet, as where no daemon runs.
func (i *Inspector) findUnregistered(ctx context.Context, f *facts, s *Status) {
	policy := i.Config.Scopes.Discover
	if policy == config.DiscoverOff || f.redisErr != nil {
		return
	}
	found, err := i.Sales.Find(ctx, salesfinder.QuickSearch())
	if f.unsearched = err != nil; f.unsearched {
		s.Incomplete = append(s.Incomplete, "look for sales that are not registered: "+err.Error())
	}
	for _, sale := range found.Sales {
		importedSoon := f.lease.Held && sale.ImportedUnder(policy)
		if sale.Ours && !sale.HasTask && !importedSoon {
			f.unregistered = append(f.unregistered, sale.VersionID())
		}
	}
}
