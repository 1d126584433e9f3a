package reservation

// SendOutcome is what is known of a send when it returns.
type SendOutcome string

// The outcomes of a send. The zero value counts as [SendUnknown].
const (
	SendStored      SendOutcome = "stored"      // acknowledged, on disk as the broker is set up
	SendRefused     SendOutcome = "refused"     // the message itself: too large, illegal. Never stored
	SendUnavailable SendOutcome = "unavailable" // no route, busy, dial refused. Never stored
	SendWithheld    SendOutcome = "withheld"    // nothing may be changed now: not handed over. Never stored
	SendUnknown     SendOutcome = "unknown"     // time-out, lost connection: may be stored at any later time
)

// SendResult is what became of one send.
type SendResult struct {
	Outcome  SendOutcome
	Position string // stored: broker,queueId,queueOffset,offsetMsgId
	Cause    string // otherwise: a stable name, counted and shown
	Err      error
}
