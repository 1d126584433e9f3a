package bench

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"sync"
	"syscall"
	"time"

	"github.com/redis/go-redis/v9"
	"golang.org/x/sys/unix"

	"github.com/seckill/reconciler/internal/devstack/stacktest"
	"github.com/seckill/reconciler/lua"
)

// A replyClock times each request until the kernel receives its reply. That includes every wait in Redis, but not the
// load generator's wait for a core, which a gateway on a host of its own does not have.
type replyClock struct {
	mu           sync.Mutex
	milliseconds []float64
}

// client has so many connections that requests queue in Redis, where they are timed, and not in the pool.
func (c *replyClock) client(addrs []string) redis.UniversalClient {
	return redis.NewUniversalClient(lua.ClientOptions(&redis.UniversalOptions{Addrs: addrs, ReadTimeout: stacktest.Patience, PoolSize: 1000, Dialer: c.dial}))
}

func (c *replyClock) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	conn := must(new(net.Dialer).DialContext(ctx, network, addr))
	raw := must(conn.(*net.TCPConn).SyscallConn())

	err := raw.Control(func(fd uintptr) { check(unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_TIMESTAMPNS, 1)) })

	return &timedConn{Conn: conn, raw: raw, clock: c}, err
}

func (c *replyClock) add(took time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()

	c.milliseconds = append(c.milliseconds, took.Seconds()*1000)
}

// take returns the times since its last call.
func (c *replyClock) take() []float64 {
	c.mu.Lock()
	defer c.mu.Unlock()

	taken := c.milliseconds
	c.milliseconds = nil

	return taken
}

type timedConn struct {
	net.Conn
	raw   syscall.RawConn
	clock *replyClock
	asked time.Time
}

func (c *timedConn) Write(p []byte) (int, error) {
	c.asked = time.Now()

	return c.Conn.Write(p)
}

func (c *timedConn) Read(p []byte) (int, error) {
	var (
		control       [64]byte
		n, controlLen int
		readErr       error
	)

	waitErr := c.raw.Read(func(fd uintptr) bool {
		n, controlLen, _, _, readErr = unix.Recvmsg(int(fd), p, control[:], 0)

		return !errors.Is(readErr, unix.EAGAIN)
	})
	if err := errors.Join(waitErr, readErr); err != nil {
		return 0, err
	}

	if n == 0 {
		return 0, io.EOF
	}

	c.clock.add(receivedAt(control[:controlLen]).Sub(c.asked))

	return n, nil
}

// receivedAt falls back on the present, because the kernel starts stamping a moment after the first socket asks for it.
func receivedAt(control []byte) time.Time {
	messages := must(unix.ParseSocketControlMessage(control))
	if len(messages) == 0 {
		return time.Now()
	}

	var stamp unix.Timespec
	must(binary.Decode(messages[0].Data, binary.NativeEndian, &stamp))

	return time.Unix(stamp.Unix())
}
