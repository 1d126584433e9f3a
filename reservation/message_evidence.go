package reservation

// MessageState is what RocketMQ knows of a message.
type MessageState string

// The states of the message side. The zero value counts as [MessageUnknown].
const (
	MessageUnknown  MessageState = "UNKNOWN"  // a broker, queue or page is missing
	MessagePending  MessageState = "PENDING"  // stored, not yet passed by the group
	MessageRetrying MessageState = "RETRYING" // waits for another delivery
	MessageDead     MessageState = "DEAD"     // in the dead-letter topic
	MessageConsumed MessageState = "CONSUMED" // passed by the group, in neither
	MessageAbsent   MessageState = "ABSENT"   // a complete sweep did not find it
)

// messageRank orders the states of several copies: the lowest wins.
var messageRank = map[MessageState]int{
	MessageUnknown: 0, "": 0, MessagePending: 1, MessageRetrying: 2,
	MessageDead: 3, MessageConsumed: 4, MessageAbsent: 5,
}

// Senders says who sent the copies of a message that were found. Each copy that the daemon sends carries a mark of
// its form: its tag and the templates of its key, body and user properties.
type Senders uint8

// The bits of [Senders].
const (
	SentByGateway   Senders = 1 << iota // a copy without a mark
	SentByDaemon                        // a copy in the form that the daemon sends now
	SentInOtherForm                     // a copy that the daemon sent before its form was changed
)

// OnlyDaemon reports whether copies were found, and the gateway sent none of them.
func (s Senders) OnlyDaemon() bool { return s != 0 && s&SentByGateway == 0 }

// Probing says whether a probe is the next step. A probe is the reservation's message, sent again to see what the
// consumer does with it. It is used where a group's offsets do not show what was acknowledged.
type Probing uint8

// The values of [Probing].
const (
	NoProbe      Probing = iota
	ProbeAllowed         // if the policy has a resend left
	ProbeNeeded          // whatever the policy says: nothing can be concluded without one
)

// MessageEvidence is a [MessageState] with its details.
type MessageEvidence struct {
	State   MessageState
	SinceMS int64   // DEAD: the store time of the dead-letter record, on the broker's clock
	Cause   string  // UNKNOWN, and PENDING after a probe: why, a stable name
	Detail  string  // for people: broker, queue, offset
	Senders Senders `json:"-"` // of all copies
	Probing Probing `json:"-"`
	AgainMS int64   `json:"-"` // Redis time at which another look will know more; 0: not known
	// OlderDeleted means that a broker may have deleted copies from before those that were found.
	OlderDeleted bool `json:"-"`
}

// CauseRetentionPassed is that of UNKNOWN evidence if all was read that the brokers still have, and they may have
// deleted the message. A broker deletes old messages, and unread ones too once its disk is nearly full.
const CauseRetentionPassed = "retention_passed"

// Deleted reports whether a broker may have deleted the message. That permits sending it again, and never a release.
func (e MessageEvidence) Deleted() bool {
	return e.State == MessageUnknown && e.Cause == CauseRetentionPassed
}

// Unread reports whether the state is UNKNOWN for another reason than that probes have yet to tell.
func (e MessageEvidence) Unread() bool {
	return e.State == MessageUnknown && e.Cause != CauseNotProbed && e.Cause != CauseNoLaterOrder
}

// The causes of waits and resends that only probes give.
const (
	CauseProbeDue     = "probe_due"      // of the resend
	CauseProbeSent    = "probe_sent"     // PENDING: the group has passed the probe, and still has time
	CauseNotProbed    = "not_probed"     // UNKNOWN: no probe is known to be stored
	CauseNoLaterOrder = "no_later_order" // UNKNOWN: nothing shows that the consumer has got past the probe
)

// Stronger picks between the evidence of two copies of a message. The order is UNKNOWN, PENDING,
// RETRYING, DEAD, CONSUMED, ABSENT. Of two dead copies the younger wins.
func (e MessageEvidence) Stronger(other MessageEvidence) MessageEvidence {
	a, b := messageRank[e.State], messageRank[other.State]
	senders := e.Senders | other.Senders
	if b < a || (a == b && other.SinceMS > e.SinceMS) {
		e = other
	}
	e.Senders = senders
	return e
}

// MessageQuery asks RocketMQ for the message of one reservation.
type MessageQuery struct {
	MessageID    string
	ReservedAtMS int64  // no copy was stored before it
	Sends        int64  // how many copies may exist; Position is trusted only if this is 1
	Position     string // mq_position of the acknowledged send, or empty

	Of   Reservation // whose message it is: its activity chooses the topic, and its fields make the key
	Key  string      // the key to search by; empty: MessageID
	Form string      // the mark of the copies that the daemon sends now: see [Senders]

	// WhoSent asks for a search of the order topic even where probes decide. Only that tells who sent the copies.
	WhoSent bool
}

// MessageQuery returns the query for the reservation's message. The gateway does not record its
// own send, so one is added for it.
func (r Reservation) MessageQuery() MessageQuery {
	return MessageQuery{
		MessageID: r.MessageID, ReservedAtMS: r.ReservedAtMS,
		Sends: 1 + r.SendCount + r.ResendCount, Position: r.Position, Of: r,
	}
}

// outage reports whether the evidence is missing because a service is unavailable. Other causes persist, and
// searching for the message more often would only load the brokers.
func (e MessageEvidence) outage() bool {
	switch e.Cause {
	case "name_servers_down", "route_absent", "broker_unreachable", "broker_missing", "master_missing", "broker_protocol", "registry_unreadable":
		return true
	default:
		return false
	}
}
