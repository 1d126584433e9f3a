package client

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/redis/go-redis/v9"
	"golang.org/x/sync/singleflight"

	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

// OpenConsumer makes a consumer with its own Redis client. Unlike [Connect], it does not need Redis to answer: orders
// are created while Redis is down, and each mark tries to connect until one succeeds. Close it when done.
func OpenConsumer(redisOptions *redis.UniversalOptions, o ConsumerOptions) (*Consumer, error) {
	if redisOptions == nil || len(redisOptions.Addrs) == 0 {
		return nil, errors.New("order consumer: Addrs is empty")
	}
	keys := reservation.Keyspace(o.KeyPrefix)
	if err := keys.Validate(); err != nil {
		return nil, fmt.Errorf("order consumer: %w", err)
	}
	return &Consumer{own: &lazyClient{options: *redisOptions, keys: keys}, timeout: o.timeout()}, nil
}

// Close closes the Redis client of [OpenConsumer]. A client passed to [NewConsumer] stays open.
func (c *Consumer) Close() error {
	if c.own == nil {
		return nil
	}
	return c.own.close()
}

func (c *Consumer) runner(ctx context.Context) (*lua.Runner, error) {
	if c.own == nil {
		return c.scripts, nil
	}
	return c.own.runner(ctx)
}

// lazyClient connects on first use, because only Redis can tell whether it is a cluster.
type lazyClient struct {
	options  redis.UniversalOptions
	keys     reservation.Keyspace
	attempts singleflight.Group

	mu      sync.Mutex
	client  redis.UniversalClient
	scripts *lua.Runner
	closed  bool
}

// runner lets concurrent callers share one attempt to connect.
func (l *lazyClient) runner(ctx context.Context) (*lua.Runner, error) {
	result, err, _ := l.attempts.Do("", func() (any, error) { return l.connect(ctx) })
	scripts, _ := result.(*lua.Runner)
	return scripts, err
}

func (l *lazyClient) connect(ctx context.Context) (*lua.Runner, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		return nil, redis.ErrClosed
	}
	if l.scripts != nil {
		return l.scripts, nil
	}
	client, err := Connect(ctx, &l.options)
	if err != nil {
		return nil, err
	}
	scripts, err := newRunner(client, l.keys)
	if err != nil {
		return nil, errors.Join(err, client.Close())
	}

	watchConnections(client)
	l.client, l.scripts = client, scripts
	return scripts, nil
}

func (l *lazyClient) close() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	client := l.client
	l.client, l.closed = nil, true
	if client == nil {
		return nil
	}
	return client.Close()
}
