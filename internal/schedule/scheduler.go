package schedule

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/robfig/cron/v3"
	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/trace"
)

// Recorder is told of runs. Its methods must not block.
type Recorder interface {
	JobStarted(run Run)
	JobFinished(run Run)
	// JobSkipped reports a scheduled run that did not take place.
	JobSkipped(job string, reason error)
}

// Options is what a [Scheduler] needs. All are optional.
type Options struct {
	Logger   *slog.Logger // nil: [slog.Default]
	Recorder Recorder
	// Gate is asked before each run. Any error, such as [ErrPaused], keeps the job from running.
	Gate func(ctx context.Context, job string, manual bool) error
}

// Scheduler runs jobs. It cannot be started again after a stop.
type Scheduler struct {
	opts   Options
	wall   func() time.Time // the wall clock, which may be stepped
	base   context.Context  //nolint:containedctx // the scheduler's life, to which every run is bound
	cancel context.CancelFunc

	mu      sync.Mutex
	jobs    []*entry
	started bool
	stopped bool
	running sync.WaitGroup // grows only under mu and while not stopped
	ticks   sync.WaitGroup // the jobs' clocks and the runs that they start
}

// entry is one job and its state, which Scheduler.mu guards.
type entry struct {
	job   Job
	when  cron.Schedule
	busy  bool
	began time.Time                 // of the run that is going on
	due   atomic.Pointer[time.Time] // when it is to be started next; not guarded by mu

	trouble  Outcome   // of the runs that fail in a row, or notRun; empty: the last one succeeded
	failures int       // how many they are
	told     time.Time // when that was last logged above level debug

	skipped     int // scopes that the last run without a failure left out
	skippedTold time.Time
}

// New returns a scheduler without jobs.
func New(opts Options) *Scheduler {
	if opts.Logger == nil {
		opts.Logger = slog.Default()
	}
	base, cancel := context.WithCancel(context.Background())
	return &Scheduler{
		opts:   opts,
		wall:   time.Now,
		base:   base,
		cancel: cancel,
	}
}

// Add registers a job. Call it before [Scheduler.Start].
func (s *Scheduler) Add(job Job) error {
	if err := job.validate(); err != nil {
		return err
	}
	when, err := ParseSchedule(job.Schedule)
	if err != nil {
		return fmt.Errorf("job %s: %w", job.Name, err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.started || s.stopped {
		return fmt.Errorf("job %s: added after the scheduler was started", job.Name)
	}
	if s.find(job.Name) != nil {
		return fmt.Errorf("job %s: added twice", job.Name)
	}
	s.jobs = append(s.jobs, &entry{job: job, when: when})
	return nil
}

// find returns the named job or nil; the caller holds mu.
func (s *Scheduler) find(name string) *entry {
	i := slices.IndexFunc(s.jobs, func(e *entry) bool { return e.job.Name == name })
	if i < 0 {
		return nil
	}
	return s.jobs[i]
}

// Start returns at once. It staggers the first runs of jobs with a fixed pause. A second call does
// nothing.
func (s *Scheduler) Start() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.stopped {
		return ErrStopped
	}
	if s.started {
		return nil
	}
	s.started = true
	for _, e := range s.jobs {
		s.startTimer(e)
	}
	return nil
}

// Stop cancels all runs and waits for them until ctx ends. It may be called at any time, and again.
func (s *Scheduler) Stop(ctx context.Context) error {
	s.mu.Lock()
	s.stopped = true
	s.mu.Unlock()
	s.cancel()

	done := make(chan struct{})
	go func() {
		defer close(done)
		s.ticks.Wait()   // scheduled runs, their last log line included
		s.running.Wait() // runs by hand
	}()
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("stop jobs: still running: %s: %w", strings.Join(s.busy(), ", "), context.Cause(ctx))
	}
}

func (s *Scheduler) busy() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	var names []string
	for _, e := range s.jobs {
		if e.busy {
			names = append(names, e.job.Name)
		}
	}
	return names
}

// Run runs a job now, in the caller's goroutine. It returns [ErrAlreadyRunning] if the job is running.
func (s *Scheduler) Run(ctx context.Context, name string) (Run, error) {
	s.mu.Lock()
	e := s.find(name)
	s.mu.Unlock()
	if e == nil {
		return Run{}, fmt.Errorf("job %s: %w", name, ErrUnknownJob)
	}
	run, err := s.try(ctx, e, true)
	if err != nil {
		return Run{}, fmt.Errorf("job %s: %w", name, err)
	}
	return run, run.Err
}

