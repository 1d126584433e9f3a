package main

import (
	"strings"
	"testing"
)

func TestTimingsBeginWithTheSlowest(t *testing.T) {
	var out strings.Builder
	err := printTimings(&out, []*result{
		{name: "quick", seconds: 2, passed: 1},
		{name: "slow", seconds: 11, passed: 2, slowest: event{Test: "TestLong", Seconds: 9}},
	})
	const want = "SECONDS PACKAGE SLOWEST TEST 11.0 slow TestLong (9.0 s) 2.0 quick"
	if got := strings.Join(strings.Fields(out.String()), " "); got != want || err != nil {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}

func TestSummaryOfAPassingRunIsOneLine(t *testing.T) {
	var out strings.Builder
	err := summarize(&out, []*result{{name: "a", passed: 1}, {name: "b", passed: 2}}, "7")
	if out.String() != "3 passed, 0 failed\n" || err != nil {
		t.Errorf("got %q, %v", &out, err)
	}
}
