package lua

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"
	"golang.org/x/sync/singleflight"

	"github.com/seckill/reconciler/reservation"
)

const (
	defaultPipeline = 256 // larger pipelines hardly help
	defaultInFlight = 4   // pipelines of all batches together, per node
	// maxLoads bounds the attempts to load scripts into a node that keeps losing them.
	maxLoads = 3
	// maxRedirects bounds how often a call follows MOVED or ASK.
	maxRedirects = 3
	// reloadForAskEvery is how often the topology is fetched while ASK names a node that is not in it.
	reloadForAskEvery = time.Second
	// settleGrace is how long Run still collects replies after its context has ended.
	settleGrace = 100 * time.Millisecond
)

// Runner runs batches on one Redis deployment. It is safe for concurrent use.
type Runner struct {
	single   *redis.Client
	cluster  *redis.ClusterClient
	keys     reservation.Keyspace
	pipeline int
	inFlight int
	grace    time.Duration // settleGrace

	mu    sync.Mutex
	nodes map[string]*node // by address

	reloads  singleflight.Group
	reloaded atomic.Pointer[time.Time] // when the last reload ended
}

// Option changes a setting of a [Runner].
type Option func(*Runner)

// WithInFlight sets how many pipelines, over all batches, may be in flight to one node (4).
func WithInFlight(pipelines int) Option { return func(r *Runner) { r.inFlight = max(pipelines, 1) } }

// WithKeyspace sets the prefix of all keys ("seckill:").
func WithKeyspace(keys reservation.Keyspace) Option { return func(r *Runner) { r.keys = keys } }

// NewRunner makes a runner for a *redis.Client (standalone or Sentinel) or a
// *redis.ClusterClient. It refuses with [ErrUnsafeClient] a client that
// repeats writes, ignores the context's deadline, can wait without end for a
// reply, or reads from replicas: see [ClientOptions]. The runner does not own
// the client; close the client after the last batch has been run.
func NewRunner(client redis.UniversalClient, options ...Option) (*Runner, error) {
	r := &Runner{pipeline: defaultPipeline, inFlight: defaultInFlight, grace: settleGrace, nodes: map[string]*node{}}
	var err error
	switch c := client.(type) {
	case *redis.Client:
		r.single, err = c, checkSingle(c.Options())
	case *redis.ClusterClient:
		r.cluster, err = c, checkCluster(c.Options())
	default:
		err = fmt.Errorf("%T is neither *redis.Client nor *redis.ClusterClient", client)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrUnsafeClient, err)
	}
	for _, option := range options {
		option(r)
	}
	if err := r.keys.Validate(); err != nil {
		return nil, err
	}
	return r, nil
}

// Batch starts an empty batch.
func (r *Runner) Batch() *Batch { return &Batch{runner: r, keys: r.keys} }

// outcome is what became of a call at one node.
type outcome struct {
	call     *call
	reply    any
	err      error
	redirect string // MOVED or ASK: the address; empty: settled
	asking   bool
	hops     int
}

// Run sends the batch and waits for every call, but at most 0.1 s beyond the end of ctx. Calls still in flight
// then fail with [ErrOutcomeUnknown]. Each call has its own error; Run fails only if ctx ended or the batch was
// run before.
func (b *Batch) Run(ctx context.Context) error { return b.RunUntil(ctx, nil, nil) }

