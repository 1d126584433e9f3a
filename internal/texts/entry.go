package texts

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/seckill/reconciler/internal/rules/taskkind"
	"github.com/seckill/reconciler/reservation"
)

// Entry explains a kind of task or finding, or an alert. kinds.yaml describes the fields.
type Entry struct {
	Name    string        `yaml:"-"`
	Risk    taskkind.Risk `yaml:"-"`
	Title   Text          `yaml:"title"`
	Means   Text          `yaml:"means"`
	Steps   []Text        `yaml:"steps"`
	Wait    Text          `yaml:"wait"`
	Ask     Text          `yaml:"ask"`
	ByCause bool          `yaml:"by_cause"`
	SameAs  string        `yaml:"same_as"`

	PauseStep int  `yaml:"pause_step"` // which step pauses the sale, from 1; 0: none
	NamesTask bool `yaml:"-"`          // a step has a command that needs an open task
	Partial   bool `yaml:"-"`          // a step covers only some of the buckets with the same problem
}

// Advice is an entry in one language, as JSON and the webhook carry it.
type Advice struct {
	Language Language      `json:"language"`
	Risk     taskkind.Risk `json:"risk"`
	Title    string        `json:"title"`
	Means    string        `json:"means"`
	Steps    []string      `json:"steps"`
	Wait     string        `json:"wait"`
}

// In returns the entry in one language.
func (e Entry) In(lang Language) Advice {
	a := Advice{Language: cmp.Or(lang, English), Risk: publishedRisk(e.Risk), Title: e.Title.In(lang), Means: e.Means.In(lang), Wait: e.Wait.In(lang)}
	for _, step := range e.Steps {
		a.Steps = append(a.Steps, step.In(lang))
	}
	return a
}

// publishedRisk is a risk's value in JSON, which keeps to the released ones.
func publishedRisk(risk taskkind.Risk) taskkind.Risk {
	if risk == taskkind.Unguarded {
		return taskkind.Oversell
	}
	return risk
}

// About is the case at hand. For whatever is left empty, commands show a placeholder in capitals.
type About struct {
	Cause string
	Scope string // a tag
	Task  string // an id
	Past  bool   // the retention of the task's sale is over

	FirstStep Text // advice for this case alone, which precedes the kind's steps

	ShopsReason string // for rejecting buyers; the title names it

	Alike []string // the tags of the buckets with the same problem; commands cover them all where they can
	Count int64    // the affected reservations in all of them

	OneByOne bool   // their tasks must not be decided together
	Example  string // the id of an affected reservation or transfer, or a measurement
}

// Including adds another bucket with the same problem, unless only one of the two is past its retention.
func (a About) Including(other About) About {
	if other.ShopsReason != a.ShopsReason {
		a.ShopsReason = ""
	}

	if other.Past == a.Past {
		a.Alike = append(a.Alike, other.Scope)
		a.Count = max(a.Count, 1) + max(other.Count, 1)
	} else if a.Past { // resolving the group would also end tasks that can still be repaired
		a.OneByOne = true
	}
	return a
}

// Kind explains a kind of task or finding. A kind from a newer release gets a cautious general entry.
func Kind(kind string, about About) Entry {
	e := Outline(kind, about)
	if _, known := kinds()[kind]; known {
		covered := newCoverage(kind, about)
		e.Steps = covered.steps(e.Steps)
		e.Partial = covered.partial
	}

	return e
}

// Outline is [Kind] with the placeholders left in its steps. Filling those is too slow to do for thousands of tasks.
func Outline(kind string, about About) Entry {
	e, known := kinds()[kind]
	if !known {
		return Entry{
			Name: kind, Risk: taskkind.Unguarded, Title: Say("unknown.title", "kind", kind), Means: Say("unknown.means"),
			Steps: []Text{Say("unknown.step")}, Wait: Say("unknown.wait"),
		}
	}
	special := kinds()[kind+"/"+taskkind.CauseName(about.Cause)]
	if special.SameAs != "" {
		special = kinds()[kind+"/"+special.SameAs]
	}
	e.Name = kind
	e.Risk = taskkind.OfTask(kind, about.Cause).Risk
	e.Title = about.withReason(cmp.Or(special.Title, e.Title))
	e.Means, e.Wait, e.Ask = cmp.Or(special.Means, e.Means), cmp.Or(special.Wait, e.Wait), cmp.Or(special.Ask, e.Ask)
	if special.Steps != nil {
		e.Steps, e.PauseStep = special.Steps, special.PauseStep
	}
	var first []Text
	if !about.FirstStep.IsZero() {
		first = append(first, about.FirstStep)
	}
	if e.ByCause {
		first = append(first, Remedy(about.Cause)...)
	}
	e.Steps = slices.Concat(first, e.Steps)
	if e.PauseStep > 0 {
		e.PauseStep += len(first)
	}
	if about.Past { // the usual steps need the sale in Redis
		e.Steps, e.PauseStep = []Text{Say("past.step", "task", "{task}")}, 0
	}
	e.NamesTask = slices.ContainsFunc(e.Steps, func(step Text) bool { return strings.Contains(step.EN, "{task}") })
	return e
}

