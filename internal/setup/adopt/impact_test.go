package adopt

import (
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