// RunUntil is [Batch.Run] with a timeout that closes no connection. When expired is closed it returns at once: calls
// in flight fail with [ErrOutcomeUnknown], and the others with [ErrUnreachable] and are never sent. Handshakes and
// replies are still awaited in the background, until the deadline of ctx.
//
// writing is called, from any goroutine, as each call is written to a connection. Both may be nil.
func (b *Batch) RunUntil(ctx context.Context, expired <-chan struct{}, writing func()) error {
	if b.ran {
		return errors.New("run a batch: it was run before")
	}
	b.ran = true
	f := &flight{runner: b.runner, out: make(chan []outcome), done: make(chan struct{})}
	defer close(f.done)

	open := 0
	valid := make([]outcome, 0, len(b.calls))
	for _, c := range b.calls {
		if c.invalid != nil {
			c.finish(nil, c.failure(ErrInvalidArgument, c.invalid))
			continue
		}
		c.writing = writing
		valid = append(valid, outcome{call: c})
		open++
	}
	if open > 0 {
		go f.dispatch(ctx, valid)
	}
	end := ctx.Done()
	var late <-chan time.Time
	for open > 0 {
		select {
		case outcomes := <-f.out:
			for _, o := range outcomes {
				o.call.finish(o.reply, o.err)
			}
			open -= len(outcomes)
		case <-end:
			end, late = nil, time.After(b.runner.grace)
		case <-expired:
			b.withdraw()
			open = 0
		case <-late:
			b.abandon(ctx)
			open = 0
		}
	}
	if err := ctx.Err(); err != nil {
		return fmt.Errorf("run %d scripts: %w", len(b.calls), err)
	}
	return nil
}

// abandon fails the calls still in flight. Their goroutines end with the client's timeouts.
func (b *Batch) abandon(ctx context.Context) {
	for _, c := range b.calls {
		if !c.settled {
			c.finish(nil, c.failure(ErrOutcomeUnknown, context.Cause(ctx)))
		}
	}
}

// withdraw times out the open calls, and keeps them from being written.
func (b *Batch) withdraw() {
	for _, c := range b.calls {
		if !c.settled {
			written := c.progress.Or(callWithdrawn)&callWritten != 0
			c.finish(nil, c.failure(kindOf(context.DeadlineExceeded, written), context.DeadlineExceeded))
		}
	}
}

func (c *call) finish(reply any, err error) {
	c.settled = true
	c.settle(reply, err)
}

// flight is one run of a batch. Its goroutines only read the calls, and Run alone writes their results.
type flight struct {
	runner *Runner
	out    chan []outcome
	done   chan struct{} // closed when Run has returned
}

func (f *flight) report(outcomes []outcome) {
	if len(outcomes) == 0 {
		return
	}
	select {
	case f.out <- outcomes:
	case <-f.done:
	}
}

// dispatch gives each node a goroutine, so that a stalled node delays no other.
func (f *flight) dispatch(ctx context.Context, calls []outcome) {
	groups, failed := f.runner.group(ctx, calls)
	f.report(failed)
	for to, group := range groups {
		if len(groups) == 1 {
			f.runNode(ctx, to, group)
		} else {
			go f.runNode(ctx, to, group)
		}
	}
}

// runNode sends the calls of one node in pipelines, one after the other.
func (f *flight) runNode(ctx context.Context, to route, calls []outcome) {
	n := f.runner.node(to.client)
	for chunk := range slices.Chunk(calls, f.runner.pipeline) {
		f.runChunk(ctx, n, to, chunk)
	}
}

func (f *flight) runChunk(ctx context.Context, n *node, to route, chunk []outcome) {
	select {
	case n.slots <- struct{}{}:
		defer func() { <-n.slots }()
	case <-ctx.Done():
		f.report(unsent(chunk, context.Cause(ctx)))
		return
	}
	if ctx.Err() != nil {
		f.report(unsent(chunk, context.Cause(ctx)))
		return
	}
	settled, redirected := n.run(ctx, to, chunk)
	if f.runner.cluster != nil && slices.ContainsFunc(settled, func(o outcome) bool { return o.err != nil && stale(o.err) }) {
		f.runner.cluster.ReloadState(ctx) // asynchronous, and coalesced by the client
	}
	if slices.ContainsFunc(settled, func(o outcome) bool { return errors.Is(o.err, redis.ErrClosed) }) {
		f.runner.forget(to.client)
	}
	f.report(settled)
	if len(redirected) > 0 {
		go f.dispatch(ctx, redirected)
	}
}

// unsent settles calls that were never handed to a connection.
func unsent(calls []outcome, cause error) []outcome {
	out := slices.Clone(calls)
	for i := range out {
		out[i].err = out[i].call.failure(ErrUnreachable, cause)
	}
	return out
}
