package bench

import (
	"flag"
	"runtime/debug"
	"slices"
	"sync"
	"testing"
)

var quick = flag.Bool("quick", false, "leave out the rows that need a million reservations or a minute")

// A result is one measured piece of work.
type result struct {
	work   string
	unit   string // of value and of the references' values, such as "/s" or "MiB"
	value  float64
	turns  []float64 // the measurements of which value is the median, if their range is to be shown
	aim    bound     // is only reported
	want   bound     // is required, so it needs a margin for noise
	does   string    // what it guarantees, or how it was measured
	limit  string    // why an aim may be missed; the page shows it only then
	beside []reference
}

// against is the result's ratio to a reference. Two counts of zero are equal.
func (r result) against(ref reference) float64 {
	if r.value == ref.value {
		return 1
	}
	return r.value / ref.value
}

// missesAim reports whether the result, or its ratio to a reference, falls short of a target.
func (r result) missesAim() bool {
	return !r.aim.met(r.value) || slices.ContainsFunc(r.beside, func(ref reference) bool { return !ref.aim.met(r.against(ref)) })
}

// A reference is something else that was measured in the same run.
type reference struct {
	name      string
	value     float64
	turns     []float64
	aim, want bound // for the result's value divided by this one
	does      string
}

// medianOf is a reference that was measured several times.
func medianOf(name string, turns []float64) reference {
	return reference{name: name, value: quantile(turns, 0.5), turns: turns}
}

// A bound is a least or a greatest value. The zero bound allows any.
type bound struct{ atLeast, atMost float64 }

func (b bound) met(v float64) bool { return v >= b.atLeast && (b.atMost == 0 || v <= b.atMost) }

// verdict is the bound as the table shows it, with a remark if the value does not meet it.
func (b bound) verdict(v float64, remark string) string {
	var text string
	switch {
	case b.atLeast > 0:
		text = "≥ " + figure(b.atLeast, "")
	case b.atMost > 0:
		text = "≤ " + figure(b.atMost, "")
	}
	if !b.met(v) {
		text += " " + remark
	}
	return text
}

// The rows of the page's tables.
var (
	inLargeShop, inMediumShop, inEmptyShop []result
	recording                              sync.Mutex
)

func allResults() []result { return slices.Concat(inLargeShop, inMediumShop, inEmptyShop) }

// record adds a result to the microbenchmarks.
func record(t *testing.T, r result) {
	t.Helper()
	recordIn(t, &inEmptyShop, r)
}

// recordIn adds a result to a table, and fails the test if it breaks a bound.
func recordIn(t *testing.T, table *[]result, r result) {
	t.Helper()

	recording.Lock()
	defer recording.Unlock()

	// A run that is cut short prints no table.
	t.Logf("%s: %s", r.work, withRange(r.value, r.turns, r.unit))
	for _, ref := range r.beside {
		t.Logf("  %s: %s", ref.name, withRange(ref.value, ref.turns, r.unit))
	}

	*table = append(*table, r)
	require(t, r)
}

func require(t *testing.T, r result) {
	t.Helper()
	if !r.want.met(r.value) {
		t.Errorf("%s: %s, %s", r.work, figure(r.value, r.unit), r.want.verdict(r.value, "is required"))
	}
	for _, ref := range r.beside {
		if ratio := r.against(ref); !ref.want.met(ratio) {
			t.Errorf("%s, against %s: ratio %.2f, %s", r.work, ref.name, ratio, ref.want.verdict(ratio, "is required"))
		}
	}
}

// long marks a test that the quick run leaves out.
func long(t *testing.T) {
	t.Helper()
	if *quick {
		t.Skip("not part of the quick run")
	}
}

// medians takes each measurement three times and returns its median. They take turns, so that a busy
// moment of the machine does not fall on one of them alone.
func medians(measurements ...func() float64) []float64 { return mediansOf(3, measurements...) }

func mediansOf(turns int, measurements ...func() float64) []float64 {
	values := make([][]float64, len(measurements))
	for range turns {
		for i, measure := range measurements {
			values[i] = append(values[i], measure())
		}
	}
	middle := make([]float64, len(values))
	for i := range values {
		middle[i] = quantile(values[i], 0.5)
	}
	return middle
}

func quantile(values []float64, q float64) float64 {
	return slices.Sorted(slices.Values(values))[int(q*float64(len(values)-1))]
}

// failOnPanic keeps a panic from ending the whole run. Every test defers it.
func failOnPanic(t *testing.T) {
	t.Helper()

	if cause := recover(); cause != nil { //nolint:revive // its callers defer it
		t.Errorf("%v\n%s", cause, debug.Stack())
	}
}

// check and must panic if the benchmark itself fails.
func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](v T, err error) T {
	check(err)
	return v
}
