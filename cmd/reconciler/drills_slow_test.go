//go:build slow

package main

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/dev/devstack"
	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
	"github.com/seckill/reconciler/reservation"
)

// A drill stages a disaster, and recovers with commands that the program prints. It cannot see how many SKUs there
// are, so it runs the same number of commands for any.
type drill struct {
	name    string
	breaks  devstack.Options
	stage   func(*drillShop)
	recover func(*drillShop)
}

const (
	lostOrders = "order_created_without_order"
	resendAll  = "task approve .*--action resend"
)

var drills = []drill{
	{name: "Redis is empty", breaks: devstack.Options{Redis: true}, stage: func(s *drillShop) {
		s.watch()
		s.sellTo(120)
		s.enqueue(s.route.topic, s.admit(20, time.Hour, reservation.StatusEnqueued))
		s.must(s.stack.Redis().Restart(s.t.Context()))
	}, recover: func(s *drillShop) {
		s.obey("config_missing", "task approve", fromStatus, fromReconcile, fromTask)
	}},
	{name: "Redis is empty behind the gateway service", breaks: devstack.Options{Redis: true}, stage: func(s *drillShop) {
		s.addService()
		s.watch()
		s.sellTo(120)
		s.awaitWalkIns()
		s.enqueue(s.route.topic, s.admit(20, time.Hour, reservation.StatusEnqueued))
		s.must(s.stack.Redis().Restart(s.t.Context()))
		s.addService()
	}, recover: func(s *drillShop) {
		s.obey("config_missing", "task approve", fromStatus, fromReconcile, fromTask)
		s.awaitWalkIns()
	}},
	{name: "Redis is empty and the sale is imported", breaks: devstack.Options{Redis: true}, stage: (*drillShop).loseImportedSales, recover: func(s *drillShop) {
		approved := s.obey("config_missing", "task approve", fromStatus, fromReconcile, fromTask)
		s.awaitWalkIns()
		s.enter(exitDone, s.commandIn(approved, "sale resume"))
	}},
	{name: "Redis is empty and the shop's tool resumes", breaks: devstack.Options{Redis: true}, stage: (*drillShop).loseImportedSales, recover: func(s *drillShop) {
		s.obey("config_missing", "task approve", fromStatus)
		s.awaitWalkIns()
		for _, sale := range s.sales {
			s.inRedis("hset", reservation.DefaultKeyspace.Meta(sale), "state", "ACTIVE")
		}
	}},
	{name: "one Cluster master is empty", breaks: devstack.Options{Cluster: true}, stage: func(s *drillShop) {
		s.watch()
		s.sellTo(120)
		s.enqueue(s.route.topic, s.admit(20, time.Hour, reservation.StatusEnqueued))
		master, err := s.stack.Cluster().Owner(s.t.Context(), reservation.DefaultKeyspace.Stock(s.sale))
		s.must(err)
		s.must(stacktest.RedisTarget{Addrs: []string{master.Addr()}}.Client(s.t).FlushAll(s.t.Context()).Err())
		for _, sale := range s.sales {
			s.spared += int(s.redis.Exists(s.t.Context(), reservation.DefaultKeyspace.Stock(sale)).Val())
		}
	}, recover: func(s *drillShop) {
		s.obey("config_missing", "task approve", fromReconcile, fromStatus, fromTask)
	}},
	{name: "Redis is restored", breaks: devstack.Options{Redis: true}, stage: func(s *drillShop) {
		s.watch()
		s.sellTo(40)
		s.redisLoses(func() {
			s.run(exitDone, "sale reschedule $ACTIVITY --longer-by 1h --yes")
			s.sellTo(120)
		})
	}, recover: func(*drillShop) {}},
	{name: "Redis is restored to before an ended sale was extended", breaks: devstack.Options{Redis: true}, stage: func(s *drillShop) {
		s.watch()
		s.sellTo(40)
		s.run(exitDone, "sale reschedule $ACTIVITY --ends now --yes")
		s.redisLoses(func() {
			s.run(exitDone, "sale reschedule $ACTIVITY --ends +1h --yes")
			s.sellTo(120)
		})
	}, recover: func(s *drillShop) {
		s.await(s.stockIsExact)
		s.excuseLostExtension()
	}},
	{name: "PostgreSQL is restored to the middle of the sale", breaks: devstack.Options{Postgres: true}, stage: func(s *drillShop) {
		s.watch()
		s.sellTo(40)
		s.postgresLoses(func() { s.sellTo(120) })
	}, recover: func(s *drillShop) {
		s.obey(lostOrders, resendAll, fromReconcile, fromStatus, fromTask)
	}},
	{name: "PostgreSQL is restored to before the first order", breaks: devstack.Options{Postgres: true}, stage: func(s *drillShop) {
		s.watch()
		s.postgresLoses(s.sellWithoutResends)
	}, recover: (*drillShop).recreateEveryOrder},
	{name: "PostgreSQL is restored to before the sale", breaks: devstack.Options{Postgres: true, Redis: true}, stage: func(s *drillShop) {
		s.postgresLoses(func() {
			s.watch()
			s.sellWithoutResends()
		})
	}, recover: (*drillShop).recreateEveryOrder},
	{name: "PostgreSQL is restored to before an imported sale", breaks: devstack.Options{Postgres: true, Redis: true}, stage: func(s *drillShop) {
		s.imported = true
		s.postgresLoses(func() {
			s.watch()
			s.sellWithoutResends()
		})
	}, recover: func(s *drillShop) {
		importAll := s.advised("unregistered_scope", "sale import", fromStatus, fromReconcile, fromTask)
		s.run(exitDone, "status", fmt.Sprint(s.ordersLost, " orders may be lost"))
		s.enter(exitDone, importAll)
		s.recreateEveryOrder()
	}},
	{name: "Redis is empty and PostgreSQL is restored", breaks: devstack.Options{Postgres: true, Redis: true}, stage: func(s *drillShop) {
		s.watch()
		s.sellTo(120)
		s.enqueue(s.route.topic, s.admit(20, time.Hour, reservation.StatusEnqueued))
		s.must(s.stack.Redis().Restart(s.t.Context()))
		s.postgresLoses(func() {})
	}, recover: func(s *drillShop) {
		s.obey("release_storm", "task approve --kind config_missing", fromStatus)
		s.obey("release_storm", "task resolve", fromStatus, fromTask)
	}},
	{name: "the daemon was off", stage: (*drillShop).sellUnattended, recover: func(s *drillShop) {
		s.run(exitDone, "status", "`reconciler run`")
		s.keepDaemonRunning()
		s.obey("dead_letter", resendAll, fromStatus, fromTask)
	}},
	{name: "the stock was edited", breaks: devstack.Options{Redis: true}, stage: func(s *drillShop) {
		s.create()
		s.sellTo(120)
		for _, sale := range s.sales {
			s.inRedis("hincrby", reservation.DefaultKeyspace.Stock(sale), "available", 1)
		}
		s.keepDaemonRunning()
	}, recover: func(s *drillShop) {
		s.obey("invariant_broken", "sale pause", fromStatus, fromReconcile, fromTask)
		approved := s.obey("invariant_broken", "task approve", fromStatus, fromReconcile, fromTask)
		s.enter(exitDone, s.commandIn(approved, "sale resume"))
	}},
}

