package client

import (
	"sync/atomic"
	"time"
)

const signalPause = time.Minute

// crowdSignal decides whether retry checks tell the daemon of their crowd. An ACL may refuse that command, and a proxy may
// drop the connection for it, so a failure suspends the signal.
type crowdSignal struct {
	resumeAt atomic.Int64 // ns since the gateway's start
}

func (s *crowdSignal) due(now time.Duration) bool { return int64(now) >= s.resumeAt.Load() }

// observe takes the signal's error. A timeout is a sign of overload, when the daemon needs the signal most.
func (s *crowdSignal) observe(err error, now time.Duration) {
	if err != nil && !isTimeout(err) {
		s.resumeAt.Store(int64(now + signalPause))
	}
}
