package console

import (
	"cmp"
	"fmt"
	"html/template"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/repair/approval"
	"github.com/seckill/reconciler/internal/sales"
	"github.com/seckill/reconciler/reservation"
)

// flagHint matches a sentence about flags whose job the console's preview does.
var flagHint = regexp.MustCompile("([.。])[^.。`]*`--(?:dry-run|max)[ `][^.。]*[.。]")

// maxButtonPath is the longest address that the usual proxies pass on. A command with more SKUs stays a command.
const maxButtonPath = 8000

// advice is [prose] in which a command is a button, if the console can do the same. changes says whether the reader
// may change things. taskKind is that of the task which the text is about, if known.
func (s translator) advice(text any, taskKind string, changes bool) template.HTML {
	return marked(flagHint.ReplaceAllString(s.say(text), "$1"), func(code string) string {
		b := buttonFor(code, taskKind)
		if !b.usable() || (b.changes && !changes) {
			return commandElement(code)
		}
		label := s.state("do", b.name)
		if decision, err := approval.ParseDecision(b.name); err == nil {
			label = s.decisionLabel(decision, taskKind, 0)
		}
		return fmt.Sprintf(`<a class="button quiet inline" href="%s" title="%s">%s</a>`,
			template.HTMLEscapeString(b.path), template.HTMLEscapeString(code), template.HTMLEscapeString(label))
	})
}

// button leads to the page that does what a command does. Its name is a decision, or selects the word do_NAME.
type button struct {
	name, path string
	changes    bool
}

func (b button) usable() bool { return b.path != "" && len(b.path) <= maxButtonPath }

// command is a command of the catalogue, such as `reconciler task approve 7 --action accept`.
type command struct {
	name     string // task approve
	argument string // 7
	flags    url.Values
}

// consoleFlags are the flags that a page can stand for. A command with any other stays a command.
var consoleFlags = []string{"activity", "sku", "version", "bucket", "scope", "kind", "cause", "action", "reason", "lang", "add", "withdraw", "max", "reservation", "deep", "starts", "ends", "file", "yes"}

func parseCommand(code string) (c command, ok bool) {
	call, ours := strings.CutPrefix(code, "reconciler ")
	parts := strings.Split(call, " --")
	words := strings.Fields(parts[0])
	c.name, c.flags = strings.Join(words[:min(len(words), 2)], " "), url.Values{}
	if len(words) > 2 {
		c.argument = words[2]
	}
	for _, flag := range parts[1:] {
		name, value, _ := strings.Cut(flag, " ")
		ours = ours && slices.Contains(consoleFlags, name)
		c.flags.Set(name, strings.Trim(value, `"`))
	}
	return c, ours
}

// query passes some flags on as the parameters of a page. A value in capitals is a placeholder of the catalogue.
func (c command) query(names ...string) url.Values {
	query := url.Values{}
	for _, name := range names {
		if value := c.flags.Get(name); value != "" && value != strings.ToUpper(name) {
			query.Set(name, value)
		}
	}
	return query
}

// buttonFor is zero for a command that has no page.
func buttonFor(code, taskKind string) button {
	c, ok := parseCommand(code)
	group, verb, _ := strings.Cut(c.name, " ")
	switch {
	case ok && c.name == "sale replace":
		return button{verb, activityPath(c.flags.Get("activity")) + "/replace", true}
	case !ok, c.flags.Has("starts"), c.flags.Has("file"), c.flags.Has("ends") && verb != "reschedule":
		return button{}
	case c.name == "task approve" && c.flags.Get("kind") == reservation.TaskConfigMissing && c.query("activity").Has("activity"):
		return button{"rebuild", rebuildPath(c.flags.Get("activity")), true}
	case group == "task":
		return c.taskButton(verb, taskKind)
	case group == "sale":
		return c.saleButton(verb)
	case group == "reconcile" && !c.flags.Has("activity"): // the jobs compare everything
		if c.flags.Has("deep") {
			return button{"deep", "/jobs#job-reconcile-deep", true}
		}
		return button{"quick", "/jobs#job-reconcile-quick", true}
	}
	return map[string]button{
		"status":           {"waiting", "/#waiting", false},
		"job list":         {"jobs", "/jobs", false},
		"job resume":       {"job", "/jobs#job-" + c.argument, true},
		"mode show":        {"mode", "/#mode", false},
		"mode act":         {"act", "/#mode", true},
		"show reservation": {"search", "/reservations", false},
		"show request":     {"search", "/reservations", false},
	}[c.name]
}

