package statement_test

import (
	"bytes"
	"encoding/csv"
	"flag"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/seckill/reconciler/docs"
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/report/figures"
	"github.com/seckill/reconciler/internal/report/salereport"
	"github.com/seckill/reconciler/internal/report/salereport/statement"
	"github.com/seckill/reconciler/internal/report/timeline"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reconcile"
)

var pages = flag.String("pages", "", "write the example's pages into this `directory`, to look at them")

var noon = time.Date(2026, 11, 11, 12, 0, 0, 0, time.UTC)

// example has two SKUs. text is every value that comes from outside.
func example(text string) *salereport.Report {
	figures := func(n figures.Count) salereport.Figures {
		f := salereport.Figures{
			Units: figures.Units{Offered: 5000 * n, Added: 250 * n, Withdrawn: 20 * n, Sold: 4870 * n, Paid: 4795 * n, Unpaid: 75 * n, HeldByCancelled: 48 * n, Left: 312 * n},
			Buyers: figures.Buyers{
				Queued: 5710 * n, Ordered: 4870 * n, Cancelled: 731 * n, Refused: 88 * n, Released: 21 * n, TurnedAway: figures.Unknown,
				RefusedBy:  map[string]figures.Count{text: 88 * n},
				ReleasedBy: map[string]figures.Count{"message_lost": 4 * n, "dead_letter": 17 * n},
			},
			Waits:  salereport.Waits{Orders: 4918 * n, MedianMS: 84, P99MS: 11_300, LongestMS: 912_000},
			Daemon: salereport.Daemon{ResentOrdered: 143 * n, Released: 109 * n, Returned: 683 * n, SoldAgain: 466 * n, Repairs: 12 * n, Decided: 2 * n},
		}
		for i, orders := range []int64{1, 2400, 1300, 500, 150, 40, 10, 3, 0, 0, 0, 0, 0, 0, 0, 200, 180, 60, 20, 6} {
			f.Sales = append(f.Sales, salereport.Step{At: noon.Add(time.Duration(i) * time.Minute), Orders: orders * int64(n)})
		}
		return f
	}
	sku := func(id string) salereport.SKU {
		return salereport.SKU{
			SKUID: id, Verdict: reconcile.VerdictConsistent, Figures: figures(1),
			Adjustments: []salereport.Adjustment{{Version: 1, Kind: "supply", Units: 250, Actor: "olga", Reason: text, Last: noon}},
			Decisions:   []salereport.Decision{{Action: "approved", Kind: "orphan_member", Actor: "olga", Reason: text, Count: 2, Last: noon.Add(time.Hour)}},
			Versions: []salereport.Version{{
				Version: 1, StartsAt: noon, EndsAt: noon.Add(time.Hour), SellsUntil: noon.Add(30 * time.Minute), Source: salereport.Stored, CountedAt: noon.Add(2 * time.Hour),
				Reconciliation: salereport.Reconciliation{Verdict: reconcile.VerdictConsistent, At: new(noon.Add(2 * time.Hour)), Findings: map[string]int{}, Accepted: []salereport.Accepted{}},
			}},
		}
	}
	return &salereport.Report{
		Schema: 1, ActivityID: "double11", MadeAt: noon.Add(24 * time.Hour), AsOf: noon.Add(2 * time.Hour), Verdict: reconcile.VerdictConsistent, Total: figures(2),
		SKUs: []salereport.SKU{sku("phone-256g"), sku("690123456789012345")}, Unread: []salereport.Unread{},
		Timeline: timeline.Timeline{Events: []timeline.Event{
			{At: noon, Kind: timeline.Sale, What: texts.Say("timeline.opened", "n", "10,000", "skus", texts.Say("timeline.skus", "n", 2))},
			{
				At: noon.Add(time.Hour), Kind: timeline.Decision, Actor: text, What: texts.Say("timeline.resent", "n", 4), Reason: text,
				TaskKind: "dead_letter", SKUs: []string{"phone-256g", "690123456789012345"},
			},
		}},
	}
}

func buyers(users ...string) *salereport.ReleasedList {
	list := &salereport.ReleasedList{Schema: 1, ActivityID: "double11", MadeAt: noon, RealIDs: true, Unread: []salereport.Unread{}}
	for _, user := range users {
		list.Buyers = append(list.Buyers, pgstore.ReleasedReservation{SKUID: "s", ReservationID: "r", UserID: user, Outcome: "refused", Reason: user, DecidedAt: &noon})
	}
	return list
}

