package doctor

import (
	"strings"
	"testing"

	"github.com/seckill/reconciler/internal/config"
)

func TestActModeWithoutAChannelIsAWarning(t *testing.T) {
	load := func(environ ...string) config.Loaded {
		t.Helper()
		loaded, err := config.Load(config.Options{Search: []string{}, Environ: environ})
		if err != nil {
			t.Fatal(err)
		}
		return loaded
	}
	if got := notifications(load("RECONCILER_MODE=observe").Config); len(got) > 0 {
		t.Errorf("in observe mode: %+v", got)
	}
	acting := load("RECONCILER_MODE=act")
	if got := notifications(acting.Config); len(got) != 1 || got[0].State != Warning || got[0].Unread {
		t.Errorf("without a channel: %+v", got)
	}
	channels := 0
	for _, s := range acting.Settings() {
		if !strings.HasPrefix(s.Key, "notify.") || !strings.HasSuffix(s.Key, ".url") {
			continue
		}
		channels++
		variable := "RECONCILER_" + strings.ToUpper(strings.ReplaceAll(s.Key, ".", "_"))
		environ := []string{"RECONCILER_MODE=act", variable + "=https://chat.example.com/hook"}
		if s.Key == "notify.webhook.url" {
			environ = append(environ, "RECONCILER_NOTIFY_WEBHOOK_SECRET=sixteen-characters")
			if got := notifications(load(environ...).Config); len(got) != 1 || got[0].State != Warning {
				t.Errorf("with a webhook that gets only tasks: %+v", got)
			}

			withChat := append([]string{"RECONCILER_NOTIFY_SLACK_URL=https://chat.example.com/hook"}, environ...)
			if got := notifications(load(withChat...).Config); len(got) > 0 {
				t.Errorf("with a chat beside it: %+v", got)
			}

			environ = append(environ, "RECONCILER_NOTIFY_WEBHOOK_EVENTS=all")
		}
		if got := notifications(load(environ...).Config); len(got) > 0 {
			t.Errorf("with %s: %+v", s.Key, got)
		}
	}
	if channels == 0 {
		t.Error("no channel's setting was found")
	}
}
