package config

import (
	"errors"
	"strings"
)

// Bool reads true or false, also as yes or no, on or off, 1 or 0.
func Bool(text string) (bool, error) {
	switch strings.ToLower(strings.TrimSpace(text)) {
	case "true", "t", "yes", "y", "on", "1":
		return true, nil
	case "false", "f", "no", "n", "off", "0":
		return false, nil
	default:
		return false, errors.New("want true or false")
	}
}

// List splits at commas, and at the semicolons that RocketMQ's own tools use. Empty items do not count.
func List(text string) []string {
	items := []string{}
	for item := range strings.FieldsFuncSeq(text, func(r rune) bool { return strings.ContainsRune(",;，；、\n", r) }) {
		if item = strings.TrimSpace(item); item != "" {
			items = append(items, item)
		}
	}
	return items
}

// Nearest returns the known name that an unknown one most likely means, or "".
// At most two letters, or a third of them, may differ.
func Nearest(unknown string, known []string) string {
	const longestName = 200
	if len(unknown) > longestName {
		return ""
	}
	unknown = strings.ToLower(plain(unknown))
	best, least := "", max(2, len(unknown)/3)+1
	for _, k := range known {
		if d := distance(unknown, strings.ToLower(k)); d < least {
			best, least = k, d
		}
	}
	return best
}

// Suggest asks whether the nearest name was meant. If none is near, it lists them all.
func Suggest(unknown string, known []string) string {
	if near := Nearest(unknown, known); near != "" {
		return "did you mean " + near + "?"
	}
	return "use one of " + strings.Join(known, ", ")
}

// distance is the number of letters to insert, delete or replace (Levenshtein).
func distance(a, b string) int {
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		diagonal := row[0]
		row[0] = i + 1
		for j := range len(b) {
			cost := diagonal
			if a[i] != b[j] {
				cost++
			}
			diagonal = row[j+1]
			row[j+1] = min(cost, row[j]+1, row[j+1]+1)
		}
	}
	return row[len(b)]
}