func write(t *testing.T, s *statement.Statement, format string) string {
	t.Helper()
	var b strings.Builder
	if err := s.Write(&b, format); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

func TestTheStatedTimeCoversEveryVersionsCount(t *testing.T) {
	a := example("x")
	later := a.AsOf.Add(time.Hour)
	a.SKUs[1].Versions[0].CountedAt = later

	want := "between " + a.AsOf.UTC().Format(time.DateTime) + " and " + later.UTC().Format(time.DateTime)
	if got := write(t, statement.Of(a, texts.English, time.UTC), "table"); !strings.Contains(got, want) {
		t.Errorf("no %q in:\n%s", want, got)
	}
}

func TestJSONFitsItsSchema(t *testing.T) {
	doc, err := jsonschema.UnmarshalJSON(bytes.NewReader(docs.AccountSchema))
	if err != nil {
		t.Fatal(err)
	}
	c := jsonschema.NewCompiler()
	c.AssertFormat()
	if err := c.AddResource("account.json", doc); err != nil {
		t.Fatal(err)
	}
	schema := c.MustCompile("account.json")
	a := example("x")
	a.Unread = []salereport.Unread{{Source: "redis", Of: "a", Reason: "away"}}
	a.SKUs[0].Versions[0].Reconciliation.Accepted = []salereport.Accepted{{Check: "order_scope_mismatch", Count: 1}}
	for _, s := range []*statement.Statement{statement.Of(a, texts.English, time.UTC), statement.OfReleased(buyers("ann"), texts.English, time.UTC)} {
		written := write(t, s, "json")
		value, err := jsonschema.UnmarshalJSON(strings.NewReader(written))
		if err == nil {
			err = schema.Validate(value)
		}
		if err != nil {
			t.Error(err)
		}
		for _, field := range regexp.MustCompile(`"\w{2,}":`).FindAllString(written, -1) {
			if !bytes.Contains(docs.AccountSchema, []byte(field)) && field != `"message_lost":` && field != `"dead_letter":` {
				t.Errorf("the schema lacks %s", field)
			}
		}
	}
}

func TestEveryFormatHasTheNumbersInBothLanguages(t *testing.T) {
	sentence := regexp.MustCompile(`[A-Z]?[a-z]+ [a-z]+ [a-z]+`)
	notShown := regexp.MustCompile(`(?s)<style>.*</style>|<[^>]*>`)
	for _, lang := range []texts.Language{texts.English, texts.Chinese} {
		s := statement.Of(example("risk_control"), lang, time.UTC)
		for _, format := range []string{"table", "markdown", "html", "csv"} {
			written := write(t, s, format)
			for _, want := range []string{"10000", "9740", "624", "1462", "176", "286", "932", "risk", "phone-256g"} {
				if !strings.Contains(strings.NewReplacer(",0", "0", ",7", "7", ",4", "4").Replace(written), want) {
					t.Errorf("%s in %s lacks %s", format, lang, want)
				}
			}
			shown := notShown.ReplaceAllString(written, "\n")
			if found := sentence.FindString(shown); lang == texts.Chinese && found != "" || strings.Contains(shown, "account.u") {
				t.Errorf("%s in %s is not translated: %q", format, lang, found)
			}
		}
		if *pages != "" {
			if err := os.WriteFile(*pages+"/account-"+string(lang)+".html", []byte(write(t, s, "html")), 0o600); err != nil {
				t.Fatal(err)
			}
		}
	}
}

func TestTheLeadStatesOnlyWhatIsKnown(t *testing.T) {
	for says, change := range map[string]func(*salereport.Report){
		"Units: 6.":        func(a *salereport.Report) { a.SKUs[0].Units.Unexplained, a.SKUs[1].Units.Unexplained = 3, -3 },
		"shown as unknown": func(a *salereport.Report) { a.Total.Units.Unexplained = figures.Unknown },
		"Every unit is accounted for. Redis lost reservations, and 7 were restored": func(a *salereport.Report) { a.Total.Daemon.Restored = 7 },
		"Every unit is accounted for. Redis lost data of this sale": func(a *salereport.Report) {
			a.SKUs[0].Decisions = []salereport.Decision{{Action: "resolved", Kind: "config_missing"}}
		},

		"may be incomplete": func(a *salereport.Report) { a.Unread = []salereport.Unread{{Source: "redis"}} },
	} {
		a := example("x")
		change(a)
		if s := statement.Of(a, texts.English, time.UTC); s.Mood == "good" || !strings.Contains(s.Lead[1], says) {
			t.Errorf("%s: %s, %q", says, s.Mood, s.Lead)
		}
	}
}

func TestOperatorsReadTheirOwnZoneAndWhatStaffSold(t *testing.T) {
	a := example("delivery 4711")
	a.Total.Units.Withheld = 7
	written := write(t, statement.Of(a, texts.English, time.FixedZone("UTC+08:00", 8*3600)), "table")
	for _, want := range []string{
		`as of 2026-11-11 22:00:00 UTC\+08:00\. They can still change`, `20:00:00 – 2026-11-11 20:30:00`,
		`Withdrawn +33\n`, `Total +10,467\n`, `Withheld +7\n`, `olga +delivery 4711 .* \+250\n`,
	} {
		if !regexp.MustCompile(want).MatchString(written) {
			t.Errorf("no %s in\n%s", want, written)
		}
	}
}

func TestEveryFormatHasTheSameNumberOfDecisions(t *testing.T) {
	a := example("olga")
	s := statement.Of(a, texts.English, time.UTC)
	for format, want := range map[string]string{
		"table": `(?s)13:00:00 +olga resent 4 messages \("olga"\).*Decisions by people +4\n`, "json": `"decided_by_people": 4`, "csv": `(?s),To sell,.*,24,4,`,
	} {
		if written := write(t, s, format); !regexp.MustCompile(want).MatchString(written) {
			t.Errorf("no %s in\n%s", want, written)
		}
	}

	a.Total.Daemon.Decided = figures.Unknown
	a.Timeline = timeline.Timeline{Unread: "timeout"}
	written := write(t, statement.Of(a, texts.English, time.UTC), "table")
	if !regexp.MustCompile(`(?s)events may be missing\. +timeout.*Decisions by people +unknown`).MatchString(written) {
		t.Errorf("without the audit trail:\n%s", written)
	}
}

func TestExcelShowsIdsAsText(t *testing.T) {
	want := map[string]string{
		"4711": "4711", "ann@example.com": "ann@example.com", "张三": "张三", "690123456789012345": "690123456789012345\t", "007": "007\t",
		"1e5": "1e5\t", "11.10": "11.10\t", "SEP-2": "SEP-2\t", "=1+1": "'=1+1", "@SUM(A1)": "'@SUM(A1)", "+8613800000000": "'+8613800000000",
	}
	for user, cell := range want {
		written, marked := strings.CutPrefix(write(t, statement.OfReleased(buyers(user), texts.Chinese, time.UTC), "csv"), "\uFEFF")
		rows, err := csv.NewReader(strings.NewReader(written)).ReadAll()
		if err != nil || !marked || rows[1][3] != cell || rows[1][6] != cell {
			t.Errorf("%s: %q, %v", user, rows, err)
		}
	}
	a := example("x")
	a.SKUs[1].Units.Unexplained = -2
	a.SKUs[1].Units.Left = figures.Unknown
	rows, err := csv.NewReader(strings.NewReader(write(t, statement.Of(a, texts.English, time.UTC), "csv"))).ReadAll()
	if err != nil {
		t.Fatal(err)
	}
	for column, cell := range map[string]string{"SKU": "690123456789012345\t", "Unexplained units": "-2", "Left": "unknown", "Refused by the shop: x": "88", "Median (ms)": "84"} {
		if got := rows[2][slices.Index(rows[0], column)]; got != cell {
			t.Errorf("%s is %q, want %q", column, got, cell)
		}
	}
}

func TestAListThatMayLackBuyersSaysSo(t *testing.T) {
	list := buyers("ann")
	list.Unread = []salereport.Unread{{Source: "redis", Of: "a:1:s:2:v:3", Reason: "away"}}
	for _, format := range statement.Formats() {
		if written := write(t, statement.OfReleased(list, texts.English, time.UTC), format); !strings.Contains(written, "a:1:s:2:v:3") {
			t.Errorf("%s:\n%s", format, written)
		}
	}
}

func TestValuesStayText(t *testing.T) {
	const hostile = "<script>x</script> | [a](http://x) \x1b[2J\n# `"
	for _, s := range []*statement.Statement{statement.Of(example(hostile), texts.English, time.UTC), statement.OfReleased(buyers(hostile), texts.English, time.UTC)} {
		for format, never := range map[string][]string{"html": {"<script", "src=", "url("}, "markdown": {"<script", "> | [", "](http://", "\n# `"}, "table": {"\x1b", "\n#"}} {
			for _, text := range never {
				if strings.Contains(write(t, s, format), text) {
					t.Errorf("%s has %q", format, text)
				}
			}
		}
	}
}

func TestTheWaitsSayHowManyOrdersTheyLeaveOut(t *testing.T) {
	a := example("x")
	a.Total.Buyers.Ordered = 4
	a.Total.Buyers.Cancelled = 2

	for _, format := range []string{"table", "markdown", "html"} {
		a.Total.Waits.Orders = 4
		if got := write(t, statement.Of(a, texts.English, time.UTC), format); !strings.Contains(got, "2 of 6 orders could not be timed") {
			t.Errorf("%s does not name the orders that it leaves out:\n%s", format, got)
		}

		a.Total.Waits.Orders = 6
		if got := write(t, statement.Of(a, texts.English, time.UTC), format); strings.Contains(got, "could not be timed") {
			t.Errorf("%s leaves out no order, but says so:\n%s", format, got)
		}
	}
}