// loseImportedSales empties Redis while buyers are queued for sales that the shop's own tool has made.
func (s *drillShop) loseImportedSales() {
	s.imported = true
	s.watch()
	s.sellTo(120)
	s.enqueue(s.route.topic, s.admit(20, time.Hour, reservation.StatusEnqueued))
	s.must(s.stack.Redis().Restart(s.t.Context()))
}

// sellWithoutResends makes orders that count for the sanity check, which ignores those of the daemon's messages. On a busy
// machine, early recovery would overtake the gateway. The restore undoes the pause.
func (s *drillShop) sellWithoutResends() {
	s.run(exitDone, "job pause first-look --reason drill")
	s.sellTo(120)
	s.closeDoor()
}

// recreateEveryOrder passes the sanity check that fails when a database has no order of a sale. Walk-ins stay
// away until the operator has overridden it, because one order would satisfy it and close its task.
func (s *drillShop) recreateEveryOrder() {
	s.enter(exitFailed, s.advised(lostOrders, resendAll, fromStatus, fromReconcile))
	s.obey("control_failed", "task resolve", fromTask)
	s.openDoor()
	s.obey(lostOrders, resendAll, fromTask)
}

const (
	manySKUs = 20
	// With one such wait for each SKU, the daemon cannot finish within [stacktest.Patience], nor a command within commandLimit.
	drillSettle  = stacktest.Patience/manySKUs + time.Second
	commandLimit = manySKUs * drillSettle
)

