package texts

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/seckill/reconciler/reservation"
)

// DefaultMax is how many reservations `task approve` covers without --max.
const DefaultMax = 100

// maxSKUBytes bounds a list of SKUs, because Linux refuses an argument of 128 KiB.
const maxSKUBytes = 100_000

var (
	// selectingCommand matches a command of the catalogue that selects one task, version or bucket.
	selectingCommand = regexp.MustCompile("`reconciler ([a-z ]+) (\\{task\\}|\\{version\\}|\\{bucket\\})([^`]*)`")
	// A cause may quote a user's data. Only these forms are safe in a shell, bare and in double quotes.
	bareCause     = regexp.MustCompile(`^\w[\w/.-]*$`)
	quotableCause = regexp.MustCompile(`^\w[\w/.<>: ]*$`)
	// inAllActivities widens the decisions on halts that may cover several activities.
	inAllActivities = strings.NewReplacer(
		" --activity {activity} --action resend", " --action resend",
		"release_storm --activity {activity} --max", "release_storm --max",
	)
)

// exampleCommands fills in the commands that only show one of the affected items.
func exampleCommands(example string) *strings.Replacer {
	if reservation.ValidateID(example) != nil || example[0] == '-' {
		return strings.NewReplacer()
	}
	return strings.NewReplacer("show reservation RESERVATION", "show reservation "+example, "transfer show TRANSFER", "transfer show "+example)
}

// coverage rewrites the commands of an entry, which the catalogue writes for one task, to cover every affected bucket.
type coverage struct {
	About
	kind   string
	scopes []reservation.Scope

	partial bool // some command covers only a part of the buckets
}

func newCoverage(kind string, about About) *coverage {
	c := &coverage{About: about, kind: kind}
	seen := map[string]bool{}
	for _, tag := range append([]string{about.Scope}, about.Alike...) {
		if scope, err := reservation.ParseTag(tag); err == nil && !seen[tag] {
			seen[tag] = true
			c.scopes = append(c.scopes, scope)
		}
	}
	return c
}

// steps returns the rewritten steps. If a command has no bulk form, a last step says so.
func (c *coverage) steps(steps []Text) (rewritten []Text) {
	examples := exampleCommands(c.Example)
	for _, step := range steps {
		if len(c.scopes) > 1 && c.activityFlag() == "" {
			step = Text{EN: inAllActivities.Replace(step.EN), ZH: inAllActivities.Replace(step.ZH)}
			c.partial = c.partial || strings.Contains(step.EN, "{activity}")
		}
		rewritten = append(rewritten, c.Fill(Text{
			EN: selectingCommand.ReplaceAllStringFunc(examples.Replace(step.EN), c.command),
			ZH: selectingCommand.ReplaceAllStringFunc(examples.Replace(step.ZH), c.command),
		}))
	}
	if c.partial && len(c.scopes) > 1 {
		rewritten = append(rewritten, Say("entry.repeat", "n", len(c.scopes), "kind", c.kind+c.activityFlag()))
	}
	return rewritten
}

func (c *coverage) command(quoted string) string {
	parts := selectingCommand.FindStringSubmatch(quoted)
	name, selector, flags := parts[1], parts[2], parts[3]
	switch {
	case selector == "{task}":
		return "`reconciler " + c.taskCommand(name, flags) + "`"
	case len(c.scopes) > 1:
		return "`reconciler " + name + c.saleFlags(name, selector, flags) + flags + "`"
	default:
		return quoted
	}
}

func (c *coverage) taskCommand(name, flags string) string {
	namesOne := strings.Contains(flags, "--reservation")
	// A stated maximum can exempt releases from the release limit, so the operator has to choose that one.
	if name == "task approve" && c.Count > DefaultMax && !namesOne && !strings.Contains(flags, "--max") && !strings.Contains(flags, "--action release") {
		flags = strings.Replace(flags, " --reason", fmt.Sprintf(" --max %d --reason", c.Count), 1)
	}
	single := name + " {task}" + flags
	if len(c.scopes) == 0 || c.Task != "" && (len(c.scopes) == 1 || name == "task show" || namesOne) {
		return single
	}
	return cmp.Or(c.groupCommand(name, flags), single)
}

