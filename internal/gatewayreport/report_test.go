package gatewayreport

import (
	"encoding/json"
	"strconv"
	"strings"
	"testing"
	"time"
	"unicode"
)

var noon = time.Date(2026, time.December, 1, 12, 0, 0, 0, time.UTC)

func FuzzDecode(f *testing.F) {
	f.Add(`{"name":"a\u001b[2J\n\u0060","version":"\u202e","keys":{"base":"\u0000"},"postgres":{"state":"fails","error":"\u0060x\u0060\u0000; y"}}`)
	f.Add(`{"name":"a","broker":{"state":"\n"},"redis":{"state":"fails","error":"\u001b"},"minutes":[{"purchases":{"\n":1,"A":-5,"B":9223372036854775807,"C":2},"product_pages":-9}]}`)
	f.Add(`{"name":"` + strings.Repeat("名", 4000) + `","started_at":"0000-01-01T00:00:00+10:00"}`)

	f.Fuzz(func(t *testing.T, text string) {
		report, err := Decode(text)
		if err != nil {
			return
		}

		other := Report{Name: "other", Keys: Keys{Base: "other"}}
		fleet := Reading{noon, []Stored{{report, noon}, {other, noon}}}.Assess(nil, nil)
		if _, err := json.Marshal(fleet.Instances); err != nil || fleet.Answers.Total() < 0 { //nolint:musttag // only the values must be encodable
			t.Errorf("%d calls, %v", fleet.Answers.Total(), err)
		}

		shown := []string{report.Name, report.Version, report.Broker.State, fleet.Answers.Purchases.String()}
		for _, instance := range fleet.Instances {
			for _, p := range instance.Problems {
				shown = append(shown, p.Detail)
			}
		}

		for _, value := range shown {
			if len(value) > 2000 || strings.ContainsFunc(value, func(r rune) bool { return r == '`' || !unicode.IsGraphic(r) }) {
				t.Errorf("shows %q", value)
			}
		}
	})
}

func TestAnInstanceWithManyKeyChangesStillReports(t *testing.T) {
	report := Report{Name: "a", Keys: Keys{Base: "base", Changes: map[string]map[int64]string{}}}
	for activity := range 2000 {
		report.Keys.Changes[strconv.Itoa(activity)] = map[int64]string{2: "01234567"}
	}

	encoded, _ := report.Encode()
	if got, err := Decode(string(encoded)); err != nil || got.Keys.Base != "base" {
		t.Errorf("%+v, %v", got, err)
	}
}

func TestAnswersCoverTheLastFiveMinutes(t *testing.T) {
	var history History

	// The instance answers one call per second, and each report is a little late.
	last := Stored{Name: "a"}
	for second := int64(0); second <= 3600; second += 5 {
		last.At = noon.Add(time.Duration(second*1000+second%7) * time.Millisecond)
		history.Update(&last.Report, last.At, Counts{Purchases: ByCode{"SOLD_OUT": second}})

		shown := Reading{last.At, []Stored{last}}.Assess(nil, nil).Answers.Total()
		if shown != min(second, 300) || last.Latest.Total() != min(second, 15) || len(history.samples) > 70 {
			t.Fatalf("after %d s: %d calls, %d of them lately, in %d samples", second, shown, last.Latest.Total(), len(history.samples))
		}
	}

	for minutes, want := range []int64{300, 240, 180, 120, 60, 0} {
		now := last.At.Add(time.Duration(minutes)*time.Minute + 20*time.Second)
		restarted := Stored{Report{Name: "a"}, now}

		fleet := Reading{now, []Stored{last, restarted}}.Assess(nil, nil)
		if fleet.Answers.Total() != want || len(fleet.Instances) != 1 {
			t.Errorf("%d minutes after a restart: %d calls of %d instances", minutes, fleet.Answers.Total(), len(fleet.Instances))
		}
	}
}

func TestTimeWithoutADaemonDoesNotMakeAProblemLast(t *testing.T) {
	watch := Watch{LastReport: noon}
	watch.Check(noon, Fleet{}, nil)

	if found := watch.Check(noon.Add(time.Hour), Fleet{}, nil); len(found) != 1 || found[0].Lasting {
		t.Errorf("%+v", found)
	}
}
