package bench

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

// A placement is where a process runs.
type placement struct {
	cpus     unix.CPUSet
	priority uint32 // real-time unless it is 0; a process never waits for one with a lower priority
}

// cores places Redis, the load generator, and all others: the daemon, PostgreSQL, RocketMQ, the proxies and the job queues.
type cores struct{ redis, generator, others placement }

// sharedCores lets every process run anywhere.
var sharedCores = func() cores {
	var anywhere placement
	check(unix.SchedGetaffinity(0, &anywhere.cpus))

	return cores{anywhere, anywhere, anywhere}
}()

// dividedCores stands for a shop whose Redis and gateways have their own hosts. Each gets a core, and the others use
// only the time that these two leave.
func dividedCores(t *testing.T) cores {
	t.Helper()

	free := sharedCores.others.cpus
	if free.Count() < 2 {
		t.Fatal("this row needs two cores")
	}

	if out, err := exec.CommandContext(t.Context(), "chrt", "--rr", "2", "true").CombinedOutput(); err != nil {
		t.Fatalf("this row needs real-time priority: run it as root, or with `ulimit -r 2`: %v\n%s", err, out)
	}

	c := sharedCores
	c.redis = placement{cpus: takeCore(&free), priority: 1}
	c.generator = placement{cpus: takeCore(&free), priority: 1}

	return c
}

func takeCore(from *unix.CPUSet) (taken unix.CPUSet) {
	core := 0
	for !from.IsSet(core) {
		core++
	}

	from.Clear(core)
	taken.Set(core)

	return taken
}

// useCores places the shop's Redis, and the load generators that it starts from now on.
func (s *shop) useCores(c cores) {
	s.cores = c
	c.redis.apply(s.stack.Redis().PID())
}

// apply places all threads of a process, of which some may have ended. Later threads inherit it.
func (p placement) apply(pid int) {
	scheduling := unix.SchedAttr{Policy: unix.SCHED_NORMAL}
	if p.priority > 0 {
		scheduling = unix.SchedAttr{Policy: unix.SCHED_RR, Priority: p.priority}
	}

	for _, path := range must(filepath.Glob(fmt.Sprintf("/proc/%d/task/*", pid))) {
		thread := must(strconv.Atoi(filepath.Base(path)))

		err := errors.Join(unix.SchedSetaffinity(thread, &p.cpus), unix.SchedSetAttr(thread, &scheduling, 0))
		if !errors.Is(err, unix.ESRCH) {
			check(err)
		}
	}
}

// helper returns a command that runs this program in this place, with a variable that gives it another job.
// Placing it after its start would miss the threads that it is just creating.
func (p placement) helper(ctx context.Context, variable string) *exec.Cmd {
	var cpus []string

	for core := 0; len(cpus) < p.cpus.Count(); core++ {
		if p.cpus.IsSet(core) {
			cpus = append(cpus, strconv.Itoa(core))
		}
	}

	args := []string{"--cpu-list", strings.Join(cpus, ",")}
	if p.priority > 0 {
		args = append(args, "chrt", "--rr", strconv.Itoa(int(p.priority)))
	}

	cmd := exec.CommandContext(ctx, "taskset", append(args, must(os.Executable()))...)
	cmd.Env = []string{variable, "PATH=" + os.Getenv("PATH")}
	cmd.Stderr = os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}

	return cmd
}
