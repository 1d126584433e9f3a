package rocketmq

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/trace"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/rocketmq/remoting"
	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reservation"
)

// Causes of UNKNOWN evidence. Tasks and metrics use these names, so they must not change.
const (
	UnknownInvalidQuery   = "invalid_query"       // no message_id or reserved_at_ms to search by
	UnknownKey            = "key_unusable"        // rocketmq.key needs a field that the hash lacks
	UnknownNameServers    = "name_servers_down"   // none answered
	UnknownNoRoute        = "route_absent"        // the name servers have no route for the topic
	UnknownGroup          = worker.GroupAbsent    // no broker knows the consumer group
	UnknownBroker         = "broker_unreachable"  // did not answer in time
	UnknownBrokerMissing  = "broker_missing"      // seen before, now out of the route: `broker forget` ends it
	UnknownQueueMissing   = "queue_missing"       // a broker has fewer queues than it had
	UnknownMasterMissing  = "master_missing"      // the route names no master for a broker, or a replica in its place
	UnknownRegistry       = "registry_unreadable" // the expected queues could not be read or recorded
	UnknownRefused        = "broker_refused"      // the broker refused a read, for example by its ACL
	UnknownProtocol       = "broker_protocol"     // the broker sent what the protocol does not allow
	UnknownQueueChanged   = "queue_changed"       // records were lost or replaced while they were read
	UnknownBatchQueue     = "batch_queue"         // the topic stores several messages under one offset
	UnknownWindowTooLarge = "window_too_large"    // MaxSweepMessages does not hold the window
	UnknownInterrupted    = "sweep_interrupted"   // time ran out; the next pass goes on from there
	UnknownClockSkew      = "clock_skew"          // a broker's clock is off by more than half the margin
	UnknownDispatchBehind = "dispatch_behind"     // the broker's queues lag behind its log
	UnknownPOP            = "pop_consumer"        // POP: a passed offset proves nothing
	UnknownOffsetBeyond   = "offset_beyond_end"   // an offset lies beyond its queue's end, so it does not say what was read
	UnknownDelayLevel     = "delay_level_unread"  // something waits in a delay level that cannot be pulled
)

// UnknownQueueUnreadable means that a message lies in a queue beyond the topic's read queues.
const UnknownQueueUnreadable = CauseQueueUnreadable

// UnknownDelayedUnread is a cause that only [WithoutDelayed] gives.
const UnknownDelayedUnread = "delayed_not_read"

// UnknownTimerWheel is only in stored tasks of releases up to 0.2.0, which keep its text.
const UnknownTimerWheel = "timer_wheel_retries"

// UnknownCauses lists the causes that the daemon's passes can give.
func UnknownCauses() []string {
	return []string{
		UnknownInvalidQuery, UnknownNameServers, UnknownNoRoute, UnknownGroup, UnknownBroker,
		UnknownBrokerMissing, UnknownQueueMissing, UnknownMasterMissing, UnknownRegistry, UnknownRefused,
		UnknownProtocol, UnknownQueueChanged, UnknownBatchQueue, reservation.CauseRetentionPassed, UnknownWindowTooLarge,
		UnknownInterrupted, UnknownClockSkew, UnknownDispatchBehind, UnknownPOP,
		UnknownOffsetBeyond, UnknownDelayLevel, UnknownKey, UnknownQueueUnreadable,
	}
}

const (
	// maxDispatchBehind is how many bytes the queues may lag behind the log: about a second at full load.
	maxDispatchBehind = 16 << 20
	// dispatchReplies is how many more replies a pass waits for at least. A slow reply is no lag of the queues.
	dispatchReplies = 4
	// dispatchLimit is how long a pass waits for the queues to catch up. An idle broker needs a millisecond.
	dispatchLimit = 2 * time.Second
	dispatchPause = 5 * time.Millisecond
	// defaultGatherLimit bounds a pass whose caller set no deadline.
	defaultGatherLimit = 2 * time.Minute
	// confirmsAtOnce is how many hits are confirmed at once on one broker.
	confirmsAtOnce = 32
)

// Evidence locates order messages in RocketMQ. It caches what it has swept, so keep one for the life of the
// daemon. It is safe for concurrent use; passes run one at a time.
type Evidence struct {
	cfg      setup
	registry Registry
	serves   func(activityID string) bool // whether the activity's messages go to this topic and group
	logger   *slog.Logger
	servers  *nameServers

	onlyAbsence bool // it belongs to an [AbsenceSearch]

	proxies   sync.Map     // address → when it was found to be a proxy's
	watchedAt atomic.Int64 // when [Evidence.watchPOP] last looked, in Unix nanoseconds
	forgetMS  atomic.Int64 // nothing reserved before is asked for any more; 0: unknown

	turn chan struct{} // holds one token: whoever has it owns the fields below

	peers map[brokerAt]*remoting.Peer

	indexing sync.Mutex // guards the map: queues are swept side by side
	indexes  map[queueKey]*queueIndex
}

