package servicehealth

import (
	"slices"
	"strings"
	"time"
)

// RocketMQ is what the name servers and the topic's brokers reported.
type RocketMQ struct {
	NameServers map[string]error // by address; nil: it answers
	TopicExists bool
	// PopTopic is a retry topic that only POP consumers of the group have; "" if
	// there is none.
	PopTopic string
	Brokers  []Broker
	// DeadLetterTopicMissing is set if rocketmq.dead_letter_topic has no route.
	DeadLetterTopicMissing bool
}

// Proxied reports whether a proxy answers for the brokers.
func (r RocketMQ) Proxied() bool {
	return slices.ContainsFunc(r.Brokers, func(b Broker) bool { return b.Proxied })
}

// Answers reports whether any name server answered.
func (r RocketMQ) Answers() bool {
	for _, err := range r.NameServers {
		if err == nil {
			return true
		}
	}
	return false
}

// Broker is one broker of the topic.
type Broker struct {
	Name string
	Addr string // of its master; "" if the route names none
	Err  error  // why it could not be asked
	// Proxied is set if a proxy answers for it. Its version, settings and clock are then not known.
	Proxied bool

	Version          string
	Queues           int32
	GroupKnown       bool
	ReadOnly         bool          // the broker or the order topic on it
	DiskUsed         float64       // a share; 0: not known
	Retention        time.Duration // how long it keeps messages; 0: not known
	UnreadableLevels int32         // delay levels that cannot be pulled
	SettingsErr      error         // why the two above are not known
	// Clock is the broker's time minus that of this process, ± ClockError; the
	// broker tells whole seconds.
	Clock      time.Duration
	ClockError time.Duration
	ClockErr   error
	// Consumers are those of the group that are online at this broker.
	Consumers    Consumers
	ConsumersErr error
	PopSign      string // describes the sign that the group uses POP; "" if there is none
	PopErr       error  // why not every sign could be read

	Unreadable *UnreadableQueues // nil if consumers can read every queue that takes messages

	// Results of trying the reads that evidence needs.
	DeniedTopics     []string // by the ACL
	Denial           error    // the broker's words for one of them
	WriteOnlyTopics  []string
	OffsetsBeyondEnd []string     // queues, in words
	ReadsErr         error        // any other failure
	FailedReads      []FailedRead // of those that only probes need
}

// UnreadableQueues describes a broker on which the order topic takes messages in queues that no consumer may read.
type UnreadableQueues struct {
	Readable, Writable int32
	WriteOnly          bool  // the topic's permission is the cause, whatever its number of read queues
	Messages           int64 // that wait in the unreadable queues
	Err                error // why they could not all be counted
}

// The requests of a [FailedRead].
const (
	ReadRoute    = "the route"
	ReadOffset   = "the group's offset"
	ReadEnds     = "the ends of the queues"
	ReadByTime   = "the search by time"
	ReadMessages = "the messages"
)

// FailedRead is a request on a topic that was not answered.
type FailedRead struct {
	Request, Topic string
	Err            error
}

// Consumers is what the members of a consumer group have told a broker.
type Consumers struct {
	Clients   []string // client ids
	Model     string   // CLUSTERING or BROADCASTING
	Subscribe map[string]Subscription
}

// Subscription is what a group wants of a topic.
type Subscription struct {
	Type       string // TAG or SQL92
	Expression string // *, or tags joined by ||
}

// Takes reports whether the subscription matches the tag ("" for no tag). known is false for SQL filters.
func (s Subscription) Takes(tag string) (takes, known bool) {
	if s.Type != "" && s.Type != "TAG" {
		return false, false
	}
	if strings.TrimSpace(s.Expression) == "*" || s.Expression == "" {
		return true, true
	}
	for one := range strings.SplitSeq(s.Expression, "||") {
		if tag != "" && strings.TrimSpace(one) == tag {
			return true, true
		}
	}
	return false, true
}
