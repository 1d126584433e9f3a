package redisstore

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"
	"golang.org/x/time/rate"

	"github.com/seckill/reconciler/lua"
)

// Redis has one thread, so a purchase waits for every command ahead of it. No round trip carries more work than this.
const longestTrip = time.Millisecond

// A slow or congested node takes longer than estimated, so work that yields is charged its measured time. The
// measurement includes jitter and this process's own delays. These limits keep it from starving the work.
const (
	maxSlowdown = 4 // times the estimate
	minPercent  = 5 // the smallest redis.busy_percent
)

// A Limiter keeps a process from getting in the buyers' way. It cuts pipelines into short round trips, and gives
// them only a share of the time of a node on which buyers are busy. It is safe for concurrent use.
type Limiter struct {
	percent int
	// HeldBack, if set, is told of each wait. Set it before the first command.
	HeldBack func(time.Duration)

	mu    sync.Mutex
	nodes map[string]*nodeLimit // by address
}

// NewLimiter returns a limiter that takes so many percent of a busy node's time.
func NewLimiter(percent int) *Limiter {
	return &Limiter{percent: percent, nodes: map[string]*nodeLimit{}}
}

// Limit puts both pools under the limiter. Call it before their first command.
func (c *Clients) Limit(l *Limiter) {
	for _, pool := range []redis.UniversalClient{c.Mutating, c.Reading} {
		switch client := pool.(type) {
		case *redis.ClusterClient:
			client.OnNewNode(l.attach)
		case *redis.Client:
			l.attach(client)
		}
	}
}

// nodeLimit is what all pools of a process share for one node.
type nodeLimit struct {
	buyers buyers
	share  *rate.Limiter // in estimated nanoseconds of the node's time
	// The same share in measured time, charged after each round trip of work that yields.
	measured *rate.Limiter
	// All work but sending holds one place in the queue for the share. So a send waits for one other round trip at
	// most, and the rest never starves.
	others chan struct{}
}

func (l *Limiter) attach(client *redis.Client) {
	l.mu.Lock()
	defer l.mu.Unlock()
	address := client.Options().Addr
	if l.nodes[address] == nil {
		perSecond := rate.Limit(time.Second) * rate.Limit(l.percent) / 100
		l.nodes[address] = &nodeLimit{
			share:    rate.NewLimiter(perSecond, int(2*longestTrip)),
			measured: rate.NewLimiter(perSecond, int(maxSlowdown*longestTrip)),
			others:   make(chan struct{}, 1),
		}
	}
	client.AddHook(limitHook{l.nodes[address], l, client})
}

// Work is what the limiter knows of a job's run.
type Work struct {
	Sends bool // it sends the messages that buyers wait for
	// Yields makes it slow down on a slow or congested node. That suits a backlog of expired reservations, but not
	// work that an operator or a paused sale waits for.
	Yields bool
	held   atomic.Int64
}

type workKey struct{}

// In returns a context whose commands belong to the work.
func (w *Work) In(ctx context.Context) context.Context { return context.WithValue(ctx, workKey{}, w) }

// workOf returns the work that a command belongs to. Commands outside a job get a new one.
func workOf(ctx context.Context) *Work {
	if work, ok := ctx.Value(workKey{}).(*Work); ok {
		return work
	}
	return &Work{}
}

// HeldBack is how long the work's round trips have waited, in sum.
func (w *Work) HeldBack() time.Duration { return time.Duration(w.held.Load()) }

// limitHook is the limiter at one pool of one node.
type limitHook struct {
	*nodeLimit
	limiter *Limiter
	client  *redis.Client
}

func (h limitHook) DialHook(next redis.DialHook) redis.DialHook { return next }

// ProcessHook lets single commands pass: all work that grows with a sale is pipelined.
func (h limitHook) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error {
		answered := h.buyers.leaveOut(cmd)
		defer answered()
		return next(ctx, cmd)
	}
}

func (h limitHook) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return func(ctx context.Context, cmds []redis.Cmder) (first error) {
		work := workOf(ctx)
		for len(cmds) > 0 {
			n, cost := nextTrip(cmds)
			trip := cmds[:n:n]
			h.await(ctx, work, cost)
			answered, began := h.buyers.leaveOut(trip...), time.Now()
			err := next(ctx, trip)
			answered()
			h.charge(work, cost, time.Since(began))
			if cmds = cmds[n:]; first == nil {
				first = err
			}
			// A refused login leaves no error on the commands, which would then look like empty replies.
			if err != nil && !slices.ContainsFunc(trip, func(cmd redis.Cmder) bool { return cmd.Err() != nil }) {
				failAll(slices.Concat(trip, cmds), err)
				break
			}
			// A node that hangs must not cost one timeout for each round trip.
			if _, replied := errors.AsType[redis.Error](err); err != nil && !replied {
				failAll(cmds, err)
				break
			}
		}
		return first
	}
}

func failAll(cmds []redis.Cmder, err error) {
	for _, cmd := range cmds {
		cmd.SetErr(err)
	}
}

// nextTrip returns how many commands go into the next round trip, and how long they will hold the node.
// ASKING stays with the command that it is for, and a transaction stays whole.
func nextTrip(cmds []redis.Cmder) (n int, cost time.Duration) {
	for ; n < len(cmds); n++ {
		next := costOf(cmds[n])
		if n > 0 && cost+next > longestTrip && cmds[n-1].Name() != "asking" && cmds[0].Name() != "multi" {
			break
		}
		cost += next
	}
	return n, cost
}

// costOf estimates a command's time on a fast, idle server.
func costOf(cmd redis.Cmder) time.Duration {
	switch cmd := cmd.(type) {
	case lua.Costed:
		return cmd.Cost()
	case *redis.IntCmd, *redis.StringCmd, *redis.FloatCmd: // a single value
		return 2 * time.Microsecond
	default:
		return 5 * time.Microsecond
	}
}

// await returns when the round trip may go, or when ctx is about to end: the commands then fail by themselves.
// Within its share the process does not even ask whether buyers are busy.
func (h limitHook) await(ctx context.Context, work *Work, cost time.Duration) {
	tokens := min(int(cost), h.share.Burst())
	inDebt := work.Yields && h.measured.Tokens() < 0
	if h.limiter.percent >= 100 || !inDebt && h.share.AllowN(time.Now(), tokens) || !h.buyers.busy(ctx, h.client) {
		return
	}
	defer h.heldSince(time.Now(), work)
	if work.Yields {
		_ = h.measured.WaitN(ctx, 0) // until the debt is paid, and without holding up other work
	}
	if !work.Sends {
		select {
		case h.others <- struct{}{}:
			defer func() { <-h.others }()
		case <-ctx.Done():
			return
		}
	}
	_ = h.share.WaitN(ctx, tokens)
}

// charge counts a round trip's time on a busy node: what it took, less the network's latency. That includes its wait
// in the node's queue, so the process backs off when purchases queue up too.
func (h limitHook) charge(work *Work, estimate, took time.Duration) {
	v := h.buyers.known()
	if !work.Yields || v.quiet() || v.silent { // on a node that does not tell, jitter would count even while it is idle
		return
	}
	most := min(maxSlowdown*estimate, estimate*time.Duration(h.limiter.percent)/minPercent)
	charged := min(max(took-v.latency, estimate), most)
	h.measured.ReserveN(time.Now(), min(int(charged), h.measured.Burst()))
}

func (h limitHook) heldSince(began time.Time, work *Work) {
	held := time.Since(began)
	work.held.Add(int64(held))
	if h.limiter.HeldBack != nil {
		h.limiter.HeldBack(held)
	}
}
