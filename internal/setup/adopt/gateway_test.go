package adopt

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/setup/check"
	"github.com/seckill/reconciler/internal/texts"
)

func loadSettings(t *testing.T, text string) config.Loaded {
	t.Helper()

	file := filepath.Join(t.TempDir(), "settings.yaml")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}

	loaded, err := config.Load(config.Options{File: file, Environ: []string{}})
	if err != nil {
		t.Fatalf("%v in:\n%s", err, text)
	}

	return loaded
}

func TestTheGatewayGetsTheDaemonsSettingsWithoutItsLogins(t *testing.T) {
	const stores = `
redis: {addrs: ["r:26379"], db: 3, key_prefix: "shop:", username: hunter2, password: hunter2,
  sentinel: {master: main, username: hunter2, password: hunter2}, tls: {enabled: true}}
rocketmq: {topic: orders, tag: NEW, key: "${reservation_id}", access_key: hunter2, secret_key: hunter2, properties: {tenant: "it's"},
  routes: [{activities: [7], topic: spring, consumer_group: spring}, {activities: [8], consumer_group: other}]}
scanner: {send_grace: 7s}
`

	for _, url := range []string{
		"postgres://hunter2:hunter2@db/shop",
		"postgres://db1:5432,db2:5433/shop?password=hunter2&sslpassword=hunter2&sslmode=require",
		"host=/run/postgresql dbname=shop password=hunter2",
	} {
		daemon := loadSettings(t, stores+"postgres:\n  url: "+url)
		d := &draft{content: map[string]string{}}
		p := Plan{Found: &check.Result{}, Settings: daemon, Gateway: true, addition: true}
		if err := p.addGateway(d, &setup{}, t.TempDir()); err != nil {
			t.Fatal(err)
		}

		text := d.content[GatewayFile]
		if strings.Contains(text, "hunter2") || strings.Count(text, "login is not copied") != 2 {
			t.Errorf("want advice in place of the daemon's logins:\n%s", text)
		}

		c := loadSettings(t, text).Config
		if err := refuseDifferences(differences(c, daemon.Config)); err != nil {
			t.Error(err)
		}

		if c.Redis.Sentinel.Master != "main" || !c.Redis.TLS.Enabled || c.Scanner != daemon.Config.Scanner || passwordIn(c.Gateway.PostgresURL, gatewayLogin) == "" {
			t.Errorf("a setting is missing:\n%s", text)
		}
	}
}

func TestTheShellsVariablesHideNoDifferenceBetweenTheFiles(t *testing.T) {
	t.Setenv("RECONCILER_ROCKETMQ_TOPIC", "exported")

	for _, c := range []struct {
		daemon, gateway string
		refused         bool
	}{
		{"topic: exported", "topic: exported", false},
		{"topic: exported", "topic: edited", true},
		{"topic: edited", "topic: exported", true},
		{"topic: edited", "topic: edited", false},
		{"", "topic: exported", false},
		{"", "topic: edited", true},
	} {
		daemon, err := config.Load(config.Options{
			File: loadSettings(t, "rocketmq: {"+c.daemon+"}").File, Environ: []string{"RECONCILER_ROCKETMQ_TOPIC=exported"},
		})
		if err != nil {
			t.Fatal(err)
		}

		_, err = CheckGateway(t.Context(), loadSettings(t, "rocketmq: {"+c.gateway+"}").File, daemon)
		if (err != nil) != c.refused {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestAGatewayThatConnectsDifferentlyGetsAWarning(t *testing.T) {
	daemon := loadSettings(t, "mode: act")

	for key, value := range map[string]string{"redis.addrs": "other:6379", "redis.mode": "cluster", "redis.tls.enabled": "true", "rocketmq.tls.enabled": "true"} {
		warnings, err := CheckGateway(t.Context(), loadSettings(t, key+": "+value).File, daemon)
		if err != nil || len(warnings) == 0 || !strings.Contains(warnings[len(warnings)-1].In(texts.Language("en")), key) {
			t.Errorf("%s: %v, %v", key, warnings, err)
		}
	}
}

func TestPlanningAgainWarnsOfAGatewayFileThatItCannotUpdate(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, GatewayFile)
	must := func(err error) {
		t.Helper()

		if err != nil {
			t.Fatal(err)
		}
	}
	plan := func(redis, warning string) string {
		t.Helper()

		d := draftOf("plan")
		s := &setup{}
		p := Plan{Found: &check.Result{}, Settings: loadSettings(t, "postgres.url: postgres://db/shop\nredis: "+redis), Gateway: true}
		must(p.addGateway(d, s, dir))
		must(d.save(dir))

		if !strings.Contains(s.Marks, warning) || (warning == "" && s.Marks != "") {
			t.Errorf("got %q, want %q", s.Marks, warning)
		}

		return d.content[GatewayFile]
	}

	plan("{db: 1}", "")
	original := plan("{db: 2}", "")

	must(os.WriteFile(file, []byte(original+"# mine\n"), 0o600))
	plan("{db: 2}", "")
	plan("{db: 3}", ": redis.db.")
	plan("{db: 2, tls: {enabled: true}}", ": redis.tls.enabled.")

	must(os.WriteFile(file, []byte(original+"mistyped: 1\n"), 0o600))
	plan("{db: 2}", "cannot be loaded")

	must(os.Remove(file))
	plan("{db: 2}", "were not kept")

	must(os.WriteFile(file, []byte(original), 0o600))
	if plan("{db: 2}", "") != original {
		t.Error("putting the file back did not restore its secrets")
	}
}

func TestBeforeTheFirstSaleThePlanAsksOnlyForWhatItLacks(t *testing.T) {
	for given, want := range map[string]string{
		`{topic: t}`:                ": rocketmq.name_servers, rocketmq.consumer_group.",
		`{name_servers: "mq:9876"}`: ": rocketmq.topic, rocketmq.consumer_group.",
	} {
		text, err := Plan{Found: &check.Result{}, Settings: loadSettings(t, "rocketmq: "+given)}.configYAML("", "UTC", "")
		if err != nil || !strings.Contains(text, want) || strings.Contains(text, "--rocketmq") || strings.Contains(text, "own tool") {
			t.Errorf("with %s: %v\n%s", given, err, text)
		}
	}
}

func TestTheDaemonsRedisPasswordMayComeFromAVariable(t *testing.T) {
	file := filepath.Join(t.TempDir(), "config.yaml")
	if err := os.WriteFile(file, []byte("redis: {username: daemon, db: 2}"), 0o600); err != nil {
		t.Fatal(err)
	}

	daemon, err := config.Load(config.Options{File: file, Environ: []string{"RECONCILER_REDIS_PASSWORD=secret", "RECONCILER_REDIS_DB=1"}})
	if err != nil {
		t.Fatal(err)
	}

	keys, err := differencesFromDaemon(loadSettings(t, "redis: {db: 1}").Config, daemon)
	if err != nil || listAmong(keys, identicalSettings) != "redis.db" {
		t.Errorf("got %v, %v; want the difference that the variable hides", keys, err)
	}
}

func TestTheGatewaysRedisPasswordMayComeFromAVariable(t *testing.T) {
	file := filepath.Join(t.TempDir(), GatewayFile)
	if err := os.WriteFile(file, []byte("redis: {username: gateway, db: 2}"), 0o600); err != nil {
		t.Fatal(err)
	}

	_, err := CheckGateway(t.Context(), file, loadSettings(t, "redis: {db: 1}"))
	if err == nil || !strings.Contains(err.Error(), "redis.db") {
		t.Errorf("got %v, want the difference in redis.db", err)
	}
}
