package config

import (
	"bytes"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
)

const gatewayFile = "../../gateway.yaml"

// sharedWithGateway are the daemon's settings that gateway.yaml lists too.
var sharedWithGateway = strings.Fields(`redis.addrs redis.mode redis.db redis.key_prefix redis.username redis.password redis.sentinel redis.tls
	rocketmq.name_servers rocketmq.topic rocketmq.tag rocketmq.key rocketmq.body rocketmq.properties rocketmq.routes rocketmq.producer_group
	rocketmq.namespace rocketmq.access_key rocketmq.secret_key rocketmq.tls rocketmq.send_timeout scanner.send_grace log observe`)

// among selects the listed settings, with the sections around them and the settings within them.
func among(settings []string) func(path string) bool {
	return func(path string) bool {
		return slices.ContainsFunc(settings, func(listed string) bool {
			return strings.HasPrefix(listed+".", path+".") || strings.HasPrefix(path, listed+".")
		})
	}
}

func generateGateway(t *testing.T) []byte {
	t.Helper()
	var own, shared bytes.Buffer
	own.WriteString(`# The settings of ` + "`reconciler gateway`" + `, with their defaults. docs/reference/settings.md explains the
# format and the variables' names. Keep the gateway section and RECONCILER_GATEWAY_* away from the daemon,
# which does not need the gateway's secrets.
`)
	writeStruct(t, &own, comments(t), reflect.ValueOf(Default()), "", func(path string) bool { return strings.HasPrefix(path, "gateway") })
	own.WriteString(`
# The sections below are described from the daemon's point of view. Give them the daemon's values,
# except for the logins: the gateway needs only the Redis user seckill-gateway and the permission to send.
`)
	writeStruct(t, &shared, comments(t), reflect.ValueOf(Default()), "", among(sharedWithGateway))
	text := strings.ReplaceAll(own.String()+shared.String(), "A running daemon picks up", "A running gateway picks up")
	return []byte(strings.Replace(text, "# Reloadable.\n  send_grace", "send_grace", 1))
}

func TestGatewayFileIsDefault(t *testing.T) {
	l, err := Load(Options{File: gatewayFile, Environ: []string{}})
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(Default(), l.Config, cmpopts.EquateEmpty()); diff != "" {
		t.Errorf("gateway.yaml and Default differ (-default +file):\n%s", diff)
	}
	for _, f := range fields {
		if _, named := l.origins[f.path]; f.service() == "gateway" && !named {
			t.Errorf("gateway.yaml does not name %s", f.path)
		}
	}
}

func TestGatewaySettings(t *testing.T) {
	t.Parallel()
	hash := strings.Repeat("ab", 32)
	valid := []string{"RECONCILER_GATEWAY_KEY=hunter2", "RECONCILER_GATEWAY_TOKEN_SHA256=" + hash, "RECONCILER_GATEWAY_POSTGRES_URL=postgres://gateway@db/shop"}
	for variables, want := range map[string]string{
		"GATEWAY_LISTEN=[::1]:0":                                              "",
		"GATEWAY_LISTEN=:8644 GATEWAY_ALLOW_PLAIN_HTTP=true":                  "",
		"GATEWAY_LISTEN=:8644 GATEWAY_TLS_CERT_FILE=c GATEWAY_TLS_KEY_FILE=k": "",
		"GATEWAY_TOKEN_SHA256=" + hash + "," + hash:                           "",
		"GATEWAY_METRICS_LISTEN=":                                             "",
		"GATEWAY_POSTGRES_URL=":                                               "GRANT SELECT ON seckill.reservation_claim, seckill.order_evidence",
		"GATEWAY_KEY=":                                                        "gateway.key: is not set",
		"GATEWAY_TOKEN_SHA256=,":                                              "gateway.token_sha256: is not set",
		"GATEWAY_TOKEN_SHA256=hunter2":                                        "not the token itself",
		"GATEWAY_TOKEN_SHA256=" + hash + "," + hash + "," + hash:              "has 3 tokens",
		"ADMIN_READ_TOKEN_SHA256=" + strings.ToUpper(hash):                    "has a token of the console",
		"ROCKETMQ_BODY=none":                                                  "rocketmq.body: is none",
		"GATEWAY_LISTEN=0.0.0.0:8644":                                         "in the clear",
		"GATEWAY_LISTEN=":                                                     "is not host:port",
		"GATEWAY_TLS_CERT_FILE=c":                                             "must be set together",
		"GATEWAY_NEW_KEYS=hunter2":                                            "line 1: want ACTIVITY:VERSION:KEY",
		"GATEWAY_NEW_KEYS=7:hunter2:x":                                        "line 1: want ACTIVITY:VERSION:KEY",
		"GATEWAY_POSTGRES_URL=postgres://u:hunter2@db:port/s":                 "gateway.postgres_url",
		"GATEWAY_RESERVATION_TTL=15ms":                                        "is below 1s",
		"GATEWAY_SEND_QUEUE=0":                                                "is not from 1 to",
	} {
		environ := slices.Clone(valid)
		for variable := range strings.FieldsSeq(variables) {
			environ = append(environ, envPrefix+variable)
		}
		l, err := Load(Options{Search: noFile, Environ: environ})
		if err == nil {
			err = l.Config.ValidateGateway()
		}
		if (err == nil) != (want == "") || err != nil && (!strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2")) {
			t.Errorf("%s: %v, want %q and no secret", variables, err, want)
		}
	}
}

func TestKeyChanges(t *testing.T) {
	t.Parallel()
	got, err := Gateway{NewKeys: "10001:8:one\r\n\r\n10001:9:two: with a colon\nspring:2:three\n"}.KeyChanges()
	want := map[string]map[int64][]byte{"10001": {8: []byte("one"), 9: []byte("two: with a colon")}, "spring": {2: []byte("three")}}
	if diff := cmp.Diff(want, got); err != nil || diff != "" {
		t.Errorf("%v (-want +got):\n%s", err, diff)
	}
	if _, err := (Gateway{NewKeys: "a:1:one\na:1:two"}).KeyChanges(); err == nil {
		t.Error("two keys for one version are accepted")
	}
}

func TestOnlyAGatewayShowsItsSettings(t *testing.T) {
	t.Parallel()
	for variable, want := range map[string]string{"RECONCILER_MODE=act": "", "RECONCILER_GATEWAY_KEY=hunter2": Masked} {
		l, err := Load(Options{Search: noFile, Environ: []string{variable}})
		if err != nil {
			t.Fatal(err)
		}
		shown := map[string]string{}
		for _, s := range l.Settings() {
			shown[s.Key] = s.Value
		}
		if _, listed := shown["gateway.listen"]; listed != (want != "") || shown["gateway.key"] != want {
			t.Errorf("with %s: gateway.listen is listed: %t, and gateway.key is %q", variable, listed, shown["gateway.key"])
		}
	}
}
