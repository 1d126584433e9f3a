package gateway

import (
	"container/list"
	"net"
	"net/http"
	"sync"
	"time"
)

// minIdle is how long a connection must have been idle to give way. One that was used more recently is likely to be
// used again just as it is closed.
const minIdle = 5 * time.Second

// listener keeps the API's connections within their limit.
type listener struct {
	net.Listener

	limit    func() int
	headroom *headroom
	metrics  *metrics
	log      *throttledLog

	mu   sync.Mutex
	open int
	idle list.List // of *connection, the longest idle first
}

// Accept closes a connection for which there is no room. Left in the kernel's backlog, its caller would only time out.
func (l *listener) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}

		evicted, admitted := l.admit()
		if evicted != nil {
			_ = evicted.Close() // no call is in flight
		}

		if admitted {
			return &connection{Conn: conn, listener: l}, nil
		}

		l.refuse(conn)
	}
}

// admit finds room for a new connection. If it takes an idle one's place, the caller must close that.
func (l *listener) admit() (evicted *connection, admitted bool) {
	l.mu.Lock()
	defer l.mu.Unlock()

	if l.open < l.limit() {
		l.open++
		l.headroom.fit(int64(l.open))

		return nil, true
	}

	if l.idle.Len() == 0 {
		return nil, false
	}

	oldest, _ := l.idle.Front().Value.(*connection)
	if time.Since(oldest.idleSince) < minIdle {
		return nil, false
	}

	l.idle.Remove(oldest.idleEntry)
	oldest.evicted = true

	return oldest, true
}

func (l *listener) refuse(conn net.Conn) {
	l.metrics.refusedConnection()
	_ = conn.Close() // nothing was written

	if l.log.due("connections") {
		go l.log.Warn("callers are turned away, because too many connections are in use: add instances, or raise gateway.max_connections",
			"max_connections", l.limit()) // a slow log must not hold up the accept loop
	}
}

// move records a connection's new state.
func (l *listener) move(c *connection, state http.ConnState) {
	l.mu.Lock()
	defer l.mu.Unlock()

	if c.evicted { // Its place is another's already.
		return
	}

	if c.idleEntry != nil {
		l.idle.Remove(c.idleEntry)
		c.idleEntry = nil
	}

	switch state {
	case http.StateIdle:
		c.idleSince = time.Now()
		c.idleEntry = l.idle.PushBack(c)
	case http.StateClosed:
		l.open--
		l.headroom.fit(int64(l.open))
	default:
	}
}

func (l *listener) connections() int {
	l.mu.Lock()
	defer l.mu.Unlock()

	return l.open
}
