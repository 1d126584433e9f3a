package redisstore

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"
)

const (
	busyRate     = 100                   // scripts a second that others run on a node; each purchase is one or more
	pollInterval = 50 * time.Millisecond // while the process wants more than its share; the start of a rush is noticed this soon
	// An average over a longer time could hide a rush that has just begun.
	longestWindow = time.Second
	// A rush counts for this long after it was last seen. One reading can miss it, when the node or the gateways stall.
	rushMemory = 500 * time.Millisecond
)

// buyers tells whether buyers are busy on one node: it compares the node's count of scripts with this process's.
type buyers struct {
	sent, answered atomic.Int64                 // this process's scripts
	verdict        atomic.Pointer[buyerVerdict] // nil before the first reading

	mu       sync.Mutex
	last     scriptCount
	rushSeen time.Time
}

// buyerVerdict is what the latest readings show.
type buyerVerdict struct {
	quietUntil time.Time // zero if the node is busy
	silent     bool      // the node did not tell
}

func (v buyerVerdict) quiet() bool { return time.Now().Before(v.quietUntil) }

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
	return !b.known().quiet()
}

// known returns what earlier readings show, without asking the node.
func (b *buyers) known() buyerVerdict {
	if v := b.verdict.Load(); v != nil {
		return *v
	}
	return buyerVerdict{}
}

func (b *buyers) recheck(ctx context.Context, node *redis.Client) {
	before, now := b.last, scriptCount{answered: b.answered.Load()}
	now.scripts = scriptsRun(ctx, node)
	now.at = time.Now()
	b.last = now
	if now.scripts < 0 {
		b.verdict.Store(&buyerVerdict{silent: true})
		return
	}
	window := now.at.Sub(before.at)
	others := now.scripts - before.scripts - (b.sent.Load() - before.answered) // what was under way counts as ours

	measured := before.scripts >= 0 && now.scripts >= before.scripts && window <= longestWindow
	if measured && float64(others) >= busyRate*window.Seconds() {
		b.rushSeen = now.at
	}

	var verdict buyerVerdict
	if measured && now.at.Sub(b.rushSeen) > rushMemory {
		verdict.quietUntil = now.at.Add(longestWindow)
	}
	b.verdict.Store(&verdict)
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
