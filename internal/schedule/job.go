// Package schedule runs jobs, on a schedule or by hand. A job never overlaps itself, has a time limit, and
// runs again after a panic.
package schedule

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"
	_ "time/tzdata" // CRON_TZ and TZ must work where there are no zone files, as in the image

	"github.com/robfig/cron/v3"
)

// Job is one worker.
type Job struct {
	// Name is the job's name in commands, logs and metrics.
	Name string
	// Schedule is read by [ParseSchedule]. Times are in UTC.
	Schedule string
	// Limit is the longest time of one run without detectors; its context ends then.
	Limit time.Duration
	// Detectors is how often a run calls [Detect]. Each call adds Limit to the run's time.
	Detectors int
	// Auxiliary marks work that only speeds up another job. It is logged, but not gated, recorded or listed.
	Auxiliary bool
	// Offset is the time until an auxiliary job's first run.
	Offset time.Duration
	// Wanted, if set, is asked when the job is due. If it returns false, nothing is run, traced or logged.
	Wanted func() bool
	// Quiet names the items that alone are not worth a log line.
	Quiet []string
	// Run does one pass and returns soon after its context ends. Its result counts even with an error.
	Run func(ctx context.Context) (Result, error)
	// RunByHand, if set, replaces Run when an operator asks for the job.
	RunByHand func(ctx context.Context) (Result, error)
}

func (j Job) totalLimit() time.Duration { return time.Duration(1+j.Detectors) * j.Limit }

func (j Job) validate() error {
	switch {
	case j.Name == "":
		return errors.New("a job has no name")
	case j.Run == nil:
		return fmt.Errorf("job %s: has nothing to run", j.Name)
	case j.Limit <= 0:
		return fmt.Errorf("job %s: limit %s is not above 0", j.Name, j.Limit)
	}
	return nil
}

// Skipping is the error of a run that only skipped some scopes. It is not a failure. If it is wrapped or
// joined, something else has failed.
type Skipping interface {
	error
	SkippedScopes() int
}

// ItemSkippedScopes is the key under which a run's [Result] counts skipped scopes.
const ItemSkippedScopes = "skipped_scopes"

// Result counts what a run did, by name.
type Result map[string]int

// changed reports whether any item other than the quiet ones was counted.
func (r Result) changed(quiet []string) bool {
	for name, n := range r {
		if n != 0 && !slices.Contains(quiet, name) {
			return true
		}
	}
	return false
}

// LogValue renders the counts that are not zero, by name.
func (r Result) LogValue() slog.Value {
	var attrs []slog.Attr
	for _, name := range slices.Sorted(maps.Keys(r)) {
		if r[name] != 0 {
			attrs = append(attrs, slog.Int(name, r[name]))
		}
	}
	return slog.GroupValue(attrs...)
}

// String is the counts that are not zero, such as "deferred=2 sent=10".
func (r Result) String() string {
	var parts []string
	for _, name := range slices.Sorted(maps.Keys(r)) {
		if r[name] != 0 {
			parts = append(parts, fmt.Sprintf("%s=%d", name, r[name]))
		}
	}
	return strings.Join(parts, " ")
}

// Outcome is how a run ended.
type Outcome string

// The outcomes.
const (
	Succeeded Outcome = "success"
	Partial   Outcome = "partial" // some scopes were skipped
	Failed    Outcome = "error"
	Panicked  Outcome = "panic"
	TimedOut  Outcome = "timeout"   // failed after its time limit
	Cancelled Outcome = "cancelled" // failed because the scheduler or the caller stopped it
)

// Run is one run of a job.
type Run struct {
	Job      string
	Manual   bool // by hand rather than by the schedule
	Started  time.Time
	Finished time.Time // zero while it is running
	Outcome  Outcome
	Items    Result
	Err      error  // nil exactly when Outcome is Succeeded or Partial
	Skipped  error  // why scopes were left out, if Outcome is Partial
	Changed  bool   // it did something that is worth a line in the log
	TraceID  string // of its trace; empty if it was not traced
}

// markPartial makes a partial run of one whose only error is skipped scopes.
func (r *Run) markPartial() {
	skipped, ok := r.Err.(Skipping) //nolint:errorlint // see Skipping
	if !ok {
		return
	}
	items := Result{ItemSkippedScopes: skipped.SkippedScopes()}
	maps.Copy(items, r.Items)
	r.Outcome, r.Items, r.Skipped, r.Err = Partial, items, skipped, nil
}

// Reasons for which a run does not take place.
var (
	ErrUnknownJob     = errors.New("there is no such job")
	ErrAlreadyRunning = errors.New("already running")
	ErrPaused         = errors.New("paused")
	ErrStopped        = errors.New("the scheduler has been stopped")
)

// MinPause is the shortest pause of an "@every" schedule.
const MinPause = 10 * time.Millisecond

// every is a fixed pause, of any length: cron's own has whole seconds only.
type every time.Duration

func (e every) Next(t time.Time) time.Time { return t.Add(time.Duration(e)) }

var parser = cron.NewParser(cron.Second | cron.Minute | cron.Hour | cron.Dom | cron.Month | cron.Dow | cron.Descriptor)

// NextByClock returns the first time after now that a schedule names, or the zero time if it names no times of day.
func NextByClock(spec string, now time.Time) time.Time {
	s, err := ParseSchedule(spec)
	if fields, ok := s.(*cron.SpecSchedule); err == nil && ok {
		return fields.Next(now.UTC())
	}
	return time.Time{}
}

// ParseSchedule reads "@every <duration>" (of [MinPause] or more), a descriptor such
// as "@hourly", or six cron fields beginning with the second. They are in UTC,
// unless "CRON_TZ=<zone> " stands before them.
func ParseSchedule(spec string) (cron.Schedule, error) {
	if text, ok := strings.CutPrefix(spec, "@every "); ok {
		pause, err := time.ParseDuration(strings.TrimSpace(text))
		if err != nil {
			return nil, fmt.Errorf("schedule %q: want @every and a duration such as 300ms: %w", spec, err)
		}
		if pause < MinPause {
			return nil, fmt.Errorf("schedule %q: shorter than %s", spec, MinPause)
		}
		return every(pause), nil
	}
	if zoned := strings.HasPrefix(spec, "TZ=") || strings.HasPrefix(spec, "CRON_TZ="); zoned && !strings.Contains(spec, " ") {
		return nil, fmt.Errorf("schedule %q: a time zone must be followed by a blank and the times", spec) // cron would panic
	}
	s, err := parser.Parse(spec)
	if err != nil {
		return nil, fmt.Errorf("schedule %q: %w", spec, err)
	}
	return s, nil
}
