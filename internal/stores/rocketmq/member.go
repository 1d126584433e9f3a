package rocketmq

import (
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"math"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/apache/rocketmq-client-go/v2/consumer"
	"github.com/apache/rocketmq-client-go/v2/primitive"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/stores/rocketmq/remoting"
)

// The library divides these limits among a member's queues. Its defaults would hold a whole backlog in memory.
const (
	maxBufferedMessages = 2048
	maxBufferedMiB      = 16
)

// Handler returns true to acknowledge a message, and false to have RocketMQ retry it. The queue's offset stays before
// the message until then, and also while the broker refuses the retry.
type Handler func(body []byte, redelivered bool) bool

// Member is this process in one consumer group. Once it has joined, it lives until the process exits: the library's
// Shutdown closes channels on which its pulls still send, which panics.
type Member struct {
	cfg          setup
	subscription subscription
	instance     string
	servers      *nameServers
	brokers      map[string]*remoting.Peer // by address; only the checks use them, one at a time
	routes       map[string]topicRoute     // by topic: the last one that the checks got
	client       pushConsumer

	mu          sync.Mutex
	knownQueues map[string]int      // by topic: how many the last rebalance divided among the members
	lostBrokers map[string][]string // by topic: those whose pulls wait on a broken connection
}

type pushConsumer interface {
	// Start may be repeated. It then reads the routes, sends a heartbeat and rebalances.
	Start() error
	PersistConsumerOffset() error
}

// NewMembers returns one member for each group of the routes. It does not connect.
func NewMembers(c config.RocketMQ) (members []*Member) {
	c.SecretKeyFile = "" // The library keeps its key, and the checks must fail when it does.
	groups := subscriptions(c)

	for _, group := range slices.Sorted(maps.Keys(groups)) {
		c.ConsumerGroup = group
		members = append(members, &Member{
			cfg: setup{c}, subscription: groups[group], instance: "reconciler-" + rand.Text(), servers: newNameServers(setup{c}),
			brokers: map[string]*remoting.Peer{}, routes: map[string]topicRoute{},
			knownQueues: map[string]int{}, lostBrokers: map[string][]string{},
		})
	}

	return members
}

// Join starts to consume. Call [Member.MayJoin] first.
func (m *Member) Join(handle Handler) error {
	client, err := consumer.NewPushConsumer(m.options()...)
	if err != nil {
		return fmt.Errorf("create the client of group %s: %w", m.cfg.ConsumerGroup, err)
	}

	consume := func(_ context.Context, messages ...*primitive.MessageExt) (consumer.ConsumeResult, error) {
		if handle(messages[0].Body, messages[0].ReconsumeTimes > 0) {
			return consumer.ConsumeSuccess, nil
		}

		return consumer.ConsumeRetryLater, nil
	}

	for topic, tags := range m.subscription {
		if err := client.Subscribe(topic, consumer.MessageSelector{Type: consumer.TAG, Expression: tags}, consume); err != nil {
			return fmt.Errorf("subscribe to topic %s: %w", topic, err)
		}
	}

	m.client = client
	if err := client.Start(); err != nil {
		return fmt.Errorf("join group %s: %w", m.cfg.ConsumerGroup, err)
	}

	return nil
}

func (m *Member) options() []consumer.Option {
	var servers []string
	for _, address := range m.cfg.NameServers {
		servers = append(servers, "http://"+address) // Without a scheme, the library refuses host names.
	}

	return []consumer.Option{
		consumer.WithNsResolver(primitive.NewPassthroughResolver(servers)),
		consumer.WithCredentials(primitive.Credentials{AccessKey: m.cfg.AccessKey, SecretKey: m.cfg.SecretKey}),
		consumer.WithRemotingTimeout(m.cfg.DialTimeout, time.Minute, m.cfg.RequestTimeout), // One dial blocks all brokers.
		consumer.WithGroupName(m.cfg.ConsumerGroup),
		consumer.WithInstance(m.instance),
		consumer.WithStrategy(m.allocate),
		consumer.WithConsumeFromWhere(consumer.ConsumeFromFirstOffset),
		consumer.WithConsumeMessageBatchMaxSize(1),                           // A batch would fail as a whole.
		consumer.WithConsumeGoroutineNums(2 * config.MaxConsumerConnections), // Each refused retry occupies one.
		consumer.WithConsumeTimeout(math.MaxInt64),                           // After it, a held message would use a retry.
		consumer.WithPullThresholdForTopic(maxBufferedMessages),
		consumer.WithPullThresholdSizeForTopic(maxBufferedMiB),
		withTagsInPulls[consumer.Option](),
	}
}

// withTagsInPulls sets an option that has no setter. Without it, a broker skips messages in two cases: it filters by
// the tags of the group's newest member, and by the library's hash codes, which are wrong for non-ASCII tags.
func withTagsInPulls[Option ~func(*Options), Options any]() Option {
	return func(options *Options) {
		reflect.ValueOf(options).Elem().FieldByName("PostSubscriptionWhenPull").SetBool(true)
	}
}

// allocate divides a topic's queues as other clients do. It leaves out a lost broker's queues once, which restarts
// their pulls. The library does not notice a broken connection, and would wait 30 seconds for their replies.
func (m *Member) allocate(group, self string, queues []*primitive.MessageQueue, members []string) []*primitive.MessageQueue {
	if len(queues) == 0 {
		return nil
	}

	m.mu.Lock()
	defer m.mu.Unlock()

	topic := queues[0].Topic
	lost := m.lostBrokers[topic]
	delete(m.lostBrokers, topic)

	m.knownQueues[topic] = len(queues)
	if len(lost) > 0 || !slices.Contains(members, self) {
		delete(m.knownQueues, topic) // The next check asks for another rebalance.
	}

	own := consumer.AllocateByAveragely(group, self, queues, members)

	return slices.DeleteFunc(own, func(q *primitive.MessageQueue) bool { return slices.Contains(lost, q.BrokerName) })
}

// StoreOffsets sends the offsets to the brokers, which do not reply. A lost offset only repeats messages.
func (m *Member) StoreOffsets() {
	_ = m.client.PersistConsumerOffset() // It fails only before Start.
}

// Refresh does now what the library does every 20 to 30 seconds: see [pushConsumer]. It waits for the brokers' replies,
// so they have received earlier offsets when it returns.
func (m *Member) Refresh() {
	_ = m.client.Start() // Only the first call can fail.
}
