//go:build integration

package purge_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/daemon/purge"
)

// brokers is a fake that reports the age of the oldest message, or an error.
type brokers struct {
	oldest time.Duration
	err    error
}

func (b brokers) OldestMessage(context.Context) (time.Duration, error) { return b.oldest, b.err }

const day = 24 * time.Hour

var threeDays = brokers{oldest: 3 * day}

// The one claim is 199 days old, and the policy keeps claims for 30.
func TestAClaimOutlivesItsMessages(t *testing.T) {
	t.Parallel()
	store, super, policy := filled(t)
	away := brokers{err: errors.New("refused")}
	for _, step := range []struct {
		name    string
		brokers brokers
		want    string
		keep    time.Duration
		left    int
		kept    int64
	}{
		{"a broker is away", away, "claims=0: a broker could not be asked", 30 * day, 1, 1},
		{"its message is still there", brokers{oldest: 200 * day}, "claims=0", 201 * day, 1, 0},
		{"its dead letter is still there", brokers{oldest: 199*day - 5*time.Hour}, "claims=0", 200*day - 5*time.Hour, 1, 0},
		{"all messages are younger", brokers{oldest: 197 * day}, "claims=1", 198 * day, 0, 0},
		{"without an old claim nobody is asked", away, "claims=0", 30 * day, 0, 0},
	} {
		check := func(amounts []purge.Amount, err error) {
			t.Helper()
			claims := amounts[0]
			if err != nil || claims.KeptBack != step.kept || (claims.Warning != "") != (step.kept > 0) ||
				counts(amounts)[0] != step.want || claims.Keep != step.keep || (claims.Note != "") != (step.keep > policy.Claims) {
				t.Errorf("%s: %+v, %v", step.name, claims, err)
			}
		}
		check(purge.Plan(t.Context(), store, step.brokers, policy))
		check(purge.Apply(t.Context(), store, inStep, step.brokers, policy, purge.By{Actor: "ann"}))
		if kept, err := store.Purge.ClaimsLastKept(t.Context()); err != nil || kept != step.kept {
			t.Errorf("%s: the audit trail has %d claims as kept, %v", step.name, kept, err)
		}
		var claims, tasks int
		err := super.QueryRow(t.Context(), `SELECT (SELECT count(*) FROM seckill.reservation_claim), (SELECT count(*) FROM seckill.manual_task)`).Scan(&claims, &tasks)
		if err != nil || claims != step.left || tasks != 0 {
			t.Errorf("%s: %d claims and %d tasks are left, want %d and none: %v", step.name, claims, tasks, step.left, err)
		}
	}
}
