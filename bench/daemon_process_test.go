package bench

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
	"github.com/seckill/reconciler/reservation"
)

// environment gives a program the shop's addresses, mode act and these settings. All others are the defaults.
func (s *shop) environment(settings ...string) (env []string) {
	c := s.config
	for _, setting := range append(settings, "MODE=act", "ADMIN_LISTEN=127.0.0.1:0", "POSTGRES_URL="+c.Postgres.URL,
		"REDIS_ADDRS="+strings.Join(c.Redis.Addrs, ","), "ROCKETMQ_NAME_SERVERS="+c.RocketMQ.NameServers[0],
		"ROCKETMQ_TOPIC="+c.RocketMQ.Topic, "ROCKETMQ_CONSUMER_GROUP="+c.RocketMQ.ConsumerGroup) {
		env = append(env, "RECONCILER_"+setting)
	}
	return env
}

// launch runs the real program with the default settings and these.
func (s *shop) launch(settings ...string) (pid int) {
	cmd := exec.CommandContext(s.ctx, stacktest.Program(s.t), "run")
	cmd.Env = s.environment(settings...)
	log := s.logFile()
	cmd.Dir, cmd.Stderr, cmd.SysProcAttr = s.t.TempDir(), log, &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	check(cmd.Start())
	s.t.Cleanup(func() {
		_ = cmd.Wait() // the test's context has killed it
		logged := must(os.ReadFile(log.Name()))
		problems := regexp.MustCompile(`.*(level=ERROR|\b[eE]rror:).*`).FindAllString(string(logged), -1)
		if s.starved {
			problems = slices.DeleteFunc(problems, func(line string) bool { return strings.Contains(line, "than can be read in") })
		}
		if len(problems) > 0 {
			s.t.Errorf("the daemon logged: %s", problems[0])
		}
		if s.t.Failed() {
			s.t.Logf("end of the daemon's log:\n%s", logged[max(0, len(logged)-3000):])
		}
	})
	return cmd.Process.Pid
}

// start launches the program and waits until it works.
func (s *shop) start(settings ...string) (pid int) {
	began := time.Now()
	pid = s.launch(settings...)
	s.await("the workers' first passes", func() bool {
		return must(s.db.Exec(s.ctx, `SELECT FROM seckill.job WHERE name IN ('scanner', 'fencer', 'compensator') AND last_success_at > $1`, began)).RowsAffected() == 3
	})
	return pid
}

// stop ends the program as a service manager does, so that it gives up its lease.
func (s *shop) stop(pid int) {
	check(syscall.Kill(pid, syscall.SIGTERM))
	s.await("the end of the daemon", func() bool { return hasEnded(pid) })
}

// hasEnded is for a child that nobody has waited for yet.
func hasEnded(pid int) bool {
	return strings.Contains(string(must(os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid)))), ") Z ")
}

func (s *shop) await(what string, done func() bool) {
	for end := time.Now().Add(3 * stacktest.Patience); !done(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(end) {
			s.t.Fatal("timed out waiting for " + what)
		}
	}
}

// peakMiB is the most memory that a process has held.
func peakMiB(pid int) float64 {
	kB := regexp.MustCompile(`VmHWM:\s*(\d+)`).FindSubmatch(must(os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))))[1]
	return must(strconv.ParseFloat(string(kB), 64)) / 1024
}

func TestInTime(t *testing.T) {
	defer failOnPanic(t)

	s := newShop(t)
	unsent, lost := s.sale(1, 100), s.sale(1, 100)
	// No gateway sends here, which the sanity check of messages would take for a wrong topic.
	must(s.db.Exec(s.ctx, `UPDATE seckill.scope_allocation SET messages_seen_on = $1`, "topic "+s.config.RocketMQ.Topic+", key "+reservation.DefaultKey))
	s.start("FENCER_LOST_MESSAGE=release", "FENCER_MAX_RELEASE_PERCENT=100")
	ids := map[reservation.Scope][]string{}
	for range 60 { // at every point between two passes
		a, _ := s.reserve(unsent, 1, time.Hour)
		b, _ := s.reserve(lost, 1, 5*time.Second, reservation.StatusEnqueued)
		ids[unsent], ids[lost] = append(ids[unsent], a...), append(ids[lost], b...)
		time.Sleep(30 * time.Millisecond)
	}
	s.await("the releases", func() bool { return s.members(lost, reservation.ReservationExpiry) == 0 })
	s.wantStatus(unsent, ids[unsent], reservation.StatusEnqueued)
	s.wantStatus(lost, ids[lost], reservation.StatusReleased)
	latest := func(scope reservation.Scope, grace time.Duration) (ms float64) {
		for _, id := range ids[scope] {
			field := func(name string) float64 {
				return must(s.redis.HGet(s.ctx, reservation.DefaultKeyspace.Reservation(scope, id), name).Float64())
			}
			ms = max(ms, field("updated_at_ms")-field("reserved_at_ms")-float64(grace.Milliseconds()))
		}
		return ms
	}
	record(t, result{
		work: "Resend delay", unit: "ms", value: latest(unsent, s.config.Scanner.SendGrace), aim: bound{atMost: 1000}, want: bound{atMost: 2000},
		does: "The slowest of 60, after scanner.send_grace.", limit: "`scanner.every`.",
	})
	record(t, result{
		work: "Release delay after expiry", unit: "ms", value: latest(lost, s.config.Fencer.Settle), aim: bound{atMost: 2000}, want: bound{atMost: 4000},
		does: "The slowest of 60, after fencer.settle, including the RocketMQ search.", limit: "`fencer.every`.",
	})
}
