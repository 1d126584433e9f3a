package config

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/text/encoding/unicode"
)

func loadText(t *testing.T, text string) (Config, error) {
	t.Helper()
	l, err := Load(Options{File: write(t, "config.yaml", text), Environ: []string{}})
	return l.Config, err
}

func TestSpellingsThatMeanTheSame(t *testing.T) {
	t.Parallel()
	const text = "# 生产\nredis:\n  password: '0123'\n  wait_aof: true\nrocketmq:\n  name_servers: [a:9876, b:9876]\nscanner: {batch: 100}\nfencer: {batch: 100}\npurge:\n  tasks_after: 0s\n"
	want := Default()
	want.Redis.Password, want.Redis.WaitAOF, want.RocketMQ.NameServers = "0123", true, []string{"a:9876", "b:9876"}
	want.Scanner.Batch, want.Fencer.Batch, want.Purge.TasksAfter = 100, 100, 0
	with := func(pairs ...string) string { return strings.NewReplacer(pairs...).Replace(text) }
	utf16, _ := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(with("\n", "\r\n"))
	for name, variant := range map[string]string{
		"plain":               text,
		"Notepad":             "\ufeff" + with("\n", "\r\n"),
		"PowerShell":          utf16,
		"document marks":      "---\n" + text + "---\n",
		"no quotes":           with("'", ""),
		"quoted number":       with("100", `"100"`),
		"leading zero":        with("100", "0100"),
		"bare zero":           with("0s", "0"),
		"yes":                 with("true", "Yes"),
		"semicolon":           with("[a:9876, b:9876]", "a:9876;b:9876;"),
		"semicolon in list":   with(", ", ";"),
		"full-width comma":    with(", ", "，"),
		"dotted key":          with("purge:\n  ", "purge."),
		"alias":               with("scanner:", "scanner: &p", "fencer: {batch: 100}", "fencer: *p"),
		"merge":               with("scanner:", "scanner: &p", "fencer: {batch: 100}", "fencer: {<<: *p}"),
		"secret from Notepad": with("'0123'", "''\n  password_file: "+write(t, "secret", "\ufeff0123\r\n")),
	} {
		got, err := loadText(t, variant)
		got.Redis.PasswordFile = want.Redis.PasswordFile // only says where the password came from
		if err != nil {
			t.Errorf("%s: %v", name, err)
		} else if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func TestEveryNumberIsDecimal(t *testing.T) {
	t.Parallel()
	for _, f := range fields {
		if !slices.Contains([]string{"int", "int64", "float64"}, f.typ.Name()) {
			continue
		}
		l := loader{known: names(), values: layer{}, origins: map[string]string{}}
		err := l.addFile(write(t, "config.yaml", f.path+": 010"))
		if got := fmt.Sprint(reflect.ValueOf(l.decode()).FieldByIndex(f.index)); err != nil || got != "10" {
			t.Errorf("%s: 010 is %s, %v", f.path, got, err)
		}
		l.addEnvironment([]string{f.env() + "=10_000"})
		if got := fmt.Sprint(reflect.ValueOf(l.decode()).FieldByIndex(f.index)); got != "10000" {
			t.Errorf("%s=10_000 is %s", f.env(), got)
		}
		_, err = Load(Options{Search: noFile, Environ: []string{f.env() + "=1,000"}})
		if err == nil || !strings.Contains(err.Error(), "in plain digits") {
			t.Errorf("%s=1,000: %v", f.env(), err)
		}
	}
}

func TestMistakesNameCauseAndRemedy(t *testing.T) {
	t.Parallel()
	for _, c := range [][2]string{
		{"redis:\n\tpassword: hunter2", "line 2: the line is indented with a tab: use spaces"},
		{"mode：act", "line 1: there is a full-width colon"},
		{"# 注意：\nmode: act\nredis：\n  password: hunter2", "line 3: there is a full-width colon"},
		{"redis:\n  password：hunter2", "line 2: there is a full-width colon"},
		{"redis:\n\u3000password: hunter2", "line 2: there is a full-width, non-breaking"},
		{"redis: {password:hunter2}", "a colon has no space after it"},
		{"```yaml\nmode: act\n```", "line 1: this is a Markdown fence"},
		{"mode = act", "write name: value"},
		{"redis:\n  password: “hunter2”", "line 2: the value is in curly quotes"},
		{"redis:\n  password: !hunter2", "in 'quotes'"},
		{"redis:\n  password: &hunter2", "in 'quotes'"},
		{"redis:\n  password: *hunter2", "in 'quotes'"},
		{"reconcile:\n  quick: @every 1m", "line 2: a value starts with a character"},
		{"reconcile:\n  quick: */5 * * * * *", "line 2: a value starts with a character"},
		{"reconcile:\n  deep: 30 3 * * *", "write six fields"},
		{"mode: act\n# \xc9\xfa\xb2\xfa", "line 2 is not UTF-8 text: save the file as UTF-8"},
		{"mode: act\n---\nmode: observe", "line 2: --- begins a second document"},
		{"log: {level: warn}\nlog.level: info", "is given in lines 1 and 2"},
		{"redis:\naddrs: [a:1]", "check the indentation: did you mean redis.addrs?"},
		{"rocketMQ: {topic: a}", "did you mean rocketmq?"},
		{"redis: {addrs: ['redis://u:hunter2@a:1']}", "want host:port, not a URL"},
		{"redis: {addrs: [a：1]}", "'：' is a full-width"},
		{"redis: {addrs: a:1 b:1}", "put a comma between two addresses"},
		{"scanner: {pass_items: 1,000,000}", "line 1: a comma splits a number"},
		{"scanner:\n  pass_items: 1,000", "scanner.pass_items: want a whole number in plain digits"},
		{"tracing: {sample: 0,5}", "line 1: a comma splits a number"},
		{"fencer: {max_release: {percent: 5%}}", "without %"},
		{"purge: {claims_after: 30d}", "168h for 7 days"},
	} {
		if _, err := loadText(t, c[0]); err == nil || !strings.Contains(err.Error(), c[1]) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%q: %v, want %q and no password", c[0], err, c[1])
		}
	}
}