func (a About) withReason(title Text) Text {
	if a.ShopsReason == "" {
		return title
	}

	return Say("task.shops_reason", "title", title, "reason", a.ShopsReason)
}

// Fill puts the task and its sale into a step. What is not known becomes a word in capitals.
func (a About) Fill(step Text) Text { return step.fill(a.args()...) }

func (a About) args() []any {
	activity, sku := "ACTIVITY", "SKU"
	version := "--activity ACTIVITY --sku SKU --version VERSION"
	bucket := version + " --bucket BUCKET"
	if s, err := reservation.ParseTag(a.Scope); err == nil {
		activity, sku, version, bucket = s.ActivityID, s.SKUID, VersionFlags(s.VersionID()), BucketFlags(s)
	}
	return []any{"task", cmp.Or(a.Task, "TASK"), "activity", activity, "sku", sku, "version", version, "bucket", bucket}
}

// VersionFlags select a version on the command line.
func VersionFlags(v reservation.VersionID) string {
	return fmt.Sprintf("--activity %s --sku %s --version %d", v.ActivityID, v.SKUID, v.Version)
}

// RollCommand rolls an activity to a version, or to the next one if that is 0.
func RollCommand(activityID string, version int64, flags string) string {
	if version != 0 {
		flags = fmt.Sprintf("--version %d %s", version, flags)
	}
	return strings.TrimSpace("reconciler sale roll --activity " + activityID + " " + flags)
}

// RebuildCommand starts or continues the rebuild of an activity's lost buckets.
func RebuildCommand(activityID string) string {
	return fmt.Sprintf(`reconciler task approve --kind %s --activity %s --reason "why"`, reservation.TaskConfigMissing, activityID)
}

// BucketFlags select a bucket on the command line.
func BucketFlags(s reservation.Scope) string {
	return fmt.Sprintf("%s --bucket %d", VersionFlags(s.VersionID()), s.Bucket)
}

// Some causes are two values that disagree, such as PAUSED>ACTIVE or RELEASED/ORDER.
var twoValues = regexp.MustCompile(`^([A-Z_]+)([<>/])([A-Z_]+)$`)

// Cause puts the cause of a wait or a task into words. It is zero for an unknown name.
func Cause(name string) Text {
	if m := twoValues.FindStringSubmatch(name); m != nil {
		if m[2] == "/" {
			return Say("cause.two_values", "redis", m[1], "postgres", m[3])
		}
		return Say("cause.two_values", "redis", m[3], "postgres", m[1])
	}
	name, field, _ := strings.Cut(name, ": ")
	text := cmp.Or(causes()[name].text(), kinds()[name].Title)
	if field == "" || text.IsZero() {
		return text
	}
	return Named(text, field)
}

// Named adds a machine's name to a text, in brackets. Without a text, it is the name alone.
func Named(text Text, name string) Text {
	if text.IsZero() {
		return Verbatim(name)
	}
	return Say("named", "text", text, "name", name)
}

// Remedy returns the steps that remove a cause, if there are any.
func Remedy(cause string) []Text { return slices.Clone(causes()[cause].Steps) }

// Alert explains an alert rule.
func Alert(name string) (Entry, bool) {
	e, known := alerts()[name]
	e.Name = name
	return e, known
}

// Kinds lists the entries of kinds.yaml, as KIND or KIND/CAUSE, without those that only refer to another.
func Kinds() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(kinds())), func(name string) bool { return kinds()[name].SameAs != "" })
}

// Causes lists the entries of causes.yaml that this release can report.
func Causes() []string {
	all := slices.Sorted(maps.Keys(causes()))
	return slices.DeleteFunc(all, func(name string) bool { return causes()[name].Retired })
}

// Alerts lists the entries of alerts.yaml.
func Alerts() []string { return slices.Sorted(maps.Keys(alerts())) }
