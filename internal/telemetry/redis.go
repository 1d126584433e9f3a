package telemetry

import (
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/telemetry/servicehealth"
)

var redisMetrics = []metric{
	{name: "redis_up", help: "Whether the Redis server answered the last check.", labels: []string{"node"}},
	{name: "redis_node_info", help: "1, with the role and version of the Redis server.", labels: []string{"node", "role", "version"}},
	{name: "redis_uptime_seconds", help: "Time since the Redis server started.", labels: []string{"node"}},
	{name: "redis_connected_clients", help: "Connections of clients to the Redis server.", labels: []string{"node"}},
	{name: "redis_commands_per_second", help: "Commands a second that the Redis server ran at the last check.", labels: []string{"node"}},
	{name: "redis_server_cpu_seconds_total", help: "CPU time of the Redis server.", labels: []string{"node", "mode"}, counter: true},
	{name: "evicted_keys_total", help: "Keys that Redis evicted: reservations and stock are lost with them.", labels: []string{"node"}, counter: true},
	{name: "evictions_unreconciled", help: "Whether the Redis server was seen to evict keys since the last complete deep reconciliation.", labels: []string{"node"}},
	{name: "used_memory_bytes", help: "Memory that Redis has allocated.", labels: []string{"node"}},
	{name: "maxmemory_bytes", help: "Limit of the memory that Redis may allocate; absent where there is none.", labels: []string{"node"}},
	{name: "connected_replicas", help: "Replicas that are connected to the master.", labels: []string{"node"}},
	{name: "redis_good_replicas", help: "Replicas that are in sync for min-replicas-to-write; absent where that is not set.", labels: []string{"node"}},
	{name: "redis_replica_link_up", help: "Whether the replica is connected to its master.", labels: []string{"node"}},
	{name: "master_repl_offset_bytes", help: "How much the server has of the replication stream.", labels: []string{"node"}},
	{name: "replication_lag_bytes", help: "How much of the replication stream the master's slowest replica has not acknowledged.", labels: []string{"node"}},
	{name: "replication_lag_seconds", help: "How long ago the master's slowest replica last acknowledged.", labels: []string{"node"}},
	{name: "redis_aof_enabled", help: "Whether the append-only file is on.", labels: []string{"node"}},
	{name: "redis_aof_last_write_ok", help: "Whether the last write of the append-only file succeeded.", labels: []string{"node"}},
	{name: "aof_rewrite_in_progress", help: "Whether the append-only file is being rewritten.", labels: []string{"node"}},
	{name: "latest_fork_seconds", help: "How long the last fork stopped the server.", labels: []string{"node"}},
	{name: "cluster_state", help: "Whether the node counts the cluster as serving (1) or not (0); absent outside a cluster.", labels: []string{"node"}},
	{name: "cluster_slots_failed", help: "Slots that the node counts as failed or suspect.", labels: []string{"node"}},
	{name: "redis_slowlog_entries_total", help: "Commands that were entered in the slow log since the server started.", labels: []string{"node"}, counter: true},
	{name: "redis_latency_event_max_seconds", help: "The longest of each kind of latency event that the server remembers.", labels: []string{"node", "event"}},
	{name: "redis_clock_offset_seconds", help: "The server's clock minus PostgreSQL's.", labels: []string{"node"}},
}

// SetRedis records the servers' state. If known, postgres is PostgreSQL's clock minus the local one.
func (m *Metrics) SetRedis(nodes []servicehealth.RedisNode, postgres time.Duration, known bool) {
	s := m.board.sample()
	for _, n := range nodes {
		s.flag("redis_up", n.Err == nil, n.Addr)
		if n.Err != nil || n.Role == servicehealth.RoleSentinel {
			continue
		}
		s.redisNode(n)
		if known {
			s.set("redis_clock_offset_seconds", (n.Clock - postgres).Seconds(), n.Addr)
		}
	}
	m.board.show(groupRedis, s)
}

// SetEvictions records which servers have evicted keys since the last deep reconciliation.
func (m *Metrics) SetEvictions(nodes []servicehealth.RedisNode, risen []string) {
	s := m.board.sample()
	for _, addr := range risen {
		s.flag("evictions_unreconciled", true, addr)
	}
	for _, n := range nodes {
		if n.Err == nil && n.Role != servicehealth.RoleSentinel && !slices.Contains(risen, n.Addr) {
			s.flag("evictions_unreconciled", false, n.Addr)
		}
	}
	m.board.show(groupEvictions, s)
}

func (s *samples) redisNode(n servicehealth.RedisNode) {
	s.set("redis_node_info", 1, n.Addr, n.Role, n.Version)
	s.set("redis_uptime_seconds", float64(n.UptimeSeconds), n.Addr)
	s.set("redis_connected_clients", float64(n.ConnectedClients), n.Addr)
	s.set("redis_commands_per_second", float64(n.Ops), n.Addr)
	s.set("redis_server_cpu_seconds_total", n.CPUSystem, n.Addr, "system")
	s.set("redis_server_cpu_seconds_total", n.CPUUser, n.Addr, "user")
	s.set("evicted_keys_total", float64(n.EvictedKeys), n.Addr)
	s.set("used_memory_bytes", float64(n.UsedMemory), n.Addr)
	if n.MaxMemory > 0 {
		s.set("maxmemory_bytes", float64(n.MaxMemory), n.Addr)
	}
	s.set("master_repl_offset_bytes", float64(n.ReplOffset), n.Addr)
	s.flag("redis_aof_enabled", n.AOFEnabled, n.Addr)
	s.flag("redis_aof_last_write_ok", n.AOFWriteOK, n.Addr)
	s.flag("aof_rewrite_in_progress", n.AOFRewriting, n.Addr)
	s.set("latest_fork_seconds", n.ForkSeconds, n.Addr)
	if n.Cluster.Known {
		s.flag("cluster_state", n.Cluster.OK, n.Addr)
		s.set("cluster_slots_failed", float64(n.Cluster.SlotsFail), n.Addr)
	}
	if n.SlowTotal >= 0 {
		s.set("redis_slowlog_entries_total", float64(n.SlowTotal), n.Addr)
	}
	for _, e := range n.Latency {
		s.set("redis_latency_event_max_seconds", e.Max.Seconds(), n.Addr, e.Event)
	}
	if n.Role == servicehealth.RoleMaster {
		s.redisMaster(n)
		return
	}
	s.flag("redis_replica_link_up", n.LinkUp, n.Addr)
}

func (s *samples) redisMaster(n servicehealth.RedisNode) {
	s.set("connected_replicas", float64(n.ConnectedReplicas), n.Addr)
	if n.GoodReplicas >= 0 {
		s.set("redis_good_replicas", float64(n.GoodReplicas), n.Addr)
	}
	var bytes, seconds int64
	for _, r := range n.Replicas {
		bytes, seconds = max(bytes, r.BehindBytes), max(seconds, r.AckSeconds)
	}
	if len(n.Replicas) > 0 {
		s.set("replication_lag_bytes", float64(bytes), n.Addr)
		s.set("replication_lag_seconds", float64(seconds), n.Addr)
	}
}
