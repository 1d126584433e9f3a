//go:build integration

package main

import (
	"encoding/json"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/apitypes"
	"github.com/seckill/reconciler/internal/dev/devstack/saletest"
	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
	"github.com/seckill/reconciler/reservation"
)

// TestShow runs the three show commands on real services, as a table and as JSON. No output may contain a raw user id.
// A service that does not answer gives exit status 3.
func TestShow(t *testing.T) {
	t.Parallel()
	stack := stacktest.Shared(t)
	r := newReconciled(t, stack)
	topic, group := stacktest.Topic(t, stack, 2)
	r.env = append(r.env, "RECONCILER_ROCKETMQ_NAME_SERVERS="+stack.NameServer().Addr(),
		"RECONCILER_ROCKETMQ_TOPIC="+topic, "RECONCILER_ROCKETMQ_CONSUMER_GROUP="+group, "RECONCILER_MODE=act")
	const user = "a-user-nobody-may-see"
	id := saletest.NewPurchase(r.scope, user, "q-1").Reserve(t, saletest.Scripts(t, r.redis), time.Hour, reservation.StatusEnqueued)
	run := func(want int, args ...string) string {
		t.Helper()
		var stdout, stderr strings.Builder
		for deadline := time.Now().Add(90 * time.Second); ; {
			cmd := exec.CommandContext(t.Context(), "reconciler", args...)
			cmd.Env, cmd.Dir = r.env, t.TempDir()
			stdout.Reset()
			stderr.Reset()
			cmd.Stdout, cmd.Stderr = &stdout, &stderr
			err := cmd.Run()
			if cmd.ProcessState != nil && cmd.ProcessState.ExitCode() == want {
				break
			}
			// A busy broker may not answer in time.
			if cmd.ProcessState == nil || cmd.ProcessState.ExitCode() != exitIncomplete || time.Now().After(deadline) {
				t.Fatalf("%v: %v, want status %d\n%s%s", args, err, want, &stdout, &stderr)
			}
		}
		if all := stdout.String() + stderr.String(); strings.Contains(all, user) {
			t.Errorf("%v shows a user id:\n%s", args, all)
		}
		return stdout.String()
	}
	for _, args := range [][]string{{"reservation", id}, {"request", "q-1"}, {"user", user}} {
		text := run(0, append([]string{"show"}, args...)...)
		for _, want := range []string{id, "ENQUEUED", "sends its order message", "no daemon holds the lease"} {
			if !strings.Contains(text, want) {
				t.Errorf("show %v does not say %q:\n%s", args, want, text)
			}
		}

		if strings.Contains(text, "decision table") || strings.Contains(text, "first-look") {
			t.Errorf("show %v names the daemon's internals:\n%s", args, text)
		}
	}
	var one apitypes.Explanation
	decode(t, run(0, "show", "reservation", id, "--output", "json"), &one)
	if one.ReservationID != id || one.Scope != r.scope.Tag() || one.Redis == nil || one.Decision == nil || one.Decision.Row != "10" || one.Next.At == nil {
		t.Errorf("%+v", one)
	}
	var request apitypes.RequestFinding
	decode(t, run(0, "show", "request", "q-1", "--activity", r.scope.ActivityID, "--output", "json"), &request)
	if len(request.Results) != 1 || request.Results[0].Status != "QUEUED" || len(request.Reservations) != 1 {
		t.Errorf("%+v", request)
	}
	var found apitypes.UserFinding
	decode(t, run(0, "show", "user", user, "-o", "json"), &found)
	if len(found.UserKeys) != 1 || found.UserKeys[0].ReservationID != id || len(found.UserIDHash) != 32 {
		t.Errorf("%+v", found)
	}
	run(1, "show", "reservation", "nothing")
	run(1, "show", "request", "nothing")
	run(1, "show", "user", "nobody")
	run(1, "show", "reservation", id, "--scope", "nonsense")

	env := r.env
	for setting, source := range map[string]string{
		"RECONCILER_REDIS_ADDRS=" + stacktest.DeadAddr(t): "redis", "RECONCILER_POSTGRES_URL=postgres://x@" + stacktest.DeadAddr(t) + "/x": "postgres",
		"RECONCILER_ROCKETMQ_NAME_SERVERS=" + stacktest.DeadAddr(t): "rocketmq",
	} {
		r.env = append(slices.Clip(env), setting)
		text := run(3, "show", "reservation", id, "--scope", r.scope.Tag())
		if !strings.Contains(text, "DID NOT ANSWER") || !strings.Contains(text, source) {
			t.Errorf("%s away:\n%s", source, text)
		}
	}
}

func decode(t *testing.T, text string, into any) {
	t.Helper()
	if err := json.Unmarshal([]byte(text), into); err != nil {
		t.Errorf("%v\n%s", fmt.Errorf("decode: %w", err), text)
	}
}
