package faultproxy_test

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/dev/devstack/faultproxy"
	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
)

func TestMain(m *testing.M) { stacktest.RunWithoutLeaks(m) }

// patience bounds the wait for an event that must happen. briefly is how long a test watches for an event that must
// not.
const (
	patience = 20 * time.Second
	briefly  = 100 * time.Millisecond
)

// echoServer answers each line with itself and counts lines.
type echoServer struct {
	addr  string
	lines atomic.Int64
}

func startEcho(t *testing.T) *echoServer {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = ln.Close() })
	s := &echoServer{addr: ln.Addr().String()}
	go func() {
		for {
			conn, err := ln.Accept()
			if err != nil {
				return
			}
			go s.serve(conn)
		}
	}()
	return s
}

func (s *echoServer) serve(conn net.Conn) {
	defer func() { _ = conn.Close() }()
	r := bufio.NewReader(conn)
	for {
		line, err := r.ReadString('\n')
		if err != nil {
			return
		}
		s.lines.Add(1)
		if _, err := io.WriteString(conn, line); err != nil {
			return
		}
	}
}

func startProxy(t *testing.T) (*faultproxy.Proxy, *echoServer) {
	t.Helper()
	echo := startEcho(t)
	p, err := faultproxy.Start(echo.addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Close)
	return p, echo
}

func dial(t *testing.T, p *faultproxy.Proxy) net.Conn {
	t.Helper()
	conn, err := net.DialTimeout("tcp", p.Addr(), patience)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return conn
}

func send(t *testing.T, conn net.Conn, line string) {
	t.Helper()
	if _, err := io.WriteString(conn, line+"\n"); err != nil {
		t.Fatal(err)
	}
}

// receive reads one line, and waits at most limit for it.
func receive(conn net.Conn, limit time.Duration) (string, error) {
	_ = conn.SetReadDeadline(time.Now().Add(limit))
	line, err := bufio.NewReader(conn).ReadString('\n')
	return strings.TrimSuffix(line, "\n"), err
}

func wantEcho(t *testing.T, conn net.Conn, line string) {
	t.Helper()
	send(t, conn, line)
	if got, err := receive(conn, patience); err != nil || got != line {
		t.Fatalf("got %q, %v, want %q", got, err, line)
	}
}

func TestForwardsWithoutFaults(t *testing.T) {
	p, _ := startProxy(t)
	conn := dial(t, p)
	wantEcho(t, conn, "hello")
	wantEcho(t, conn, strings.Repeat("x", 200_000))
	if got := p.Conns(); got != 1 {
		t.Errorf("%d connections, want 1", got)
	}
}

func TestClientsEndOfStreamLetsTheAnswerThrough(t *testing.T) {
	p, _ := startProxy(t)
	conn := dial(t, p)
	send(t, conn, "last")
	if err := conn.(*net.TCPConn).CloseWrite(); err != nil {
		t.Fatal(err)
	}
	if got, err := receive(conn, patience); err != nil || got != "last" {
		t.Fatalf("got %q, %v", got, err)
	}
}

func TestStallHoldsTrafficUntilItEnds(t *testing.T) {
	p, echo := startProxy(t)
	conn := dial(t, p)
	wantEcho(t, conn, "before")
	p.Set(faultproxy.Faults{Stall: true})
	send(t, conn, "held")
	if got, err := receive(conn, briefly); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatalf("got %q, %v through a stalled proxy", got, err)
	}
	if got := echo.lines.Load(); got != 1 {
		t.Fatalf("the server saw %d lines, want 1", got)
	}
	p.Set(faultproxy.Faults{})
	if got, err := receive(conn, patience); err != nil || got != "held" {
		t.Fatalf("after the stall: %q, %v", got, err)
	}
}

func TestDropRepliesStillDeliversRequests(t *testing.T) {
	p, echo := startProxy(t)
	asks, waits := dial(t, p), dial(t, p)
	wantEcho(t, waits, "before")
	p.Set(faultproxy.Faults{DropReplies: true})
	send(t, asks, "lost")
	// The server closes its side after it answers. So EOF shows that the answer was dropped, not delayed.
	if err := asks.(*net.TCPConn).CloseWrite(); err != nil {
		t.Fatal(err)
	}
	if got, err := receive(asks, patience); got != "" || !errors.Is(err, io.EOF) {
		t.Fatalf("got %q, %v, want the end of the stream alone", got, err)
	}
	if got := echo.lines.Load(); got != 2 {
		t.Errorf("the server saw %d lines, want 2", got)
	}
	p.Set(faultproxy.Faults{})
	wantEcho(t, waits, "after")
}

func TestCutAfterExactlySoManyBytes(t *testing.T) {
	p, _ := startProxy(t)
	conn := dial(t, p)
	wantEcho(t, conn, "counted from the fault on")
	p.Set(faultproxy.Faults{CutAfter: 4})
	send(t, conn, "abcdefgh")
	_ = conn.SetReadDeadline(time.Now().Add(patience))
	var got []byte
	buf := make([]byte, 16)
	for {
		n, err := conn.Read(buf)
		got = append(got, buf[:n]...)
		if err != nil {
			if !errors.Is(err, syscall.ECONNRESET) {
				t.Errorf("ended by %v, want a reset", err)
			}
			break
		}
	}
	if string(got) != "abcd" {
		t.Errorf("got %q, want abcd", got)
	}
}

