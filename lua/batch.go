package lua

import (
	"errors"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/seckill/reconciler/reservation"
)

// ErrNotRun is the error of a result whose batch was not run.
var ErrNotRun = errors.New("the batch of this call was not run")

// Result is the outcome of one call, to be read after [Batch.Run] returned.
type Result[T any] struct {
	reply T
	err   error
}

// Get returns the reply, or why there is none: a [*CallError], or [ErrNotRun].
func (r *Result[T]) Get() (T, error) { return r.reply, r.err }

// Batch gathers calls. It is not safe for concurrent use and is run once.
type Batch struct {
	runner *Runner
	keys   reservation.Keyspace
	calls  []*call
	ran    bool
}

// Len is the number of calls in the batch.
func (b *Batch) Len() int { return len(b.calls) }

// Refuse fails every call with [ErrNotAllowed] and the cause. The batch cannot be run afterwards.
func (b *Batch) Refuse(cause error) {
	b.ran = true
	for _, c := range b.calls {
		c.finish(nil, c.failure(ErrNotAllowed, cause))
	}
}

// The scripts check the type of each key and then use it, so their time grows with their keys.
const costPerKey = 12 * time.Microsecond

// argsBeforeKeys are the command's name, the script's hash and the number of keys.
const argsBeforeKeys = 3

// call is one script call on its way.
type call struct {
	script *script
	scope  reservation.Scope
	keys   []string
	args   []any // the whole command
	settle func(reply any, err error)
	cost   time.Duration // its time in the server, roughly

	invalid error // the caller's mistake: it is never sent
	settled bool  // owned by Run's own goroutine

	progress atomic.Uint32
	writing  func() // may be nil
}

// Bits of a call's progress.
const (
	callWritten = 1 << iota
	callWithdrawn
)

func (c *call) failure(k kind, cause error) *CallError {
	return &CallError{Script: c.script.name, Scope: c.scope, Key: c.keys[0], Kind: k, Cause: cause}
}

// enqueue adds a script call to the batch. Its reply must have n elements.
func enqueue[T any](
	b *Batch, s *script, scope reservation.Scope, keys []string, argv []any, n int, parse func(*values) T,
) *Result[T] {
	result := &Result[T]{err: ErrNotRun}
	c := &call{script: s, scope: scope, keys: keys, cost: time.Duration(len(keys)) * costPerKey}
	c.invalid = scope.Validate()
	c.args = make([]any, 0, argsBeforeKeys+len(keys)+len(argv))
	c.args = append(c.args, s.command, s.sha, len(keys))
	for _, key := range keys {
		c.args = append(c.args, key)
	}
	c.args = append(c.args, argv...)
	c.settle = func(reply any, err error) {
		if err != nil {
			result.err = err
			return
		}
		v := newValues(reply, n)
		parsed := parse(v)
		if v.err != nil {
			result.err = c.failure(ErrBadReply, v.err)
			return
		}
		result.reply, result.err = parsed, nil
	}
	b.calls = append(b.calls, c)
	return result
}

func decimal(n int64) string { return strconv.FormatInt(n, 10) }
