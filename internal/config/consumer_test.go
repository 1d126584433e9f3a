package config

import (
	"bytes"
	"reflect"
	"strings"
	"testing"
)

const consumerFile = "../../consumer.yaml"

func generateConsumer(t *testing.T) []byte {
	t.Helper()

	listed := strings.Fields(`rocketmq.name_servers rocketmq.topic rocketmq.consumer_group rocketmq.tag rocketmq.body rocketmq.routes
		rocketmq.namespace rocketmq.access_key rocketmq.secret_key rocketmq.tls rocketmq.dial_timeout log`)

	var text bytes.Buffer

	text.WriteString("# The settings of `reconciler consume`, with their defaults. A change needs a restart.\n" +
		"# docs/reference/settings.md explains the format and the variables' names.\n# Keep the consumer section and RECONCILER_CONSUMER_*\n" +
		"# away from the daemon, which must not have a login that writes orders.\n")
	writeStruct(t, &text, comments(t), reflect.ValueOf(Default()), "", func(path string) bool { return strings.HasPrefix(path, "consumer") })

	text.WriteString("\n# The sections below are described from the daemon's point of view. Give them the daemon's values,\n# except for the login.\n")
	writeStruct(t, &text, comments(t), reflect.ValueOf(Default()), "", among(listed))

	withoutReloads := strings.NewReplacer("  # A running daemon picks up changes to that file.\n", "", "  # Reloadable.\n", "")

	return []byte(withoutReloads.Replace(text.String()))
}

func TestConsumerSettings(t *testing.T) {
	t.Parallel()

	for variable, want := range map[string]string{
		"CONSUMER_METRICS_LISTEN=":     "",
		"CONSUMER_METRICS_LISTEN=8648": "consumer.metrics_listen",
		"CONSUMER_POSTGRES_URL=":       "consumer.postgres_url",
		"CONSUMER_FUNCTION=":           "consumer.function",
		"CONSUMER_CONNECTIONS=0":       "consumer.connections",
		"CONSUMER_CONNECTIONS=257":     "consumer.connections",

		`ROCKETMQ_BODY={"bucket":${bucket_id}, "reservation_id" : "${reservation_id}"}`: "",
		`ROCKETMQ_BODY={"order":{"reservation_id":"${reservation_id}"}}`:                "top-level",
		`ROCKETMQ_BODY={"reservationId":"${reservation_id}"}`:                           "top-level",
		`ROCKETMQ_BODY={"reservation_id":"r-${reservation_id}"}`:                        "top-level",
		`ROCKETMQ_BODY={"reservation_id":"${request_id}","id":"${reservation_id}"}`:     "top-level",
		`ROCKETMQ_BODY=none`: "top-level",
	} {
		loaded, err := Load(Options{File: consumerFile, Environ: []string{"RECONCILER_CONSUMER_POSTGRES_URL=postgres://shop@127.0.0.1/shop", envPrefix + variable}})
		if err == nil {
			err = loaded.Config.ValidateConsumer()
		}

		if (err == nil) != (want == "") || (err != nil && !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: %v, want %q", variable, err, want)
		}
	}
}
