package bench

import (
	"flag"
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
	limit  string    // what keeps it from being better, and so why an aim is missed
	tenth  string    // the same figure in a shop a tenth the size
	beside []reference
}

// against is the result's ratio to a reference. Two counts of zero are equal.
func (r result) against(ref reference) float64 {
	if r.value == ref.value {
		return 1
	}
	return r.value / ref.value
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

// The rows of the tables.
var (
	againstRiver, inRealShop, results []result
	recording                         sync.Mutex
)

// record adds a result to the table, and fails the test if it breaks a bound.
func record(t *testing.T, r result) {
	t.Helper()
	recording.Lock()
	defer recording.Unlock()
	results = append(results, r)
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

// check and must end the run if the benchmark itself fails, in whichever goroutine.
func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](v T, err error) T {
	check(err)
	return v
}
