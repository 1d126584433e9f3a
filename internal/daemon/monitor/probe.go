package monitor

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/probe"
	"github.com/seckill/reconciler/internal/schedule"
	"github.com/seckill/reconciler/internal/stores"
	"github.com/seckill/reconciler/internal/stores/redisstore"
	"github.com/seckill/reconciler/internal/stores/rocketmq"
	"github.com/seckill/reconciler/internal/telemetry"
)

// Probe exports the health of each service. One that is down does not hide the others.
func (m *Monitor) Probe(ctx context.Context, scopes *stores.Scopes) (schedule.Result, error) {
	var services telemetry.Services
	services.Up = map[string]bool{}

	nodes := m.prober.Nodes(ctx, redisstore.Vital)
	m.logNodes(nodes)
	services.Up["redis"] = mastersAnswer(nodes)

	offset, postgresErr := m.postgresClock(ctx)
	services.Up["postgres"] = postgresErr == nil
	m.metrics.SetRedis(nodes, offset, postgresErr == nil)

	health, brokersErr := m.stores.Evidence.Probe(ctx)
	brokersErr = errors.Join(brokersErr, health.Err())
	services.Up["rocketmq"] = brokersErr == nil
	services.GroupKnown, services.Brokers = health.GroupKnown, brokersUp(health)
	m.metrics.SetServices(services)

	if postgresErr != nil {
		return nil, errors.Join(postgresErr, brokersErr) // what follows would fail the same way
	}
	return nil, errors.Join(brokersErr, m.sampleScopes(ctx, scopes), m.sampleWork(ctx))
}

func mastersAnswer(nodes []probe.RedisNode) bool {
	masters := 0
	for _, n := range nodes {
		if n.Err != nil && n.Role != probe.RoleReplica && n.Role != probe.RoleSentinel {
			return false
		}
		if n.Err == nil && n.Role == probe.RoleMaster {
			masters++
		}
	}
	return masters > 0
}

func brokersUp(h rocketmq.Health) map[string]bool {
	up := make(map[string]bool, len(h.Brokers)+len(h.Gone))
	for name, err := range h.Brokers {
		up[name] = err == nil
	}
	for _, name := range h.Gone {
		up[name] = false
	}
	return up
}

// postgresClock is PostgreSQL's clock minus ours.
func (m *Monitor) postgresClock(ctx context.Context) (time.Duration, error) {
	began := time.Now()
	at, err := m.stores.Postgres.ServerTime(ctx)
	if err != nil {
		return 0, err
	}
	return at.Sub(began.Add(time.Since(began) / 2)), nil
}

// logNodes logs servers that went down or came back, and new slow log entries. It never resets that log.
func (m *Monitor) logNodes(nodes []probe.RedisNode) {
	for _, n := range nodes {
		log := m.log.With(telemetry.FieldRedisNode, n.Addr)
		if was := m.down[n.Addr]; was != (n.Err != nil) {
			if n.Err != nil {
				log.Warn("a Redis server does not answer", "role", n.Role, "error", n.Err)
			} else {
				log.Info("a Redis server answers again", "role", n.Role)
			}
		}
		m.down[n.Addr] = n.Err != nil
		if n.SlowTotal < 0 {
			continue
		}
		seen, known := m.slow[n.Addr]
		m.slow[n.Addr] = n.SlowTotal
		if slowest, ok := newlySlow(n, seen); ok && known {
			log.Info("commands were slow", "count", n.SlowTotal-min(seen, n.SlowTotal), "slowest", slowest.Command,
				telemetry.FieldLatencyMS, float64(slowest.Took.Microseconds())/1000)
		}
	}
	maps.DeleteFunc(m.down, func(addr string, _ bool) bool {
		return !slices.ContainsFunc(nodes, func(n probe.RedisNode) bool { return n.Addr == addr })
	})
}

// newlySlow is the slowest command since entry seen. A restarted server counts from 0 again.
func newlySlow(n probe.RedisNode, seen int64) (slowest probe.SlowCommand, ok bool) {
	if n.SlowTotal < seen {
		seen = 0
	}
	for _, c := range n.Slow {
		if c.ID >= seen && c.Took >= slowest.Took {
			slowest, ok = c, true
		}
	}
	return slowest, ok
}
