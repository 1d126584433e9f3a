package gateway

import (
	"os"
	"runtime/debug"
	"sync"
)

// In a crowd, most of the heap is the buffers of connections, which live long and cost the garbage collector little.
// Go's default would keep as much memory again for garbage. A small heap needs that default, or it is collected too often.
const (
	crowdConnections = 1000
	crowdGCPercent   = 40
	usualGCPercent   = 100
)

// headroom sets the process's GOGC by the number of open connections.
type headroom struct {
	set func(percent int) int // nil if the operator has chosen a value

	mu      sync.Mutex
	crowded bool
}

func newHeadroom() *headroom {
	if os.Getenv("GOGC") != "" {
		return &headroom{}
	}
	return &headroom{set: debug.SetGCPercent}
}

// fit leaves a gap between its two thresholds, because each change briefly stops the process.
func (h *headroom) fit(connections int64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	switch {
	case h.set == nil:
	case !h.crowded && connections >= crowdConnections:
		h.crowded = true
		h.set(crowdGCPercent)
	case h.crowded && connections <= crowdConnections/2:
		h.crowded = false
		h.set(usualGCPercent)
	}
}
