package client

import (
	"context"
	"sync"
	"time"

	"github.com/seckill/reconciler/lua"
)

// markLinger is how long a mark waits for others to share its pipeline.
const markLinger = 5 * time.Millisecond

// markBatch is a pipeline that the marks of several callers share.
type markBatch struct {
	*lua.Batch
	done chan struct{}
}

// markBatcher gathers a bucket's marks while requests are queued. The winners of one pipeline mark at about the same
// time. With one connection each they would drain the pool, and the next pipeline would spend its budget waiting.
type markBatcher struct {
	mu   sync.Mutex
	open *markBatch
}

// join adds calls to the open batch, which its first caller must run.
func (m *markBatcher) join(scripts *lua.Runner, add func(*lua.Batch)) (b *markBatch, first bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	first = m.open == nil
	if first {
		m.open = &markBatch{scripts.Batch(), make(chan struct{})}
	}
	add(m.open.Batch)
	return m.open, first
}

// run returns when the calls that add makes have their results.
func (m *markBatcher) run(ctx context.Context, scripts *lua.Runner, linger time.Duration, add func(*lua.Batch)) {
	b, first := m.join(scripts, add)
	if !first {
		<-b.done
		return
	}
	defer close(b.done)
	time.Sleep(linger)
	m.mu.Lock()
	m.open = nil
	m.mu.Unlock()
	_ = b.Run(ctx) // each call has its own error
}

// batcherFor returns the batcher for a single mark whose node has a backlog, and otherwise nil.
func (g *Gateway) batcherFor(sent []Sent) *markBatcher {
	if len(sent) != 1 {
		return nil
	}
	r := sent[0].Reservation
	g.mu.RLock()
	sale := g.sales[skuKey{r.ActivityID, r.SKUID}]
	g.mu.RUnlock()
	if sale == nil || sale.sale.Version != r.Version || r.Bucket < 0 || r.Bucket >= int64(len(sale.scopes)) {
		return nil
	}
	bucket := sale.scopes[r.Bucket].Load()
	if bucket == nil || !g.admission.backlogged(&bucket.queue) {
		return nil
	}
	return &bucket.marks
}
