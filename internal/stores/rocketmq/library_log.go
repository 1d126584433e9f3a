package rocketmq

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/apache/rocketmq-client-go/v2/rlog"
)

// The library's logger is an unsynchronised global, so it must be set before any client exists.
func init() { rlog.SetLogger(libraryLog{}) }

// pullFailureLines are the library's only sign that a consumer cannot read a queue.
var pullFailureLines = []string{"pull message from broker error", "fetch offset of mq from broker error"}

// pullFailureMemory exceeds the three seconds after which the library repeats a failed pull.
const pullFailureMemory = 5 * time.Second

type pullFailure struct {
	at    time.Time
	cause any
}

// lastPullFailure is shared by all groups, because the library's log does not always name one.
var lastPullFailure atomic.Pointer[pullFailure]

func recentPullFailure() error {
	last := lastPullFailure.Load()
	if last == nil || time.Since(last.at) > pullFailureMemory {
		return nil
	}

	return fmt.Errorf("cannot pull from a broker. Check that it is up, and lets the group consume: %v", last.cause)
}

// libraryLog logs the official client's failures at debug level, since callers get them as results too.
type libraryLog struct{}

func (libraryLog) log(msg string, fields map[string]any) {
	if slices.Contains(pullFailureLines, msg) {
		lastPullFailure.Store(&pullFailure{time.Now(), fields[rlog.LogKeyUnderlayError]})
	}

	if !slog.Default().Enabled(context.Background(), slog.LevelDebug) {
		return
	}
	attrs := []slog.Attr{slog.String("component", "rocketmq-client")}
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		if name != "message" && name != rlog.LogKeyMessages { // A body has the user id.
			attrs = append(attrs, slog.String(name, fmt.Sprint(fields[name])))
		}
	}
	slog.LogAttrs(context.Background(), slog.LevelDebug, msg, attrs...)
}

func (libraryLog) Debug(string, map[string]any)                {}
func (libraryLog) Info(string, map[string]any)                 {}
func (l libraryLog) Warning(msg string, fields map[string]any) { l.log(msg, fields) }
func (l libraryLog) Error(msg string, fields map[string]any)   { l.log(msg, fields) }
func (l libraryLog) Fatal(msg string, fields map[string]any)   { l.log(msg, fields) }
func (libraryLog) Level(string)                                {}
func (libraryLog) OutputPath(string) error                     { return nil }
