package schedule

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// Detect runs a detector: a part of a job that may fail alone. It gives the detector its own time limit, and turns a
// panic into an error. The job continues, and joins that error to its own. If only detectors fail, the run is [Partial].
func Detect(ctx context.Context, name string, limit time.Duration, review func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()

	_, err := Recovering(ctx, func(ctx context.Context) (Result, error) { return nil, review(ctx) })
	if err != nil {
		return &detectorError{name: name, cause: err}
	}

	return nil
}

type detectorError struct {
	name  string
	cause error
}

func (e *detectorError) Error() string { return fmt.Sprintf("detector %s: %v", e.name, e.cause) }

func (e *detectorError) Unwrap() error { return e.cause }

// onlyDetectorsFailed reports whether a job has done its own work in spite of err.
func onlyDetectorsFailed(err error) bool {
	detectors, others := countFailures(err)
	return detectors > 0 && others == 0
}

// joined is the result of [errors.Join].
type joined interface{ Unwrap() []error }

var _ joined = errors.Join(ErrStopped).(joined) //nolint:errcheck,errorlint // its type is private, so this is checked at startup

// countFailures counts the parts of a joined error. Skipped scopes are no failure.
func countFailures(err error) (detectors, others int) {
	switch err := err.(type) { //nolint:errorlint // every part counts, and errors.As stops at the first match
	case Skipping:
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
