package daemon

import (
	"context"
	"time"

	"github.com/seckill/reconciler/internal/stores/pgstore"
)

const (
	// helplessLimit is how long an instance keeps the lease although it cannot work. The lease's own connection may
	// outlive the password or the route that all new ones need.
	helplessLimit = time.Minute
	// helplessChecks is how often the instance looks within that time.
	helplessChecks = 6
	// maxStepDownDoublings bounds the patience, which doubles each time: if the service is away for everybody, handing
	// the lease to and fro helps nobody.
	maxStepDownDoublings = 4
)

// awaitHelpless returns the cause once this instance has been unable to work for too long, or that of ctx when it ends.
func (d *Daemon) awaitHelpless(ctx context.Context) error {
	var since time.Time
	for {
		pause(ctx, d.helplessLimit/helplessChecks)
		err := d.helpless(ctx)
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case err == nil:
			since, d.stepDowns = time.Time{}, 0
		case since.IsZero():
			since = time.Now()
		case time.Since(since) >= d.helplessLimit<<d.stepDowns:
			d.stepDowns = min(d.stepDowns+1, maxStepDownDoublings)
			return err
		}
	}
}

// helpless returns why the lease would be better elsewhere. Without PostgreSQL the instance cannot even record that it
// fails, so holding the lease would only make it look well. Without another service it still reports, and gives way
// only to a standby.
func (d *Daemon) helpless(ctx context.Context) error {
	bound, cancel := context.WithTimeout(ctx, d.cfg.Postgres.ConnectTimeout+d.cfg.Postgres.StatementTimeout)
	defer cancel()
	if standby, err := d.Postgres.LeaseAwaited(bound, pgstore.LeaseDaemon); err != nil || !standby {
		return err
	}
	if err := d.RedisClients().PingAny(ctx); err != nil {
		return err
	}
	health, err := d.Evidence.Probe(ctx)
	if err != nil {
		return err
	}
	for _, err := range health.Brokers {
		if err == nil {
			return nil
		}
	}
	return health.Err()
}
