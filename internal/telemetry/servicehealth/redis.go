package servicehealth

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

// Roles of a Redis server.
const (
	RoleMaster   = "master"
	RoleReplica  = "replica"
	RoleSentinel = "sentinel"
	RoleUnknown  = "unknown" // it did not answer, and no other node named its role
)

// RedisNode is what one Redis server reported.
type RedisNode struct {
	Addr string
	Role string
	// Err says why it could not be asked. Nothing else is known of it then.
	Err error

	// Alone is set for a standalone server, which must not be a replica.
	Alone bool

	RedisInfo
	Replicas []RedisReplica
	Cluster  ClusterState
	// Refused holds failed commands by name, such as "SLOWLOG GET". The usual cause is an ACL.
	Refused map[string]error
	// NotOffered lists the refused commands that the server does not have.
	NotOffered []string

	// SlowTotal counts slow commands since the server started. It is -1 if unknown.
	SlowTotal int64
	Slow      []SlowCommand // the newest entries, newest first
	Latency   []LatencyEvent
	// Clock is the server's time minus that of this process, known to
	// ± ClockError: half of the question's round trip.
	Clock      time.Duration
	ClockError time.Duration

	// WriteErr says why a server that answers takes no writes, if it cannot persist them. It is read with Settings.
	WriteErr error
	// Settings is nil unless it was requested.
	Settings *reconcile.RedisNode
	// LackedPermissions are the words that the login's ACL rule needs, such as +scan. They are read with Settings.
	LackedPermissions []string
	PermissionsErr    error
	// Config has the settings that CONFIG GET showed.
	Config map[string]string
}

// RedisInfo is what INFO says of a server. Times are in seconds, sizes in bytes.
type RedisInfo struct {
	Version           string // for Valkey its own version, not the Redis version that it also reports
	UptimeSeconds     int64
	UsedMemory        int64
	MaxMemory         int64 // 0: no limit
	EvictedKeys       int64 // since the server started
	ConnectedClients  int64
	Ops               int64 // commands in the last second
	ConnectedReplicas int64
	GoodReplicas      int64 // near enough for min-replicas-to-write; -1 while that is not set
	ReplOffset        int64
	LinkUp            bool   // of a replica to its master
	ReplicaReadOnly   string // "1" or "0"; only a replica tells
	AOFEnabled        bool
	AOFRewriting      bool
	AOFWriteOK        bool
	AOFRewriteOK      bool
	SnapshotOK        bool
	ForkSeconds       float64
	CPUSystem         float64
	CPUUser           float64
	ClusterEnabled    bool
}

// RedisReplica is a replica as its master sees it.
type RedisReplica struct {
	Addr   string
	Online bool
	// BehindBytes is how much of the replication stream it has not
	// acknowledged, AckSeconds how long ago it last did.
	BehindBytes int64
	AckSeconds  int64
}

// ClusterState is what CLUSTER INFO says; Known is false outside a cluster.
type ClusterState struct {
	Known      bool
	OK         bool
	SlotsFail  int64 // pfail included
	KnownNodes int64
}

// SlowCommand is an entry of the slow log. Its arguments are left out: they
// name users.
type SlowCommand struct {
	ID      int64
	At      time.Time
	Took    time.Duration
	Command string
}

// LatencyEvent is what LATENCY LATEST says of one kind of event.
type LatencyEvent struct {
	Event  string
	At     time.Time
	Latest time.Duration
	Max    time.Duration
}

