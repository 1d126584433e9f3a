package client

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"
)

// keepRedisTime is how long a reading of Redis's clock is carried forward while none succeeds. A cluster sends TIME to
// any node, and one node that is down must not hide the sales of the others.
const keepRedisTime = time.Minute

// redisClock tells Redis's time from a reading that all callers share, advanced by this host's monotonic clock.
type redisClock struct {
	mu      sync.Mutex
	askedAt time.Time
	done    chan struct{} // closed when the last read is over
	reading time.Time
	readAt  time.Time
}

// refresh reads the clock at most once a second, and returns what to wait for.
func (c *redisClock) refresh(ctx context.Context, rdb redis.UniversalClient, onFailure func(context.Context, error)) <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()

	if time.Since(c.askedAt) >= pageTimeout {
		c.askedAt = time.Now()
		done := make(chan struct{})
		c.done = done

		go func() {
			defer close(done)

			if err := c.read(context.WithoutCancel(ctx), rdb); err != nil {
				onFailure(ctx, err)
			}
		}()
	}

	return c.done
}

func (c *redisClock) read(ctx context.Context, rdb redis.UniversalClient) error {
	ctx, cancel := context.WithTimeout(ctx, pageTimeout)
	defer cancel()

	reading, err := rdb.Time(ctx).Result()
	if err != nil {
		return fmt.Errorf("read the time: %w", err)
	}

	c.mu.Lock()
	defer c.mu.Unlock()

	c.reading = reading
	c.readAt = time.Now()

	return nil
}

// nowMS is 0 if Redis's time is unknown.
func (c *redisClock) nowMS() int64 {
	c.mu.Lock()
	defer c.mu.Unlock()

	age := time.Since(c.readAt)
	if age > keepRedisTime {
		return 0
	}

	return c.reading.Add(age).UnixMilli()
}
