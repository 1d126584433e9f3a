package gateway

import (
	"regexp"
	"strings"

	"github.com/seckill/reconciler/internal/config"
)

// furtherEntry finds the start of another ACTIVITY:VERSION:KEY within a key.
var furtherEntry = regexp.MustCompile(`([\s,;]|\\n)[\w.-]+:\d+:`)

// warnAboutKeys logs the keys that were probably not meant as they were read. They are never corrected, because that
// would change the reservation ids of a running shop.
func warnAboutKeys(c config.Gateway, log *throttledLog) {
	const message = "a key may not be what you meant, and is used as it is. Gateways with different keys cannot find each other's orders: " +
		"give all the same bytes, and correct a key only between sales"

	if flaw := flawOfKey(c.Key); flaw != "" {
		log.Warn(message, "setting", "gateway.key", "problem", flaw)
	}

	changes, _ := c.KeyChanges() // The settings have been validated.
	for activity, keys := range changes {
		for version, key := range keys {
			if flaw := flawOfNewKey(string(key)); flaw != "" {
				log.Warn(message, "setting", "gateway.new_keys", "problem", flaw, "activity_id", activity, "activity_version", version)
			}
		}
	}
}

// flawOfKey is empty for an ordinary key, and shows no part of any.
func flawOfKey(key string) string {
	switch {
	case strings.Contains(key, "\x00"):
		return "it has a NUL character, as in a file saved as UTF-16"
	case strings.TrimSpace(key) != key:
		return "it begins or ends with whitespace, such as a line break"
	case strings.HasPrefix(key, "\ufeff"):
		return "it begins with a byte order mark"
	case strings.Contains(key, "${"):
		return "it has ${, as in a variable that was not expanded"
	default:
		return ""
	}
}

func flawOfNewKey(key string) string {
	if furtherEntry.MatchString(key) {
		return "several entries are folded into one line, and read as one key: give each its own line, in YAML under `new_keys: |`"
	}

	return flawOfKey(key)
}