// ParseRedisInfo reads the fields of INFO. Optional fields that a server lacks are zero.
func ParseRedisInfo(fields map[string]string) (info RedisInfo, role string, replicas []RedisReplica, err error) {
	f := infoFields{values: fields}
	for _, name := range []string{"role", "used_memory", "master_repl_offset", "aof_enabled"} {
		if f.values[name] == "" {
			return RedisInfo{}, "", nil, errors.New("INFO names no " + name)
		}
	}
	info = RedisInfo{
		Version: cmp.Or(f.values["valkey_version"], f.values["redis_version"]), UptimeSeconds: f.number("uptime_in_seconds"),
		UsedMemory: f.number("used_memory"), MaxMemory: f.number("maxmemory"), EvictedKeys: f.number("evicted_keys"),
		ConnectedClients: f.number("connected_clients"), Ops: f.number("instantaneous_ops_per_sec"),
		ConnectedReplicas: f.number("connected_slaves"), GoodReplicas: -1, ReplOffset: f.number("master_repl_offset"),
		LinkUp: f.values["master_link_status"] == "up", ReplicaReadOnly: f.values["slave_read_only"],
		AOFEnabled: f.values["aof_enabled"] == "1", AOFRewriting: f.values["aof_rewrite_in_progress"] == "1",
		AOFWriteOK: f.values["aof_last_write_status"] == "ok", AOFRewriteOK: f.values["aof_last_bgrewrite_status"] == "ok",
		SnapshotOK:  f.values["rdb_last_bgsave_status"] == "ok",
		ForkSeconds: f.float("latest_fork_usec") / 1e6, CPUSystem: f.float("used_cpu_sys"), CPUUser: f.float("used_cpu_user"),
		ClusterEnabled: f.values["cluster_enabled"] == "1",
	}
	if _, set := f.values["min_slaves_good_slaves"]; set {
		info.GoodReplicas = f.number("min_slaves_good_slaves")
	}
	role = RoleMaster
	if f.values["role"] == "slave" {
		role = RoleReplica
	}
	return info, role, f.replicas(info.ReplOffset), f.err
}

type infoFields struct {
	values map[string]string
	err    error
}

func (f *infoFields) number(name string) int64 {
	text := f.values[name]
	if text == "" {
		return 0
	}
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil && f.err == nil {
		f.err = fmt.Errorf("INFO: %s is %.40q", name, text)
	}
	return n
}

func (f *infoFields) float(name string) float64 {
	text := f.values[name]
	if text == "" {
		return 0
	}
	n, err := strconv.ParseFloat(text, 64)
	if err != nil && f.err == nil {
		f.err = fmt.Errorf("INFO: %s is %.40q", name, text)
	}
	return n
}

// replicas reads lines such as slave0:ip=…,port=…,state=online,offset=…,lag=1.
func (f *infoFields) replicas(masterOffset int64) []RedisReplica {
	var found []RedisReplica
	for i := 0; ; i++ {
		line, there := f.values["slave"+strconv.Itoa(i)]
		if !there {
			break
		}
		parts := infoFields{values: map[string]string{}}
		for part := range strings.SplitSeq(line, ",") {
			name, value, _ := strings.Cut(part, "=")
			parts.values[name] = value
		}
		found = append(found, RedisReplica{
			Addr: net.JoinHostPort(parts.values["ip"], parts.values["port"]), Online: parts.values["state"] == "online",
			BehindBytes: max(masterOffset-parts.number("offset"), 0), AckSeconds: parts.number("lag"),
		})
		f.err = cmp.Or(f.err, parts.err)
	}
	slices.SortFunc(found, func(a, b RedisReplica) int { return cmp.Compare(a.Addr, b.Addr) })
	return found
}

// ParseClusterInfo reads the fields of CLUSTER INFO.
func ParseClusterInfo(fields map[string]string) ClusterState {
	f := infoFields{values: fields}
	return ClusterState{
		Known: f.values["cluster_state"] != "", OK: f.values["cluster_state"] == "ok",
		SlotsFail:  f.number("cluster_slots_fail") + f.number("cluster_slots_pfail"),
		KnownNodes: f.number("cluster_known_nodes"),
	}
}

// ClusterNode is a node as CLUSTER NODES lists it.
type ClusterNode struct {
	Addr string
	Role string // a master without slots counts as a replica: after a failover it comes back as one, and no scope waits for it
	Fail bool   // others count it as failed, or begin to
}