func (e *Evidence) index(key queueKey) *queueIndex {
	e.indexing.Lock()
	defer e.indexing.Unlock()
	return e.indexes[key]
}

func (e *Evidence) setIndex(key queueKey, x *queueIndex) {
	e.indexing.Lock()
	defer e.indexing.Unlock()
	e.indexes[key] = x
}

// brokerAt is a broker with its address. Behind a proxy, all have the same address.
type brokerAt struct{ name, addr string }

type queueKey struct {
	broker, topic string
	queue         int32
}

func (k queueKey) String() string {
	return fmt.Sprintf("broker %s, %s queue %d", k.broker, k.topic, k.queue)
}

// NewEvidence makes the gatherer. It fails only on a wrong configuration;
// RocketMQ need not be up.
func NewEvidence(c config.RocketMQ, registry Registry, logger *slog.Logger) (*Evidence, error) {
	cfg, err := newSetup(c)
	if err != nil {
		return nil, err
	}
	e := &Evidence{
		cfg: cfg, registry: registry, logger: logger, servers: newNameServers(cfg),
		serves: func(string) bool { return true },
		turn:   make(chan struct{}, 1),
		peers:  make(map[brokerAt]*remoting.Peer), indexes: make(map[queueKey]*queueIndex),
	}
	e.turn <- struct{}{}
	return e, nil
}

// Close ends all connections. It waits for a pass under way; passes that begin
// later are UNKNOWN.
func (e *Evidence) Close() {
	<-e.turn
	defer e.giveBack()
	e.servers.Close()
	for _, p := range e.peers {
		p.Close()
	}
}

// Forget lets the next pass drop cached messages that were reserved before oldestLiveMS (Redis time). A later
// query for such a message reads its window again. It does not wait for a pass under way, which may take minutes.
func (e *Evidence) Forget(oldestLiveMS int64) { e.forgetMS.Store(oldestLiveMS) }

