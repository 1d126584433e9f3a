package bench

import (
	"slices"
	"sync"
	"time"

	"github.com/seckill/reconciler/internal/devstack/saletest"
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
	purchases  []span
	ids, users []string // those that wait for their order
}

// buyDuring lets the crowd buy from a second before work until its end, and returns the purchases during work.
func (c *crowd) buyDuring(work func()) trial {
	var clock replyClock

	timed := clock.client(c.config.Redis.Addrs)
	defer timed.Close()

	reserving := saletest.Scripts(c.t, timed)

	done, watch := make(chan struct{}), c.stopwatch()
	var running sync.WaitGroup
	running.Go(func() { c.buy(reserving, watch, done) })
	running.Go(func() {
		for ticks := time.Tick(200 * time.Millisecond); !closed(done); <-ticks {
			c.consume()
		}
	})
	time.Sleep(time.Second)
	c.mu.Lock()
	c.purchases = nil
	c.mu.Unlock()
	clock.take()

	whole := watch.time(work)
	close(done)
	running.Wait()
	c.consume()
	return trial{purchases: c.purchases, replies: clock.take(), whole: whole}
}

func closed(done <-chan struct{}) bool {
	select {
	case <-done:
		return true
	default:
		return false
	}
}

// buy does what gateways do. A slow call does not delay the next one.
func (c *crowd) buy(reserving *lua.Runner, watch stopwatch, done <-chan struct{}) {
	var calls sync.WaitGroup
	defer calls.Wait()
	for n, began := 0, time.Now(); !closed(done); n++ {
		time.Sleep(time.Until(began.Add(time.Duration(n) * time.Second / time.Duration(c.rate))))
		batch := reserving.Batch()
		request := c.request(c.scope, c.ttl)
		reply := batch.Reserve(c.scope, request)
		calls.Go(func() {
			took := watch.time(func() { check(batch.Run(c.ctx)) })
			if code := must(reply.Get()).Code; code != lua.ReserveAccepted {
				c.t.Errorf("reserve replied %s", code)
			}
			sent := c.scripts.Batch()
			sent.Transition(c.scope, lua.TransitionArgs{ReservationID: request.ReservationID, Target: reservation.StatusEnqueued})
			check(sent.Run(c.ctx))
			c.mu.Lock()
			defer c.mu.Unlock()
			c.purchases = append(c.purchases, took)
			c.ids, c.users = append(c.ids, request.ReservationID), append(c.users, request.UserID)
		})
	}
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
