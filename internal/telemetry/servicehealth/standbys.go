package servicehealth

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
)

var (
	// standbyCount matches the forms `FIRST 2 (a, b)`, `ANY 2 (a, b)` and `2 (a, b)`. A plain list requires one standby.
	standbyCount = regexp.MustCompile(`(?is)^\s*(?:(?:FIRST|ANY)\s+)?(\d+)\s*\((.*)\)\s*$`)
	standbyName  = regexp.MustCompile(`"(?:[^"]|"")*"|[^\s,"]+`)
)

// StandbyMissing reports whether fewer standbys are connected than synchronous_standby_names requires, so that no
// commit can finish. connected has the application_name of each replica, which every login can see.
func StandbyMissing(setting string, connected []string) bool {
	required := 1

	if parts := standbyCount.FindStringSubmatch(setting); parts != nil {
		required, _ = strconv.Atoi(parts[1]) // PostgreSQL has checked it
		setting = parts[2]
	}

	names := standbyName.FindAllString(setting, -1)
	for i, name := range names {
		if strings.HasPrefix(name, `"`) {
			names[i] = strings.ReplaceAll(name[1:len(name)-1], `""`, `"`)
		}
	}

	for _, replica := range connected {
		// PostgreSQL ignores the case of quoted names too.
		if slices.ContainsFunc(names, func(name string) bool { return name == "*" || strings.EqualFold(name, replica) }) {
			required--
		}
	}

	return len(names) > 0 && required > 0
}
