package rocketmq

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/seckill/reconciler/internal/rocketmq/remoting"
	"github.com/seckill/reconciler/reservation"
)

// problem is why evidence is UNKNOWN.
type problem struct {
	cause  string // stable name
	detail string // for people
}

func (p problem) evidence() reservation.MessageEvidence {
	return reservation.MessageEvidence{State: reservation.MessageUnknown, Cause: p.cause, Detail: p.detail}
}

func problemOf(broker string, err error) problem {
	var refused *remoting.CodeError
	cause := UnknownBroker
	switch {
	case errors.Is(err, errQueueChanged):
		cause = UnknownQueueChanged
	case errors.Is(err, remoting.ErrInnerBatch):
		cause = UnknownBatchQueue
	case errors.Is(err, remoting.ErrProtocol):
		cause = UnknownProtocol
	case errors.Is(err, errReplica):
		cause = UnknownMasterMissing
	case errors.Is(err, errInterrupted):
		cause = UnknownInterrupted
	case errors.As(err, &refused):
		cause = UnknownRefused
	}
	return problem{cause, fmt.Sprintf("broker %s: %v", broker, err)}
}

var errInterrupted = errors.New("the sweep ran out of time")

// messageState is what a pass has found out about one query.
type messageState struct {
	problem  *problem // decides if set
	position *Position
	verified bool // the record at the position is the message
	final    bool // pending at its position: nothing more to read
	found    reservation.MessageEvidence
	any      bool // found is set
}

func (m *messageState) add(e reservation.MessageEvidence) {
	switch {
	case !m.any:
	case e.State == m.found.State && e.SinceMS == m.found.SinceMS:
		e.Detail = min(e.Detail, m.found.Detail) // brokers answer in any order
	default:
		e = m.found.Stronger(e)
	}
	m.found, m.any = e, true
}

// pass is one run of Gather.
type pass struct {
	e        *Evidence
	began    time.Time
	nowMS    int64
	queries  []Query
	messages []messageState

	brokers  []*brokerPass
	routes   map[string]topicRoute      // by topic, of those that have one
	expected map[string][]ExpectedQueue // by topic
	overall  *problem                   // makes every message UNKNOWN
	sweeping *problem                   // makes every message UNKNOWN that needs a sweep

	byFingerprint map[uint64][]int // queries still open
	mu            sync.Mutex       // guards messages while brokers work
}

func (p *pass) fail(why problem) {
	if p.overall == nil {
		p.overall = &why
	}
}

func (p *pass) failSweep(why problem) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.sweeping == nil {
		p.sweeping = &why
	}
}

// brokerPass is the part of a pass that concerns one broker. One goroutine at a time owns it.
type brokerPass struct {
	p    *pass
	name string
	peer *remoting.Peer // nil if it has no master

	settings  brokerSettings
	popSign   string        // what shows that the group uses POP
	oldest    time.Duration // see [Evidence.OldestMessage]
	info      remoting.RuntimeInfo
	groups    map[string]bool
	hasOffset bool
	committed map[queueKey]int64 // the group's offsets; no entry: nothing passed
	delivered map[int]int64      // delay level → offset
	ranges    map[string]map[int32]remoting.QueueRange
	mu        sync.Mutex // guards windows and coverage while queues are swept
	windows   map[queueKey]queueWindow
	coverage  map[string]coverage // by topic; no entry: complete
	stale     bool                // the indexes of its queues are invalid
	problem   *problem
}

// coverage marks a topic as completely swept only from sinceMS on.
type coverage struct {
	sinceMS int64
	why     string // cause
}

func (b *brokerPass) fail(err error) {
	b.stale = b.stale || errors.Is(err, errQueueChanged)
	if b.problem == nil {
		why := problemOf(b.name, err)
		b.problem = &why
	}
}

// run reads everything that the queries need.
func (p *pass) run(ctx context.Context) {
	p.parseQueries()
	if !p.findBrokers(ctx) {
		return
	}
	p.checkPositions(ctx)
	p.each(ctx, (*brokerPass).readOffsets) // on all brokers before any sweep: see Gather
	p.each(ctx, (*brokerPass).awaitDispatch)
	if !p.knowsGroup() {
		return
	}
	p.settlePositions()
	p.byFingerprint = p.openQueries()
	if len(p.byFingerprint) == 0 {
		return
	}
	sweepCtx, cancel := p.sweepContext(ctx)
	p.each(sweepCtx, (*brokerPass).readRanges)
	p.each(sweepCtx, (*brokerPass).lookForPOP)
	p.doubtPositions()
	p.checkExpected(ctx)
	p.sweep(sweepCtx)
	cancel()
	p.each(ctx, (*brokerPass).confirmHits)
	p.dropStale()
}

