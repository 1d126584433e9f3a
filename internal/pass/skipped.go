package pass

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/seckill/reconciler/reservation"
)

// SkippedError is the error of a pass that did all its work but for scopes that
// need a person. A single pass is incomplete with it. For the schedule it is no
// failure: it would repeat in every run, and hide the failures that are new.
type SkippedError struct {
	reasons map[reservation.Scope]error
}

// SkippedScopes is how many they are.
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

// Skipped notes a scope whose data is lost or damaged, so that no retry helps.
// A server that does not answer is [Tally.Failed].
func (t *Tally) Skipped(s reservation.Scope, reason error) {
	if t.skipped == nil {
		t.skipped = &SkippedError{reasons: map[reservation.Scope]error{}}
	}
	t.skipped.reasons[s] = reason
}

// Unread notes why a scope could not be read: it is skipped if its data is
// damaged, and any other error is a failure.
func (t *Tally) Unread(s reservation.Scope, err error, damaged bool) {
	if damaged {
		t.Skipped(s, err)
		return
	}
	t.Failed(err)
}

// HasFailed says whether anything went wrong, skipped scopes aside.
func (t *Tally) HasFailed() bool { return len(t.errs) > 0 }

// UnreadableError says that what stands under a key is not what the contract puts
// there, so that no retry helps.
type UnreadableError struct {
	Key string
	Err error
}

func (e *UnreadableError) Error() string { return e.Key + " cannot be read: " + e.Err.Error() }

// Unwrap is the reason.
func (e *UnreadableError) Unwrap() error { return e.Err }
