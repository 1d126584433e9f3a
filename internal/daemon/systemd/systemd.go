// Package systemd tells systemd when the daemon is ready, reloads and stops (sd_notify(3)), and feeds its watchdog.
//
// systemd restarts a daemon that stops feeding it. Its SIGABRT leaves the stacks of all goroutines in the log.
// Without NOTIFY_SOCKET nothing is sent.
package systemd

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"
)

// Notifier sends messages to systemd, and only logs a failure. It is safe for concurrent use.
type Notifier struct {
	log  *slog.Logger
	send func(state string) error

	mu       sync.Mutex // makes the order of messages that of the calls
	ready    bool
	stopping bool
	status   string
}

// New talks to the service manager that the environment names, if there is one.
func New(log *slog.Logger) *Notifier {
	return &Notifier{log: log, send: func(state string) error {
		_, err := daemon.SdNotify(false, state) // false: no service manager
		return err
	}}
}

// Ready reports that the service works or stands by. It stays ready: a lost lease shows only in the status line.
func (n *Notifier) Ready(status string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.ready, n.status = true, status
	n.tell(daemon.SdNotifyReady, statusLine(status))
}

// Status says what the service does now. Whether it is ready does not change.
func (n *Notifier) Status(status string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.status = status
	n.tell(statusLine(status))
}

// Stopping says that the service ends within limit, however short the manager's
// own limit for a stop (TimeoutStopSec=) is.
func (n *Notifier) Stopping(limit time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.tell(daemon.SdNotifyStopping, fmt.Sprintf("EXTEND_TIMEOUT_USEC=%d", limit.Microseconds()), statusLine("stopping"))
	n.stopping = true
}

// Reload announces a reload while do runs. Before [Notifier.Ready] it announces nothing, since a reload ends with
// READY.
func (n *Notifier) Reload(do func()) {
	n.mu.Lock()
	announced := n.ready
	if announced {
		n.tell(daemon.SdNotifyReloading, strings.TrimSpace(daemon.SdNotifyMonotonicUsec()), statusLine("reloading"))
	}
	n.mu.Unlock()
	do()
	if announced {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.tell(daemon.SdNotifyReady, statusLine(n.status))
	}
}

// WatchdogInterval returns WatchdogSec=, or 0 if there is no watchdog.
func WatchdogInterval() (time.Duration, error) {
	interval, err := daemon.SdWatchdogEnabled(false)
	if err != nil {
		return 0, fmt.Errorf("read the service manager's watchdog interval: %w", err)
	}
	return interval, nil
}

// feedsPerInterval leaves room for a feed that is late, and for one that is lost.
const feedsPerInterval = 3

// Watch feeds the watchdog while stalled returns nil, until ctx ends. It logs each stall once. With an interval of 0
// it only logs.
func (n *Notifier) Watch(ctx context.Context, interval time.Duration, stalled func() error) {
	pause := unwatchedPause
	if interval > 0 {
		pause = interval / feedsPerInterval
	}
	ticker := time.NewTicker(pause)
	defer ticker.Stop()
	was := false
	for {
		err := stalled()
		switch {
		case err == nil && interval > 0:
			n.feed()
		case err != nil && !was && interval > 0:
			n.log.Error("jobs have stalled; systemd's watchdog will restart this process", "error", err)
		case err != nil && !was:
			n.log.Error("jobs have stalled and there is no watchdog: restart this process", "error", err)
		}
		was = err != nil
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
	}
}

// unwatchedPause is the time between two checks without a watchdog.
const unwatchedPause = 15 * time.Second

func (n *Notifier) feed() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.tell(daemon.SdNotifyWatchdog)
}

// tell sends one message. After STOPPING it sends nothing, or systemd would think the service goes on. The caller
// holds mu.
func (n *Notifier) tell(lines ...string) {
	if n.stopping {
		return
	}
	if err := n.send(strings.Join(lines, "\n")); err != nil {
		n.log.Warn("cannot notify systemd", "message", lines[0], "error", err)
	}
}

// statusLine is one line: a line break would begin another variable.
func statusLine(status string) string {
	return "STATUS=" + strings.Join(strings.Fields(status), " ")
}