func (e *Evidence) take(ctx context.Context) error {
	select {
	case <-e.turn:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (e *Evidence) giveBack() { e.turn <- struct{}{} }

// Gather returns evidence for every query. nowMS is the current Redis time. What cannot be read is UNKNOWN.
//
// A message whose position is known is looked up there: the record must carry
// its id, and only one send was made. All others are looked for in a sweep of
// the topic, from the earliest reserved_at_ms minus the margin. What the group
// has passed is then looked for in the retry, delay and dead-letter topics:
//
//	stored at or beyond the group's offset               PENDING
//	in SCHEDULE_TOPIC_XXXX at or beyond what was
//	delivered of its level, or in %RETRY% at or
//	beyond the group's offset there                      RETRYING
//	in %DLQ%                                             DEAD, since its store time
//	passed, and in none of these                         CONSUMED
//	nowhere                                              ABSENT
//
// The order of reads matters. A failing message moves from the topic to SCHEDULE, back and forth between SCHEDULE
// and %RETRY%, and finally to %DLQ%. The offset behind it moves only after the next copy is stored. So a pass:
//
//  1. reads all offsets, on all brokers;
//  2. waits until the queues hold everything that was stored by then;
//  3. sweeps.
//
// If a copy lies behind an offset of step 1, its successor is found in step 3. A stale offset can only turn CONSUMED
// into PENDING, which is safe. fencer.settle covers messages that are stored after the sweep.
//
// All this needs brokers that answer directly, and consumers that pull. Otherwise see [pass.runProbing].
func (e *Evidence) Gather(ctx context.Context, nowMS int64, queries []reservation.MessageQuery) map[string]reservation.MessageEvidence {
	return e.gather(ctx, nowMS, queries, true)
}

func (e *Evidence) gather(ctx context.Context, nowMS int64, queries []reservation.MessageQuery, delayed bool) map[string]reservation.MessageEvidence {
	if len(queries) == 0 {
		return map[string]reservation.MessageEvidence{}
	}
	if _, bounded := ctx.Deadline(); !bounded {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, defaultGatherLimit)
		defer cancel()
	}
	ctx, span := otel.Tracer(tracerName).Start(ctx, "rocketmq evidence", trace.WithAttributes(attribute.Int("messaging.batch.message_count", len(queries))))
	defer span.End()
	p := &pass{e: e, began: time.Now(), nowMS: nowMS, queries: queries, delayed: delayed, messages: make([]messageState, len(queries))}
	if err := e.take(ctx); err != nil {
		p.fail(problem{UnknownInterrupted, "another pass is under way"})
		return p.conclude()
	}
	defer e.giveBack()
	p.run(ctx)
	e.closeUnused(p)
	e.logger.DebugContext(ctx, "message evidence gathered", "messages", len(queries), "brokers", len(p.brokers),
		"swept", len(p.byFingerprint), "latency_ms", time.Since(p.began).Milliseconds())
	return p.conclude()
}

func (e *Evidence) peer(at brokerAt) *remoting.Peer {
	peer := e.peers[at]
	if peer == nil {
		peer = e.cfg.brokerPeer(at.name, at.addr)
		e.peers[at] = peer
	}
	return peer
}

// closeUnused drops connections and indexes of brokers that left.
func (e *Evidence) closeUnused(p *pass) {
	if len(p.brokers) == 0 {
		return // the pass knows no brokers: it did not get that far
	}
	inUse := make(map[brokerAt]bool, len(p.brokers))
	names := make(map[string]bool, len(p.brokers))
	for _, b := range p.brokers {
		names[b.name] = true
		if b.peer != nil {
			inUse[brokerAt{b.name, b.peer.Addr()}] = true
		}
	}
	for at, peer := range e.peers {
		if !inUse[at] {
			peer.Close()
			delete(e.peers, at)
		}
	}
	for key := range e.indexes {
		if !names[key.broker] {
			delete(e.indexes, key)
		}
	}
}

// conclude returns the evidence for each query. Of several copies, the strongest counts. Anything not read
// completely is UNKNOWN.
func (p *pass) conclude() map[string]reservation.MessageEvidence {
	answer := make(map[string]reservation.MessageEvidence, len(p.queries))
	for i, q := range p.queries {
		e := p.concludeOne(i)
		if other, twice := answer[q.MessageID]; twice {
			e = e.Stronger(other)
		}
		answer[q.MessageID] = e
	}
	return answer
}

func (p *pass) concludeOne(i int) reservation.MessageEvidence {
	m := &p.messages[i]
	switch {
	case m.problem != nil:
		return m.problem.evidence()
	case p.overall != nil:
		return p.overall.evidence()
	case p.e.onlyAbsence:
		return p.concludeAbsence(i)
	case m.final:
		return m.found
	case m.probed != nil:
		return p.distrustPOP(p.concludeProbed(i))
	}
	if why := p.incomplete(i); why != nil {
		return why.evidence()
	}
	e := m.found
	e.OlderDeleted = p.uncovered(i, reservation.CauseRetentionPassed) != nil
	if !m.any {
		e = reservation.MessageEvidence{State: reservation.MessageAbsent}
	}
	if e.State != reservation.MessagePending && e.State != reservation.MessageRetrying && p.leftDelayedUnread() {
		return problem{UnknownDelayedUnread, "a copy may be among the delayed messages, which were not read"}.evidence()
	}
	return p.distrustPOP(e)
}

// leftDelayedUnread reports whether a delayed message waits, and this pass did not read it.
func (p *pass) leftDelayedUnread() bool {
	if p.delayed || p.probing {
		return false
	}
	for _, b := range p.brokers {
		for queue, kept := range b.ranges[scheduleTopic] {
			if passed, _ := b.passed(queueKey{b.name, scheduleTopic, queue}); passed < kept.Max {
				return true
			}
		}
	}
	return false
}

// incomplete returns why the sweeps cannot answer the query, or nil. Deleted records come last, since that cause says
// that all else was read.
func (p *pass) incomplete(i int) *problem {
	if p.sweeping != nil {
		return p.sweeping
	}
	for _, b := range p.brokers {
		if b.problem != nil {
			return b.problem
		}
	}
	return cmp.Or(p.uncovered(i, UnknownWindowTooLarge), p.deleted(i))
}

// deleted is the query's problem with deleted records, unless a copy was found that is younger than all of them.
// Whatever followed from that copy, a retry or a dead letter, is younger still and so was found too.
func (p *pass) deleted(i int) *problem {
	newest := p.messages[i].newest
	for _, b := range p.brokers {
		storeMS := newest.storeMS
		if b.name != newest.queue.broker {
			storeMS -= p.e.cfg.SweepMargin.Milliseconds() // its clock may differ
		}
		if why := b.uncovered(i, reservation.CauseRetentionPassed); why != nil && storeMS < b.info.EarliestMS {
			return why
		}
	}
	return nil
}

// uncovered returns a problem if some broker's sweep lacks a part of the query's window for that cause.
func (p *pass) uncovered(i int, cause string) (why *problem) {
	for _, b := range p.brokers {
		why = cmp.Or(why, b.uncovered(i, cause))
	}
	return why
}

func (b *brokerPass) uncovered(i int, cause string) *problem {
	startMS := b.p.startOf(i)
	for topic, covered := range b.coverage {
		if covered.why == cause && startMS < covered.sinceMS && (topic != b.p.e.cfg.Topic || b.p.messages[i].needsTopic()) {
			return &problem{cause, fmt.Sprintf("broker %s: %s is covered from %d on, needed from %d", b.name, topic, covered.sinceMS, startMS)}
		}
	}
	return nil
}
