package bench

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/jackc/pgx/v5"
	"golang.org/x/sys/unix"
)

// cores says where each process runs. The generator is this process, with its buyers, proxies and job queues.
type cores struct{ redis, generator, others unix.CPUSet }

// sharedCores lets every process run anywhere.
var sharedCores = func() cores {
	var all unix.CPUSet
	check(unix.SchedGetaffinity(0, &all))

	return cores{all, all, all}
}()

// dividedCores gives Redis a core of its own. The generator gets half of the rest, or shares it if that is one core.
func dividedCores(t *testing.T) cores {
	t.Helper()

	c := cores{others: sharedCores.others}
	if c.others.Count() < 2 {
		t.Fatal("this row needs two cores")
	}

	c.redis = takeCores(&c.others, 1)

	c.generator = c.others
	if half := c.others.Count() / 2; half > 0 {
		c.generator = takeCores(&c.others, half)
	}

	return c
}

func takeCores(from *unix.CPUSet, n int) (taken unix.CPUSet) {
	for core := 0; taken.Count() < n; core++ {
		if from.IsSet(core) {
			from.Clear(core)
			taken.Set(core)
		}
	}

	return taken
}

// pin moves this process and the shop's servers.
func (s *shop) pin(c cores) {
	confine(s.stack.Redis().PID(), c.redis)
	confine(os.Getpid(), c.generator)

	for _, server := range append(s.stack.Brokers(), s.stack.NameServer(), s.stack.Postgres()) {
		confine(server.PID(), c.others)
	}

	for _, session := range must(pgx.CollectRows(must(s.db.Query(s.ctx, `SELECT pid FROM pg_stat_activity`)), pgx.RowTo[int])) {
		confine(session, c.others)
	}
}

// useCores moves all processes of the shop and its rival.
func (s *realShop) useCores(c cores) {
	s.cores = c
	s.pin(c)
	s.rival.pin(c)
	confine(s.pid, c.others)

	if s.consumer != nil {
		confine(s.consumer.Pid, c.others)
	}
}

// confine keeps all threads of a process on the cores. The process or a thread may have ended.
func confine(pid int, cores unix.CPUSet) {
	for _, thread := range must(filepath.Glob(fmt.Sprintf("/proc/%d/task/*", pid))) {
		if err := unix.SchedSetaffinity(must(strconv.Atoi(filepath.Base(thread))), &cores); !errors.Is(err, unix.ESRCH) {
			check(err)
		}
	}
}
