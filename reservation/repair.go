package reservation

// Ref names a reservation.
type Ref struct {
	Scope Scope
	ID    string
}

// RestoreRequest asks to rebuild a lost reservation from its order.
type RestoreRequest struct {
	Ref
	Order Order
}

// RestoreReply is the outcome of a [RestoreRequest].
type RestoreReply struct {
	Done      bool
	Deficit   bool   // it needs a unit, and none is left
	Code      string // the name of the script's code
	Available int64  // after the call
	Err       error
}

// MarkRequest asks to point a user's marker at a reservation.
type MarkRequest struct {
	Ref
	UserID string
	Seen   string // the marker that may be replaced; "" for none
}

// MarkReply is the outcome of a [MarkRequest].
type MarkReply struct {
	Done bool
	Code string
	Err  error
}
