package texts_test

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reconcile"
)

var (
	placeholder = regexp.MustCompile(`\{\w+\}`)
	code        = regexp.MustCompile("`[^`]*`")
	command     = regexp.MustCompile("`reconciler [^`\"]*")
	english     = regexp.MustCompile(`[A-Za-z]+ [a-z]+`)
)

func matches(pattern *regexp.Regexp, text string) []string {
	return slices.Compact(slices.Sorted(slices.Values(pattern.FindAllString(text, -1))))
}

func TestBothLanguagesSayTheSame(t *testing.T) {
	for file, items := range texts.All() {
		for id, all := range items {
			for _, text := range all {
				for problem, found := range map[string]bool{
					"a language is missing":  text.EN == "" || text.ZH == "",
					"a backtick is unpaired": strings.Count(text.EN, "`")%2+strings.Count(text.ZH, "`")%2 > 0,
					"placeholders differ":    !slices.Equal(matches(placeholder, text.EN), matches(placeholder, text.ZH)),
					"commands differ":        !slices.Equal(matches(command, text.EN), matches(command, strings.ReplaceAll(text.ZH, " --lang zh-Hans", ""))),
					"English in the Chinese": english.MatchString(code.ReplaceAllString(text.ZH, "")),
				} {
					if found {
						t.Errorf("%s.yaml, %s: %s:\n%s\n%s", file, id, problem, text.EN, text.ZH)
					}
				}
			}
		}
	}
}

func TestEveryKindHasOneWholeEntry(t *testing.T) {
	for _, kind := range reconcile.Kinds() {
		if !slices.Contains(texts.Kinds(), kind.ID) {
			t.Errorf("%s has no entry in kinds.yaml", kind.ID)
		}
	}
	var entries []texts.Entry
	for _, name := range texts.Kinds() {
		kind, cause, special := strings.Cut(name, "/")
		if _, raised := reconcile.FindCheck(kind); !raised || special && texts.Cause(cause).IsZero() {
			t.Errorf("nothing raises %s", name)
		}
		e := texts.Kind(kind, texts.About{Cause: cause})
		if e.Risk.Rank() < 0 {
			t.Errorf("%s has the risk %q", name, e.Risk)
		}
		entries = append(entries, e)
	}
	for _, name := range texts.Alerts() {
		e, _ := texts.Alert(name)
		entries = append(entries, e)
	}
	for _, e := range entries {
		if e.Title.IsZero() || e.Means.IsZero() || e.Wait.IsZero() || len(e.Steps) == 0 || placeholder.MatchString(fmt.Sprint(e)) {
			t.Errorf("a part is missing, or a placeholder is left: %+v", e)
		}
	}
}

func TestAdviceIsSafe(t *testing.T) {
	for _, c := range []struct{ kind, cause, first, never string }{
		{"release_storm", "max_release", "topic, consumer group and consumer first", "reject"},
		{"postgres_changed", "other_server", "postgres show", "task resolve"},
		{"evidence_stuck", "message_pending", "Start or scale up the order consumer", "broker forget"},
		{"evidence_stuck", "broker_unreachable", "Identify the broker", "broker forget"},
		{"evidence_stuck", "broker_missing", "Identify the broker", "consumer"},
		{"evidence_stuck", "group_absent", "rocketmq.consumer_group", "broker forget"},
		{"sold_mismatch", "beyond_total", "Do not change the counter", "number of active orders"},
		{"from_a_newer_release", "", "release that the daemon runs", "resolve"},
	} {
		steps := texts.Kind(c.kind, texts.About{Cause: c.cause}).Steps
		if !strings.Contains(steps[0].EN, c.first) || strings.Contains(texts.Sentences(steps...).EN, c.never) {
			t.Errorf("%s, %s: %v", c.kind, c.cause, steps)
		}
	}
}

func TestSay(t *testing.T) {
	for want, got := range map[string]texts.Text{
		"1 sale cannot sell.":                            texts.Say("selling.stopped", "n", int64(1)),
		"2 sales cannot sell.":                           texts.Say("selling.stopped", "n", 2),
		"{text}: {label}":                                texts.Say("labelled", "label", "{text}", "text", "{label}"),
		"Redis says `ACTIVE`, PostgreSQL says `PAUSED`":  texts.Cause("PAUSED>ACTIVE"),
		"Redis says `RELEASED`, PostgreSQL says `ORDER`": texts.Cause("RELEASED/ORDER"),
		"a required field is missing (`user_id`)":        texts.Cause("missing_field: user_id"),
		"": texts.Cause("something: new"),
	} {
		if got.EN != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestPauseStepNamesTheStepThatPauses(t *testing.T) {
	for id := range texts.All()["kinds"] {
		kind, cause, _ := strings.Cut(id, "/")
		e := texts.Kind(kind, texts.About{Cause: cause})
		want := 1 + slices.IndexFunc(e.Steps, func(step texts.Text) bool { return strings.Contains(step.EN, "`reconciler sale pause ") })
		if e.PauseStep != want {
			t.Errorf("kinds.yaml, %s: pause_step is %d, want %d", id, e.PauseStep, want)
		}
	}
}
