package client

import (
	"errors"
	"testing"
)

// replyError is an error reply of Redis, or of a proxy in front of it.
type replyError string

func (r replyError) Error() string { return string(r) }
func (replyError) RedisError()     {}

func TestOnlyAMastersReplyToAWriteProvesAMaster(t *testing.T) {
	t.Parallel()

	for reply, want := range map[error]string{
		nil: "master",
		replyError("NOREPLICAS Not enough good replicas to write."):         "master",
		replyError("NOPERM this user has no permissions"):                   "master",
		replyError("READONLY You can't write against a read only replica."): "replica",
		replyError("ERR Connection timed out"):                              "unknown",
		errors.New("i/o timeout"):                                           "unknown",
	} {
		got := "unknown"
		if err := judgeEmptyWrite(reply); err == nil {
			got = "master"
		} else if errors.Is(err, errReplica) {
			got = "replica"
		}

		if got != want {
			t.Errorf("%v: %s, want %s", reply, got, want)
		}
	}
}
