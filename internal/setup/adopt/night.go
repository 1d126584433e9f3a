package adopt

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/seckill/reconciler/internal/config"
)

// zoneSettings are the lines for time_zone and reconcile.deep. The default of the latter is at night only in UTC, and a
// deep reconciliation should not meet the day's buyers. databaseZone is the TimeZone of the orders' database.
func (p Plan) zoneSettings(databaseZone string) string {
	given := func(key string) bool {
		return slices.ContainsFunc(p.Settings.Settings(), func(s config.Setting) bool { return s.Key == key && s.Origin != "" })
	}
	c := p.Settings.Config
	source := "No other zone was found: write your buyers', such as Asia/Shanghai, here and in reconcile.deep."
	switch {
	case given("time_zone"):
		source = "As it was given to the plan."
	case isLocalZone(databaseZone):
		c.TimeZone, source = databaseZone, "That of your database."
	case isLocalZone(machineZone()):
		c.TimeZone, source = machineZone(), "That of the machine that made the plan."
	}
	deep := quoted(c.Reconcile.Deep)
	if !given("reconcile.deep") {
		deep = quoted("CRON_TZ="+cronZone(c)+" "+c.Reconcile.Deep) + " # deep reconciliation runs at 03:30 in that zone"
	}
	return "time_zone: " + quoted(c.TimeZone) + " # " + source + "\nreconcile:\n  deep: " + deep + "\n"
}

// cronZone is a name for time_zone, since a schedule takes no offset. The sign of the names Etc/GMT is the reverse of the
// usual one, and they know only whole hours.
func cronZone(c config.Config) string {
	if _, err := time.LoadLocation(c.TimeZone); err == nil {
		return c.TimeZone
	}
	_, seconds := time.Now().In(c.Zone()).Zone()
	return fmt.Sprintf("Etc/GMT%+d", -min(max(seconds/3600, -12), 14))
}

// isLocalZone is false for UTC under any of its names, since servers are set to that wherever they stand.
func isLocalZone(name string) bool {
	zone, err := time.LoadLocation(name)
	if err != nil || zone == time.Local || name == "localtime" {
		return false
	}
	return slices.ContainsFunc([]time.Month{time.January, time.July}, func(month time.Month) bool {
		_, offset := time.Date(time.Now().Year(), month, 1, 0, 0, 0, 0, zone).Zone()
		return offset != 0
	})
}

func machineZone() string {
	name, set := os.LookupEnv("TZ")
	if !set {
		name, _ = os.Readlink("/etc/localtime")
	}
	if _, inFile, found := strings.Cut(name, "zoneinfo/"); found {
		return inFile
	}
	return strings.TrimPrefix(name, ":")
}
