package lua

import (
	"encoding"
	"encoding/json"
	"fmt"
	"testing"
)

func timedCall(started *bool, argv ...any) *call {
	return &call{keys: []string{"key"}, args: append([]any{"evalsha", "sha", 1, "key"}, argv...), writing: func() { *started = true }}
}

// The connection's writer reads a command's arguments, and marshals them a moment later.
func TestCallWithdrawnWhileItIsWrittenCannotRun(t *testing.T) {
	t.Parallel()
	for _, withdrawn := range []bool{false, true} {
		var started bool
		c := timedCall(&started, "last")
		args := newCommand(t.Context(), c).Args()
		if withdrawn {
			c.progress.Or(callWithdrawn)
		}
		last, err := args[len(args)-1].(encoding.BinaryMarshaler).MarshalBinary()
		if written := err == nil && string(last) == "last"; written == withdrawn || started == withdrawn {
			t.Errorf("withdrawn %t: wrote %q, timer started %t, %v", withdrawn, last, started, err)
		}
	}
}

func TestHooksSeeAnOrdinaryCall(t *testing.T) {
	t.Parallel()
	var started bool
	args := newCommand(t.Context(), timedCall(&started, "last")).Args()
	logged, err := json.Marshal(args)
	if args[2] != 1 || fmt.Sprint(args) != "[evalsha sha 1 key last]" || string(logged) != `["evalsha","sha",1,"key","last"]` || started {
		t.Errorf("%v, as JSON %s (%v), timer started %t", args, logged, err, started)
	}
	if args := newCommand(t.Context(), timedCall(&started)).Args(); args[3] != "key" || !started {
		t.Errorf("without ARGV: %#v, timer started %t", args, started)
	}
}
