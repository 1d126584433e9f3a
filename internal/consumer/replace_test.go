package consumer

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/seckill/reconciler/internal/config"
)

// In a route, an empty tag or list of properties differs from a missing one.
func TestAReplacementInheritsEverySetting(t *testing.T) {
	t.Setenv(rejoinVariable, "")
	t.Setenv(handoverVariable, "")

	file := filepath.Join(t.TempDir(), "consumer.yaml")

	err := os.WriteFile(file, []byte(`
consumer: {postgres_url: "postgres://shop:secret@db/shop", connections: 3, metrics_listen: ""}
rocketmq:
  access_key: shop
  secret_key: "<秘密>"
  properties: {tenant: a}
  routes: [{activities: [1], tag: "", properties: {}}, {activities: [2], topic: spring}]
`), 0o600)
	if err != nil {
		t.Fatal(err)
	}

	loaded, err := config.Load(config.Options{File: file, Environ: []string{}})
	if err != nil {
		t.Fatal(err)
	}

	if err := handOver(loaded.Config); err != nil {
		t.Fatal(err)
	}

	var status syscall.Stat_t

	descriptor, _ := strconv.Atoi(os.Getenv(handoverVariable))
	if err := syscall.Fstat(descriptor, &status); err != nil || status.Mode&syscall.S_IFMT != syscall.S_IFIFO {
		t.Errorf("the secrets are not in a pipe: mode %o, %v", status.Mode, err)
	}

	settings, inherited, err := TakeOver()
	if diff := cmp.Diff(loaded.Config, settings.Config); err != nil || !inherited || !Rejoins() || diff != "" {
		t.Errorf("inherited %t, %v:\n%s", inherited, err, diff)
	}
}

func TestSettingsThatOverfillThePipeAreAnError(t *testing.T) {
	t.Setenv(rejoinVariable, "")
	t.Setenv(handoverVariable, "")

	settings := config.Default()
	settings.Redis.KeyPrefix = strings.Repeat("x", 2<<20)

	if err := handOver(settings); err == nil || !strings.Contains(err.Error(), "a pipe holds only") || Rejoins() {
		t.Errorf("rejoins %t: %v", Rejoins(), err)
	}
}
