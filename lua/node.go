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
)

// node is what the runner remembers of one server.
type node struct {
	client *redis.Client
	alone  bool // the client knows no other node
	slots  chan struct{}
	loaded *loadedScripts
}

// loadedScripts are the scripts that a server is believed to know.
type loadedScripts struct {
	mu  sync.Mutex
	sha map[string]bool
}

func (r *Runner) node(client *redis.Client) *node {
	address := client.Options().Addr
	r.mu.Lock()
	defer r.mu.Unlock()
	n := r.nodes[address]
	if n == nil {
		n = &node{
			client: client,
			alone:  r.single != nil,
			slots:  make(chan struct{}, r.inFlight),
			loaded: &loadedScripts{sha: map[string]bool{}},
		}
		r.nodes[address] = n
	}
	if n.client != client { // the cluster client dropped and re-made the node
		n = &node{client: client, alone: n.alone, slots: n.slots, loaded: n.loaded}
		r.nodes[address] = n
	}
	return n
}

func (l *loadedScripts) missing(calls []outcome) []*script {
	l.mu.Lock()
	defer l.mu.Unlock()
	var missing []*script
	for _, o := range calls {
		if s := o.call.script; !l.sha[s.sha] && !slices.Contains(missing, s) {
			missing = append(missing, s)
		}
	}
	return missing
}

func (l *loadedScripts) add(s *script) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.sha[s.sha] = true
}

// forget is called on NOSCRIPT: a restart, a failover or SCRIPT FLUSH removes all scripts.
func (l *loadedScripts) forget() {
	l.mu.Lock()
	defer l.mu.Unlock()
	clear(l.sha)
}

// run sends one pipeline. It repeats the calls that were answered NOSCRIPT, unless the node refuses their script.
func (n *node) run(ctx context.Context, to route, calls []outcome) (settled, redirected []outcome) {
	settled = make([]outcome, 0, len(calls))
	for load := 1; ; load++ {
		var unloaded []outcome
		commands, refusals, err := n.send(ctx, to, calls)
		for i, o := range calls {
			o.reply, o.err = commands[i].outcome(o.call, err)
			switch noScript, refusal := errors.Is(o.err, ErrNoScript), refusals[o.call.script]; {
			case noScript && refusal != nil:
				o.err = o.call.failure(kindOfRefusedLoad(refusal), fmt.Errorf("SCRIPT LOAD: %w", refusal))
			case noScript && load < maxLoads:
				unloaded = append(unloaded, o)
				continue
			case n.alone && errors.Is(o.err, ErrRedirected):
				o.err = o.call.failure(ErrStandaloneClient, commands[i].Err())
			case o.redirectTo() && o.hops <= maxRedirects:
				redirected = append(redirected, o)
				continue
			}
			settled = append(settled, o)
		}
		if len(unloaded) == 0 {
			return settled, redirected
		}
		n.loaded.forget()
		calls = unloaded
	}
}

// send writes one pipeline: the scripts that the node does not know yet, then the calls. refusals are the error
// replies to the loads. The error is the pipeline's own, for calls that have none.
func (n *node) send(ctx context.Context, to route, calls []outcome) (commands []*command, refusals map[*script]redis.Error, err error) {
	pipe := n.client.Pipeline()
	missing := n.loaded.missing(calls)
	loads := make([]*redis.StringCmd, len(missing))
	for i, s := range missing {
		loads[i] = redis.NewStringCmd(ctx, "script", "load", s.source)
		_ = pipe.Process(ctx, loads[i]) // queued: the error comes with Exec
	}
	commands = make([]*command, len(calls))
	for i, o := range calls {
		if to.asking {
			_ = pipe.Process(ctx, redis.NewStatusCmd(ctx, "asking"))
		}
		commands[i] = newCommand(ctx, o.call)
		_ = pipe.Process(ctx, commands[i])
	}
	_, err = pipe.Exec(ctx)
	for i, s := range missing {
		refusal, refused := errors.AsType[redis.Error](loads[i].Err())
		if refused {
			if refusals == nil {
				refusals = map[*script]redis.Error{}
			}
			refusals[s] = refusal
		}
		// Another login may have loaded a refused script. If not, NOSCRIPT will say so.
		if refused || loads[i].Val() == s.sha {
			n.loaded.add(s)
		}
	}
	return commands, refusals, err
}

