package servicehealth_test

import (
	"strings"
	"testing"

	"github.com/seckill/reconciler/internal/telemetry/servicehealth"
)

func TestOnlyTheNamedStandbysCount(t *testing.T) {
	t.Parallel()

	for _, c := range []struct {
		setting, connected string
		missing            bool
	}{
		{"", "", false},
		{"", "reports", false},
		{"a", "", true},
		{"a", "reports|debezium", true},
		{"a", "reports|A", false},
		{"a, b", "b", false},
		{"*", "", true},
		{"*", "reports", false},
		{"1", "1", false},
		{"2 (a, b, c)", "a|reports", true},
		{"FIRST 2 (a, b, c)", "a|c", false},
		{"any 2(a,b)", "b", true},
		{"ANY 2 (a, b)", "a|a", false},
		{"ANY 2 (*)", "a", true},
		{`ANY 1 ("pg-1", "x, ""y"" (z)")`, `x, "y" (z)`, false},
		{`"PG-1"`, "pg-1", false},
		{`"pg-1"`, "pg-10", true},
	} {
		connected := strings.FieldsFunc(c.connected, func(r rune) bool { return r == '|' })
		if got := servicehealth.StandbyMissing(c.setting, connected); got != c.missing {
			t.Errorf("%q with %q connected: missing is %t", c.setting, connected, got)
		}
	}
}

func FuzzStandbyNames(f *testing.F) {
	f.Add(`ANY 2 ("a""b", *)`, "a")
	f.Add(`"`, "")
	f.Fuzz(func(t *testing.T, setting, replica string) {
		if servicehealth.StandbyMissing(setting, []string{replica}) && !servicehealth.StandbyMissing(setting, nil) {
			t.Errorf("connecting %q makes a standby of %q go missing", replica, setting)
		}
	})
}
