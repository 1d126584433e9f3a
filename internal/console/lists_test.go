package console

import (
	"fmt"
	"strconv"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// An unreachable server gets one line, however many buckets it holds.
func TestByReason(t *testing.T) {
	t.Parallel()
	all := []unread{{Source: "postgres", Reason: "locked"}}
	for i := range 3 {
		scope := fmt.Sprintf("a:1:s:2:v:3:b:%d", i)
		all = append(all, unread{Source: "redis", Scope: scope, Reason: "measure " + scope + ": refused"})
	}
	want := []unread{
		{Source: "redis", Scope: "a:1:s:2:v:3:b:0", Reason: "measure a:1:s:2:v:3:b:0: refused", Count: 3},
		{Source: "postgres", Reason: "locked", Count: 1},
	}
	if diff := cmp.Diff(want, byReason(all)); diff != "" {
		t.Error(diff)
	}
	all = nil
	for i := range shownRows + 7 {
		all = append(all, unread{Reason: strconv.Itoa(i)})
	}
	if got := byReason(all); len(got) != shownRows+1 || got[shownRows].Reason != "and for 7 reasons more" {
		t.Errorf("%d lines, the last one %+v", len(got), got[len(got)-1])
	}
}
