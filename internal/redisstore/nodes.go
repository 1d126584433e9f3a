package redisstore

import (
	"context"
	"errors"
	"fmt"

	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/reservation"
)

// follower makes a cluster client look for its masters when one of its nodes gave
// no reply. By itself the client does so when a node redirects it, and once a
// minute: a dead node does not redirect. Package lua does the same for scripts.
type follower struct{ cluster *redis.ClusterClient }

func (f follower) DialHook(next redis.DialHook) redis.DialHook { return next }

func (f follower) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error {
		err := next(ctx, cmd)
		f.look(ctx, err)
		return err
	}
}

func (f follower) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return func(ctx context.Context, cmds []redis.Cmder) error {
		err := next(ctx, cmds)
		for _, cmd := range cmds {
			f.look(ctx, cmd.Err())
		}
		return err
	}
}

// look asks for the cluster's slots unless there was a reply, be it an error.
func (f follower) look(ctx context.Context, err error) {
	if _, replied := errors.AsType[redis.Error](err); err != nil && !replied {
		f.cluster.ReloadState(ctx) // asynchronous, and coalesced by the client
	}
}

// node is the client of the master that holds the scope.
func (s *Store) node(ctx context.Context, scope reservation.Scope) (*redis.Client, error) {
	return s.nodeOfKey(ctx, scope.MetaKey())
}

func (s *Store) nodeOfKey(ctx context.Context, key string) (*redis.Client, error) {
	switch client := s.reading.(type) {
	case *redis.ClusterClient:
		return client.MasterForKey(ctx, key)
	case *redis.Client:
		return client, nil
	default:
		return nil, fmt.Errorf("%T has no nodes", client)
	}
}

// NodeOf is the address of the master that holds the scope, as last known; ""
// if none is.
func (s *Store) NodeOf(ctx context.Context, scope reservation.Scope) string {
	node, err := s.node(ctx, scope)
	if err != nil {
		return ""
	}
	return node.Options().Addr
}

// ErrReplica says that the server that is read is no master: what it shows may
// be old, so that nothing is compared with it.
var ErrReplica = errors.New("the Redis server is a replica: it may show an old state, and takes no writes")

// refuseReplica asks a single server whether it is the master; the masters of a
// cluster answer for their own slots alone. Where neither ROLE nor INFO is allowed
// nothing is known against it.
func (s *Store) refuseReplica(ctx context.Context) error {
	client, single := s.reading.(*redis.Client)
	if !single {
		return nil
	}
	bound, cancel := s.bound(ctx)
	defer cancel()
	reply, err := client.Do(bound, "role").Slice()
	if withheld(err) {
		info := client.InfoMap(bound, "replication")
		reply, err = []any{info.Item("Replication", "role")}, info.Err()
	}
	switch {
	case redis.HasErrorPrefix(err, "NOPERM"):
		return nil
	case err != nil:
		return fmt.Errorf("ask the Redis server for its role: %w", err)
	case len(reply) > 0 && reply[0] != "master":
		return ErrReplica
	default:
		return nil
	}
}
