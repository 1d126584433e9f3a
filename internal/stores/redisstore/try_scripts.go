package redisstore

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"

	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/internal/probe"
	"github.com/seckill/reconciler/internal/stores/pipeline"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

const (
	// trialsPerMaster is more than one, because what looks like one server may be a proxy or a node of a cluster.
	trialsPerMaster = 16
	// trialBuckets bounds the search for scopes of a master, which may have very few slots.
	trialBuckets = 1 << 16
)

// TryScripts loads every script on every master, and runs a reading one on scopes that do not exist. A proxy may
// refuse scripts that Redis takes. Results are sorted by address.
func (s *Store) TryScripts(ctx context.Context) ([]probe.Scripts, error) {
	var mu sync.Mutex
	var all []probe.Scripts
	err := eachMaster(ctx, s.reading, func(ctx context.Context, master *redis.Client) error {
		found := loadScripts(ctx, master)
		found.RunErr = s.runTrials(ctx, master)
		mu.Lock()
		defer mu.Unlock()
		all = append(all, found)
		return nil
	})
	slices.SortFunc(all, func(a, b probe.Scripts) int { return cmp.Compare(a.Addr, b.Addr) })
	return all, err
}

func loadScripts(ctx context.Context, master *redis.Client) probe.Scripts {
	sources := lua.Sources()
	names := slices.Sorted(maps.Keys(sources))
	pipe := master.Pipeline()
	loads := make([]*redis.StringCmd, len(names))
	for i, name := range names {
		loads[i] = pipe.ScriptLoad(ctx, sources[name])
	}
	pipeline.Run(ctx, pipe)
	found := probe.Scripts{Addr: master.Options().Addr, Total: len(names), Answered: true}
	for i, load := range loads {
		if err := load.Err(); err != nil {
			found.Refused, found.LoadErr = append(found.Refused, names[i]), cmp.Or(found.LoadErr, err)
			_, replied := errors.AsType[redis.Error](err)
			found.Answered = found.Answered && replied
		}
	}
	return found
}

// runTrials returns the first error of some snapshots on the master.
func (s *Store) runTrials(ctx context.Context, master *redis.Client) error {
	batch := s.reader.Batch()
	var trials []*lua.Result[lua.SnapshotReply]
	for bucket := int64(0); bucket < trialBuckets && len(trials) < trialsPerMaster; bucket++ {
		scope := reservation.Scope{ActivityID: "reconciler-trial", SKUID: "none", Version: 1, Bucket: bucket}
		if s.NodeOf(ctx, scope) == master.Options().Addr {
			trials = append(trials, batch.Snapshot(scope))
		}
	}
	_ = batch.Run(ctx) // each call has its own error
	for _, trial := range trials {
		if _, err := trial.Get(); err != nil {
			return err
		}
	}
	return nil
}
