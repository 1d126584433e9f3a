package suite

import (
	"strings"
	"testing"
)

func TestTimingsBeginWithTheSlowest(t *testing.T) {
	var out strings.Builder
	report := Report{results: []*result{
		{name: "quick", seconds: 2},
		{name: "slow", seconds: 11, slowest: event{Test: "TestLong", Seconds: 9}},
	}}
	err := report.PrintTimings(&out)
	const want = "SECONDS PACKAGE SLOWEST TEST 11.0 slow TestLong (9.0 s) 2.0 quick"
	if got := strings.Join(strings.Fields(out.String()), " "); got != want || err != nil {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}

func TestVerdictOfAPassingRunIsOneLine(t *testing.T) {
	var out strings.Builder
	report := Report{results: []*result{{passed: []string{"TestA"}}, {passed: []string{"TestB", "TestC"}}}}
	if passed := report.PrintVerdict(&out); out.String() != "PASS: 3 passed, 0 failed\n" || !passed {
		t.Errorf("got %q, passed: %t", &out, passed)
	}
}