// command is a script call that go-redis never retries (see generalProcessPipelineFrom and processWithRetry in
// 9.24). Once it is written to a connection, its outcome may be unknown.
//
// The library calls Args only to write the command. Hooks, such as those for tracing, call it earlier. That merely
// overstates what is unknown, but it would start a call's timeout too soon: see [lastArgument].
type command struct {
	*redis.Cmd
	written atomic.Bool
	call    *call
	wrapped bool // it ends with a lastArgument
}

func newCommand(ctx context.Context, of *call) *command {
	c, args := &command{call: of}, of.args
	last := len(args) - 1
	if text, ok := args[last].(string); ok && of.writing != nil && last >= argsBeforeKeys+len(of.keys) {
		args = slices.Clone(args)
		args[last], c.wrapped = lastArgument{c, text}, true
	}
	c.Cmd = redis.NewCmd(ctx, args...)
	return c
}

// Costed is what a hook of the client finds behind the [redis.Cmder] of a script's call.
type Costed interface {
	// Cost is about how long the call will hold the server.
	Cost() time.Duration
}

var _ Costed = (*command)(nil)

// Cost is part of [Costed].
func (c *command) Cost() time.Duration { return c.call.cost }

func (c *command) NoRetry() bool { return true }

func (c *command) Args() []any {
	if c.call.progress.Load()&callWithdrawn != 0 || !c.wrapped && !c.beginWrite() {
		return []any{"ping"} // go-redis cannot drop a command from a running pipeline
	}
	return c.Cmd.Args()
}

// beginWrite records that the command is being written, unless its call was withdrawn.
func (c *command) beginWrite() (ok bool) {
	if c.call.progress.Or(callWritten)&callWithdrawn != 0 {
		return false
	}
	if c.call.writing != nil {
		c.call.writing()
	}
	c.written.Store(true)
	return true
}

// lastArgument ends the ARGV of a timed call. Hooks print it, and only the connection's writer marshals it. They may
// rely on the types of the arguments before ARGV, whereas ARGV can hold any.
type lastArgument struct {
	command *command
	text    string
}

func (a lastArgument) String() string { return a.text }

func (a lastArgument) MarshalText() ([]byte, error) { return []byte(a.text), nil }

// MarshalBinary fails if the call was withdrawn since Args. The library then closes the connection, and Redis never
// sees the end of the command.
func (a lastArgument) MarshalBinary() ([]byte, error) {
	if !a.command.beginWrite() {
		return nil, errors.New("the call timed out while it was being written")
	}
	return a.MarshalText()
}

// outcome returns a command's reply or its classified error. It works around three habits of go-redis. A
// connection lost in mid-pipeline puts its error on commands that were already answered. A half-read reply is a
// nil slice. A pipeline that fails at login leaves no error on its commands.
func (c *command) outcome(of *call, pipeline error) (any, error) {
	if reply, ok := c.Val().([]any); ok && reply != nil {
		return reply, nil
	}
	err := c.Err()
	if err == nil && (c.Val() != nil || pipeline == nil) {
		return nil, of.failure(ErrBadReply, fmt.Errorf("want an array, got %T", c.Val()))
	}
	if err == nil {
		err = pipeline
	}
	k := kindOf(err, c.written.Load())
	if k == ErrUnknownReply && !of.script.writes() {
		k = ErrRefused
	}
	failure := of.failure(k, err)
	if k == ErrWrongData {
		failure.Key = wrongKey(err, failure.Key)
	}
	return nil, failure
}
