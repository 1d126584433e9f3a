package daemon

import (
	"context"
	"fmt"
	"os"
	"sync"
	"time"

	"github.com/seckill/reconciler/internal/admin"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/telemetry"
)

// Acquire takes the lease for a single pass, or returns [pgstore.ErrLeaseHeld].
func (d *Daemon) Acquire(ctx context.Context) (*pgstore.Lease, error) {
	lease, err := pgstore.AcquireLease(ctx, d.leaseOptions(ctx, false))
	if err != nil {
		return nil, err
	}
	d.RequireLease(lease)
	return lease, nil
}

// holder names this process to others.
func holder() string {
	host, err := os.Hostname()
	if err != nil {
		host = "unknown-host"
	}
	return fmt.Sprintf("%s/%d", host, os.Getpid())
}

func (d *Daemon) leaseOptions(ctx context.Context, wait bool) pgstore.LeaseOptions {
	return pgstore.LeaseOptions{
		URL: d.cfg.Postgres.CurrentURL(), Holder: holder(), Wait: wait,
		TTL: d.cfg.Lease.TTL, ConnectTimeout: d.cfg.Postgres.ConnectTimeout,
		Standby: func(holder pgstore.LeaseHolder) {
			d.heldLast.Store(false)
			d.log.Info("standing by: another instance holds the lease", "holder", holder.Holder, "since", holder.AcquiredAt)
			d.supervisor.Ready(fmt.Sprintf("standing by, mode %s: %s holds the lease", d.Mode(ctx).Mode(), holder.Holder))
		},
		TakeOver: d.takingOver,
	}
}

func (d *Daemon) takingOver(holder pgstore.LeaseHolder, err error) {
	if err != nil {
		d.log.Error("the holder of the lease is silent, and its session cannot be ended", "holder", holder.Holder, "heartbeat", holder.HeartbeatAt, "error", err)
		return
	}
	d.log.Warn("the holder of the lease was silent: its session was ended", "holder", holder.Holder, "heartbeat", holder.HeartbeatAt)
}

// leaseState is the state of the lease as /readyz shows it.
type leaseState struct {
	metrics *telemetry.Metrics

	mu    sync.Mutex
	state admin.LeaseState
	since time.Time
}

func (l *leaseState) set(state admin.LeaseState) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.state, l.since = state, time.Now()
	l.metrics.SetLease(state == admin.LeaseHeld, state == admin.LeaseLost)
}

func (l *leaseState) get() admin.Lease {
	l.mu.Lock()
	defer l.mu.Unlock()
	return admin.Lease{State: l.state, Since: l.since}
}
