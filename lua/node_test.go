package lua

import (
	"encoding"
	"testing"
)

// The connection's writer reads a command's arguments, and marshals them a moment later.
func TestCallWithdrawnWhileItIsWrittenCannotRun(t *testing.T) {
	t.Parallel()
	for withdrawn, want := range map[bool]string{false: "1", true: "-1"} {
		started := false
		c := &call{keys: []string{"key"}, args: []any{"evalsha", "sha", 1, "key"}, writing: func() { started = true }}
		args := newCommand(t.Context(), c).Args()
		if withdrawn {
			c.progress.Or(callWithdrawn)
		}
		if keys, err := args[2].(encoding.BinaryMarshaler).MarshalBinary(); err != nil || string(keys) != want || started == withdrawn {
			t.Errorf("withdrawn %t: numkeys %s, timer started %t, %v", withdrawn, keys, started, err)
		}
	}
}
