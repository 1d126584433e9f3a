package texts

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"
)

// diagnosis is an item of diagnoses.yaml that has placeholders.
type diagnosis struct {
	english *regexp.Regexp
	chinese string
}

var (
	diagnoses         = load[string]("diagnoses")
	anyValue          = regexp.MustCompile(`\{(\w+)\}`)
	quotedValue       = regexp.MustCompile(`\\\{(\w+)\\\}`)
	diagnosisPatterns = sync.OnceValue(func() (all []diagnosis) {
		fixed := func(pattern string) int { return len(anyValue.ReplaceAllString(pattern, "")) }
		// The longest first, so that "{what} took {time}" does not take a sentence that has an item of its own.
		for _, pattern := range slices.SortedFunc(maps.Keys(diagnoses()), func(a, b string) int { return cmp.Or(fixed(b)-fixed(a), cmp.Compare(a, b)) }) {
			if anyValue.MatchString(pattern) {
				english := quotedValue.ReplaceAllString(regexp.QuoteMeta(pattern), `(?P<$1>.*?)`)
				all = append(all, diagnosis{regexp.MustCompile("(?s)^" + english + "$"), diagnoses()[pattern]})
			}
		}
		return all
	})
)

// Translate finds the Chinese for a diagnosis that was made or stored in English: a row of doctor, a finding about a
// server's settings, or why something could not be read. What diagnoses.yaml lacks, such as a server's own error, stays English.
func Translate(english string) Text { return Text{english, translate(english)} }

func translate(english string) string {
	if chinese, known := diagnoses()[english]; known {
		return chinese
	}
	for _, d := range diagnosisPatterns() {
		if values := d.english.FindStringSubmatch(english); values != nil {
			var pairs []string
			for i, name := range d.english.SubexpNames()[1:] {
				pairs = append(pairs, "{"+name+"}", translate(values[i+1]))
			}
			return strings.NewReplacer(pairs...).Replace(d.chinese)
		}
	}
	if first, rest, several := strings.Cut(english, "; "); several {
		if a, b := translate(first), translate(rest); a != first || b != rest {
			return a + "；" + b
		}
	}
	return english
}
