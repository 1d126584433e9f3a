package notify

import (
	"os"
	"slices"
	"strings"
	"time"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/inspect"
	"github.com/seckill/reconciler/internal/texts"
)

// notification is what one channel is told: the situation, and how it differs from the last one that the channel took.
type notification struct {
	situation
	sender

	before situation
	over   map[string]alert // the alerts that have lately ended, by their labels
	test   bool
}

// sender is what all notifications of an instance share.
type sender struct {
	language texts.Language
	console  string // admin.public_url, without a slash at its end
	host     string

	installation string
}

func senderOf(c config.Config) sender {
	s := sender{language: texts.Language(c.Language), installation: c.Notify.Alertmanager.Installation}
	if u, err := c.Admin.Public(); err == nil && u != nil {
		s.console = u.String()
	}
	s.host, _ = os.Hostname() // a notification is of use without it
	return s
}

func testNotification(c config.Config) notification {
	return notification{situation: situation{level: inspect.Good, changedAt: time.Now()}, sender: senderOf(c), test: true}
}

// begun returns the troubles that the channel has not been told of. A scope that is halted again is one of them, and so
// is a trouble that has spread.
func (c notification) begun() []record {
	return slices.DeleteFunc(slices.Clone(c.troubles), func(r record) bool {
		told, found := c.before.find(r.Key)
		return found && (r.Halt == 0 || told.since.Equal(r.since)) && r.escalation <= told.escalation
	})
}

// ended returns the troubles that the channel was told of, and that are over.
func (c notification) ended() []record {
	return slices.DeleteFunc(slices.Clone(c.before.troubles), func(r record) bool {
		_, found := c.find(r.Key)
		return found
	})
}

func (c notification) worse() bool { return len(c.begun()) > 0 }

func onlyReminders(troubles []record) bool {
	return !slices.ContainsFunc(troubles, func(r record) bool { return !r.Reminder })
}

// opening is the first line. A pause that goes on does not hold back the all-clear of a fault.
func (c notification) opening() texts.Text {
	switch {
	case !onlyReminders(c.begun()):
		return texts.Say("call.worse")
	case c.worse():
		return texts.Say("call.reminder")
	case onlyReminders(c.troubles):
		return texts.Say("call.over")
	default:
		return texts.Say("call.better")
	}
}

// news is false if merely one of several warnings has gone.
func (c notification) news() bool {
	return c.worse() || c.level != c.before.level || onlyReminders(c.troubles) && !onlyReminders(c.before.troubles) ||
		slices.ContainsFunc(c.ended(), func(r record) bool { return r.Halt != 0 || r.Outage })
}

// awaitsAllClear reports whether some troubles have ended while the others are gone too, but not for long enough. A notification
// would then say both that only a part is over and that nothing is wrong. An operator's pause may continue.
func (c notification) awaitsAllClear() bool {
	gone := c.summary.Level == inspect.Good || c.faultless && !onlyReminders(c.troubles)
	return !c.worse() && c.level != inspect.Good && gone
}

// namedTroubles is how many troubles of one sort a notification names.
const namedTroubles = 3

// lines are what has changed, the halts, and the three lines of the status summary.
func (c notification) lines() []string {
	if c.test {
		return []string{texts.Say("call.test").In(c.language)}
	}
	said := []texts.Text{c.opening()}
	var spread, halts, lifted, others, three []texts.Text
	for _, line := range c.summary.Lines() {
		three = append(three, texts.Sentences(line.Short, line.Detail))
	}
	for _, r := range c.begun() {
		if r.escalation > 0 {
			spread = append(spread, r.spreadText())
		}
		if r.Halt != 0 {
			halts = append(halts, texts.Say("call.halt", "what", r.Title))
		} else if !c.inSummary(r.Title) {
			others = append(others, texts.Say("sentence", "text", r.Title))
		}
	}
	for _, r := range c.ended() {
		if r.Halt != 0 {
			lifted = append(lifted, texts.Say("call.halt_over", "what", r.Title))
		}
	}
	var lines []string
	for _, text := range slices.Concat(said, few(spread), few(halts), few(lifted), three, few(others)) {
		lines = append(lines, text.In(c.language))
	}
	return lines
}

// inSummary reports whether the three lines speak of a trouble. They name only the worst, and what keeps buyers from
// buying they put in their own words.
func (c notification) inSummary(title texts.Text) bool {
	h := c.summary
	if h.Selling.Level != inspect.Good && len(h.Todo) > 0 && h.Todo[0].Title == title {
		return true
	}
	return slices.ContainsFunc(h.Lines(), func(l inspect.Line) bool { return strings.Contains(texts.Sentences(l.Short, l.Detail).EN, title.EN) })
}

func few(all []texts.Text) []texts.Text {
	all = slices.Compact(all) // the buckets of one sale read alike
	if more := len(all) - namedTroubles; more > 0 {
		return append(all[:namedTroubles], texts.Say("call.more", "n", more))
	}
	return all
}

// link leads to the console's overview, which has the same status summary. It is empty without admin.public_url.
func (s sender) link() string {
	if s.console == "" {
		return ""
	}
	return s.console + "/"
}