// ParseClusterNodes reads the reply to CLUSTER NODES. It skips nodes without an address or still in the handshake.
// A lone node does not know its own host, so asked stands in.
func ParseClusterNodes(text, asked string) []ClusterNode {
	var nodes []ClusterNode
	for line := range strings.Lines(text) {
		parts := strings.Fields(line)
		if len(parts) < 8 {
			continue
		}
		flags := strings.Split(parts[2], ",")
		addr, _, _ := strings.Cut(parts[1], "@")
		colon := strings.LastIndexByte(addr, ':') // an IPv6 address has more, and no brackets
		if colon < 0 || slices.Contains(flags, "noaddr") || slices.Contains(flags, "handshake") {
			continue
		}
		host, port := addr[:colon], addr[colon+1:]
		if host == "" && slices.Contains(flags, "myself") {
			host = asked
		}
		if host == "" {
			continue
		}
		n := ClusterNode{
			Addr: net.JoinHostPort(host, port), Role: RoleReplica, Fail: slices.Contains(flags, "fail") || slices.Contains(flags, "fail?"),
		}
		if slices.Contains(flags, "master") && len(parts) > 8 {
			n.Role = RoleMaster
		}
		nodes = append(nodes, n)
	}
	return nodes
}

// Scripts is what one master made of the scripts.
type Scripts struct {
	Addr    string
	Total   int
	Refused []string // the names of those that it did not load
	LoadErr error    // why the first of them was not loaded
	RunErr  error    // of a script that only reads
	// Answered is false if a load got no reply, which is no refusal.
	Answered bool
}

// KeySizes is how big the keys of one scope are, or why that could not be read.
type KeySizes struct {
	Scope reservation.Scope
	// AtMS is the time on the scope's node.
	AtMS int64
	// Fields is how many request results each shard of the 256 holds.
	Fields []int64
	// Pending and Expiry are the members of the two indexes.
	Pending, Expiry int64
	// Estimated memory of the biggest shard and of the indexes.
	ShardBytes, PendingBytes, ExpiryBytes int64
	// BytesUnknown says that the server withholds MEMORY USAGE: the bytes are 0.
	BytesUnknown bool
	Err          error
}

// Requests is how many request results all shards hold.
func (k KeySizes) Requests() int64 {
	var sum int64
	for _, n := range k.Fields {
		sum += n
	}
	return sum
}

// RequestsIn is how many request results some shards hold, or 0 if they were never measured.
func (k KeySizes) RequestsIn(shards []int) (sum int64) {
	for _, shard := range shards {
		if shard < len(k.Fields) {
			sum += k.Fields[shard]
		}
	}
	return sum
}

// MaxFields is the size of the biggest shard.
func (k KeySizes) MaxFields() int64 {
	if len(k.Fields) == 0 {
		return 0
	}
	return slices.Max(k.Fields)
}

// minMeanFields is the average shard size below which skew is just noise.
const minMeanFields = 64

// Skew is the size of the biggest shard divided by the average, or 1 with too few requests. A good hash stays
// below 1.5.
func (k KeySizes) Skew() float64 {
	if len(k.Fields) == 0 {
		return 1
	}
	mean := float64(k.Requests()) / float64(len(k.Fields))
	if mean < minMeanFields {
		return 1
	}
	return float64(k.MaxFields()) / mean
}

// RequestRate is the new requests per second since an earlier reading, or 0 without one. It finds hot scopes
// without the cost of MONITOR.
func (k KeySizes) RequestRate(before KeySizes) float64 {
	if before.Err != nil || k.Err != nil || before.Scope != k.Scope || k.AtMS <= before.AtMS {
		return 0
	}
	return max(float64(k.Requests()-before.Requests())/float64(k.AtMS-before.AtMS)*1000, 0)
}

// Spread is how unevenly the available units of a version lie on its buckets.
type Spread struct {
	Min, Max int64
	Variance float64 // of the units, in units squared
}

// SpreadOf is the spread of the buckets' available units.
func SpreadOf(available []int64) Spread {
	if len(available) == 0 {
		return Spread{}
	}
	var sum float64
	for _, n := range available {
		sum += float64(n)
	}
	mean := sum / float64(len(available))
	var squares float64
	for _, n := range available {
		squares += math.Pow(float64(n)-mean, 2)
	}
	return Spread{Min: slices.Min(available), Max: slices.Max(available), Variance: squares / float64(len(available))}
}
