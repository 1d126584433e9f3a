//go:build integration

package daemon_test

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/devstack/stacktest"
)

func TestAReturnStormIsPostedAsAHalt(t *testing.T) {
	t.Parallel()
	events := make(chan string)
	hook := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Seckill-Delivery") != "task-1" {
			return
		}
		select {
		case events <- r.Header.Get("Seckill-Event"):
		case <-t.Context().Done():
		}
	}))
	t.Cleanup(hook.Close)
	s := newSale(t, stacktest.Shared(t), func(c *config.Config) {
		c.Notify.Webhook.URL, c.Notify.Webhook.Every = hook.URL, time.Second
	})
	s.exec(`INSERT INTO seckill.manual_task (kind, scope, cause, count) VALUES ('return_storm', $1, 'max_return', 1)`, s.scope.Tag())
	s.serve()
	select {
	case event := <-events:
		if event != "halt_opened" {
			t.Errorf("posted as %s", event)
		}
	case <-time.After(stacktest.Patience):
		t.Fatal("nothing was posted")
	}
}
