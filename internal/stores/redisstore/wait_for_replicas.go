package redisstore

import (
	"context"
	"fmt"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/reservation"
)

// Durability is how far a node's writes have spread. A failover may still elect a replica that lacks them.
type Durability struct {
	Node     string // host:port
	Replicas int64  // replicas that have all writes; on disk, if aof was asked for
	Local    bool   // the node's own AOF has them; false if not asked for
	Err      error
}

// AwaitDurability waits until replicas have the writes to the scopes and their current_version, or until the
// timeout. With aof the writes must also be on disk. It changes no data.
func (s *Store) AwaitDurability(ctx context.Context, scopes []reservation.Scope, replicas int, aof bool, timeout time.Duration) []Durability {
	var all []Durability
	asked := map[string]bool{}
	var keys []string
	for _, scope := range scopes {
		keys = append(keys, s.keys.Meta(scope), s.keys.CurrentVersion(scope.ActivityID))
	}
	for _, key := range keys {
		node, err := s.nodeOfKey(ctx, key)
		if err != nil {
			all = append(all, Durability{Node: key, Err: err})
			continue
		}
		if addr := node.Options().Addr; !asked[addr] {
			asked[addr] = true
			all = append(all, awaitNode(ctx, node, key, replicas, aof, timeout))
		}
	}
	return all
}

// waitGrace is how long the reply to WAIT may take beyond its timeout.
const waitGrace = 10 * time.Second

// awaitNode first rewrites the key's expiry unchanged, because WAIT covers only up to its connection's last write.
func awaitNode(ctx context.Context, node *redis.Client, key string, replicas int, aof bool, timeout time.Duration) Durability {
	d := Durability{Node: nodeName(node)}
	ctx, cancel := context.WithTimeout(ctx, timeout+waitGrace)
	defer cancel()
	// A connection of its own, whose reads may take as long as the wait.
	o := *node.Options()
	o.PoolSize, o.ReadTimeout = 1, timeout+waitGrace
	own := redis.NewClient(&o)
	defer func() { _ = own.Close() }() // nothing is in flight
	conn := own.Conn()
	defer func() { _ = conn.Close() }()
	until, err := conn.PExpireTime(ctx, key).Result()
	if err == nil && until > 0 {
		err = conn.PExpireAt(ctx, key, time.UnixMilli(until.Milliseconds())).Err()
	}
	if err != nil {
		d.Err = fmt.Errorf("write to %s: %w", d.Node, err)
		return d
	}
	if aof {
		var local, others int64
		local, others, d.Err = waitAOF(ctx, conn, replicas, timeout)
		d.Local, d.Replicas = local > 0, others
	} else {
		d.Replicas, d.Err = conn.Wait(ctx, replicas, timeout).Result()
	}
	if d.Err != nil {
		d.Err = fmt.Errorf("wait for the replicas of %s: %w", d.Node, d.Err)
	}
	return d
}

// waitAOF is WAITAOF, which Redis has from 7.2 on.
func waitAOF(ctx context.Context, conn *redis.Conn, replicas int, timeout time.Duration) (local, others int64, err error) {
	cmd := redis.NewIntSliceCmd(ctx, "waitaof", 1, replicas, timeout.Milliseconds())
	if err := conn.Process(ctx, cmd); err != nil {
		return 0, 0, err
	}
	counts := cmd.Val()
	if len(counts) != 2 {
		return 0, 0, fmt.Errorf("WAITAOF replied %v", counts)
	}
	return counts[0], counts[1], nil
}
