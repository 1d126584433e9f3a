package devstack

import (
	"context"
	"errors"
	"fmt"
)

// BePatient makes the nodes wait a minute for each other before they give one up for
// dead: a busy machine may keep one from answering for seconds. Then no replica takes
// over but by [RedisCluster.TakeOver].
func (c RedisCluster) BePatient(ctx context.Context) error {
	_, err := c.setTimeout(ctx, patientTimeout)
	return err
}

// TakeOver puts a master's replica in its place, at once and without a vote, and
// returns it. The master may be dead; the others learn of it a moment later. Writes
// that the replica does not have yet are lost.
func (c RedisCluster) TakeOver(ctx context.Context, master *Service) (*Service, error) {
	var errs []error
	for _, node := range c {
		if !node.Alive() {
			continue
		}
		replica, err := c.replicaBy(ctx, node, master)
		if err != nil {
			errs = append(errs, err)
			continue
		}
		client := redisClient(replica.Addr())
		err = client.Do(ctx, "cluster", "failover", "takeover").Err()
		_ = client.Close()
		if err != nil {
			return nil, fmt.Errorf("let %s take over from %s: %w", replica.Name(), master.Name(), err)
		}
		return replica, nil
	}
	return nil, fmt.Errorf("find the replica of %s: %w", master.Name(), errors.Join(errs...))
}

// replicaBy is a living replica of the master, as node sees it.
func (c RedisCluster) replicaBy(ctx context.Context, node, master *Service) (*Service, error) {
	client := redisClient(node.Addr())
	defer func() { _ = client.Close() }()
	shards, err := client.ClusterShards(ctx).Result()
	if err != nil {
		return nil, fmt.Errorf("ask %s for the shards: %w", node.Name(), err)
	}
	for _, shard := range shards {
		var replica *Service
		of := false
		for _, member := range shard.Nodes {
			of = of || member.Port == int64(master.Port())
			for _, svc := range c {
				if int64(svc.Port()) == member.Port && member.Role == "replica" && svc.Alive() {
					replica = svc
				}
			}
		}
		if of && replica != nil {
			return replica, nil
		}
	}
	return nil, fmt.Errorf("%s sees no living replica of %s", node.Name(), master.Name())
}
