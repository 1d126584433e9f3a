package gateway

import (
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/seckill/reconciler/client"
	"github.com/seckill/reconciler/internal/advice"
)

func TestAdviceIsChosenByTheErrorsType(t *testing.T) {
	t.Parallel()

	advised := &advice.Error{ForLibrary: "set Options.Orders", ForService: "set gateway.postgres_url"}

	for want, attr := range map[string]slog.Attr{
		`error="sale 7: set gateway.postgres_url"`:               slog.Any("error", fmt.Errorf("sale 7: %w", advised)),
		`error="request r1: k: set gateway.postgres_url" kind=k`: slog.Any("", &client.BusyError{RequestID: "r1", Kind: "k", Err: advised}),
		`error="set Options.Orders"`:                             slog.Any("error", errors.New(advised.ForLibrary)),
	} {
		var logged output
		newThrottledLog(slog.New(slog.NewTextHandler(&logged, nil))).Warn("busy", attr)

		if !strings.Contains(logged.String(), want) {
			t.Errorf("logged %s, want %s", &logged, want)
		}
	}
}
