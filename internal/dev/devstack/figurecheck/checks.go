package figurecheck

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

func (c *checker) checkSaleReport() {
	const where = "the sale report"
	p := c.open("/account?activity=" + c.ActivityID)
	shown := p.labelled()
	all, skus := c.countsInSaleReport()
	c.checkUnits(where, shown, all)
	c.want(where, shown, map[string]int64{"Paid": c.all.paid, "Unpaid": c.all.sold - c.all.paid})
	if _, known := shown[toldQueued]; known || !c.LostUnstored {
		c.checkBuyers(where, shown)
	}
	if c.LostUnstored && !strings.Contains(p.text, "Redis has lost it") {
		c.failf("%s does not say that Redis has lost a version", where)
	}
	if len(skus) > 1 {
		for sku, n := range skus {
			c.checkUnits(where+" of "+sku, p.row(sku), n)
		}
	}
	c.checkTimeline(where, p, shown)
	c.checkTimeline("the activity page", c.open("/activities/"+c.ActivityID), shown)
}

func (c *checker) countsInSaleReport() (all count, skus map[string]count) {
	all = c.all
	skus = maps.Clone(c.skus)

	for sku, n := range c.skus {
		if units, lost := c.OnSaleAtLoss[sku]; lost {
			all.available -= n.available
			n.available = min(units, n.total-n.sold)
			all.available += n.available
			skus[sku] = n
		}
	}

	return all, skus
}

const toldQueued = `Told "queued"`

func (c *checker) checkBuyers(where string, shown figures) {
	c.want(where, shown, map[string]int64{"Still waiting": 0, "Unexplained buyers": 0})
	shown["got nothing"] = shown["Refused by the shop"] + shown["Released"]
	c.wantBuyers(where, shown, toldQueued, c.queued)
	c.wantBuyers(where, shown, "got nothing", c.queued-c.all.sold-c.all.cancelled)
	c.wantBuyers(where, shown, "Refused by the shop", c.Refused)
}

func (c *checker) checkUnits(where string, shown figures, n count) {
	const held = "Held by cancelled orders"
	truth := n.inSaleReport()
	if _, known := shown[held]; !known && c.LostUnstored && n.held()+n.addedAgain > 0 {
		delete(truth, held)
		delete(truth, "Unexplained units")

		// The report cannot know that the added units were among the held ones.
		truth["Withdrawn"] = 0
		truth["Total"] += n.addedAgain
	}
	c.want(where, shown, truth)
}

func (c count) inSaleReport() map[string]int64 {
	return map[string]int64{
		"Offered": c.opened, "Added": c.added(), "Withdrawn": c.addedAgain, "Total": c.total,
		"Sold": c.sold, "Held by cancelled orders": c.held(), "Held for waiting buyers": 0, "Available": c.available, "Unexplained units": 0,
		"Ordered": c.sold, "Ordered and cancelled": c.cancelled,
	}
}

// timelineAmounts finds the amounts that a timeline tells of, by the sale report's label for them.
var timelineAmounts = map[string]*regexp.Regexp{
	"Offered":             regexp.MustCompile(`Opened: [^\n]*?, ([\d,]+) units?`),
	"created":             regexp.MustCompile(`(?i)created [^\n]*? with ([\d,]+) units?`),
	"Added":               regexp.MustCompile(`(?i)added ([\d,]+) units?`),
	"Withdrawn":           regexp.MustCompile(`(?i)withdrew up to ([\d,]+) units?`),
	"Refused by the shop": regexp.MustCompile(`(?i)the shop refused ([\d,]+) buyers?`),
	"Released":            regexp.MustCompile(`(?i)released ([\d,]+) units?`),
}

// checkTimeline holds the buyers against the sale report's table, since both lack the same forgotten ones.
func (c *checker) checkTimeline(where string, p page, table figures) {
	where = "the timeline of " + where
	story, shown := p.story(), figures{}
	for label, pattern := range timelineAmounts {
		shown[label] = 0
		for _, match := range pattern.FindAllStringSubmatch(story, -1) {
			n, _ := number(match[1])
			shown[label] += n
		}
	}
	before := len(c.differences)
	c.want(where, shown, map[string]int64{"Offered": c.all.opened, "created": c.all.opened, "Added": c.all.added(), "Withdrawn": 0})
	if _, known := table[toldQueued]; known {
		c.want(where, shown, map[string]int64{"Refused by the shop": table["Refused by the shop"], "Released": table["Released"]})
	} else {
		c.wantBuyers(where, shown, "Refused by the shop", c.Refused)
	}
	if c.all.sold == c.all.total && !strings.Contains(story, "sold out") {
		c.failf("%s does not say that the sale sold out", where)
	}
	if len(c.differences) > before {
		c.failf("%s:\n%s", where, story)
	}
}

