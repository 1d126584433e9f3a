package lua

import (
	"errors"
	"fmt"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/maintnotifications"
)

// A connection ends after 30 to 50 seconds. A managed service fails over by moving its name, and the old server may
// live on: a connection that only reads would stay there for ever.
const (
	connectionLife       = 40 * time.Second
	connectionLifeJitter = 10 * time.Second
)

// ClientOptions sets the options that [NewRunner] requires: no retries, context deadlines, reads from masters
// only. It also limits dialling to one attempt, so that failures show early. Unless o sets ConnMaxLifetime or
// MasterName, connections are renewed within a minute. Timeouts and pool sizes are left alone.
func ClientOptions(o *redis.UniversalOptions) *redis.UniversalOptions {
	o.MaxRetries = -1
	o.ContextTimeoutEnabled = true
	o.DialerRetries = 1
	o.ReadOnly, o.RouteByLatency, o.RouteRandomly = false, false, false
	o.DisableIdentity = true
	o.MaintNotificationsConfig = &maintnotifications.Config{Mode: maintnotifications.ModeDisabled}
	// Sentinels announce a new master. And each new connection needs them, while an open one outlasts their outage.
	if o.ConnMaxLifetime == 0 && o.MasterName == "" {
		o.ConnMaxLifetime, o.ConnMaxLifetimeJitter = connectionLife, connectionLifeJitter
	}
	return o
}

// ErrUnsafeClient means that a client's options would break a guarantee of [Runner].
var ErrUnsafeClient = errors.New("unsafe Redis client")

func checkSingle(o *redis.Options) error {
	var errs []error
	if o.MaxRetries != 0 { // -1 as given, 0 once the client is made
		errs = append(errs, fmt.Errorf("MaxRetries is %d: set -1", o.MaxRetries))
	}
	return errors.Join(append(errs, checkTimes(o.ContextTimeoutEnabled, int64(o.ReadTimeout)))...)
}

func checkCluster(o *redis.ClusterOptions) error {
	var errs []error
	if o.MaxRetries > 0 {
		errs = append(errs, fmt.Errorf("MaxRetries is %d: set -1", o.MaxRetries))
	}
	if o.ReadOnly {
		errs = append(errs, errors.New("ReadOnly, RouteByLatency or RouteRandomly is set: evidence must come from masters"))
	}
	return errors.Join(append(errs, checkTimes(o.ContextTimeoutEnabled, int64(o.ReadTimeout)))...)
}

func checkTimes(contextTimeout bool, readTimeout int64) error {
	var errs []error
	if !contextTimeout {
		errs = append(errs, errors.New("ContextTimeoutEnabled is off: set it"))
	}
	if readTimeout <= 0 {
		errs = append(errs, errors.New("there is no ReadTimeout: set one"))
	}
	return errors.Join(errs...)
}
