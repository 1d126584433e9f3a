package adopt

import (
	"math"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

func page(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile("../../../docs/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestThePlanQuotesTheBenchmark(t *testing.T) {
	for row, quoted := range map[string]float64{"Order transaction": orderCost, "Order payment update": paymentCost} {
		found := regexp.MustCompile(`\| ` + row + ` \| ([\d,.]+) µs.*\n.*without the order trigger \| ([\d,.]+) µs`).FindStringSubmatch(page(t, "../bench/daemon-results.md"))
		if found == nil {
			t.Fatalf("daemon-results.md has no row %q", row)
		}
		with, _ := strconv.ParseFloat(strings.ReplaceAll(found[1], ",", ""), 64)
		without, _ := strconv.ParseFloat(strings.ReplaceAll(found[2], ",", ""), 64)
		if math.Abs(with-without-quoted) > with/4 { // runs differ by that much
			t.Errorf("%s: the trigger adds %.0f µs, but impact.go says %.0f", row, with-without, quoted)
		}
	}
}

func TestThePlansConsumerKnowsEveryErrorThatTheManualAcknowledges(t *testing.T) {
	rows := regexp.MustCompile("(?m)^\\|[^|`]*`(\\w{5})`.*acknowledge \\|$").FindAllStringSubmatch(page(t, "reference/consumer.md"), -1)
	if len(rows) == 0 {
		t.Fatal("consumer.md has no table of the consumer's rule")
	}

	for _, row := range rows {
		if !strings.Contains(acknowledgeRefusals, strconv.Quote(row[1])) {
			t.Errorf("the plan's consumer retries this forever: %s", row[0])
		}
	}
}