func TestRefuseResetsNewConnectionsOnly(t *testing.T) {
	p, _ := startProxy(t)
	old := dial(t, p)
	wantEcho(t, old, "old")
	p.Set(faultproxy.Faults{Refuse: true})
	if err := newConnection(p); !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("new connection: %v, want a reset", err)
	}
	wantEcho(t, old, "still there")
}

func TestResetEndsOpenConnections(t *testing.T) {
	p, _ := startProxy(t)
	conn := dial(t, p)
	wantEcho(t, conn, "x")
	p.Reset()
	if _, err := receive(conn, patience); !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("%v, want a reset", err)
	}
	wantEcho(t, dial(t, p), "a new one works")
}

func TestDelayAndRateTakeTheirTime(t *testing.T) {
	p, _ := startProxy(t)
	conn := dial(t, p)
	for name, f := range map[string]faultproxy.Faults{
		"delay": {Delay: briefly},
		"rate":  {BytesPerSecond: 50}, // 5 bytes and the line's end: 120 ms
	} {
		p.Set(f)
		start := time.Now()
		wantEcho(t, conn, "12345")
		if took := time.Since(start); took < briefly {
			t.Errorf("%s: %s, want at least %s", name, took, briefly)
		}
	}
}

// The reply has 400 chunks, which is more than the line holds. Delayed in turn, they would need ten times the patience.
func TestChunksOfAReplyAreDelayedTogetherAndInOrder(t *testing.T) {
	const delay = patience / 40

	var line strings.Builder
	for i := 0; line.Len() < 400*16<<10; i++ {
		fmt.Fprint(&line, i, " ")
	}

	p, _ := startProxy(t)
	conn := dial(t, p)
	p.Set(faultproxy.Faults{Delay: delay})

	start := time.Now()
	send(t, conn, line.String())

	if err := conn.(*net.TCPConn).CloseWrite(); err != nil {
		t.Fatal(err)
	}

	_ = conn.SetReadDeadline(time.Now().Add(patience))

	got, err := io.ReadAll(conn)
	if err != nil || string(got) != line.String()+"\n" {
		t.Fatalf("got %d bytes, %v, want the same %d bytes and then the end of the stream", len(got), err, line.Len()+1)
	}

	if took := time.Since(start); took < delay {
		t.Errorf("%s, want at least %s", took, delay)
	}
}

func TestAFullDelayLineStopsTheSender(t *testing.T) {
	p, _ := startProxy(t)
	conn := dial(t, p)
	p.Set(faultproxy.Faults{Delay: time.Hour})

	mebibyte := []byte(strings.Repeat("x", 1<<20-1) + "\n")
	for range 256 { // far more than the line and the kernel's buffers hold
		_ = conn.SetWriteDeadline(time.Now().Add(briefly))

		_, err := conn.Write(mebibyte)
		if errors.Is(err, os.ErrDeadlineExceeded) {
			return
		}

		if err != nil {
			t.Fatal(err)
		}
	}

	t.Error("the proxy holds 256 MiB of delayed replies")
}

func TestTapSeesRequestsUntilItEnds(t *testing.T) {
	p, _ := startProxy(t)
	conn := dial(t, p)

	var seen atomic.Int64
	p.Tap(func(chunk []byte) { seen.Add(int64(len(chunk))) })
	wantEcho(t, conn, "seen")

	p.Tap(nil)
	wantEcho(t, conn, "not seen")

	if got := seen.Load(); got != int64(len("seen\n")) {
		t.Errorf("the tap saw %d bytes, want those of the first request", got)
	}
}

func TestLossIsLateEitherWay(t *testing.T) {
	p, _ := startProxy(t)
	conn := dial(t, p)
	for _, c := range []struct {
		loss float64
		late time.Duration
	}{{1, 2 * briefly}, {0, 0}} { // there and back
		p.Set(faultproxy.Faults{Loss: c.loss, Resend: briefly})
		start := time.Now()
		wantEcho(t, conn, "12345")
		if took := time.Since(start); took < c.late {
			t.Errorf("loss of %v: %s, want at least %s", c.loss, took, c.late)
		}
	}
}

func TestDeadTargetResets(t *testing.T) {
	p, err := faultproxy.Start(stacktest.DeadAddr(t))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Close)
	if err := newConnection(p); !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("%v, want a reset", err)
	}
}

// newConnection dials and reads, and returns the first error. A reset can hit either step, because the kernel accepts
// the connection before the proxy resets it.
func newConnection(p *faultproxy.Proxy) error {
	conn, err := net.DialTimeout("tcp", p.Addr(), patience)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	_, err = receive(conn, patience)
	return err
}

func TestCloseEndsAStalledConnection(t *testing.T) {
	p, _ := startProxy(t)
	conn := dial(t, p)
	wantEcho(t, conn, "x")
	p.Set(faultproxy.Faults{Stall: true})
	send(t, conn, "held")
	p.Close()
	p.Close() // twice is harmless
	if _, err := receive(conn, patience); err == nil {
		t.Error("the connection outlived its proxy")
	}
}
