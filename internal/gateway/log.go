package gateway

import (
	"log/slog"
	"strings"
	"sync"
	"time"
)

// logPause is the least time between two lines about the same problem. The metrics count every occurrence.
const logPause = 10 * time.Second

// throttledLog keeps a problem that affects every request from flooding the log.
type throttledLog struct {
	*slog.Logger

	mu   sync.Mutex
	last map[string]time.Time
}

func newThrottledLog(logger *slog.Logger) *throttledLog {
	return &throttledLog{Logger: slog.New(adviceHandler{logger.Handler()}), last: map[string]time.Time{}}
}

// due reports whether to log a problem now. Its name must come from a bounded set.
func (l *throttledLog) due(problem string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if last, seen := l.last[problem]; seen && time.Since(last) < logPause {
		return false
	}
	l.last[problem] = time.Now()
	return true
}

// Write takes the errors of an HTTP server. It leaves failed handshakes to [connection.reportUnhandled], which can tell
// them from health checks.
func (l *throttledLog) Write(line []byte) (int, error) {
	if !strings.HasPrefix(string(line), "http: TLS handshake error") && l.due("http") {
		l.Warn("a connection has failed", "error", strings.TrimSpace(string(line)))
	}
	return len(line), nil
}
