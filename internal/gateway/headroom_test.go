package gateway

import (
	"slices"
	"testing"
)

func TestHeadroomChangesOnlyWhenACrowdComesOrGoes(t *testing.T) {
	t.Parallel()
	var got []int
	h := &headroom{set: func(percent int) int {
		got = append(got, percent)
		return 0
	}}
	for _, connections := range []int64{1, 999, 1000, 999, 1000, 5000, 501, 500, 501, 0, 1200} {
		h.fit(connections)
	}
	if want := []int{40, 100, 40}; !slices.Equal(got, want) {
		t.Errorf("GOGC was set to %v, want %v", got, want)
	}
}

func TestHeadroomKeepsTheOperatorsChoice(t *testing.T) {
	t.Setenv("GOGC", "200")
	h := newHeadroom()
	if h.fit(5000); h.crowded {
		t.Error("GOGC was overridden")
	}
}
