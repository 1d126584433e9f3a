package gateway

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/seckill/reconciler/client"
	"github.com/seckill/reconciler/internal/telemetry"
	"github.com/seckill/reconciler/reservation"
)

func TestTheBusyLogNamesTheTraceAndHashesTheUser(t *testing.T) {
	t.Parallel()

	const traceID = "4bf92f3577b34da6a3ce929d0e0e4736"
	daemonsHash := telemetry.NewUserHasher("the daemon's key").Hash("alice")

	for _, path := range []string{pathBuy, pathReserve, pathLookup} {
		c := withoutStores(t)
		c.UserIDs.UserHashKey = "the daemon's key"

		s := start(t, c) // which also fails the test if "alice" is logged
		s.traceparents = []string{"00-" + traceID + "-00f067aa0ba902b7-00"}
		s.post(path, anyPurchase)

		for _, field := range []string{"trace_id=" + traceID, "user_id_hash=" + daemonsHash} {
			if !strings.Contains(s.logged.String(), field) {
				t.Errorf("%s: the log lacks %s:\n%s", path, field, s.logged)
			}
		}
	}
}

func TestTheBusyLogHasTheSlotOfAKnownBucket(t *testing.T) {
	t.Parallel()

	logged := &output{}
	s := &Service{log: newThrottledLog(slog.New(slog.NewTextHandler(logged, nil))), users: userHasher(withoutStores(t))}

	s.logBusy(t.Context(), "alice", &client.BusyError{Kind: client.KindScopeUnknown})
	if line := logged.String(); !strings.Contains(line, "user_id_hash=") || strings.Contains(line, "redis_slot") || strings.Contains(line, "trace_id") {
		t.Errorf("want a hash by default, and no slot or trace where they are unknown: %s", line)
	}

	bucket := reservation.Scope{ActivityID: "10001", SKUID: "88001", Version: 7}
	s.logBusy(t.Context(), "alice", &client.BusyError{Kind: client.KindOverloaded, Scope: bucket})
	if want := "redis_slot=4722"; !strings.Contains(logged.String(), want) {
		t.Errorf("the log lacks %s:\n%s", want, logged)
	}
}

func TestUserHashesDependOnTheGatewaysKeyByDefault(t *testing.T) {
	t.Parallel()

	c := withoutStores(t)
	first := userHasher(c).Hash("alice")
	if userHasher(c).Hash("alice") != first || userHasher(c).Hash("bob") == first {
		t.Error("instances must agree on a user's hash, and tell users apart")
	}

	c.Gateway.Key = "another shop's key"
	if userHasher(c).Hash("alice") == first {
		t.Error("the hash must depend on a secret")
	}
}