// parseQueries rejects invalid queries. A position is used only if a single copy can exist.
func (p *pass) parseQueries() {
	for i, q := range p.queries {
		m := &p.messages[i]
		if err := reservation.ValidateMessageID(q.MessageID); err != nil || q.ReservedAtMS <= 0 {
			m.problem = &problem{UnknownInvalidQuery, fmt.Sprintf("message %.140q, reserved at %d", q.MessageID, q.ReservedAtMS)}
			continue
		}
		if position, err := ParsePosition(q.Position); err == nil && q.Sends <= 1 {
			m.position = &position
		}
	}
}

// checkPositions marks a message UNKNOWN if the broker that acknowledged it has left the route. This catches
// brokers that came and went before any sweep recorded them.
func (p *pass) checkPositions(ctx context.Context) {
	away := make(map[string][]int)
	for i, q := range p.queries {
		position, err := ParsePosition(q.Position)
		if err == nil && p.messages[i].problem == nil && p.broker(position.Broker) == nil {
			away[position.Broker] = append(away[position.Broker], i)
		}
	}
	if len(away) == 0 {
		return
	}
	forgotten, err := p.e.registry.Forgotten(ctx)
	for broker, messages := range away {
		why := problem{UnknownBrokerMissing, fmt.Sprintf("broker %s acknowledged the message and is not in the route; `broker forget %s` if it is gone for good", broker, broker)}
		switch {
		case err != nil:
			why = problem{UnknownRegistry, fmt.Sprintf("read the forgotten brokers: %v", err)}
		case slices.Contains(forgotten, broker):
			continue
		}
		for _, i := range messages {
			p.messages[i].problem = &why
		}
	}
}

// each runs a step concurrently on all brokers that have not failed.
func (p *pass) each(ctx context.Context, step func(*brokerPass, context.Context) error) {
	var working sync.WaitGroup
	for _, b := range p.brokers {
		if b.problem != nil {
			continue
		}
		working.Go(func() {
			if err := step(b, ctx); err != nil {
				if cause := context.Cause(ctx); cause != nil {
					err = fmt.Errorf("%w: %w", errInterrupted, err)
				}
				b.fail(err)
			}
		})
	}
	working.Wait()
}

// sweepContext leaves a quarter of the time for confirming and concluding.
func (p *pass) sweepContext(ctx context.Context) (context.Context, context.CancelFunc) {
	deadline, _ := ctx.Deadline() // Gather always sets one
	return context.WithDeadlineCause(ctx, time.Now().Add(time.Until(deadline)*3/4), errInterrupted)
}

// findBrokers finds the brokers of the order, retry and dead-letter topics.
func (p *pass) findBrokers(ctx context.Context) bool {
	cfg := p.e.cfg
	topics := append([]string{cfg.Topic, cfg.retryTopic(), cfg.deadTopic()}, cfg.popRetryTopics()...)
	routes, errs := make([]topicRoute, len(topics)), make([]error, len(topics))
	var asking sync.WaitGroup
	for i, topic := range topics {
		asking.Go(func() { routes[i], errs[i] = p.e.servers.route(ctx, topic) })
	}
	asking.Go(func() { p.readExpected(ctx) })
	asking.Wait()

	p.routes = make(map[string]topicRoute, len(topics))
	masters := make(map[string]string)
	for i, err := range errs {
		switch {
		case err == nil:
			p.routes[topics[i]] = routes[i]
			maps.Copy(masters, routes[i].masters)
		case !errors.Is(err, errNoRoute):
			p.fail(problem{UnknownNameServers, err.Error()})
			return false
		case i == 0:
			p.fail(problem{UnknownNoRoute, err.Error()})
			return false
		}
	}
	for _, name := range slices.Sorted(maps.Keys(masters)) {
		b := p.newBroker(name)
		if addr := masters[name]; addr != "" {
			b.peer = p.e.peer(addr)
		} else {
			b.problem = &problem{UnknownMasterMissing, "broker " + name + " has no master in the route"}
		}
		p.brokers = append(p.brokers, b)
	}
	return true
}

func (p *pass) newBroker(name string) *brokerPass {
	return &brokerPass{
		p: p, name: name,
		committed: make(map[queueKey]int64), ranges: make(map[string]map[int32]remoting.QueueRange),
		windows: make(map[queueKey]queueWindow), coverage: make(map[string]coverage),
	}
}

