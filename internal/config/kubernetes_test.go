package config

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestVariablesOfKubernetesServicesAreIgnored(t *testing.T) {
	var environ []string
	for _, service := range []string{"RECONCILER", "RECONCILER_METRICS", "RECONCILER_REDIS"} {
		for _, rest := range []string{
			"SERVICE_HOST=10.0.0.11", "SERVICE_PORT=8642", "SERVICE_PORT_HTTP_ADMIN=8642", "PORT=tcp://10.0.0.11:8642",
			"PORT_8642_TCP=tcp://[fd00::b]:8642", "PORT_8642_TCP_PROTO=tcp", "PORT_8642_TCP_PORT=8642", "PORT_8642_TCP_ADDR=10.0.0.11",
			"PORT_8125_UDP=udp://10.0.0.11:8125",
		} {
			environ = append(environ, service+"_"+rest)
		}
	}
	l, err := Load(Options{Search: noFile, Environ: environ})
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(Default(), l.Config); diff != "" {
		t.Errorf("-default +loaded:\n%s", diff)
	}
}

func TestWhatOnlyResemblesThemIsRefused(t *testing.T) {
	for _, variable := range []string{
		"RECONCILER_PORT=8642", "RECONCILER_REDIS_PORT=6379", "RECONCILER_REDIS_HOST=redis", "RECONCILER_REDIS_ADDR=tcp://redis:6379",
		"RECONCILER_SERVICE_HOSTS=a", "RECONCILER_SERVICE_PORTS=1", "RECONCILER_REPORT=tcp://a:1", "RECONCILER_PORT_8642_TCP=8642",
	} {
		name, _, _ := strings.Cut(variable, "=")
		_, err := Load(Options{Search: noFile, Environ: []string{variable}})
		if err == nil || !strings.Contains(err.Error(), name+": unknown setting") {
			t.Errorf("%s: %v", variable, err)
		}
	}
}
