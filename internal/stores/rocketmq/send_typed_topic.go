package rocketmq

import (
	"regexp"
	"sync/atomic"

	"github.com/apache/rocketmq-client-go/v2/primitive"
)

// Properties by which a proxy tells the type of a message.
const (
	// propertyFIFO is the message group. The library's WithShardingKey sets another name.
	propertyFIFO = "__SHARDINGKEY"
	// propertyForwarded marks a message that is passed on, whose type a proxy does not compare with the topic's.
	propertyForwarded = "TRANSFER_FLAG"
)

// typeRefusal is what a proxy says of a message that is not of the topic's type. Brokers do not check that.
var typeRefusal = regexp.MustCompile(`TopicMessageType validate failed, the expected type is (\w+)`)

// typedTopic makes messages fit a topic's type. No request through a proxy tells the type, but a refusal does.
//
// A TRANSACTION topic gets a whole message, not a half one: the reservation has been made, so there is nothing left
// to decide. A proxy also drops the commit of a remoting client, so a half message would be delivered only if this
// process were still there for the broker's check, a minute later.
type typedTopic struct {
	property atomic.Pointer[string] // nil: the topic takes plain messages
}

// dress sets the property that the topic needs. A reservation has one message, so each is a FIFO group of its own.
func (t *typedTopic) dress(msg *primitive.Message) {
	if property := t.property.Load(); property != nil {
		msg.RemoveProperty(propertyFIFO)
		msg.WithProperty(*property, msg.GetKeys())
	}
}

// learn reports whether the words refuse the message for its type, and ask for a property that it lacked.
func (t *typedTopic) learn(msg *primitive.Message, words string) bool {
	match := typeRefusal.FindStringSubmatch(words)
	if match == nil {
		return false
	}
	switch match[1] {
	case "NORMAL": // the topic's type was changed
		t.property.Store(nil)
		return msg.RemoveProperty(propertyFIFO) != ""
	case "FIFO":
		t.property.Store(new(propertyFIFO))
		return msg.GetProperty(propertyFIFO) == ""
	default:
		t.property.Store(new(propertyForwarded))
		return msg.GetProperty(propertyForwarded) == ""
	}
}
