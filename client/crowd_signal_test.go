package client

import (
	"context"
	"errors"
	"io"
	"os"
	"testing"
	"time"
)

func TestOnlyARefusalSuspendsTheCrowdSignal(t *testing.T) {
	for err, suspends := range map[error]bool{
		nil: false, os.ErrDeadlineExceeded: false, context.DeadlineExceeded: false, errors.New("NOPERM"): true, io.EOF: true,
	} {
		var signal crowdSignal
		signal.observe(err, time.Hour)

		soon := signal.due(time.Hour + time.Second)
		later := signal.due(time.Hour + time.Minute)
		if soon == suspends || !later {
			t.Errorf("after %v, it is due a second later: %t, and a minute later: %t", err, soon, later)
		}
	}
}
