package schedule

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// Detect runs a detector: a part of a job that may fail alone. It gives the detector a whole [Job.Limit], and turns a
// panic into an error. The job continues, and joins that error to its own.
func Detect[Name ~string](ctx context.Context, name Name, review func(context.Context) error) error {
	_, err := RunParts(ctx, 1, func(ctx context.Context) (Result, error) { return nil, review(ctx) })
	if err != nil {
		return &detectorError{name: string(name), cause: err}
	}

	return nil
}

// limitKey is the context key of the running job's [Job.Limit].
type limitKey struct{}

// RunParts runs some parts of a job, with one [Job.Limit] for each, so that later parts keep their time. It turns a
// panic into an error. Outside a scheduler there is no limit.
func RunParts(ctx context.Context, parts int, work func(context.Context) (Result, error)) (Result, error) {
	limit, scheduled := ctx.Value(limitKey{}).(time.Duration)
	if !scheduled {
		return recovering(ctx, work)
	}

	ctx, cancel := context.WithTimeout(ctx, time.Duration(parts)*limit)
	defer cancel()

	result, err := recovering(ctx, work)
	if _, failures := countFailures(err); failures > 0 && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return result, &timeoutError{cause: err}
	}

	return result, err
}

// timeoutError marks the failure of a part that has used up its time.
type timeoutError struct{ cause error }

func (e *timeoutError) Error() string { return e.cause.Error() }

func (e *timeoutError) Unwrap() error { return e.cause }

type detectorError struct {
	name  string
	cause error
}

func (e *detectorError) Error() string { return fmt.Sprintf("detector %s: %v", e.name, e.cause) }

func (e *detectorError) Unwrap() error { return e.cause }

// OnlyDetectorsFailed reports whether the job has done its own work in spite of the run's error.
func (r *Run) OnlyDetectorsFailed() bool {
	detectors, others := countFailures(r.Err)
	return detectors > 0 && others == 0 && r.Outcome != Cancelled
}

// joined is the result of [errors.Join].
type joined interface{ Unwrap() []error }

var _ joined = errors.Join(ErrStopped).(joined) //nolint:errcheck // its type is private, so this is checked at startup

// countFailures counts the parts of a joined error. Skipped scopes are no failure.
func countFailures(err error) (detectors, others int) {
	switch err := err.(type) { //nolint:errorlint // every part counts, and errors.As stops at the first match
	case nil, Skipping:
		return 0, 0
	case *detectorError:
		return 1, 0
	case joined:
		for _, part := range err.Unwrap() {
			moreDetectors, moreOthers := countFailures(part)
			detectors += moreDetectors
			others += moreOthers
		}
		return detectors, others
	default:
		return 0, 1
	}
}
