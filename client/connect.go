package client

import (
	"context"
	"errors"
	"fmt"

	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/internal/stores/redisstore/deployment"
	"github.com/seckill/reconciler/lua"
)

// Connect returns a Redis client for [NewGateway] and [NewConsumer]. It asks the addresses in turn whether they lead
// to a single server or to a cluster, so one of them must answer now. With IsClusterMode, or with MasterName for
// sentinels, nobody is asked.
//
// It applies [RedisOptions] to a copy of o. Close the client when done.
func Connect(ctx context.Context, o *redis.UniversalOptions) (redis.UniversalClient, error) {
	if o == nil || len(o.Addrs) == 0 {
		return nil, errors.New("connect to Redis: Addrs is empty")
	}
	o = RedisOptions(new(*o))
	mode, err := deployment.Mode(ctx, *o)
	switch {
	case errors.Is(err, deployment.ErrSentinel):
		return nil, fmt.Errorf("connect to Redis: %w: set MasterName to the name of its master set", err)
	case err != nil:
		return nil, fmt.Errorf("connect to Redis: %w", err)
	case mode == deployment.Cluster && o.DB != 0: // go-redis would silently use database 0
		return nil, fmt.Errorf("connect to Redis: DB is %d, but a cluster has only database 0", o.DB)
	}
	return deployment.NewClient(mode, o), nil
}

// RedisOptions sets the options that [NewGateway] and [NewConsumer] require, and returns o: see
// [lua.ClientOptions]. It is for programs that build their own client; others use [Connect].
func RedisOptions(o *redis.UniversalOptions) *redis.UniversalOptions { return lua.ClientOptions(o) }

// readsFailed joins the errors of failed reads. It also refreshes a cluster's topology: go-redis does so only once a
// minute or when it is redirected, and a dead node does not redirect.
func readsFailed(ctx context.Context, rdb redis.UniversalClient, errs ...error) error {
	err := errors.Join(errs...)
	if cluster, ok := rdb.(*redis.ClusterClient); ok && err != nil {
		cluster.ReloadState(ctx) // asynchronous, and coalesced by the client
		return err
	}
	if _, moved := redis.IsMovedError(err); moved {
		return fmt.Errorf("%w: %w", lua.ErrStandaloneClient, err)
	}
	return err
}
