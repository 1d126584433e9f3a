package reservation

// Status is a reservation's place in the state machine.
type Status string

// The statuses of a reservation.
const (
	StatusReserved       Status = "RESERVED"
	StatusSendUnknown    Status = "SEND_UNKNOWN"
	StatusEnqueued       Status = "ENQUEUED"
	StatusRejected       Status = "REJECTED"
	StatusReleasePending Status = "RELEASE_PENDING"
	StatusOrderCreated   Status = "ORDER_CREATED"
	StatusReleased       Status = "RELEASED"
)

// Statuses lists every status in the order in which a reservation may pass them.
var Statuses = []Status{
	StatusReserved, StatusSendUnknown, StatusEnqueued, StatusRejected,
	StatusReleasePending, StatusOrderCreated, StatusReleased,
}

// transitions are those of transition.lua. REJECTED and RELEASE_PENDING also lead to RELEASED by
// compensate.lua, and to ORDER_CREATED by confirm.lua.
var transitions = map[Status][]Status{
	StatusReserved:    {StatusSendUnknown, StatusEnqueued, StatusReleasePending},
	StatusSendUnknown: {StatusEnqueued, StatusReleasePending},
	StatusEnqueued:    {StatusOrderCreated, StatusRejected, StatusReleasePending},
	StatusRejected:    {StatusReleasePending},
}

// Known reports whether s is one of the contract's statuses.
func (s Status) Known() bool {
	return s.Unsent() || s == StatusEnqueued || s.Releasing() || s.Terminal()
}

// Terminal reports whether s is final.
func (s Status) Terminal() bool { return s == StatusOrderCreated || s == StatusReleased }

// Releasing reports whether s is compensated once the claim in PostgreSQL allows it.
func (s Status) Releasing() bool { return s == StatusRejected || s == StatusReleasePending }

// Unsent reports whether nothing yet shows that the order message was stored.
func (s Status) Unsent() bool { return s == StatusReserved || s == StatusSendUnknown }

// Path is the shortest sequence of transition.lua targets that leads from one
// status to another, without the start; nil when there is none. It is how the
// daemon walks RESERVED to ORDER_CREATED: → ENQUEUED → ORDER_CREATED.
func Path(from, to Status) []Status {
	type step struct {
		at   Status
		path []Status
	}
	seen := map[Status]bool{from: true}
	queue := []step{{at: from}}
	for len(queue) > 0 {
		current := queue[0]
		queue = queue[1:]
		for _, next := range transitions[current.at] {
			path := append(append([]Status(nil), current.path...), next)
			if next == to {
				return path
			}
			if !seen[next] {
				seen[next] = true
				queue = append(queue, step{next, path})
			}
		}
	}
	return nil
}
