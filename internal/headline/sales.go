package headline

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/redisstore"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

// sales sums up the versions that have not ended.
type sales struct {
	open, soldOut int
	stopped       []Stopped
	unread        int       // of the stopped ones
	problems      []Problem // what stops them
}

// bucket is a scope as the registry and Redis have it.
type bucket struct {
	pgstore.RegisteredScope
	redis   redisstore.Snapshot
	refused string
}

func (f *facts) sales() sales {
	var order []reservation.VersionID
	versions := map[reservation.VersionID][]bucket{}
	for i, s := range f.Scopes {
		if s.State == reservation.ScopeClosed || !f.now.Before(s.EndsAt) {
			continue
		}
		id := s.Scope.VersionID()
		if versions[id] == nil {
			order = append(order, id)
		}
		versions[id] = append(versions[id], bucket{s, f.Snapshots[i], f.refused[s.Scope]})
	}
	started := func(id reservation.VersionID) bool {
		return versions[id] != nil && !f.now.Before(versions[id][0].StartsAt)
	}
	var all sales
	for _, id := range order {
		inUse := id
		if current, known := f.current[id.ActivityID]; known {
			inUse.Version = current
		}
		switch {
		case !started(id), inUse != id && started(inUse): // no buyer is sent here
		case inUse.Version > id.Version:
			all.stop(id, Problem{
				Title: texts.Say("problem.replaced", "current", inUse.Version), Step: texts.Say("problem.replaced_step", "activity", id.ActivityID),
			})
		default:
			all.add(id, versions[id])
		}
	}
	return all
}

func (s *sales) add(id reservation.VersionID, buckets []bucket) {
	var faults []Problem
	var available int64
	for _, b := range buckets {
		available += b.redis.Available
		if fault := b.fault(); !fault.Title.IsZero() {
			faults = append(faults, fault)
		}
	}
	switch {
	case len(faults) > 0:
		// Damage outranks a pause, which is the first step of its repair.
		worst := faults[max(slices.IndexFunc(faults, func(p Problem) bool { return !p.paused }), 0)]
		if alike := slices.DeleteFunc(faults, func(p Problem) bool { return p.Title != worst.Title }); len(alike) < len(buckets) {
			worst.Title = texts.Say("selling.some_buckets", "n", len(alike), "all", len(buckets), "why", worst.Title)
		}
		s.stop(id, worst)
	case available == 0:
		s.soldOut++
	default:
		s.open++
	}
}

func (s *sales) stop(id reservation.VersionID, p Problem) {
	p.Path = fmt.Sprintf("/scopes/%s/%s/%d", id.ActivityID, id.SKUID, id.Version)
	p.Command = cmp.Or(p.Command, "reconciler scope show "+texts.VersionFlags(id))
	s.stopped = append(s.stopped, Stopped{id, p.Title, p.Path, p.Command})
	if p.outage { // one problem, however many sales it stops
		if !p.stops {
			s.unread++
		}
		return
	}
	p.Title, p.version, p.stops, p.risk = in(p.Title, id), id, true, texts.StockHeld
	s.problems = append(s.problems, p)
}

// fault returns why reserve.lua refuses the bucket's buyers, or zero. It needs no daemon to have noticed.
func (b bucket) fault() Problem {
	r, about := b.redis, texts.About{Scope: b.Scope.Tag()}
	switch state := string(r.State); {
	case unreachable(r):
		return outage("Redis")
	case b.refused != "":
		return refusesWrites(b.refused)
	case r.Err != nil:
		return Problem{Title: texts.Say("problem.damaged"), Step: texts.Say("problem.found_step"), kind: reservation.TaskInvariantBroken}
	case b.State == reservation.ScopePrepared && state != reservation.ScopeActive:
		return Problem{Title: texts.Say("problem.not_opened"), Step: texts.Say("problem.not_opened_step")}
	case !r.Configured():
		return ofKind(reservation.TaskConfigMissing, about, false)
	case r.Initial != r.Available+r.Reserved:
		return ofKind(reservation.TaskInvariantBroken, about, state == reservation.ScopePaused)
	case state == reservation.ScopePaused:
		return Problem{
			Title: texts.Say("problem.paused"), Step: texts.Say("problem.paused_step", "flags", texts.VersionFlags(b.Scope.VersionID())), paused: true,
		}
	case state != reservation.ScopeActive:
		return ofKind(reconcile.CheckStateRegressed, about, false)
	default:
		return Problem{}
	}
}
