package condition

import (
	"maps"
	"strings"
	"testing"
	"time"
)

var start = time.Date(2026, time.January, 1, 0, 0, 0, 0, time.UTC)

func TestWhenAConditionFiresAndResolves(t *testing.T) {
	t.Parallel()
	values := map[rune]Value{'T': True, 'F': False, '?': Unknown}
	letters := map[State]string{Inactive: "-", Pending: "p", Firing: "f"}
	wait, count := Rule{For: 2 * time.Minute}, Rule{Evaluations: 3}
	restored := Tracker[string]{"a": Restored(start.Add(-time.Hour))}
	for name, c := range map[string]struct {
		rule   Rule
		from   Tracker[string]
		values string // one evaluation per minute
		states string // after each
	}{
		"no delay":                         {Rule{}, nil, "FTFT", "-f-f"},
		"fires after For":                  {wait, nil, "TTTTF", "ppff-"},
		"false restarts the wait":          {wait, nil, "TTFTTT", "pp-ppf"},
		"unknown starts nothing":           {wait, nil, "??TTT", "--ppf"},
		"unknown keeps the start":          {wait, nil, "T???T", "ppppf"},
		"unknown resolves nothing":         {wait, nil, "TTT??F", "ppfff-"},
		"fires after Evaluations":          {count, nil, "TTFTTTT", "pp-ppff"},
		"unknown is not counted":           {count, nil, "T??TT", "ppppf"},
		"both limits apply":                {Rule{For: 3 * time.Minute, Evaluations: 2}, nil, "TTTTFT???T", "pppf-ppppf"},
		"a restored one does not wait":     {wait, restored, "?TFT", "ff-p"},
		"a restored one is not recounted":  {count, restored, "TFTTT", "f-ppf"},
		"a longer For applies immediately": {Rule{For: time.Hour + time.Minute}, restored, "TT", "pf"},
	} {
		tracker := c.from
		var states strings.Builder
		for i, letter := range c.values {
			tracker = tracker.Next(c.rule, start.Add(time.Duration(i)*time.Minute), map[string]Value{"a": values[letter]}, False)
			states.WriteString(letters[tracker["a"].State])
		}
		if states.String() != c.states {
			t.Errorf("%s: %s gives %s, want %s", name, c.values, states.String(), c.states)
		}
	}
}

func TestConditionsThatAnEvaluationDoesNotList(t *testing.T) {
	t.Parallel()
	later := start.Add(time.Minute)
	before := Tracker[string]{}.Next(Rule{}, start, map[string]Value{"unlisted": True, "old": True, "resolved": True}, False)
	for others, want := range map[Value]map[string]time.Time{
		False:   {"old": start, "new": later},
		Unknown: {"old": start, "new": later, "unlisted": start},
	} {
		got := map[string]time.Time{}
		for key, status := range before.Next(Rule{}, later, map[string]Value{"old": True, "new": True, "resolved": False}, others) {
			got[key] = status.ActiveAt
		}
		if !maps.EqualFunc(got, want, time.Time.Equal) {
			t.Errorf("others=%d: active since %v, want %v", others, got, want)
		}
	}
	if len(before) != 3 || before["resolved"].State != Firing {
		t.Errorf("Next changed its receiver: %v", before)
	}
}
