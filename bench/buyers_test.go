package bench

import (
	"slices"
	"sync"
	"time"

	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

// A crowd buys at a steady rate, and gets its orders.
type crowd struct {
	*shop
	scope reservation.Scope
	rate  int // purchases a second
	// ttl is how long a reservation lasts.
	ttl time.Duration
	// unchangedConsumer leaves it to the daemon to note the orders in Redis.
	unchangedConsumer bool

	mu         sync.Mutex
	purchases  []purchase
	ids, users []string // those that wait for their order
}

// buyDuring lets the crowd buy from a second before work until its end, and returns the purchases during work.
func (c *crowd) buyDuring(work func()) (t trial) {
	var began time.Time

	c.buy(func() {
		time.Sleep(time.Second)

		redisPID := c.stack.Redis().PID()
		redisBefore := cpuTime(redisPID)
		began = time.Now()

		work()

		t.length = time.Since(began)
		t.redisCPU = cpuTime(redisPID) - redisBefore
	})

	t.purchases = slices.DeleteFunc(c.purchases, func(p purchase) bool { return p.Answered.Before(began) })

	return t
}

// buy lets the crowd buy until work ends or fails. Every purchase then has its order.
func (c *crowd) buy(work func()) {
	var consuming sync.WaitGroup

	done := make(chan struct{})
	consuming.Go(func() {
		defer failOnPanic(c.t)

		for ticks := time.Tick(200 * time.Millisecond); !closed(done); <-ticks {
			c.consume()
		}

		c.consume()
	})
	defer consuming.Wait()
	defer close(done)

	buyers := c.startGenerator(buyersPlan{RedisAddrs: c.config.Redis.Addrs, Scope: c.scope, Rate: c.rate, TTL: c.ttl, UserPrefix: c.newBuyer() + "-"}, c.note)
	defer buyers.stop()

	work()
}

func closed(done <-chan struct{}) bool {
	select {
	case <-done:
		return true
	default:
		return false
	}
}

func (c *crowd) note(p purchase) {
	c.mu.Lock()
	defer c.mu.Unlock()

	c.purchases = append(c.purchases, p)
	c.ids = append(c.ids, p.ReservationID)
	c.users = append(c.users, p.UserID)
}

// consume makes the orders of those who wait.
func (c *crowd) consume() {
	c.mu.Lock()
	ids, users := c.ids, c.users
	c.ids, c.users = nil, nil
	c.mu.Unlock()
	c.order(c.scope, ids, users)
	if c.unchangedConsumer {
		return
	}
	for some := range slices.Chunk(ids, 10) { // a longer pipeline would hold up the buyers
		batch := c.scripts.Batch()
		for _, id := range some {
			batch.Transition(c.scope, lua.TransitionArgs{ReservationID: id, Target: reservation.StatusOrderCreated, OrderID: "o-" + id})
		}
		check(batch.Run(c.ctx))
	}
}