// Status is what is known of a job.
type Status struct {
	Name string
	Next time.Time // zero while the scheduler is not started
}

// Jobs lists all jobs in the order in which they were added.
func (s *Scheduler) Jobs() []Status {
	s.mu.Lock()
	defer s.mu.Unlock()
	out := make([]Status, 0, len(s.jobs))
	for _, e := range s.listed() {
		st := Status{Name: e.job.Name}
		if s.started && !s.stopped {
			st.Next = s.nextRun(e)
		}
		out = append(out, st)
	}
	return out
}

// listed returns the jobs that are not auxiliary. The caller holds mu.
func (s *Scheduler) listed() []*entry {
	return slices.DeleteFunc(slices.Clone(s.jobs), func(e *entry) bool { return e.job.Auxiliary })
}

func (s *Scheduler) records(e *entry) bool { return s.opts.Recorder != nil && !e.job.Auxiliary }

// RunEarly makes a scheduled run of a job now, which is gated and logged like any other. It reports whether that is settled:
// false means that the run has failed or could not begin, and is worth repeating.
func (s *Scheduler) RunEarly(name string) (settled bool) {
	s.mu.Lock()
	e := s.find(name)
	s.mu.Unlock()

	return e == nil || s.tick(e)
}

// tick is a scheduled run. Nobody waits for its error, so it is logged. Its result is that of [Scheduler.RunEarly].
func (s *Scheduler) tick(e *entry) (settled bool) {
	if e.job.Wanted != nil && !e.job.Wanted() {
		return true
	}

	run, err := s.try(s.base, e, false)
	log := s.opts.Logger.With("job", e.job.Name)
	switch {
	case errors.Is(err, ErrStopped):
		return true
	case errors.Is(err, ErrAlreadyRunning), errors.Is(err, ErrPaused):
		log.Debug("job skipped", "reason", err)
	case err != nil:
		log.Log(s.base, s.failed(e, notRun, slog.LevelWarn), "job not run", "error", err)
	default:
		s.logRun(log, e, run)
		return run.Err == nil
	}
	if s.records(e) {
		s.opts.Recorder.JobSkipped(e.job.Name, err)
	}

	return errors.Is(err, ErrPaused)
}

// try runs the job, unless it is running or the gate refuses.
func (s *Scheduler) try(ctx context.Context, e *entry, manual bool) (Run, error) {
	if err := s.acquire(e); err != nil {
		return Run{}, err
	}
	defer s.release(e)

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	detach := context.AfterFunc(s.base, cancel) // a run by hand ends with the scheduler, too
	defer detach()
	ctx, cancelLimit := context.WithTimeout(ctx, e.job.totalLimit())
	defer cancelLimit()
	ctx = context.WithValue(ctx, limitKey{}, e.job.Limit)

	if s.opts.Gate != nil && !e.job.Auxiliary {
		if err := s.opts.Gate(ctx, e.job.Name, manual); err != nil {
			if s.base.Err() != nil { // the shutdown has cancelled the gate's query
				err = ErrStopped
			}
			return Run{}, err
		}
	}
	run := Run{Job: e.job.Name, Manual: manual, Started: time.Now()}
	if s.records(e) {
		s.opts.Recorder.JobStarted(run)
	}
	ctx, span := otel.Tracer(tracerName).Start(ctx, "job "+e.job.Name, trace.WithNewRoot())
	run.TraceID = traceID(span)
	work := e.job.Run
	if manual && e.job.RunByHand != nil {
		work = e.job.RunByHand
	}
	run.Items, run.Err = recovering(ctx, work)
	run.Finished = time.Now()
	run.Outcome, run.Changed = outcome(ctx, run.Err), run.Items.changed(e.job.Quiet)
	run.markPartial()
	endSpan(span, run)
	if s.records(e) {
		s.opts.Recorder.JobFinished(run)
	}
	return run, nil
}

// acquire takes the job for one run, or says why it may not run.
func (s *Scheduler) acquire(e *entry) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.stopped:
		return ErrStopped
	case e.busy:
		return ErrAlreadyRunning
	}
	e.busy, e.began = true, time.Now()
	s.running.Add(1)
	return nil
}

func (s *Scheduler) release(e *entry) {
	s.mu.Lock()
	e.busy = false
	s.mu.Unlock()
	s.running.Done()
}