func (p *pass) readExpected(ctx context.Context) {
	p.expected = make(map[string][]ExpectedQueue, 4)
	for _, topic := range p.e.cfg.sweptTopics() {
		queues, err := p.e.registry.Expected(ctx, topic)
		if err != nil {
			p.failSweep(problem{UnknownRegistry, fmt.Sprintf("read the expected queues of %s: %v", topic, err)})
			return
		}
		p.expected[topic] = queues
	}
}

// readOffsets reads what must be read before the sweeps: the group's offsets,
// the delivered offsets of the delay levels, and the records at the positions.
func (b *brokerPass) readOffsets(ctx context.Context) error {
	if err := b.readInfo(ctx); err != nil {
		return err
	}
	cfg := b.p.e.cfg
	var err error
	queues := make(map[string]map[int32]remoting.QueueRange)
	for _, topic := range []string{cfg.Topic, cfg.retryTopic()} {
		if queues[topic], err = b.stats(ctx, topic); err != nil {
			return err
		}
		if err := b.readCommitted(ctx, topic, slices.Collect(maps.Keys(queues[topic]))); err != nil {
			return err
		}
	}
	if b.delivered, err = b.peer.AllDelayOffsets(ctx); err != nil {
		return err
	}
	if !b.hasOffset {
		if b.groups, err = b.peer.Groups(ctx); err != nil {
			return err
		}
	}
	return b.verifyPositions(ctx, queues[cfg.Topic])
}

// readInfo checks for conditions under which a sweep could miss a message.
func (b *brokerPass) readInfo(ctx context.Context) error {
	var err error
	if b.settings, err = masterSettings(ctx, b.peer); err != nil {
		return err
	}
	cfg, asked := b.p.e.cfg, time.Now()
	if b.info, err = b.peer.BrokerRuntimeInfo(ctx); err != nil {
		return err
	}
	roundTrip := time.Since(asked)
	redisNow := time.UnixMilli(b.p.nowMS).Add(time.Since(b.p.began))
	if skew := clockSkew(redisNow, b.info.Now, roundTrip); skew > cfg.SweepMargin/2 {
		b.p.failSweep(problem{UnknownClockSkew, fmt.Sprintf("broker %s: its clock is %s off Redis, more than half the margin of %s", b.name, skew, cfg.SweepMargin)})
	}
	if b.info.DispatchBehind > maxDispatchBehind {
		b.p.failSweep(problem{UnknownDispatchBehind, fmt.Sprintf("broker %s: its queues lag %d bytes behind its log", b.name, b.info.DispatchBehind)})
	}
	if b.settings.retriesInTimerWheel() {
		b.p.failSweep(problem{UnknownTimerWheel, "broker " + b.name + " has timerInterceptDelayLevel=true"})
	}
	return nil
}

// clockSkew returns the least possible difference of the clocks. The broker's time, cut, is truncated to the
// second and was read at some point of the round trip.
func clockSkew(redis, cut time.Time, roundTrip time.Duration) time.Duration {
	switch earliest, latest := cut.Add(-roundTrip), cut.Add(time.Second+roundTrip); {
	case redis.Before(earliest):
		return earliest.Sub(redis)
	case redis.After(latest):
		return redis.Sub(latest)
	default:
		return 0
	}
}

func (b *brokerPass) readCommitted(ctx context.Context, topic string, queues []int32) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(confirmsAtOnce)
	var mu sync.Mutex
	for _, queue := range queues {
		group.Go(func() error {
			offset, found, err := b.peer.ConsumerOffset(ctx, b.p.e.cfg.ConsumerGroup, topic, queue)
			if err != nil || !found {
				return err
			}
			mu.Lock()
			defer mu.Unlock()
			b.committed[queueKey{b.name, topic, queue}] = offset
			b.hasOffset = b.hasOffset || offset > 0 // 4.9 answers 0 for any group
			return nil
		})
	}
	return group.Wait()
}

// verifyPositions reads the record at each position that names this broker.
// A broker that lost its tail reuses offsets, so the record must carry the id.
// It is read by its queue offset: a reused log offset points into the middle of
// another record.
func (b *brokerPass) verifyPositions(ctx context.Context, queues map[int32]remoting.QueueRange) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(confirmsAtOnce)
	for i := range b.p.messages {
		m, q := &b.p.messages[i], b.p.queries[i]
		if m.position == nil || m.position.Broker != b.name {
			continue
		}
		if kept := queues[m.position.Queue]; m.position.Offset < kept.Min || m.position.Offset >= kept.Max {
			continue // not there: the sweep decides
		}
		group.Go(func() error {
			record, err := b.reader(b.p.queueOf(m.position)).record(ctx, m.position.Offset)
			if errors.Is(err, errQueueChanged) {
				return nil // gone meanwhile
			}
			m.verified = err == nil && record.HasKey(q.MessageID) // each query belongs to one broker: no lock needed
			return err
		})
	}
	return group.Wait()
}

