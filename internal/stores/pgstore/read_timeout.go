package pgstore

import (
	"context"
	"net"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
)

// replyLimit is how long a reply may take. It allows for a batch, whose replies come together.
func replyLimit(statementTimeout time.Duration) time.Duration {
	return 2*statementTimeout + 2*time.Second
}

// withReadTimeout bounds every read, whatever the context allows, so that a hung server blocks
// nobody for ever.
func withReadTimeout(dial pgconn.DialFunc, limit time.Duration) pgconn.DialFunc {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := dial(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		return &readTimeoutConn{Conn: conn, limit: limit}, nil
	}
}

// readTimeoutConn leaves a deadline from outside alone: that is how pgx applies a context.
type readTimeoutConn struct {
	net.Conn

	limit time.Duration

	mu       sync.Mutex
	deadline time.Time // as it was set from outside; zero: none
}

// Read is part of [net.Conn].
func (c *readTimeoutConn) Read(p []byte) (int, error) {
	if err := c.bound(); err != nil {
		return 0, err
	}
	return c.Conn.Read(p)
}

func (c *readTimeoutConn) bound() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.deadline.IsZero() {
		return nil
	}
	return c.Conn.SetReadDeadline(time.Now().Add(c.limit))
}

// SetDeadline is part of [net.Conn].
func (c *readTimeoutConn) SetDeadline(t time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.deadline = t
	return c.Conn.SetDeadline(t)
}

// SetReadDeadline is part of [net.Conn].
func (c *readTimeoutConn) SetReadDeadline(t time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.deadline = t
	return c.Conn.SetReadDeadline(t)
}
