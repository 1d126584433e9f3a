package console

import (
	"testing"

	"github.com/seckill/reconciler/internal/texts"
)

func TestButtonsOfCommands(t *testing.T) {
	t.Parallel()
	const version = " --activity 1 --sku b.2 --version 3"
	for call, want := range map[string]string{
		`task approve 7 --action accept --reason "why not"`: "/tasks/7?action=accept#proposals",
		"task resolve 7": "/tasks/7#decide",
		"task show TASK": "/tasks#proposals",
		`task approve --kind k --cause "a: b" --action accept`: "/tasks/group?action=accept&cause=a%3A+b&kind=k#proposals",
		"task list --kind oversold":                            "/tasks?kind=oversold",
		"scope pause" + version + " --bucket 0":                "/scopes/1/b.2/3/pause?bucket=0",
		"scope resume --activity 1":                            "/activities/1/resume",
		"scope close --activity 1 --sku SKU --version VERSION": "/activities/1#sales", // never all, where the advice means one
		"scope close --activity ACTIVITY --sku SKU":            "",
		"scope reschedule" + version:                           "/scopes/1/b.2/3/reschedule?again=true",
		"scope supply" + version + " --add N":                  "/scopes/1/b.2/3#supply",
		"scope supply" + version + " --add N --bucket 1":       "",
		"scope supply" + version + " --follow":                 "",
		"scope reschedule" + version + " --ends +1h":           "/scopes/1/b.2/3/reschedule?ends=%2B1h",
		"scope roll --activity 1":                              "",
		"reconcile --deep":                                     "/jobs#job-reconcile-deep",
		"reconcile --deep --repair":                            "",
		"job resume fencer":                                    "/jobs#job-fencer",
		"doctor":                                               "",
	} {
		got := buttonFor("reconciler " + call)
		if got.path != want || want != "" && texts.Word("do_"+got.name).IsZero() && texts.Action(got.name).IsZero() {
			t.Errorf("%s: %+v, want %q and a word", call, got, want)
		}
	}
}

func TestTimesInSentencesAreMarked(t *testing.T) {
	t.Parallel()
	for sentence, want := range map[string]string{
		"at 2026-11-11 12:00:00 UTC.": `at <time datetime="2026-11-11T12:00:00Z" title="2026-11-11 12:00:00 UTC">2026-11-11 12:00:00 UTC</time>.`,
		"<2026-11-11T20:00:00+08:00>": `&lt;<time datetime="2026-11-11T20:00:00+08:00" title="2026-11-11T20:00:00+08:00">2026-11-11T20:00:00+08:00</time>&gt;`,
		"2026-13-11T20:00:00Z":        "2026-13-11T20:00:00Z",
		"`ends 2026-11-11T20:00:00Z`": `<code class="command">ends 2026-11-11T20:00:00Z</code>`,
	} {
		if got := string(prose(sentence)); got != want {
			t.Errorf("%q: %s", sentence, got)
		}
	}
}
