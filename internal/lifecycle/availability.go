package lifecycle

import (
	"cmp"
	"context"
	"strings"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/redisstore"
	"github.com/seckill/reconciler/reservation"
)

// Availability is what a bucket's buyers meet.
type Availability string

// The availabilities, as JSON names them.
const (
	OnSale           Availability = "on_sale"
	NotStarted       Availability = "not_started"
	Ended            Availability = "ended"
	SoldOut          Availability = "sold_out"
	Paused           Availability = "paused"
	Closed           Availability = "closed"
	NotOpened        Availability = "not_opened"         // its creation or roll is unfinished
	NotCurrent       Availability = "not_current"        // gateways sell another version
	NoCurrentVersion Availability = "no_current_version" // Redis does not tell gateways which version to sell
	Damaged          Availability = "damaged"            // its keys are lost, or its numbers do not add up
	Unknown          Availability = "unknown"            // Redis did not answer
)

// Words returns the availability for a table.
func (a Availability) Words() string { return strings.ReplaceAll(string(a), "_", " ") }

// noVersion stands for a current version that Redis does not have.
const noVersion = -1

func (m *Manager) currentVersion(ctx context.Context, activityID string) (int64, error) {
	current, known, err := m.Redis.CurrentVersion(ctx, activityID)
	if !known {
		return noVersion, err
	}
	return current, nil
}

// Availabilities returns one result for each scope. The error explains the first that is [Unknown].
func (m *Manager) Availabilities(ctx context.Context, scopes []pgstore.RegisteredScope) ([]Availability, error) {
	all := make([]Availability, len(scopes))
	current, unread := map[string]int64{}, map[string]error{}
	var first error
	for i, snapshot := range m.Redis.Snapshots(ctx, pgstore.ScopesOf(scopes)) {
		id := scopes[i].Scope.ActivityID
		if _, asked := current[id]; !asked && snapshot.Err == nil {
			current[id], unread[id] = m.currentVersion(ctx, id)
		}
		snapshot.Err = cmp.Or(snapshot.Err, unread[id])
		if all[i] = availability(scopes[i], snapshot, current[id]); all[i] == Unknown {
			first = cmp.Or(first, snapshot.Err)
		}
	}
	return all, first
}

// availability goes by Redis and its clock, as gateways do.
func availability(r pgstore.RegisteredScope, s redisstore.Snapshot, current int64) Availability {
	state := cmp.Or(string(s.State), r.State)
	switch {
	case s.Err != nil && redisstore.Damaged(s.Err):
		return Damaged
	case s.Err != nil:
		return Unknown
	case state == reservation.ScopeClosed:
		return Closed
	case s.TimeMS >= r.EndsAt.UnixMilli():
		return Ended
	case state == reservation.ScopePrepared:
		return NotOpened
	case current == noVersion:
		return NoCurrentVersion
	case current != r.Scope.Version:
		return NotCurrent
	case !s.Configured(), s.Initial != s.Available+s.Reserved:
		return Damaged
	case state == reservation.ScopePaused:
		return Paused
	case s.TimeMS < r.StartsAt.UnixMilli():
		return NotStarted
	case s.Available <= 0:
		return SoldOut
	default:
		return OnSale
	}
}