// TestSlowDrills spreads the same buyers over one SKU and over many. Recovery must take the same commands, and its waits
// must not add up.
func TestSlowDrills(t *testing.T) {
	t.Parallel()
	for _, d := range drills {
		t.Run(d.name, func(t *testing.T) {
			t.Parallel()
			var playing sync.WaitGroup
			playing.Go(func() { t.Run("one SKU", func(t *testing.T) { d.play(t, 1) }) })
			playing.Go(func() { t.Run("many SKUs", func(t *testing.T) { d.play(t, manySKUs) }) })
			playing.Wait()
		})
	}
}

func (d drill) play(t *testing.T, skus int) {
	t.Helper()
	s := newDrillShop(t, d.breaks, skus)
	d.stage(s)
	d.recover(s)
	s.await(s.stockIsExact)
	s.closeDoor()
	s.wantTrueAnswers()
	s.await(s.stockIsExact)
	s.awaitSlowly(s.allIsWell)
	s.run(exitDone, "reconcile --deep --wait 1m")
	s.wantTrueReport()
}

// A source prints advice.
type adviceSource func(*drillShop) string

func fromStatus(s *drillShop) string { return s.output("status") }

func fromReconcile(s *drillShop) string { return s.output("reconcile --deep --no-store --settle 20ms") }

// fromTask shows the task that the status points to.
func fromTask(s *drillShop) string {
	if show := s.commandIn(fromStatus(s), "task show"); show != "" {
		return s.output(show)
	}
	return ""
}

func (s *drillShop) output(command string) string {
	_, stdout, _ := s.program(strings.Fields(command)...)
	return stdout
}

// obey runs the advised command, which must succeed, and returns its output.
func (s *drillShop) obey(kind, pattern string, sources ...adviceSource) string {
	s.t.Helper()
	return s.enter(exitDone, s.advised(kind, pattern, sources...))
}

// advised waits for the tasks of the kind, and until every source prints a matching command. It returns that of the first.
func (s *drillShop) advised(kind, pattern string, sources ...adviceSource) (command string) {
	s.t.Helper()
	s.await(func() error {
		tasks := s.openTasks()
		open := len(slices.DeleteFunc(slices.Clone(tasks), func(t openTask) bool { return t.Kind != kind }))
		if open < len(s.sales)-s.spared {
			return fmt.Errorf("%d tasks %s among %v", open, kind, tasks)
		}
		return nil
	})
	for _, read := range slices.Backward(sources) {
		s.awaitSlowly(func() error {
			printed := read(s)
			if command = s.commandIn(printed, pattern); command == "" {
				return fmt.Errorf("no command %q in:\n%s", pattern, printed)
			}
			return nil
		})
	}
	return command
}

// awaitSlowly is for checks that start the program.
func (s *drillShop) awaitSlowly(check func() error) {
	s.t.Helper()
	s.await(func() error {
		err := check()
		if err != nil {
			time.Sleep(time.Second)
		}
		return err
	})
}

var unfilled = regexp.MustCompile(`\b(TASK|ACTIVITY|SKU|VERSION|BUCKET)\b`)

// commandIn returns the first printed command that matches, without the program's name. All must be complete.
func (s *drillShop) commandIn(printed, pattern string) (first string) {
	s.t.Helper()
	wanted := regexp.MustCompile("^reconciler " + pattern)
	for _, command := range commandsOf(printed) {
		if unfilled.MatchString(command) {
			s.t.Fatalf("`%s` is incomplete:\n%s", command, printed)
		}
		if first == "" && wanted.MatchString(command) {
			first = strings.TrimPrefix(command, "reconciler ")
		}
	}
	return first
}

// enter runs a command as printed, and answers its prompt with yes. The consumer keeps working meanwhile.
func (s *drillShop) enter(want int, command string) string {
	s.t.Helper()
	began := time.Now()
	ctx, cancel := context.WithTimeout(s.t.Context(), commandLimit)
	defer cancel()
	ended := s.noteCommand(command)
	defer ended()
	var status int
	var stdout, stderr string
	done := make(chan struct{})
	go func() {
		defer close(done)
		status, stdout, stderr = s.programUntil(ctx, argumentsOf(command)...)
	}()
	for running := true; running; {
		select {
		case <-done:
			running = false
		case <-time.After(200 * time.Millisecond):
			s.consume()
		}
	}
	if ctx.Err() != nil {
		s.t.Fatalf("`reconciler %s` did not finish, so it may wait for each SKU\n%s", command, stderr)
	}
	s.t.Logf("reconciler %s (%s)", command, time.Since(began).Round(time.Second))
	if status != want {
		s.t.Fatalf("status %d, want %d\n%s%s", status, want, stdout, stderr)
	}
	return stdout
}
