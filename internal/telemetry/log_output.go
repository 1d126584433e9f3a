package telemetry

import (
	"bytes"
	"io"
	"sync"
	"time"
)

// logPatience is how long a line may take before the log counts as blocked.
const logPatience = 5 * time.Second

// LogOutput keeps a log that nobody reads from stopping the daemon. A write waits until its line is out, so a slow
// reader loses nothing, and nothing is left to flush at the exit. But once one line has taken five seconds, further
// ones are dropped until that one is out. It is safe for concurrent use.
type LogOutput struct {
	To io.Writer
	// Dropped is called for each line that is dropped or cannot be written.
	Dropped func()
	// Resumed is called once the log takes lines again, if any were dropped. It may write to the log.
	Resumed func(dropped int)

	writing sync.Mutex // one line at a time

	mu      sync.Mutex
	blocked bool
	dropped int // since it is blocked
}

func (o *LogOutput) Write(line []byte) (int, error) {
	o.writing.Lock()
	defer o.writing.Unlock()
	if o.drop() {
		return len(line), nil
	}
	own, written := bytes.Clone(line), make(chan struct{}) // the write may outlast this call
	var err error
	go func() {
		defer close(written)
		_, err = o.To.Write(own)
	}()
	select {
	case <-written:
		if err != nil {
			o.Dropped()
		}
		return len(line), err
	case <-time.After(logPatience):
	}
	o.setBlocked(true)
	go func() {
		<-written
		if dropped := o.setBlocked(false); dropped > 0 {
			o.Resumed(dropped)
		}
	}()
	return len(line), nil
}

// drop reports whether the log is blocked, and counts a line as dropped if so.
func (o *LogOutput) drop() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.blocked {
		o.dropped++
		o.Dropped()
	}
	return o.blocked
}

// setBlocked returns how many lines were dropped since the last call.
func (o *LogOutput) setBlocked(blocked bool) (dropped int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	dropped, o.dropped, o.blocked = o.dropped, 0, blocked
	return dropped
}
