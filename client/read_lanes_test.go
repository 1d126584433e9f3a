package client

import (
	"context"
	"errors"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/reservation"
)

const laneRoundTrip = 100 * time.Millisecond

// echoNode answers each GET with its key.
type echoNode struct {
	mu                                 sync.Mutex
	running, peak, pipelines, commands int
}

func (n *echoNode) send(ctx context.Context, commands []redis.Cmder, _ reservation.Scope) error {
	n.mu.Lock()
	n.running++
	n.pipelines++
	n.commands += len(commands)
	n.peak = max(n.peak, n.running)
	n.mu.Unlock()

	time.Sleep(laneRoundTrip)

	for _, command := range commands {
		command.(*redis.StringCmd).SetVal(command.Args()[1].(string))
		command.SetErr(ctx.Err())
	}

	n.mu.Lock()
	defer n.mu.Unlock()
	n.running--

	return nil
}

func getThrough(lanes *readLanes, key string, timeout time.Duration) *redis.StringCmd {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()

	read := redis.NewStringCmd(ctx, "get", key)
	_ = lanes.run(ctx, []redis.Cmder{read}, reservation.Scope{})

	return read
}

func TestAnyCrowdOfReadersSharesAFewPipelines(t *testing.T) {
	t.Parallel()

	for _, callers := range []int{1, 100, 3000} {
		for _, gap := range []time.Duration{0, time.Millisecond} {
			synctest.Test(t, func(t *testing.T) {
				node := &echoNode{}
				lanes := newReadLanes(nil, 2, catalogLinger, node.send)

				var crowd sync.WaitGroup
				for i := range callers {
					time.Sleep(gap)
					crowd.Go(func() {
						key := strconv.Itoa(i)
						if got, err := getThrough(lanes, key, 4*laneRoundTrip).Result(); got != key || err != nil {
							t.Errorf("caller %d of %d reads %q, %v", i, callers, got, err)
						}
					})
				}

				crowd.Wait()
				synctest.Wait()

				if node.peak > 2 || len(lanes.nodes) > 0 {
					t.Errorf("%d callers have used %d connections, and left %d nodes", callers, node.peak, len(lanes.nodes))
				}
				if want := 1 + callers/commandsPerLane; gap == 0 && node.pipelines != want {
					t.Errorf("%d callers at once have used %d pipelines, want %d", callers, node.pipelines, want)
				}
			})
		}
	}
}

func TestAnImpatientReaderLeavesAlone(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		node := &echoNode{}
		lanes := newReadLanes(nil, 1, catalogLinger, node.send)

		var callers sync.WaitGroup
		for _, timeout := range []time.Duration{catalogLinger / 2, laneRoundTrip / 2} {
			callers.Go(func() {
				began := time.Now()
				read := getThrough(lanes, "impatient", timeout)
				took := time.Since(began)

				time.Sleep(2 * laneRoundTrip)

				if took != timeout || read.Val() != "" || !errors.Is(read.Err(), context.DeadlineExceeded) {
					t.Errorf("with a timeout of %s: %v after %s", timeout, read, took)
				}
			})
		}

		synctest.Wait()

		if err := getThrough(lanes, "patient", time.Second).Err(); err != nil || node.commands != 2 {
			t.Errorf("%v after %d commands, want none for the caller that left first", err, node.commands)
		}

		callers.Wait()
	})
}
