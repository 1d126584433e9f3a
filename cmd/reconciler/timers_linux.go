package main

import (
	"os"
	"os/exec"
	"runtime"
	"syscall"
	"time"
)

const (
	kernelSlack = uintptr(50 * time.Microsecond)
	daemonSlack = uintptr(time.Millisecond)
	// relaxedMark prevents an endless loop where the kernel ignores the setting.
	relaxedMark = "_RECONCILER_TIMERS_RELAXED"
)

// relaxTimers lets the kernel fire the process's timers up to a millisecond late. Otherwise Go's monitor thread
// wakes dozens of times in every pass, which is a seventh of an idle daemon's work.
//
// That thread is running already, and only new threads inherit the setting. So the program replaces itself, under
// the same process id. It just goes on if that fails, or if somebody has chosen a slack, as the systemd unit does.
func relaxTimers() {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	slack, _, _ := syscall.RawSyscall(syscall.SYS_PRCTL, syscall.PR_GET_TIMERSLACK, 0, 0)
	program, err := exec.LookPath(os.Args[0])
	if err != nil || !isThisProgram(program) || slack != kernelSlack || os.Getenv(relaxedMark) != "" {
		return
	}
	if _, _, errno := syscall.RawSyscall(syscall.SYS_PRCTL, syscall.PR_SET_TIMERSLACK, daemonSlack, 0); errno == 0 {
		_ = syscall.Exec(program, os.Args, append(os.Environ(), relaxedMark+"=1")) //nolint:gosec // this very program
	}
}

func isThisProgram(path string) bool {
	named, errNamed := os.Stat(path)
	running, errRunning := os.Stat("/proc/self/exe")
	return errNamed == nil && errRunning == nil && os.SameFile(named, running)
}
