//go:build integration

package console_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/seckill/reconciler/internal/texts"
)

var commandLineOnly = regexp.MustCompile(`.{0,60}(--dry-run|\bN\b|Approve…).{0,60}`)

// For every kind of task, alone and in a group, the advice suits the console and its buttons lead to a part of a page.
func TestAdviceButtonsLeadSomewhere(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	v := s.browser(changeToken)
	for _, entry := range texts.Kinds() {
		kind, cause, _ := strings.Cut(entry, "/")
		if entry == "release_storm" {
			cause = "max_release"
		}
		s.exec(`DELETE FROM seckill.manual_task`)
		s.ask(s.spec.Scopes()[1], kind, cause)
		for _, path := range []string{fmt.Sprint("/tasks/", s.ask(s.spec.Scopes()[0], kind, cause)), "/tasks/group?kind=" + kind} {
			page := v.page(path)
			if found := commandLineOnly.FindString(textOf(elements(page, "main")[0])); found != "" {
				t.Errorf("%s of %s says %q", path, entry, found)
			}
			for _, a := range elements(page, "a") {
				target, anchor, _ := strings.Cut(attribute(a, "href"), "#")
				isAdvice := strings.HasPrefix(attribute(a, "title"), "reconciler task")
				if isAdvice && anchor != "" && !strings.Contains(v.page(target), ` id="`+anchor+`"`) {
					t.Errorf("%s of %s: %q leads to %s, which lacks #%s", path, entry, textOf(a), target, anchor)
				}
			}
		}
	}
}
