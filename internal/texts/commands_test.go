package texts_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/seckill/reconciler/internal/texts"
)

func skuTags(n int) (tags []string) {
	for i := range n {
		tags = append(tags, fmt.Sprintf("a:7:s:s%d:v:2:b:0", i))
	}
	return tags
}

func TestAdviceCoversEverySKU(t *testing.T) {
	tags := skuTags(20)
	unfilled := regexp.MustCompile(`TASK|ACTIVITY|--sku SKU|\{`)
	forOne := regexp.MustCompile(`task (approve|resolve|reject) 12\b|--sku s0 `)
	noBulkForm := regexp.MustCompile(`sale (supply|unhold) |--reservation `)
	for _, name := range texts.Kinds() {
		id, cause, _ := strings.Cut(name, "/")
		steps := texts.Sentences(texts.Kind(id, texts.About{Cause: cause, Scope: tags[0], Task: "12", Alike: tags}).Steps...)
		for _, c := range matches(command, steps.EN+steps.ZH) {
			if unfilled.MatchString(c) || forOne.MatchString(c) && !noBulkForm.MatchString(c) {
				t.Errorf("%s: %s", name, c)
			}
		}
	}
}

func TestBulkCommands(t *testing.T) {
	two := skuTags(2)
	const repeat = "Repeat"
	for _, c := range []struct {
		kind        string
		about       texts.About
		want, never string
	}{
		{"dead_letter", texts.About{Task: "12", Count: 100}, "approve 12 --action resend --reason", "--kind"},
		{"dead_letter", texts.About{Task: "12", Count: 101}, "approve 12 --action resend --max 101 ", "release --max"},
		{"dead_letter", texts.About{Task: "12", Cause: "held", Alike: two}, "approve --kind dead_letter --cause held --activity 7 --action resend", repeat},
		{"dead_letter", texts.About{Task: "12", Alike: []string{"a:8:s:x:v:1:b:0"}}, "approve --kind dead_letter --action resend", repeat},
		{"dead_letter", texts.About{Task: "12", Cause: "A>B", Alike: two}, `--cause "A>B" `, repeat},
		{"dead_letter", texts.About{Task: "12", Cause: "x: $(date)", Alike: two}, "approve 12 ", "date"},
		{"release_storm", texts.About{Task: "12", Alike: two}, "--kind release_storm --activity 7 --action resend", "release_storm --action"},
		{"release_storm", texts.About{Task: "12", Alike: []string{"a:8:s:x:v:1:b:0"}}, "--kind release_storm --action resend", "7 --action resend"},
		{"release_storm", texts.About{Task: "12", Alike: two}, "--kind release_storm --activity 7 --max N", "release_storm --max"},
		{"release_storm", texts.About{Task: "12", Alike: []string{"a:8:s:x:v:1:b:0"}}, "--kind release_storm --max N", "7 --max"},
		{"orphan_member", texts.About{}, "approve --kind orphan_member --scope " + two[0], "TASK"},
		{"order_missing", texts.About{Task: "12", Alike: two}, `resolve --kind order_missing --activity 7 --reason "why"`, repeat},
		{"count_drift", texts.About{Alike: two}, "sale pause --activity 7 --sku s0,s1 --version 2 --bucket 0`", repeat},
		{"count_drift", texts.About{Alike: skuTags(2000)}, ",s1999,", repeat},
		{"count_drift", texts.About{Alike: []string{"a:7:s:s1:v:3:b:0"}}, repeat, "s0,s1"},
		{"state_regressed", texts.About{Alike: []string{"a:7:s:s1:v:2:b:1"}}, "sale close --activity 7 --sku s0 --version 2 --bucket 0`", "close --activity 7 --sku s0,"},
		{"return_storm", texts.About{Task: "12", Alike: two, OneByOne: true}, repeat, "resolve --kind"},
		{"oversold", texts.About{Task: "12", Alike: two, Past: true}, "resolve --kind oversold --activity 7", repeat},
		{"malformed_reservation", texts.About{Example: "r1"}, "show reservation r1`", "RESERVATION"},
		{"malformed_reservation", texts.About{Example: "r1; date"}, "show reservation RESERVATION", "date"},
	} {
		c.about.Scope = two[0]
		if got := texts.Sentences(texts.Kind(c.kind, c.about).Steps...).EN; !strings.Contains(got, c.want) || strings.Contains(got, c.never) {
			t.Errorf("%s: want %q and no %q in: %s", c.kind, c.want, c.never, got)
		}
	}
}

// An entry may be said to cover all tasks only if no step names a single one.
func TestStepsAreCompleteOrSayThatTheyAreNot(t *testing.T) {
	forOne := regexp.MustCompile(`task (approve|resolve|reject) 12\b|--sku s0 `)

	for _, name := range texts.Kinds() {
		for _, oneByOne := range []bool{false, true} {
			id, cause, _ := strings.Cut(name, "/")
			e := texts.Kind(id, texts.About{Cause: cause, Scope: skuTags(1)[0], Task: "12", Alike: skuTags(3), OneByOne: oneByOne})

			for _, c := range matches(command, texts.Sentences(e.Steps...).EN) {
				if forOne.MatchString(c) && !strings.Contains(c, "--reservation") && !e.Partial {
					t.Errorf("%s passes for complete, but has %s", name, c)
				}
			}
		}
	}
}

func TestTheAdvisedPauseNamesEverySKUInArgumentsThatLinuxTakes(t *testing.T) {
	for _, n := range []int{2, 251, 2000, 30_000} {
		tags := skuTags(n)
		steps := texts.Sentences(texts.Kind("count_drift", texts.About{Scope: tags[0], Alike: tags}).Steps...).EN

		named := 0
		for _, list := range regexp.MustCompile(`sale pause --activity 7 --sku (\S+)`).FindAllStringSubmatch(steps, -1) {
			named += strings.Count(list[1], ",") + 1
			if len(list[1]) >= 128<<10 {
				t.Errorf("an argument has %d bytes", len(list[1]))
			}
		}

		if named != n {
			t.Errorf("%d of %d SKUs are paused", named, n)
		}
	}
}
