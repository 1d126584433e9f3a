package gatewayreport

import (
	"strings"
	"testing"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/reservation"
)

func keysOf(t *testing.T, key, newKeys string) Keys {
	t.Helper()

	keys, err := KeysOf(config.Gateway{Key: key, NewKeys: newKeys})
	if err != nil {
		t.Fatal(err)
	}

	return keys
}

// A changed fingerprint would warn every shop whose daemon and gateways run different releases.
func TestFingerprintsAreTheSameInEveryRelease(t *testing.T) {
	if got := keysOf(t, "secret", "").Fingerprint(); got != "a96f80c6" {
		t.Errorf("keys: %s", got)
	}

	routed := config.RocketMQ{Topic: "orders", Routes: []config.Route{{Activities: []string{"1"}, Properties: config.Properties{"a": "b"}}}}
	if got := MessagesOf(routed).Fingerprint(); got != "e67b2be0" {
		t.Errorf("messages: %s", got)
	}
}

func TestAKeyAppliesFromItsVersionOn(t *testing.T) {
	keys := keysOf(t, "first", "1:10:third\n1:8:second\n2:1:other")
	if keys.Fingerprint() == keys.Base || keys.Base == keysOf(t, "first\n", "").Base {
		t.Error("different keys have one fingerprint")
	}

	for version, want := range map[int64]string{7: "first", 8: "second", 9: "second", 11: "third"} {
		if keys.inUse(reservation.VersionID{ActivityID: "1", Version: version}) != keysOf(t, want, "").Base {
			t.Errorf("version %d does not use the %s key", version, want)
		}
	}
}

func TestOnlyWhatAConsumerNoticesDiffers(t *testing.T) {
	type settings = config.RocketMQ

	base := settings{
		Topic: "orders", Body: `{"id":"${reservation_id}","user":${user_id},"note":"a b"}`,
		Routes: []config.Route{{Activities: []string{"1", "2"}, Topic: "spring"}},
	}
	body := func(old, replacement string) func(*settings) {
		return func(s *settings) { s.Body = strings.ReplaceAll(s.Body, old, replacement) }
	}

	for name, c := range map[string]struct {
		change func(*settings)
		want   string
	}{
		"topic":             {func(s *settings) { s.Topic = "other" }, "rocketmq.topic"},
		"tag":               {func(s *settings) { s.Tag = "other" }, "rocketmq.routes rocketmq.tag"},
		"key":               {func(s *settings) { s.Key = "${reservation_id}" }, "rocketmq.key"},
		"property":          {func(s *settings) { s.Properties = config.Properties{"a": "b"} }, "rocketmq.properties rocketmq.routes"},
		"missing route":     {func(s *settings) { s.Routes = nil }, "rocketmq.routes"},
		"quoted number":     {body("${user_id}", `"${user_id}"`), "rocketmq.body"},
		"space in a string": {body("a b", "ab"), "rocketmq.body"},
		"layout":            {body(",", ",\n  "), ""},
		"order of fields":   {body(`"user":${user_id},"note":"a b"`, `"note":"a b","user":${user_id}`), ""},
		"no body":           {func(s *settings) { s.Body = reservation.NoBody }, ""},
		"explicit default":  {func(s *settings) { s.Key = reservation.DefaultKey }, ""},
		"empty properties":  {func(s *settings) { s.Properties = config.Properties{} }, ""},
		"regrouped routes": {func(s *settings) {
			s.Routes = []config.Route{
				{Activities: []string{"2"}, Topic: "spring"}, {Activities: []string{"1"}, Topic: "spring"}, {Activities: []string{"3"}, ConsumerGroup: "own"},
			}
		}, ""},
	} {
		daemon := base
		c.change(&daemon)

		if got := strings.Join(MessagesOf(daemon).differences(MessagesOf(base)), " "); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}
