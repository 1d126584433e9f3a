// Package lifecycle creates the scopes of an activity version and moves them
// between their states (protocol §4, "Scope lifecycle").
//
// Order makes it safe to run again after a crash: the registry first, then
// every bucket in Redis as PREPARED, then the registry's confirmation, then
// every bucket ACTIVE, and at last current_version. A bucket is provisioned
// only while the registry has never confirmed it: once confirmed, missing keys
// are a loss to be looked at, and never filled again.
package lifecycle

import (
	"time"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/redisstore"
)

const (
	schemaVersion = 1
	// DefaultRetention is how long keys outlive the activity's end (spec §2).
	DefaultRetention = 7 * 24 * time.Hour
	// currentVersionKept is how long current_version outlives it.
	currentVersionKept = 30 * 24 * time.Hour
	// MinPerBucket is how few units a bucket of several may begin with: below,
	// buckets sell out one by one while others still have units.
	MinPerBucket = 10
)

// Manager creates and changes scopes.
type Manager struct {
	Redis    *redisstore.Store
	Registry *pgstore.Store
}
