package bench

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"

	"github.com/jackc/pgx/v5"
	"golang.org/x/sys/unix"
)

// divideCores gives half of the cores to Redis and this process, as if they had a machine of their own, until the
// test ends. The other services get the other half, and so does each process given to the returned function.
func (s *shop) divideCores() (toOtherHalf func(pid int)) {
	var all unix.CPUSet
	check(unix.SchedGetaffinity(0, &all))
	if all.Count() < 2 {
		s.t.Fatal("this row needs two cores")
	}
	first, other := unix.CPUSet{}, all
	for core := 0; first.Count() < all.Count()/2; core++ {
		if all.IsSet(core) {
			first.Set(core)
			other.Clear(core)
		}
	}
	move := func(to unix.CPUSet, pids ...int) {
		for _, pid := range pids {
			confine(pid, to)
			s.t.Cleanup(func() { confine(pid, all) })
		}
	}
	move(first, os.Getpid(), s.stack.Redis().PID())
	move(other, s.stack.Postgres().PID(), s.stack.NameServer().PID())
	move(other, must(pgx.CollectRows(must(s.db.Query(s.ctx, `SELECT pid FROM pg_stat_activity`)), pgx.RowTo[int]))...)
	for _, broker := range s.stack.Brokers() {
		move(other, broker.PID())
	}
	return func(pid int) { confine(pid, other) }
}

// confine keeps all threads of a process on the cores. The process or a thread may have ended.
func confine(pid int, cores unix.CPUSet) {
	for _, thread := range must(filepath.Glob(fmt.Sprintf("/proc/%d/task/*", pid))) {
		if err := unix.SchedSetaffinity(must(strconv.Atoi(filepath.Base(thread))), &cores); !errors.Is(err, unix.ESRCH) {
			check(err)
		}
	}
}
