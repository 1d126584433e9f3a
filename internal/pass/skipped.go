package pass

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/seckill/reconciler/reservation"
)

// SkippedError means that a pass did all its work except in scopes that need a person. The schedule does
// not count it as a failure: it would repeat in every run and hide new failures.
type SkippedError struct {
	reasons map[reservation.Scope]error
}

// SkippedScopes is the number of skipped scopes.
func (e *SkippedError) SkippedScopes() int { return len(e.reasons) }

// Unwrap lists the reasons, in a fixed order.
func (e *SkippedError) Unwrap() []error {
	return slices.SortedFunc(maps.Values(e.reasons), func(a, b error) int { return strings.Compare(a.Error(), b.Error()) })
}

func (e *SkippedError) Error() string {
	reasons := e.Unwrap()
	text := errors.Join(reasons[:min(len(reasons), maxErrors)]...).Error()
	if more := len(reasons) - maxErrors; more > 0 {
		text += fmt.Sprintf("\nand %d more scopes", more)
	}
	return text
}

// Skipped records a scope whose data is lost or damaged, so that no retry helps.
func (t *Tally) Skipped(s reservation.Scope, reason error) {
	if t.skipped == nil {
		t.skipped = &SkippedError{reasons: map[reservation.Scope]error{}}
	}
	t.skipped.reasons[s] = reason
}

// Unread records a scope that could not be read: as skipped if it is damaged, otherwise as a failure.
func (t *Tally) Unread(s reservation.Scope, err error, damaged bool) {
	if damaged {
		t.Skipped(s, err)
		return
	}
	t.Failed(err)
}

// HasFailed reports whether anything went wrong, apart from skipped scopes.
func (t *Tally) HasFailed() bool { return len(t.errs) > 0 }

// UnreadableError means that a key holds damaged data, so that no retry helps.
type UnreadableError struct {
	Key string
	Err error
}

func (e *UnreadableError) Error() string { return e.Key + " cannot be read: " + e.Err.Error() }

// Unwrap is the reason.
func (e *UnreadableError) Unwrap() error { return e.Err }
