package console

import (
	"html/template"
	"regexp"
	"slices"
	"strings"
)

// guidance is a refusal or warning as a form shows it. Its commands are links, and its flags are named as fields.
type guidance struct {
	Shown template.HTML
	// CommandLine has the sentences whose flags no page can stand for. The page folds them away.
	CommandLine template.HTML
}

var (
	// sentencePattern takes a full stop for an end unless it is in code, or inside a word such as SW10002.1.
	sentencePattern = regexp.MustCompile("(?s)(?:`[^`]*`|.)*?(?:。|\\. |$)")
	quotedCode      = regexp.MustCompile("`[^`]*`")
	// lowerCaseWord matches the start of an error's text. It leaves out an id, whose case matters.
	lowerCaseWord = regexp.MustCompile(`^[a-z]+ `)
)

// guidance never folds the first sentence, which has the cause. changes is as for [translator.advice].
func (s translator) guidance(text any, changes bool) guidance {
	said := lowerCaseWord.ReplaceAllStringFunc(s.say(text), func(word string) string { return strings.ToUpper(word[:1]) + word[1:] })
	said = quotedFlag.ReplaceAllStringFunc(said, func(flag string) string {
		return s.wordOr("flag_"+fieldOfFlag(strings.Trim(flag, "`-")), flag)
	})

	var shown, folded strings.Builder
	for i, sentence := range sentencePattern.FindAllString(said, -1) {
		if i > 0 && slices.ContainsFunc(quotedCode.FindAllString(sentence, -1), needsCommandLine) {
			folded.WriteString(sentence)
		} else {
			shown.WriteString(sentence)
		}
	}

	return guidance{s.advice(shown.String(), "", changes), prose(folded.String())}
}

func needsCommandLine(quoted string) bool {
	code := strings.Trim(quoted, "`")
	hasFlags := strings.HasPrefix(code, "--") || (strings.HasPrefix(code, "reconciler ") && strings.Contains(code, " --"))

	return hasFlags && !buttonFor(code, "").usable()
}