// groupCommand selects the tasks by their kind. It is empty if they have to be decided one by one.
func (c *coverage) groupCommand(name, flags string) string {
	group := " --kind " + c.kind
	switch {
	case c.OneByOne:
		c.partial = true
		return ""
	case c.Task == "" || c.Cause == "": // the cause of a finding need not be that of its task
	case bareCause.MatchString(c.Cause):
		group += " --cause " + c.Cause
	case quotableCause.MatchString(c.Cause):
		group += ` --cause "` + c.Cause + `"`
	default:
		c.partial = true
		return ""
	}
	switch {
	case name == "task show":
		return "task list" + group + c.activityFlag()
	case name == "task approve" && len(c.scopes) == 1:
		return name + group + " --scope " + c.Scope + flags
	case !strings.Contains(flags, "--reason"):
		flags += ` --reason "why"`
	}
	return name + group + c.activityFlag() + flags
}

// activityFlag is empty if several activities are affected.
func (c *coverage) activityFlag() string {
	activity := c.scopes[0].ActivityID
	if slices.ContainsFunc(c.scopes, func(s reservation.Scope) bool { return s.ActivityID != activity }) {
		return ""
	}
	return " --activity " + activity
}

// saleFlags select the affected buckets for a command. Commands that stop or start selling name their SKUs, so that
// they leave the healthy ones alone. If that takes several commands, each but the last gets the other flags here.
func (c *coverage) saleFlags(name, selector, flags string) string {
	first := c.scopes[0]
	covers := func(s reservation.Scope) bool { return s.ActivityID == first.ActivityID && s.Version == first.Version }
	switch name {
	case "reconcile", "transfer list":
		return c.activityFlag()
	case "sale show", "sale import":
		c.only(covers)
		return fmt.Sprintf(" --activity %s --version %d", first.ActivityID, first.Version)
	case "sale pause", "sale resume", "sale reschedule", "sale close":
		// Closing is final, so it must not reach a bucket that is not affected.
		oneBucket := name == "sale close" && selector == "{bucket}"
		commands := SKUFlags(c.only(func(s reservation.Scope) bool { return covers(s) && (!oneBucket || s.Bucket == first.Bucket) }), selector == "{bucket}")
		return " " + strings.Join(commands, flags+" && reconciler "+name+" ")
	default:
		c.partial = true
		return " " + selector
	}
}

// only returns the buckets that a command covers, and notes if there are others.
func (c *coverage) only(covers func(reservation.Scope) bool) []reservation.Scope {
	covered := slices.DeleteFunc(slices.Clone(c.scopes), func(s reservation.Scope) bool { return !covers(s) })
	c.partial = c.partial || len(covered) < len(c.scopes)
	return covered
}

// SKUFlags returns the flags of the fewest commands that select the SKUs of the scopes. With byBucket, they also name
// the bucket if all scopes have the same.
func SKUFlags(scopes []reservation.Scope, byBucket bool) (commands []string) {
	var versions []reservation.VersionID
	skus := map[reservation.VersionID][]string{}
	for _, s := range scopes {
		v := reservation.VersionID{ActivityID: s.ActivityID, Version: s.Version}
		if skus[v] == nil {
			versions = append(versions, v)
		}
		skus[v] = append(skus[v], s.SKUID)
		byBucket = byBucket && s.Bucket == scopes[0].Bucket
	}
	for _, v := range versions {
		longest := slices.MaxFunc(skus[v], func(a, b string) int { return cmp.Compare(len(a), len(b)) })
		for some := range slices.Chunk(slices.Compact(slices.Sorted(slices.Values(skus[v]))), maxSKUBytes/(len(longest)+1)) {
			v.SKUID = strings.Join(some, ",")
			flags := VersionFlags(v)
			if byBucket {
				flags = BucketFlags(v.Scope(scopes[0].Bucket))
			}
			commands = append(commands, flags)
		}
	}
	return commands
}
