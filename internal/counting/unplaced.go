package counting

import "github.com/seckill/reconciler/reservation"

// TaskSample bounds the reservation ids that a task names.
const TaskSample = 20

// Unplaced counts orders of an unknown version that may belong to a scope. They make it incomplete, but its
// other members are still compared and repaired.
type Unplaced struct {
	Orders  int64
	Example string
	// An order is in one task only, that of its newest possible scope.
	InTask int
	Sample []string
}

// NoteUnplaced adds an order to each scope that it may belong to. in returns nil for a scope that is not
// compared.
func (k *SKUReading) NoteUnplaced(o Order, in func(reservation.Scope) *Unplaced) {
	var newest *Unplaced
	for _, v := range k.begun(o) {
		bucket := k.bucketOf(o, v)
		for _, b := range v.Buckets {
			if u := in(k.SKU.Scope(v, b)); u != nil && (b.ID == bucket || !v.registered(bucket)) {
				u.Orders++
				u.Example, newest = o.ReservationID, u
			}
		}
	}
	if newest == nil {
		return
	}
	if newest.InTask++; len(newest.Sample) < TaskSample {
		newest.Sample = append(newest.Sample, o.ReservationID)
	}
}
