package doctor

import (
	"strings"
	"testing"
)

func TestWhatStopsBuyersComesFirst(t *testing.T) {
	t.Parallel()

	report := Report{Rows: []Row{
		{Area: AreaRedis, Check: "version", State: OK},
		{Area: AreaRedis, Check: "snapshot", State: Warning},
		{Area: AreaRedis, Check: "evicted-keys", State: Broken},
		{Area: AreaPostgres, Check: "writable", State: Broken, TimedOut: true},
		{Area: AreaPostgres, Check: "locks", State: Warning},
		{Area: AreaRocketMQ, Check: "disk", State: Warning},
		{Area: AreaRocketMQ, Check: "consumers", State: Warning},
		{Area: AreaRocketMQ, Check: "topic", State: Broken},
	}}

	var checks []string
	for _, row := range report.ByUrgency() {
		checks = append(checks, row.Check)
	}

	if got := strings.Join(checks, " "); got != "topic locks consumers evicted-keys writable snapshot disk version" {
		t.Error(got)
	}
}