// outcome classifies a run's error by the state of its context.
func outcome(ctx context.Context, err error) Outcome {
	_, panicked := errors.AsType[*panicError](err)
	_, partTimedOut := errors.AsType[*timeoutError](err)

	switch {
	case err == nil:
		return Succeeded
	case panicked:
		return Panicked
	case partTimedOut, errors.Is(ctx.Err(), context.DeadlineExceeded):
		return TimedOut
	case ctx.Err() != nil:
		return Cancelled
	default:
		return Failed
	}
}

// panicError is what a panic in a job becomes.
type panicError struct {
	value any
	stack []byte
}

func (p *panicError) Error() string { return fmt.Sprintf("panic: %v", p.value) }

// recovering turns a panic into an error.
func recovering(ctx context.Context, run func(context.Context) (Result, error)) (items Result, err error) {
	defer func() {
		if v := recover(); v != nil {
			items, err = nil, &panicError{value: v, stack: debug.Stack()}
		}
	}()
	return run(ctx)
}

// Cron's own runner compares readings of the wall clock, so it starts nothing
// after that clock was put back. Here cron only says when a schedule is due.

// clockCheckInterval is how soon a step of the wall clock is noticed.
const clockCheckInterval = time.Second

// startTimer starts the job whenever it is due. The caller holds mu.
func (s *Scheduler) startTimer(e *entry) {
	if pause, ok := e.when.(every); ok {
		first := e.job.Offset
		if listed := s.listed(); !e.job.Auxiliary {
			first = time.Duration(pause) * time.Duration(slices.Index(listed, e)) / time.Duration(len(listed))
		}
		e.expect(first)
		s.ticks.Go(func() { s.byPause(e, first, time.Duration(pause)) })
		return
	}
	next, wait := e.nextDate(s.wall())
	s.ticks.Go(func() { s.byCalendar(e, next, wait) })
}

// byPause never waits longer than the pause, whatever the wall clock does.
func (s *Scheduler) byPause(e *entry, first, pause time.Duration) {
	for timer := time.NewTimer(first); s.await(timer.C); timer.Reset(pause) {
		e.expect(pause)
		s.ticks.Go(func() { s.tick(e) })
	}
}

// byCalendar follows the wall clock. If the clock jumps over several due times, the job runs once.
func (s *Scheduler) byCalendar(e *entry, next time.Time, wait time.Duration) {
	for !next.IsZero() && s.await(time.After(min(wait, clockCheckInterval))) {
		now := s.wall()
		if !now.Before(next) {
			s.ticks.Go(func() { s.tick(e) })
		}
		next, wait = e.nextDate(now)
	}
}

// nextDate notes and returns the job's first time after now; zero means never.
func (e *entry) nextDate(now time.Time) (next time.Time, wait time.Duration) {
	if next = e.when.Next(now.UTC()); next.IsZero() {
		e.due.Store(nil)
		return next, 0
	}
	wait = next.Sub(now)
	e.expect(wait)
	return next, wait
}

// expect notes when the job is to be started next, on the monotonic clock.
func (e *entry) expect(wait time.Duration) { e.due.Store(new(time.Now().Add(wait))) }

// nextRun is when the job is started next, as the wall clock now stands.
func (s *Scheduler) nextRun(e *entry) time.Time {
	now := s.wall().UTC()
	if _, ok := e.when.(every); ok {
		return now.Add(time.Until(*e.due.Load()))
	}
	return e.when.Next(now)
}

// await reports false if the scheduler was stopped first.
func (s *Scheduler) await(timer <-chan time.Time) bool {
	select {
	case <-timer:
		return true
	case <-s.base.Done():
		return false
	}
}

// stallSlack allows for a machine that is overloaded or was suspended.
const stallSlack = 30 * time.Second

// Stalled returns an error for each job that runs far beyond its time limit, or is overdue and was not
// started. Only a defect causes that, so the process should be restarted. A job that fails or is paused is
// not stalled: a restart would not help it.
func (s *Scheduler) Stalled() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.started || s.stopped {
		return nil
	}
	now := time.Now()
	var errs []error
	for _, e := range s.jobs {
		if late := now.Sub(e.began) - e.job.totalLimit(); e.busy && late > max(e.job.totalLimit(), stallSlack) {
			errs = append(errs, fmt.Errorf("job %s: still running %s after its time limit of %s", e.job.Name, late.Round(time.Second), e.job.totalLimit()))
		}
		if due := e.due.Load(); due != nil && now.Sub(*due) > stallSlack {
			errs = append(errs, fmt.Errorf("job %s: not started, although it has been due for %s", e.job.Name, now.Sub(*due).Round(time.Second)))
		}
	}
	return errors.Join(errs...)
}
