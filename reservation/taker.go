package reservation

// Takers come before any buyer when units come free in their scope. The script that frees the units serves them, in
// this order.
type Takers struct {
	Orders []RestoreRequest // active orders that lack a unit
	Legs   []TakerLeg
}

// TakerLeg is a transfer or withdrawal that takes units out of the scope, until Target are out.
type TakerLeg struct {
	TransferID string
	Target     int64
}

// HandedOver is what became of a call with [Takers].
type HandedOver struct {
	// Needless means that no taker lacked a unit any more. The call itself was then not made.
	Needless bool
	// Orders counts the orders that took a unit.
	Orders int
}
