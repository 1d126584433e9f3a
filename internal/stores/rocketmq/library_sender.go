package rocketmq

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"time"

	"go.opentelemetry.io/otel/codes"

	"github.com/seckill/reconciler/internal/stores/rocketmq/remoting"
)

// librarySender sends to one broker through the official client. A producer keeps its connection and its secret key for
// life. So it is replaced when the key changes, after a send without a reply, and at maxAge, to follow a DNS name.
type librarySender struct {
	cfg    setup
	to     brokerAt
	maxAge time.Duration
	start  func(setup, brokerAt, string) (*libraryProducer, error)

	lifetime context.Context //nolint:containedctx // ends with Close
	end      context.CancelFunc
	sessions sync.WaitGroup

	mu       sync.Mutex
	current  *producerSession
	fallback *remoting.Peer // set if no producer can start
}

// producerSession is the time for which one producer is used.
type producerSession struct {
	producer  *libraryProducer
	secretKey string
	sends     sync.WaitGroup
	retired   chan struct{}   // closed when it takes no more sends
	checked   chan struct{}   // closed when [librarySender.checkPort] has ended
	usable    context.Context //nolint:containedctx // its end interrupts the sends
	abort     context.CancelCauseFunc
}

// connect uses the official client, except with TLS: that client accepts any certificate, and can present none.
func (c setup) connect(to brokerAt) messageTaker {
	if c.TLS.Enabled {
		return c.sendPeer(to)
	}
	s := &librarySender{cfg: c, to: to, maxAge: remoting.DefaultMaxAge, start: startProducer}
	s.lifetime, s.end = context.WithCancel(context.Background())
	return s
}

func (c setup) sendPeer(to brokerAt) *remoting.Peer {
	options := c.peerOptions()
	options.Broker = to.name
	options.CallTimeout = c.SendTimeout
	options.MaxInFlight = c.SendConcurrency
	return remoting.NewPeer(to.addr, options)
}

// Send has the results of [remoting.Peer.Send], except that a connection that breaks before the reply is a timeout.
func (s *librarySender) Send(ctx context.Context, m remoting.Message) (map[string]string, error) {
	if err := m.Validate(); err != nil {
		return nil, err
	}
	session, err := s.join()
	if err != nil {
		return nil, err
	}
	if session == nil {
		return s.fallback.Send(ctx, m)
	}
	defer session.sends.Done()
	ctx, span := remoting.StartSpan(ctx, remoting.RequestSendMessage, s.to.addr)
	defer span.End()
	reply, err := session.send(ctx, m)
	if err == nil {
		return reply, nil
	}
	if !isRefusal(err) {
		span.SetStatus(codes.Error, "no reply")
		s.retire(session)
	}
	return nil, fmt.Errorf("%s: %w", s.to.addr, err)
}

func (p *producerSession) send(ctx context.Context, m remoting.Message) (map[string]string, error) {
	if err := ctx.Err(); err != nil { // a late write would make the library close the connection under the other sends
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: err}
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stop := context.AfterFunc(p.usable, cancel)
	defer stop()
	reply, err := p.producer.send(ctx, m)
	if err == nil || isRefusal(err) {
		return reply, err
	}
	select {
	case <-p.checked:
	case <-ctx.Done():
	}
	// A dial error means "not sent", which only the producer's own dial can prove.
	if why := context.Cause(p.usable); errors.Is(why, remoting.ErrProtocol) || isDialError(why) && isDialError(err) {
		return nil, why
	}
	return nil, err
}

// join counts a send in the current session, which it starts if need be. It returns nil if the fallback must send.
func (s *librarySender) join() (*producerSession, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.lifetime.Err() != nil {
		return nil, remoting.ErrClosed
	}
	secretKey := s.cfg.currentSecretKey()
	if s.current != nil && (s.current.secretKey != secretKey || s.current.usable.Err() != nil) {
		s.retireCurrent()
	}
	if s.current == nil && s.fallback == nil {
		s.startSession(secretKey)
	}
	if s.current != nil {
		s.current.sends.Add(1)
	}
	return s.current, nil
}

func (s *librarySender) startSession(secretKey string) {
	producer, err := s.start(s.cfg, s.to, secretKey)
	if err != nil { // a sandbox may forbid loopback ports
		slog.Info("the official RocketMQ client cannot start, so the built-in client sends to this broker", "broker", s.to.name, "error", err)
		s.fallback = s.cfg.sendPeer(s.to)
		return
	}
	session := &producerSession{producer: producer, secretKey: secretKey, retired: make(chan struct{}), checked: make(chan struct{})}
	session.usable, session.abort = context.WithCancelCause(s.lifetime)
	s.current = session
	s.sessions.Go(func() { s.checkPort(session) })
	s.sessions.Go(func() {
		select {
		case <-session.retired:
		case <-session.usable.Done():
		case <-time.After(s.maxAge):
		}
		s.retire(session)
		session.sends.Wait()
		session.abort(nil)
		producer.close()
	})
}

// checkPort makes one read beside a session's first send. The library would wait out the send timeout at a port that
// speaks another protocol, such as that of a proxy in local mode, and it has no dial timeout per producer.
func (s *librarySender) checkPort(session *producerSession) {
	defer close(session.checked)
	peer := s.cfg.sendPeer(s.to)
	defer peer.Close()
	_, err := peer.Call(session.usable, remoting.RequestMaxOffset, map[string]string{"topic": s.cfg.Topic, "queueId": "0"}, nil)
	if errors.Is(err, remoting.ErrProtocol) || isDialError(err) {
		session.abort(err)
	}
}

func (s *librarySender) retire(session *producerSession) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.current == session {
		s.retireCurrent()
	}
}

func (s *librarySender) retireCurrent() {
	close(s.current.retired)
	s.current = nil
}

// Close interrupts running sends and shuts the producers down.
func (s *librarySender) Close() {
	s.mu.Lock()
	s.end()
	s.mu.Unlock()
	s.sessions.Wait()
	if s.fallback != nil {
		s.fallback.Close()
	}
}
