package schedule

import "time"

// Cron's own runner compares readings of the wall clock, so it starts nothing
// after that clock was put back. Here cron only says when a schedule is due.

// clockCheckInterval is how soon a step of the wall clock is noticed.
const clockCheckInterval = time.Second

// startTimer starts the job whenever it is due. place is its position in the list. The caller holds mu.
func (s *Scheduler) startTimer(e *entry, place int) {
	if pause, ok := e.when.(every); ok {
		first := time.Duration(pause) * time.Duration(place) / time.Duration(len(s.jobs))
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
