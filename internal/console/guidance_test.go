package console

import (
	"cmp"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"
	"unicode"

	"go.yaml.in/yaml/v3"

	"github.com/seckill/reconciler/internal/texts"
)

// formPhrases returns the refusals and warnings that the forms of a sale can show, with their values filled in.
func formPhrases(t *testing.T) map[string]texts.Text {
	t.Helper()

	const version = "--activity 1 --sku 2 --version 3"

	values := map[string]string{
		"{flags}": version, "{command}": texts.RebuildCommand("1"), "{roll}": "reconciler sale roll --activity 1",
		"{pause}": "`reconciler sale pause " + version + "`",
	}
	fill := func(text string) string {
		return regexp.MustCompile(`\{\w+\}`).ReplaceAllStringFunc(text, func(name string) string { return cmp.Or(values[name], "45") })
	}
	ofForms := regexp.MustCompile(`^(create|replace|mistake|left_out|ready|supply|spec|state|times|warning|unfinished)\.`)

	all := map[string]texts.Text{}
	for _, file := range []string{"phrases", "phrases_sales", "phrases_refusals"} {
		var phrases map[string]texts.Text

		content, err := os.ReadFile("../texts/catalogue/" + file + ".yaml")
		if err := cmp.Or(err, yaml.Unmarshal(content, &phrases)); err != nil {
			t.Fatal(err)
		}

		for id, text := range phrases {
			if ofForms.MatchString(id) {
				all[id] = texts.Text{EN: fill(text.EN), ZH: fill(text.ZH)}
			}
		}
	}

	all["times.way_roll"] = texts.Sentences(all["times.too_late"], all["times.way_roll"]) // it never stands first
	delete(all, "mistake.hidden_sku")                                                     // only two values, and no word

	for _, r := range refusals {
		all["refused_"+r.word] = texts.Word("refused_" + r.word)
	}

	return all
}

func TestNoRefusalOrWarningOfAFormShowsAFlag(t *testing.T) {
	t.Parallel()

	markup := regexp.MustCompile(`<[^>]*>`)
	isHan := func(r rune) bool { return unicode.Is(unicode.Han, r) }

	phrases := formPhrases(t)
	if len(phrases) < 150 {
		t.Fatalf("only %d phrases were found", len(phrases))
	}

	for id, text := range phrases {
		for _, s := range []translator{{texts.English}, {texts.Chinese}} {
			shown := markup.ReplaceAllString(string(s.guidance(text, true).Shown), "")
			if strings.Contains(shown, "--") || (s.lang == texts.Chinese && !strings.ContainsFunc(shown, isHan)) {
				t.Errorf("%s in %s: %s", id, s.lang, shown)
			}
		}
	}
}

func TestOnlyWhatNeedsTheCommandLineIsFolded(t *testing.T) {
	t.Parallel()

	const roll = "Or run `reconciler sale roll --activity 11.11`. "

	got := translator{texts.English}.guidance("the SKU SW1.2 has ended. "+roll+"Or use `--longer-by`.", true)
	if got.Shown != `The SKU SW1.2 has ended. Or use the field &#34;Extend by&#34;.` || got.CommandLine != prose(roll) {
		t.Errorf("%+v", got)
	}
}

func TestATimeToEditMeansTheSameSecond(t *testing.T) {
	t.Parallel()

	berlin, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}

	for utc, want := range map[string]string{
		"2027-01-08T22:51:09.006Z": "2027-01-08 23:51:09",
		"2027-01-09T09:00:00Z":     "2027-01-09 10:00",
		"2027-10-31T00:30:00Z":     "2027-10-31 02:30 +02:00", // the clocks go back at 03:00
		"2027-10-31T01:30:00Z":     "2027-10-31 02:30",
	} {
		at, _ := time.Parse(time.RFC3339, utc)
		if got := timeToEdit(at.In(berlin)); got != want {
			t.Errorf("%s is %q, want %q", utc, got, want)
		}
	}
}
