package gateway

import (
	"container/list"
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"sync/atomic"
	"time"
)

// connection is a caller's connection, below TLS. It follows each call, because net/http does not report those that it
// rejects itself.
type connection struct {
	net.Conn

	listener *listener

	// How far the current call has come.
	received atomic.Bool // bytes have arrived, which with TLS need not be a request
	begun    bool        // net/http has read some of a request
	handled  bool

	// The listener's mutex guards these.
	idleSince time.Time
	idleEntry *list.Element
	evicted   bool
}

// Read ends the idle time at a call's first byte. For net/http, it lasts until all headers have arrived.
func (c *connection) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if n > 0 && !c.received.Load() {
		c.received.Store(true)
		c.listener.move(c, http.StateActive)
	}

	return n, err
}

// CloseWrite lets net/http deliver a rejection to a caller that is still sending.
func (c *connection) CloseWrite() error {
	if tcp, ok := c.Conn.(*net.TCPConn); ok {
		return tcp.CloseWrite()
	}

	return nil
}

func connectionOf(conn net.Conn) *connection {
	if encrypted, ok := conn.(*tls.Conn); ok {
		conn = encrypted.NetConn()
	}

	c, _ := conn.(*connection)

	return c
}

type connectionKey struct{}

// withConnection is the API's [http.Server].ConnContext.
func withConnection(ctx context.Context, conn net.Conn) context.Context {
	return context.WithValue(ctx, connectionKey{}, connectionOf(conn))
}

func markHandled(r *http.Request) {
	if c, ok := r.Context().Value(connectionKey{}).(*connection); ok {
		c.handled = true
	}
}

// followConnection is the API's [http.Server].ConnState.
func followConnection(conn net.Conn, state http.ConnState) {
	c := connectionOf(conn)

	switch state {
	case http.StateActive:
		c.begun = true
	case http.StateIdle:
		c.received.Store(false)
		c.begun = false
		c.handled = false
	case http.StateClosed:
		c.reportUnhandled(conn)
	default:
	}

	c.listener.move(c, state)
}

// reportUnhandled counts the last call of a closed connection, if that has reached no handler. A connection that has
// sent nothing, or only a successful handshake, is a health check.
func (c *connection) reportUnhandled(outer net.Conn) {
	if c.handled || !c.received.Load() {
		return
	}

	l := c.listener
	encrypted, isTLS := outer.(*tls.Conn)

	switch {
	case isTLS && !encrypted.ConnectionState().HandshakeComplete:
		l.metrics.unhandledCall(reasonHandshake)

		if l.log.due(reasonHandshake) {
			err := encrypted.HandshakeContext(context.Background()) // It only repeats the first attempt's error.
			l.log.Warn("a TLS handshake has failed, so its caller cannot buy: check that your backend uses https and trusts the certificate, and that this has not expired",
				"from", c.RemoteAddr().String(), "error", err)
		}
	case c.begun || !isTLS:
		l.metrics.unhandledCall(reasonUnreadable)

		if l.log.due(reasonUnreadable) {
			l.log.Warn("a request could not be read, so its caller cannot buy: check that your backend uses HTTP/1.1 and the right one of http and https, "+
				"and that its headers, including forwarded cookies, stay below 8 KiB", "from", c.RemoteAddr().String())
		}
	}
}