func (c *checker) checkActivityPage() {
	const where = "the activity page"
	p, all := c.open("/activities/"+c.ActivityID), c.all
	c.want(where, p.cards, map[string]int64{
		"Total": all.quota(), "Sold": all.sold, "Paid": all.paid, "Unpaid": all.sold - all.paid, "Available": all.available, "Undecided": 0,
		"Cancelled orders": all.cancelled, "Still holding a unit": all.held(),
	})
	if all.sold > 0 { // otherwise there may be no chart
		c.want(where, p.cards, map[string]int64{"Units sold": all.sold})
	}
	for sku, n := range c.skus {
		c.want(where+" of "+sku, p.row(sku), map[string]int64{"Sold": n.sold, "Paid": n.paid, "Available": n.available})
	}
}

const overviewPath = "/?show=all&all=1"

// checkOverview expects a row for the activity. Its versions' rows must offer each unit once.
func (c *checker) checkOverview() {
	p := c.open(overviewPath)
	shown := p.row(c.ActivityID)

	if !c.OverviewMayLag {
		c.checkOverviewSold(shown)
	}

	available := "Available"
	if c.showsLowerBounds(shown) {
		available = atLeast + available
	}

	c.want("the overview", shown, map[string]int64{available: c.all.available})

	for sku, n := range c.skus {
		versions := p.sum(func(name string) bool { return strings.HasPrefix(name, c.ActivityID+" / "+sku+" ") })
		c.want("the overview of "+sku, versions, map[string]int64{"Available": n.available, "Undecided": 0})
	}
}

func (c *checker) checkOverviewSold(shown figures) {
	if c.showsLowerBounds(shown) {
		c.wantBetween("the overview", shown, atLeast+"Sold", 0, c.all.sold)
	} else {
		c.want("the overview", shown, map[string]int64{"Sold": c.all.sold})
	}
}

// showsLowerBounds accepts them only after the loss of an unstored version, because the overview reads no orders.
func (c *checker) showsLowerBounds(shown figures) bool {
	_, exact := shown["Sold"]

	return !exact && c.LostUnstored
}

var acrossVersions = regexp.MustCompile(`(?m)^SKU (\S+) over all its versions: (\d+) in total, (\d+) sold, (\d+) available`)

// checkScopeTables expects the figures of a rolled SKU in a line below the table, which has only its current version.
func (c *checker) checkScopeTables() {
	const sku, version, bucket = 1, 2, 3 // columns
	listed := parseTable(c.run("sale", "list"))
	out := c.run("sale", "show")
	shown, sums, rolled := parseTable(out), map[string]figures{}, map[string]figures{}
	for _, row := range shown.rows {
		sums[row[sku]] = sums[row[sku]].plus(shown.figures(row))
		var inList figures
		if i := slices.IndexFunc(listed.rows, func(other []string) bool { return slices.Equal(other[:bucket+1], row[:bucket+1]) }); i >= 0 {
			inList = listed.figures(listed.rows[i])
		}
		c.want(fmt.Sprint("sale list of ", row[:bucket+1]), inList, map[string]int64{"TOTAL": shown.figures(row)["TOTAL"]})
	}
	for _, match := range acrossVersions.FindAllStringSubmatch(out, -1) {
		rolled[match[1]] = table{head: []string{"TOTAL", "SOLD", "AVAILABLE"}}.figures(match[2:])
	}
	for name, n := range c.skus {
		where := "sale show of " + name
		c.want(where, sums[name], map[string]int64{"AVAILABLE": c.OnSale[name], "UNDECIDED": 0})
		if slices.ContainsFunc(listed.rows, func(row []string) bool { return row[sku] == name && row[version] != listed.rows[0][version] }) {
			c.want(where, rolled[name], map[string]int64{"TOTAL": n.quota(), "AVAILABLE": n.available})
			// A simulation's rolls lie in the command's future, so the command takes its count to predate their late payments.
			c.wantBetween(where, rolled[name], "SOLD", n.sold-n.beyondQuota, n.sold)
		} else {
			c.want(where, sums[name], map[string]int64{"TOTAL": n.total, "RESERVED": n.sold + n.held()})
		}
	}
}

// checkReconcile is for an activity that was not rolled.
func (c *checker) checkReconcile() {
	var sum figures
	for _, t := range parsePage(c.run("reconcile", "--output", "html")).tables {
		if !slices.Contains(t.head, "Deviation") {
			continue
		}

		for _, row := range t.rows {
			sum = sum.plus(t.figures(row))
		}
	}

	c.want("reconcile", sum, map[string]int64{"Total": c.all.total, "Sold": c.all.sold, "Cancelled": c.all.cancelled, "Available": c.all.available, "Undecided": 0})
}
