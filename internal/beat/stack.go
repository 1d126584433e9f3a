package beat

// GrowStack gives a new goroutine room for a call to Redis or PostgreSQL. Otherwise the runtime copies its stack
// several times on the way down, which is a twentieth of an idle daemon's work.
//
//go:noinline
func GrowStack() {
	var room [10 << 10]byte
	keep(room[:])
}

//go:noinline
func keep([]byte) {}
