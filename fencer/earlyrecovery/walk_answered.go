package earlyrecovery

import (
	"hash/maphash"
	"maps"

	"github.com/seckill/reconciler/reservation"
)

// answered remembers reservations that have an order or a rejection, and that stay in the index because the walk may
// not change them. In observe mode, with a consumer that does not mark Redis, that is nearly every reservation.
// So each is kept as a fingerprint of 64 bits. The zero value is ready.
type answered struct {
	metIn map[uint64]int32 // the walk that last met it
	walk  int32
}

// keptForWalks bounds the memory while no walk gets through, as when a scope cannot be read.
const keptForWalks = 100

var fingerprintSeed = maphash.MakeSeed()

func (a *answered) add(ref reservation.Ref) {
	if a.metIn == nil {
		a.metIn = map[uint64]int32{}
	}

	a.metIn[maphash.Comparable(fingerprintSeed, ref)] = a.walk
}

// meet reports whether the reservation is remembered, and notes that it is still in the index.
func (a *answered) meet(ref reservation.Ref) bool {
	fingerprint := maphash.Comparable(fingerprintSeed, ref)
	_, known := a.metIn[fingerprint]
	if known {
		a.metIn[fingerprint] = a.walk
	}

	return known
}

// endWalk forgets those that have left the index. A walk that ran out of time forgets none, so the next skips them and gets further.
func (a *answered) endWalk(complete bool) {
	maps.DeleteFunc(a.metIn, func(_ uint64, met int32) bool { return (complete && met != a.walk) || a.walk-met >= keptForWalks })
	a.walk++

	if len(a.metIn) == 0 {
		a.metIn = nil // a map never shrinks
	}
}
