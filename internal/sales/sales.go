// Package sales creates versions, changes their state and rolls them. See docs/operate/scopes.md.
//
// A creation can be repeated after a crash because of its order: the registry, every bucket in
// Redis as PREPARED, the registry's confirmation, every bucket ACTIVE, and last current_version.
// A confirmed bucket is never provisioned again: its missing keys are a loss.
package sales

import (
	"time"

	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/stores/redisstore"
)

const (
	schemaVersion = 1
	// DefaultRetention is how long keys outlive the activity's end.
	DefaultRetention = 7 * 24 * time.Hour
	// currentVersionKept is how long current_version outlives it.
	currentVersionKept = 30 * 24 * time.Hour
	// MinPerBucket is the least stock of one of several buckets. Smaller ones sell out unevenly.
	MinPerBucket = 10
)

// Manager creates and changes scopes.
type Manager struct {
	Redis    *redisstore.Store
	Registry *pgstore.Store
}
