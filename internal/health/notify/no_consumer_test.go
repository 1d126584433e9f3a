package notify

import (
	"testing"

	"github.com/seckill/reconciler/internal/health/status"
)

func TestAnOutageSuppressesOnlyItsOwnSymptoms(t *testing.T) {
	t.Parallel()

	for name, c := range map[string]struct{ ofRedis, noConsumer, fires bool }{
		"no consumer, and Redis is down":     {true, true, true},
		"no consumer, and RocketMQ is down":  {false, true, false},
		"a slow consumer, and Redis is down": {true, false, false},
	} {
		w := watcher{incidents: map[string]*incident{}}
		found := reading{troubles: []status.Trouble{{Key: "outage", Outage: true, OfRedis: c.ofRedis}, {Key: "buyers", NoConsumer: c.noConsumer}}}

		for range pollsToFire {
			w.poll(found, true)
		}

		if _, fires := w.current.find("buyers"); fires != c.fires {
			t.Errorf("%s: fires: %t", name, fires)
		}
	}
}
