package client

import (
	"context"
	"io"
	"log/slog"
	"strings"
	"testing"
)

func TestOnlyAFaultOfTheStoreIsWarnedOf(t *testing.T) {
	t.Parallel()

	for err, want := range map[error]bool{nil: false, context.Canceled: false, io.EOF: true} {
		var log strings.Builder
		newWarning(slog.New(slog.NewTextHandler(&log, nil)), "check the login").report(t.Context(), err)

		if (log.Len() > 0) != want {
			t.Errorf("%v logs %q", err, log.String())
		}
	}
}
