package worker

import (
	"context"
	"time"

	"github.com/seckill/reconciler/reservation"
)

// These optional interfaces of package reconcile are declared here to keep them out of its public API.

// RecoveryGuard is a reconcile.Guard that supports the repairs after a large data loss.
type RecoveryGuard interface {
	// AfterReleaseIn answers AfterRelease for a whole bucket.
	AfterReleaseIn(ctx context.Context, scope reservation.Scope) (concerns func(id string) bool, _ error)
	// RecreatedOrders returns the reservations whose lost order was recreated by an approved resend.
	RecreatedOrders(ctx context.Context, v reservation.VersionID) (map[string]bool, error)
}

// Reapplier is a reconcile.Mender that can repeat a pause, close or reschedule that Redis has lost. Both methods return
// one error or nil per finding. began is the start of the run, whose findings say nothing about a later change.
type Reapplier interface {
	MayReapply(ctx context.Context, findings []MetaFinding, began time.Time) []error
	Reapply(ctx context.Context, findings []MetaFinding, began time.Time) []error
}

// MetaFinding says that Redis and the registry disagree on a bucket's state, or on the times of its version.
type MetaFinding struct {
	Scope   reservation.Scope
	OfTimes bool
}
