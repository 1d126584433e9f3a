package main

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/seckill/reconciler/internal/rules/taskkind"
	"github.com/seckill/reconciler/internal/texts"
)

// page is one Markdown file in one language.
type page struct {
	strings.Builder
	lang texts.Language
	name string
}

var codeWord = regexp.MustCompile("`\\w+`")

// printf translates the texts among its arguments, and links the alerts and kinds that they name.
func (p *page) printf(format string, args ...any) {
	for i, arg := range args {
		if text, ok := arg.(texts.Text); ok {
			args[i] = codeWord.ReplaceAllStringFunc(text.In(p.lang), link)
		}
	}
	fmt.Fprintf(p, format, args...)
}

func link(code string) string {
	switch name := strings.Trim(code, "`"); {
	case slices.Contains(texts.Alerts(), name):
		return fmt.Sprintf("[%s](%[1]s.md)", name)
	case slices.Contains(texts.Kinds(), name):
		return fmt.Sprintf("[%s](tasks.md#%s)", code, name)
	default:
		return code
	}
}

func (p *page) head(title texts.Text) {
	p.printf("<!-- Generated from internal/texts/catalogue by `go generate ./internal/texts`. Do not edit. -->\n\n")
	p.printf("# %s\n\n%s\n", title, texts.Say("runbook.languages", "page", p.name))
}

func (p *page) steps(steps []texts.Text) {
	for i, step := range steps {
		p.printf("%d. %s\n", i+1, step)
	}
}

func (p *page) index(rules []rule) {
	p.head(texts.Say("runbook.title"))
	p.printf("\n%s\n\n%s\n|---|---|---|\n", texts.Say("runbook.intro"), texts.Say("runbook.alert_columns"))
	for _, r := range rules {
		e, _ := texts.Alert(r.Alert)
		p.printf("| %s | `%s` | %s |\n", link(r.Alert), r.Labels["severity"], e.Title)
	}
}

func (p *page) alert(e texts.Entry, r rule) {
	p.head(e.Title)
	p.printf("\n%s\n\n## %s\n\n", e.Means, texts.Say("entry.steps"))
	p.steps(e.Steps)
	p.printf("\n## %s\n\n%s\n\n## %s\n\n", texts.Say("entry.wait"), e.Wait, texts.Say("runbook.rule"))
	p.printf("```yaml\nalert: %s\nexpr: %s\nfor: %s\nseverity: %s\n```\n", r.Alert, r.Expr, cmp.Or(r.For, "0s"), r.Labels["severity"])
}

func (p *page) kinds() {
	p.head(texts.Say("runbook.kinds"))
	p.printf("\n%s\n", texts.Say("runbook.kinds_intro"))
	p.kindsByTrait()

	for _, name := range texts.Kinds() {
		kind, cause, special := strings.Cut(name, "/")
		e := texts.Kind(kind, texts.About{Cause: cause})
		if special {
			p.printf("\n### %s: %s\n", kind, cause)
		} else {
			p.printf("\n## %s\n", kind)
		}
		if e.ByCause && !special { // a special entry has the steps of its cause already
			e.Steps = slices.Insert(e.Steps, 0, texts.Say("runbook.by_cause"))
		}
		p.printf("\n**%s**\n\n%s\n\n", e.Title, e.Means)
		p.steps(e.Steps)
		p.printf("\n**%s** %s\n", texts.Say("entry.wait"), e.Wait)
	}
}

func (p *page) kindsByTrait() {
	acceptable := func(when taskkind.Acceptance) string {
		return listKinds(func(t taskkind.Traits) bool { return t.Accept == when })
	}

	p.printf("\n- %s\n", texts.Say("runbook.halts", "kinds", listKinds(taskkind.Traits.Halts)))
	p.printf("- %s\n", texts.Say("runbook.accept_always", "kinds", acceptable(taskkind.Always)))
	p.printf("- %s\n", texts.Say("runbook.accept_closed", "kinds", acceptable(taskkind.OnceClosed)))
}

// listKinds names the kinds that match. One that matches only for some causes is named with each of them.
func listKinds(matches func(taskkind.Traits) bool) string {
	var names []string

	for _, kind := range taskkind.Where(matches) {
		if matches(taskkind.Of(kind)) {
			names = append(names, "`"+kind+"`")
			continue
		}

		for _, cause := range texts.Causes() {
			if matches(taskkind.OfTask(kind, cause)) {
				names = append(names, fmt.Sprintf("`%s` (`%s`)", kind, cause))
			}
		}
	}

	return strings.Join(names, ", ")
}

func (p *page) causes() {
	p.head(texts.Say("runbook.causes"))
	p.printf("\n%s\n|---|---|---|\n", texts.Say("runbook.cause_columns"))
	for _, name := range texts.Causes() {
		p.printf("| `%s` | %s | %s |\n", name, texts.Cause(name), texts.About{}.Fill(texts.Sentences(texts.Remedy(name)...)))
	}

	p.transferSteps()
}

func (p *page) transferSteps() {
	p.printf("\n## %s\n\n%s\n|---|---|\n", texts.Say("runbook.next"), texts.Say("runbook.next_columns"))

	p.printf("| `begin` | %s |\n", texts.Say("runbook.next_begin"))
	p.printf("| `raise` | %s |\n", texts.Say("runbook.next_raise"))
	p.printf("| `top_up` | %s |\n", texts.Say("runbook.next_top_up"))
	p.printf("| `lower` | %s |\n", texts.Say("runbook.next_lower"))
	p.printf("| `cancel` | %s |\n", texts.Say("runbook.next_cancel"))
	p.printf("| `strand` | %s |\n", texts.Say("runbook.next_strand"))
	p.printf("| `wait` | %s |\n", texts.Say("runbook.next_wait"))
	p.printf("| `rest` | %s |\n", texts.Say("runbook.next_rest"))
}
