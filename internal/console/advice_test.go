package console

import (
	"regexp"
	"strings"
	"testing"

	"github.com/seckill/reconciler/internal/repair/approval"
	"github.com/seckill/reconciler/internal/texts"
)

func TestButtonsOfCommands(t *testing.T) {
	t.Parallel()
	const version = " --activity 1 --sku b.2 --version 3"
	for call, want := range map[string]string{
		`task approve 7 --action accept --reason "why not"`: "/tasks/7?action=accept#proposals",
		"task resolve 7": "/tasks/7#decide",
		"task show TASK": "/tasks",
		`task approve --kind k --cause "a: b" --action accept`:          "/tasks/group?action=accept&cause=a%3A+b&kind=k#proposals",
		"task list --kind oversold":                                     "/tasks?kind=oversold",
		"sale pause" + version + " --bucket 0":                          "/scopes/1/b.2/3/pause?bucket=0",
		"sale resume --activity 1":                                      "/activities/1/resume",
		"sale close --activity 1 --sku SKU --version VERSION":           "/activities/1#sales", // never all, where the advice means one
		"sale close --activity ACTIVITY --sku SKU":                      "",
		"sale reschedule" + version:                                     "/scopes/1/b.2/3/reschedule?again=true",
		"sale supply" + version + " --add N":                            "/scopes/1/b.2/3#supply",
		"sale supply" + version + ` --add 3 --reason "why"`:             "/scopes/1/b.2/3/supply?action=add&units=3",
		"sale supply" + version + ` --add 3 --reason "earlier-round-1"`: "/scopes/1/b.2/3/supply?action=add&reason=earlier-round-1&units=3",
		"sale supply" + version + " --add N --bucket 1":                 "",
		"sale supply" + version + " --follow":                           "",
		"sale reschedule" + version + " --ends +1h":                     "/scopes/1/b.2/3/reschedule?ends=%2B1h",
		"sale roll --activity 1":                                        "",
		"reconcile --deep":                                              "/jobs#job-reconcile-deep",
		"reconcile --deep --repair":                                     "",
		"job resume fencer":                                             "/jobs#job-fencer",
		"doctor":                                                        "",
	} {
		got := buttonFor("reconciler "+call, "")
		if got.path != want || want != "" && texts.Word("do_"+got.name).IsZero() && texts.Action(got.name).IsZero() {
			t.Errorf("%s: %+v, want %q and a word", call, got, want)
		}
	}
}

func TestButtonsSayWhatTheyDo(t *testing.T) {
	t.Parallel()
	english := translator{texts.English}
	for _, c := range []struct{ kind, command, link, label string }{
		{"release_storm", "approve --kind release_storm --max N", "action=release", "Release the units…"},
		{"release_storm", "approve 7 --action resend", "action=resend", "Resend the messages…"},
		{"release_storm", "resolve 7", "/tasks/7#decide", "Lift the halt…"},
		{"release_storm", "resolve TASK", "kind=release_storm#tasks", "Choose a task…"},
		{"dead_letter", "approve 7", "action=release", "Release the units…"},
		{"count_drift", "approve 7", "/tasks/7#proposals", "Recount the stock…"},
		{"", "approve 7", "/tasks/7#proposals", "View the proposal"},
	} {
		got := string(english.advice("`reconciler task "+c.command+"`", c.kind, true))
		if !strings.Contains(got, c.link) || !strings.HasSuffix(got, ">"+c.label+"</a>") {
			t.Errorf("%s of %s: %s", c.command, c.kind, got)
		}
	}
	mixed := []approval.Proposal{{Action: approval.Resend}, {Action: approval.None}, {Action: approval.Resend}, {Action: approval.Fence}}
	if got := english.applyLabel(mixed); got != "Resend 2 messages · Block late orders" {
		t.Errorf("mixed proposals: %q", got)
	}
}

func TestAdviceOmitsCommandLineHints(t *testing.T) {
	t.Parallel()
	hint := regexp.MustCompile(`--dry-run|\bN\b`)
	for _, entry := range texts.Kinds() {
		kind, cause, _ := strings.Cut(entry, "/")
		for _, step := range texts.Kind(kind, texts.About{Cause: cause}).Steps {
			for _, s := range []translator{{texts.English}, {texts.Chinese}} {
				if got := s.advice(step, kind, false); hint.MatchString(string(got)) {
					t.Errorf("%s: %s", entry, got)
				}
			}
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
