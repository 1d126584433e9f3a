package statement

import (
	"slices"
	"strings"

	"github.com/seckill/reconciler/internal/report/timeline"
	"github.com/seckill/reconciler/internal/texts"
)

func (s *Statement) addTimeline(t timeline.Timeline) {
	section := Section{Heading: s.word("timeline.heading"), Class: "timeline", Header: s.words("timeline.time", "timeline.event")}
	shown := t.AtMost(mostRows - 1) // one row may say what is missing
	if more := len(t.Events) - len(shown); more > 0 {
		section.Notes = []string{s.say(texts.Say("report.more", "n", more))}
	}
	for _, e := range shown {
		section.Rows = append(section.Rows, Row{Kind: string(e.Kind), Cells: []string{s.stamp(&e.At), e.Plain(s.Language)}, Spans: e.Sentence(s.Language)})
	}
	if t.Unread != "" {
		section.Rows = slices.Insert(section.Rows, 0, Row{
			Style: oddRow, Cells: []string{s.word("timeline.unread"), s.say(texts.Translate(t.Unread))}, Technical: s.word("account.technical"),
		})
	}
	s.addBounded(section)
}

func (s *Statement) addDecisions(t timeline.Timeline) {
	section := Section{Heading: s.word("account.decisions"), Header: slices.Concat(s.words("timeline.time"), []string{"SKU"}, s.words("account.task", "account.decision"))}
	decisions, _ := t.Decisions()
	for _, e := range decisions {
		skus := strings.Join(e.SKUs, ", ")
		if len(e.SKUs) > 1 {
			skus = s.say(texts.Say("timeline.skus", "n", len(e.SKUs)))
		}
		var task string
		if e.TaskKind != "" {
			task = s.say(texts.Kind(e.TaskKind, texts.About{}).Title)
		}
		section.Rows = append(section.Rows, Row{Cells: []string{s.stamp(&e.At), skus, task, e.Plain(s.Language)}, Spans: e.Sentence(s.Language)})
	}
	s.addBounded(section)
}