func (c command) taskButton(verb, taskKind string) button {
	if verb == "list" {
		return button{"tasks", withQuery("/tasks", c.query("kind", "cause", "activity")), false}
	}
	page, query := "/tasks/"+c.argument, c.query("action")
	_, err := strconv.ParseUint(c.argument, 10, 63)
	inGroup := err != nil
	if inGroup {
		page, query = "/tasks/group", c.query("kind", "cause", "activity", "action")
		if !query.Has("kind") {
			return chooseTaskButton(taskKind, verb != "show")
		}
	}
	// Without an action, some pages preselect the resend.
	action := cmp.Or(query.Get("action"), string(approval.PlainAction(cmp.Or(query.Get("kind"), taskKind))))
	b, anchor := button{name: verb, changes: true}, "#decide"
	switch verb {
	case "show":
		return button{"task", withQuery(page, query) + "#proposals", false}
	case "approve":
		b.name, anchor = cmp.Or(action, verb), "#proposals"
		query.Set("action", action)
	case "resolve", "reject":
	default:
		return button{}
	}
	if inGroup {
		query.Set("action", b.name)
	}
	b.path = withQuery(page, query) + anchor
	return b
}

// chooseTaskButton stands for a command whose task is a placeholder.
func chooseTaskButton(taskKind string, changes bool) button {
	if taskKind == "" {
		return button{"choose", "/tasks", changes}
	}
	return button{"choose", taskFilter{Kind: taskKind}.On("/tasks/group", "all", "1") + "#tasks", changes}
}

func (c command) saleButton(verb string) button {
	named := c.query("activity", "sku", "version")
	if !named.Has("activity") {
		return map[string]button{"create": {"create", "/scopes/new", true}}[verb]
	}
	page, query := activityPath(named.Get("activity")), c.query("sku", "version", "bucket")
	version, err := strconv.ParseInt(named.Get("version"), 10, 64)
	switch {
	case strings.Contains(named.Get("sku"), ","):
		query["sku"] = strings.Split(named.Get("sku"), ",")
	case err == nil && named.Has("sku"):
		page, query = versionPath(reservation.VersionID{ActivityID: named.Get("activity"), SKUID: named.Get("sku"), Version: version}), c.query("bucket")
	case c.flags.Has("sku") && !named.Has("sku") || verb == "supply": // the operator has to choose, so the button must not choose all
		return button{"sales", page + "#sales", false}
	}
	switch verb {
	case "show", "list":
		return button{"sales", page, false}
	case "pause", "resume", "close", "hold", "unhold":
		return button{verb, withQuery(page+"/"+verb, query), true}
	case "reschedule":
		return c.rescheduleButton(page+"/reschedule", query)
	case "supply":
		if !query.Has("bucket") { // the form spreads the units over all buckets
			return c.supplyButton(page)
		}
	}
	return button{}
}

// supplyButton passes on an advised number with its reason, by which reports tell those units from a delivery.
func (c command) supplyButton(page string) button {
	name := "supply"
	action := "add"
	if c.flags.Has("withdraw") {
		name = "withdraw"
		action = "withdraw"
	}

	units := c.flags.Get(action)
	if _, err := strconv.Atoi(units); err != nil { // a placeholder
		return button{name, page + "#supply", true}
	}

	query := url.Values{"action": {action}, "units": {units}}
	if reason := c.flags.Get("reason"); pgstore.IsAdvised(reason) {
		query.Set("reason", reason)
	}
	return button{name, withQuery(page+"/supply", query), true}
}

func (c command) rescheduleButton(page string, query url.Values) button {
	if !c.flags.Has("ends") { // without times, it writes the registered ones to Redis again
		query.Set("again", "true")
		return button{"again", withQuery(page, query), true}
	}
	if ends := c.flags.Get("ends"); new(sales.Instant).Set(ends) == nil { // otherwise a placeholder
		query.Set("ends", ends)
	}
	return button{"reschedule", withQuery(page, query), true}
}
