package redisstore

import (
	"context"
	"errors"
	"fmt"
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
	share  *rate.Limiter // in nanoseconds of the node's time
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
		l.nodes[address] = &nodeLimit{share: rate.NewLimiter(perSecond, int(2*longestTrip)), others: make(chan struct{}, 1)}
	}
	client.AddHook(limitHook{l.nodes[address], l, client})
}

// Work is what the limiter knows of a job's run.
type Work struct {
	Sends bool // it sends the messages that buyers wait for
	held  atomic.Int64
}

type workKey struct{}

// In returns a context whose commands belong to the work.
func (w *Work) In(ctx context.Context) context.Context { return context.WithValue(ctx, workKey{}, w) }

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
		for len(cmds) > 0 {
			n, cost := nextTrip(cmds)
			trip := cmds[:n:n]
			h.await(ctx, cost)
			answered := h.buyers.leaveOut(trip...)
			err := next(ctx, trip)
			answered()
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

// costOf estimates a command's time in the server. It is not measured, since the network would blur that.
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
func (h limitHook) await(ctx context.Context, cost time.Duration) {
	tokens := min(int(cost), h.share.Burst())
	if h.limiter.percent >= 100 || h.share.AllowN(time.Now(), tokens) || !h.buyers.busy(ctx, h.client) {
		return
	}
	work, _ := ctx.Value(workKey{}).(*Work)
	defer h.heldSince(time.Now(), work)
	if work == nil || !work.Sends {
		select {
		case h.others <- struct{}{}:
			defer func() { <-h.others }()
		case <-ctx.Done():
			return
		}
	}
	_ = h.share.WaitN(ctx, tokens)
}

func (h limitHook) heldSince(began time.Time, work *Work) {
	held := time.Since(began)
	if work != nil {
		work.held.Add(int64(held))
	}
	if h.limiter.HeldBack != nil {
		h.limiter.HeldBack(held)
	}
}

const (
	busyRate     = 100                   // scripts a second that others run on a node; each purchase is one or more
	pollInterval = 50 * time.Millisecond // while the process wants more than its share; so soon is the start or end of a rush noticed
	// An average over a longer time could hide a rush that has just begun.
	longestWindow = time.Second
)

// buyers tells whether buyers are busy on one node: it compares the node's count of scripts with this process's.
type buyers struct {
	sent, answered atomic.Int64 // this process's scripts
	quietUntil     atomic.Pointer[time.Time]

	mu   sync.Mutex
	last scriptCount
}

// scriptCount is one reading of the node's count.
type scriptCount struct {
	at       time.Time
	scripts  int64 // of everybody; below 0 if the node did not tell
	answered int64 // this process's, before the reading
}

// leaveOut counts the scripts among the commands as this process's. Call the result when they are answered.
func (b *buyers) leaveOut(cmds ...redis.Cmder) (answered func()) {
	var n int64
	for _, cmd := range cmds {
		if name := cmd.Name(); name == "evalsha" || name == "eval" {
			n++
		}
	}
	b.sent.Add(n)
	return func() { b.answered.Add(n) }
}

// busy is true unless two recent readings show that the node is quiet. So a node that does not tell, as behind some
// proxies, always counts as busy.
func (b *buyers) busy(ctx context.Context, node *redis.Client) bool {
	if b.mu.TryLock() { // nobody waits for another's reading
		if time.Since(b.last.at) >= pollInterval {
			b.recheck(ctx, node)
		}
		b.mu.Unlock()
	}
	until := b.quietUntil.Load()
	return until == nil || time.Now().After(*until)
}

func (b *buyers) recheck(ctx context.Context, node *redis.Client) {
	before, now := b.last, scriptCount{answered: b.answered.Load()}
	now.scripts = scriptsRun(ctx, node)
	now.at = time.Now()
	b.last = now
	window := now.at.Sub(before.at)
	others := now.scripts - before.scripts - (b.sent.Load() - before.answered) // what was under way counts as ours
	if before.scripts >= 0 && now.scripts >= before.scripts && window <= longestWindow && float64(others) < busyRate*window.Seconds() {
		b.quietUntil.Store(new(now.at.Add(longestWindow)))
	} else {
		b.quietUntil.Store(nil)
	}
}

// scriptsRun is how many scripts that may write the node has run, or -1.
func scriptsRun(ctx context.Context, node *redis.Client) (total int64) {
	stats := node.InfoMap(ctx, "commandstats")
	if len(stats.Val()["Commandstats"]) == 0 {
		return -1
	}
	for _, name := range []string{"cmdstat_evalsha", "cmdstat_eval", "cmdstat_fcall"} {
		var calls int64
		_, _ = fmt.Sscanf(stats.Item("Commandstats", name), "calls=%d", &calls) // a command that never ran has no line
		total += calls
	}
	return total
}
