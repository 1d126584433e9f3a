package pgsession

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
)

const (
	// probeRounds makes it negligible that a busy pool returns the same session every time by chance.
	probeRounds = 16
	// clientsPerRound is for several pooler processes behind one address: only a client of our process can get our
	// session. All rounds together miss one of 8 processes in 4 of 100 million probes, and one of 16 in 3 of 10,000.
	clientsPerRound = 8
	// queuedAfter is the time after which a client without a reply is assumed to be queued for a session.
	queuedAfter = 500 * time.Millisecond
	// queuedAgainAfter replaces it once the pool has proved to be full.
	queuedAgainAfter = 10 * time.Millisecond
)

// probed holds the pools that have passed a full probe. Later probes only notice a changed mode, with one client per
// round, because the daemon takes session locks every minute.
var probed sync.Map

// IsDedicated reports whether a pooled connection keeps its session. It leaves no state behind.
//
// Other clients take turns with conn. A transaction pooler then gives our session to one of them, or another one to conn.
func IsDedicated(ctx context.Context, conn *pgx.Conn) (bool, error) {
	// A proxy such as RDS Proxy dedicates the session at the first SET. The rollback undoes the setting elsewhere.
	if _, err := conn.Exec(ctx, `BEGIN; SET lock_timeout = 0; ROLLBACK`); err != nil {
		return false, fmt.Errorf("ask the pooler for a dedicated session: %w", err)
	}
	s, err := Describe(ctx, conn)
	if err != nil {
		return false, err
	}
	config := conn.Config()
	pool := fmt.Sprint(config.Host, " ", config.Port, " ", config.Database, " ", config.User)
	p := probe{conn: conn, pid: s.PID, clients: clientsPerRound, patience: queuedAfter}
	if _, passed := probed.Load(pool); passed {
		p.clients = 1
	}
	for range probeRounds {
		if shared, err := p.round(ctx); shared || err != nil {
			probed.Delete(pool)
			return false, err
		}
	}
	probed.Store(pool, true)
	return true, nil
}

type probe struct {
	conn     *pgx.Conn
	pid      uint32
	clients  int
	patience time.Duration
}

// round lets new clients ask for their session once.
//
// A full session pool never serves them, so conn does not wait for long. A full transaction pool serves its queue in
// order, so there their replies arrive before those of conn.
func (p *probe) round(ctx context.Context) (shared bool, err error) {
	others, err := p.connect(ctx)
	if err != nil {
		return false, fmt.Errorf("open a second connection to detect the pooler's mode: %w", err)
	}
	asking, giveUp := context.WithCancel(ctx)
	pids, errs := make([]uint32, len(others)), make([]error, len(others))
	var clients sync.WaitGroup
	for i, other := range others {
		clients.Go(func() {
			defer other.Close(context.WithoutCancel(ctx)) // at once, so that a session pool can serve the next
			if s, err := Describe(asking, other); err == nil {
				pids[i] = s.PID
			} else if asking.Err() == nil {
				errs[i] = err
			}
		})
	}
	answered := make(chan struct{})
	go func() {
		clients.Wait()
		close(answered)
	}()
	select {
	case <-answered:
	case <-time.After(p.patience):
		p.patience = queuedAgainAfter
	}
	moved, err := p.moved(ctx)
	giveUp()
	<-answered
	return moved || slices.Contains(pids, p.pid), cmp.Or(append(errs, err)...)
}

// connect returns the connections that the pooler accepts. It fails only if there is none.
func (p *probe) connect(ctx context.Context) ([]*pgx.Conn, error) {
	others, errs := make([]*pgx.Conn, p.clients), make([]error, p.clients)
	var connecting sync.WaitGroup
	for i := range others {
		connecting.Go(func() { others[i], errs[i] = pgx.ConnectConfig(ctx, p.conn.Config()) })
	}
	connecting.Wait()
	if others = slices.DeleteFunc(others, func(other *pgx.Conn) bool { return other == nil }); len(others) == 0 {
		return nil, errs[0]
	}
	return others, nil
}

// moved reports whether conn now has another session.
func (p *probe) moved(ctx context.Context) (bool, error) {
	for range 2 { // strict alternation would match a round-robin pool of two
		if s, err := Describe(ctx, p.conn); err != nil || s.PID != p.pid {
			return true, err
		}
	}
	return false, nil
}