func (p *pass) queueOf(position *Position) queueKey {
	return queueKey{position.Broker, p.e.cfg.Topic, position.Queue}
}

// knowsGroup reports whether any broker knows the consumer group. With a misspelt name, the offsets would say
// nothing about the sale's messages.
func (p *pass) knowsGroup() bool {
	for _, b := range p.brokers {
		if b.hasOffset || b.groups[p.e.cfg.ConsumerGroup] {
			return true
		}
	}
	for _, b := range p.brokers {
		if b.problem != nil {
			p.fail(*b.problem)
			return false
		}
	}
	p.fail(problem{UnknownGroup, "no broker knows the consumer group " + p.e.cfg.ConsumerGroup})
	return false
}

// settlePositions concludes from the positions that were verified.
func (p *pass) settlePositions() {
	for i := range p.messages {
		m := &p.messages[i]
		if b := p.holder(m); b != nil {
			m.add(b.copyInTopic(p.queueOf(m.position), m.position.Offset))
			m.final = m.found.State == reservation.MessagePending
		}
	}
}

// doubtPositions withdraws conclusions that rest on an offset beyond its queue's end. Call it after readRanges.
func (p *pass) doubtPositions() {
	for i := range p.messages {
		m := &p.messages[i]
		if b := p.holder(m); b != nil && !m.final {
			m.problem = b.beyondEnd(p.queueOf(m.position))
		}
	}
}

// holder returns the broker on which the message's position was verified, or nil.
func (p *pass) holder(m *messageState) *brokerPass {
	if m.problem != nil || !m.verified {
		return nil
	}
	if b := p.broker(m.position.Broker); b.problem == nil {
		return b
	}
	return nil
}

func (b *brokerPass) copyInTopic(key queueKey, offset int64) reservation.MessageEvidence {
	state := reservation.MessagePending
	if committed, ok := b.committed[key]; ok && offset < committed {
		state = reservation.MessageConsumed
	}
	return reservation.MessageEvidence{State: state, Detail: fmt.Sprintf("%s, offset %d", key, offset)}
}

func (p *pass) broker(name string) *brokerPass {
	for _, b := range p.brokers {
		if b.name == name {
			return b
		}
	}
	return nil
}

// openQueries returns the queries that need a sweep, by fingerprint.
func (p *pass) openQueries() map[uint64][]int {
	open := make(map[uint64][]int)
	for i := range p.messages {
		if m := &p.messages[i]; m.problem == nil && !m.final {
			f := fingerprint(p.queries[i].MessageID)
			open[f] = append(open[f], i)
		}
	}
	return open
}

func (m *messageState) needsTopic() bool { return m.problem == nil && !m.verified }

// missingBroker returns a problem if a broker that was seen before has left the route.
func (p *pass) missingBroker() *problem {
	for topic, queues := range p.expected {
		for _, want := range queues {
			if p.broker(want.Broker) == nil {
				return &problem{UnknownBrokerMissing, fmt.Sprintf("broker %s, seen with %s, is not in the route; `broker forget %s` if it is gone for good", want.Broker, topic, want.Broker)}
			}
		}
	}
	return nil
}

// checkExpected fails the sweep if a queue that was seen before is gone. It records new queues before any
// conclusion rests on them.
func (p *pass) checkExpected(ctx context.Context) {
	if p.sweeping != nil && p.sweeping.cause == UnknownRegistry {
		return
	}
	if why := p.missingBroker(); why != nil {
		p.failSweep(*why)
	}
	known := make(map[queueKey]int32)
	for topic, queues := range p.expected {
		for _, want := range queues {
			known[queueKey{broker: want.Broker, topic: topic}] = want.Queues
			if b := p.broker(want.Broker); b != nil && b.problem == nil && b.queues(topic) < want.Queues {
				p.failSweep(problem{UnknownQueueMissing, fmt.Sprintf("broker %s has %d queues of %s, %d were seen; `broker forget %s` if that is intended", want.Broker, b.queues(topic), topic, want.Queues, want.Broker)})
			}
		}
	}
	var news []ExpectedQueue
	for _, b := range p.brokers {
		for topic := range b.ranges {
			if n := b.queues(topic); n > known[queueKey{broker: b.name, topic: topic}] {
				news = append(news, ExpectedQueue{Broker: b.name, Topic: topic, Queues: n})
			}
		}
	}
	if len(news) == 0 {
		return
	}
	if err := p.e.registry.Record(ctx, news); err != nil {
		p.failSweep(problem{UnknownRegistry, fmt.Sprintf("record the expected queues: %v", err)})
	}
}
