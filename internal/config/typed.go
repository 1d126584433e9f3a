package config

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
	"golang.org/x/text/unicode/norm"
)

const maxFile = 16 << 20

// File reads a text as editors save it: in UTF-8, or with a byte order mark in UTF-8 or
// UTF-16, and with any kind of line end.
func File(r io.Reader) (string, error) {
	data, err := io.ReadAll(io.LimitReader(transform.NewReader(r, unicode.BOMOverride(transform.Nop)), maxFile+1))
	if err != nil {
		return "", err
	}
	if len(data) > maxFile {
		return "", fmt.Errorf("the file is larger than %d MiB: is it the right one?", maxFile>>20)
	}
	text := strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(string(data))
	number := 0
	for line := range strings.Lines(text) {
		if number++; !utf8.ValidString(line) || strings.Contains(line, "\x00") {
			return "", fmt.Errorf("line %d is not UTF-8 text: save the file as UTF-8, not as GBK or ANSI", number)
		}
	}
	return text, nil
}

var (
	decimal     = regexp.MustCompile(`^[+-]?(\d+\.?\d*|\.\d+)([eE][+-]?\d+)?$`)
	underscored = regexp.MustCompile(`^[+-]?\d+(_\d+)+(\.\d+)?$`)
	otherBase   = regexp.MustCompile(`^0[xXoObB]`)
	// wholeFloat leaves out 10.000, which is ten to some and ten thousand to others.
	wholeFloat = regexp.MustCompile(`^\d+\.00?$|^\d+(\.\d+)?[eE]\+?\d+$`)
	grouped    = regexp.MustCompile(`^[1-9]\d{0,2}([,.' ]\d{3})+$`)
	notDigit   = regexp.MustCompile(`\D`)
	multiples  = strings.NewReplacer("k", "e3", "千", "e3", "w", "e4", "万", "e4")
)

// Int reads a whole number in any spelling that has only one meaning: 10000, 10_000, 1e4, 10000.0
// or 0x2710. Leading zeros do not make it octal.
func Int(text string) (int64, error) {
	text = withoutUnderscores(text)
	base := 10
	if otherBase.MatchString(text) {
		base = 0 // by its prefix
	}
	n, err := strconv.ParseInt(text, base, 64)
	if err == nil {
		return n, nil
	}
	if errors.Is(err, strconv.ErrRange) {
		return 0, errors.New("the number has too many digits")
	}
	switch meant, ok := guessNumber(text); {
	case !ok || meant != math.Trunc(meant):
		return 0, errors.New("want a whole number in plain digits, such as 100")
	case wholeFloat.MatchString(text):
		return int64(meant), nil
	default:
		return 0, fmt.Errorf("want a whole number in plain digits: write %.0f", meant)
	}
}

// Float reads a finite decimal number, or what [Int] reads.
func Float(text string) (float64, error) {
	text = withoutUnderscores(text)
	if x, err := strconv.ParseFloat(text, 64); err == nil && decimal.MatchString(text) {
		return x, nil
	}
	if n, err := Int(text); err == nil {
		return float64(n), nil
	}
	if meant, ok := guessNumber(text); ok {
		return 0, fmt.Errorf("want a number in plain digits: write %s", strconv.FormatFloat(meant, 'f', -1, 64))
	}
	return 0, errors.New("want a number without % or a unit, such as 5 or 0.5")
}

// withoutUnderscores drops the blanks around a number, and the underscores between its digits.
func withoutUnderscores(text string) string {
	if text = strings.TrimSpace(text); underscored.MatchString(text) {
		return strings.ReplaceAll(text, "_", "")
	}
	return text
}

// guessNumber returns what a spelling other than plain digits most likely means.
func guessNumber(text string) (float64, bool) {
	text = strings.TrimPrefix(strings.ToLower(plain(text)), "v") // --version v7
	if otherBase.MatchString(text) {
		return 0, false
	}
	if grouped.MatchString(text) {
		text = notDigit.ReplaceAllString(text, "")
	}
	x, err := strconv.ParseFloat(multiples.Replace(strings.Replace(text, ",", ".", 1)), 64)
	return x, err == nil && math.Abs(x) < 1<<53
}

// plain turns full-width characters into ASCII, and drops blanks and quotes around the text.
func plain(text string) string {
	return strings.Trim(norm.NFKC.String(text), " \t\r\n\"'“”‘’")
}

// Duration reads a duration in Go's notation, such as 90s or 1h30m.
func Duration(text string) (time.Duration, error) {
	if d, err := time.ParseDuration(strings.TrimSpace(text)); err == nil {
		return d, nil
	}
	if meant, ok := guessDuration(text); ok {
		return 0, fmt.Errorf("want a duration in ms, s, m or h: write %s", meant)
	}
	return 0, errors.New("want a duration with its unit, such as 300ms, 3s or 24h")
}

var amountAndUnit = regexp.MustCompile(`^(\d{1,6}(?:\.\d+)?) *(\pL+)$`)

func guessDuration(text string) (string, bool) {
	parts := amountAndUnit.FindStringSubmatch(plain(text))
	if parts == nil || parts[2] == "M" { // minutes or months
		return "", false
	}
	amount, _ := strconv.ParseFloat(parts[1], 64) // the pattern admits only numbers
	unit := "h"
	switch strings.ToLower(parts[2]) {
	case "ms", "毫秒":
		unit = "ms"
	case "s", "sec", "secs", "second", "seconds", "秒":
		unit = "s"
	case "m", "min", "mins", "minute", "minutes", "分", "分钟":
		unit = "m"
	case "h", "hr", "hrs", "hour", "hours", "小时":
	case "d", "day", "days", "天":
		amount *= 24
	case "w", "week", "weeks", "周":
		amount *= 7 * 24
	default:
		return "", false
	}
	return strconv.FormatFloat(amount, 'f', -1, 32) + unit, true
}

// yearFirst matches a date with the year first, then a time of day and the rest.
var yearFirst = regexp.MustCompile(`^(\d{4})[-/.](\d\d?)[-/.](\d\d?)(?:[T ] *(\d\d?):(\d\d)(:\d\d(?:[.,]\d+)?)?)? *(.*)$`)

// TimeIn reads a time with its zone: RFC 3339, also with a blank for the T or without seconds. It reads a day and hour
// without a zone in the given one, if that is not nil.
func TimeIn(text string, assumed *time.Location) (time.Time, error) {
	parts := yearFirst.FindStringSubmatch(strings.ToUpper(plain(text)))
	if parts == nil {
		return time.Time{}, errors.New("want now, +10m, or a time with the year first, such as 2026-11-11T20:00:00+08:00")
	}
	local := fmt.Sprintf("%s-%02s-%02sT%02s:%02s:%02s", parts[1], parts[2], parts[3], parts[4], parts[5], strings.TrimPrefix(parts[6], ":"))
	const layout = "2006-01-02T15:04:05"
	if _, err := time.Parse(layout, local); err != nil {
		return time.Time{}, errors.New("there is no such day or hour: the order is year-month-day, and midnight is 00:00 of the next day")
	}
	zone := parts[7]
	switch {
	case zone == "" && assumed != nil && parts[4] != "":
		return time.ParseInLocation(layout, local, assumed)
	case zone == "":
		return time.Time{}, fmt.Errorf("the time has no zone: write %[1]s+08:00 for Beijing time, or %[1]sZ for UTC", local)
	}
	for _, zoneLayout := range []string{"Z07:00", "Z0700", "Z07", "UTC"} {
		// Without a time of day, 2026-11-11-20:00 would be midnight in the zone -20:00.
		if at, err := time.Parse(layout+zoneLayout, local+zone); err == nil && parts[4] != "" {
			return at, nil
		}
	}
	return time.Time{}, errors.New("want a 24-hour time and its zone as an offset, such as 2026-11-11T20:00:00+08:00")
}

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

// YAML reads a file of keys and values. The values stay as they were written, because
// YAML's own rules make 010 an 8.
func YAML(r io.Reader) (map[string]*yaml.Node, error) {
	text, err := File(r)
	if err != nil {
		return nil, err
	}
	root := new(yaml.Node)
	for decoder := yaml.NewDecoder(strings.NewReader(text)); ; {
		var document yaml.Node
		switch err := decoder.Decode(&document); {
		case errors.Is(err, io.EOF):
			if err := checkTree(root); err != nil {
				return nil, err
			}
			return Mapping(root)
		case err != nil:
			return nil, explainSyntax(text, err)
		case IsEmpty(document.Content[0]):
		case !IsEmpty(root):
			return nil, fmt.Errorf("line %d: --- begins a second document: join the two, or use two files", document.Line)
		default:
			root = document.Content[0]
		}
	}
}

// IsEmpty reports whether a key has no value.
func IsEmpty(n *yaml.Node) bool { return n.ShortTag() == "!!null" }

// Mapping returns the values below a node by their keys, with aliases and merges resolved.
func Mapping(n *yaml.Node) (map[string]*yaml.Node, error) {
	if n = resolve(n); n.Kind != yaml.MappingNode && !IsEmpty(n) {
		if cause := findSlip(n.Value); cause != "" {
			return nil, fmt.Errorf("line %d: %s", n.Line, cause)
		}
		return nil, fmt.Errorf("line %d: want lines of the form name: value", n.Line)
	}
	var decoded map[string]yaml.Node
	if err := n.Decode(&decoded); err != nil {
		if listed, ok := errors.AsType[*yaml.TypeError](err); ok {
			return nil, fmt.Errorf("%s: give each key once", listed.Errors[0])
		}
		return nil, err
	}
	values := make(map[string]*yaml.Node, len(decoded))
	for key, value := range decoded {
		values[key] = resolve(&value)
	}
	return values, nil
}

// Scalar returns a single value as it was written.
func Scalar(n *yaml.Node) (string, error) {
	if n = resolve(n); n.Kind != yaml.ScalarNode {
		return "", errors.New("want a single value: check the indentation, and put a text with brackets or a colon in quotes")
	}
	return n.Value, nil
}

func resolve(n *yaml.Node) *yaml.Node {
	if n.Kind == yaml.AliasNode {
		return n.Alias
	}
	return n
}

const (
	needsQuotes = "a value starts with a character that YAML reserves: put the value in 'quotes'"
	keyStart    = `(^[\s-]*|[{,]\s*)[a-z_]+`
)

// slips are mistakes that are hard to see, and that the parser does not name.
var slips = []struct {
	pattern *regexp.Regexp
	cause   string
}{
	{regexp.MustCompile("^ *```"), "this is a Markdown fence: remove the lines with ```"},
	{regexp.MustCompile(`^[ -]*\t`), "the line is indented with a tab: use spaces"},
	{regexp.MustCompile(`[\x{a0}\x{3000}\x{200b}\x{feff}]`), "there is a full-width, non-breaking or invisible space: use ordinary spaces"},
	{regexp.MustCompile(`：`), `there is a full-width colon (：): write ":" and a space`},
	{regexp.MustCompile(`，`), `there is a full-width comma (，): write ","`},
	{regexp.MustCompile(`(^\s*|\{\s*)[a-z_]+:\S`), "a colon has no space after it: write name: value"},
	{regexp.MustCompile(keyStart + ` *=`), `there is "=" after a name: write name: value`},
	{regexp.MustCompile(keyStart + ": +([@%`]|\\*[^a-zA-Z])"), needsQuotes},
}

var quotedOrComment = regexp.MustCompile(`"[^"]*"|'[^']*'|(^| )#.*`)

func findSlip(line string) string {
	line = quotedOrComment.ReplaceAllString(line, "''")
	for _, slip := range slips {
		if slip.pattern.MatchString(line) {
			return slip.cause
		}
	}
	return ""
}

func explainSyntax(text string, err error) error {
	if strings.Contains(err.Error(), "unknown anchor") { // the parser would quote a password such as *abc
		return errors.New("a value begins with * and names no anchor: put the value in 'quotes'")
	}
	for i, line := range strings.Split(text, "\n") {
		if cause := findSlip(line); cause != "" {
			return fmt.Errorf("line %d: %s (%w)", i+1, cause, err)
		}
	}
	return fmt.Errorf("%w: check the indentation, quotes and brackets from that line on", err)
}

var curlyQuoted = regexp.MustCompile(`^[“”‘’„].*[“”‘’]$`)

// checkTree refuses what is valid YAML but means something else than it seems to.
func checkTree(n *yaml.Node) error {
	switch {
	case n.Style == 0 && curlyQuoted.MatchString(n.Value):
		return fmt.Errorf(`line %d: the value is in curly quotes: use straight ones (")`, n.Line)
	case n.Style&yaml.TaggedStyle != 0 && !strings.HasPrefix(n.Tag, "!!"), n.Anchor != "" && IsEmpty(n):
		return fmt.Errorf("line %d: %s", n.Line, needsQuotes)
	case n.Kind == yaml.MappingNode:
		rejoinNumbers(n)
		for pair := range slices.Chunk(n.Content, 2) {
			if cause := findSlip(pair[0].Value); cause != "" {
				return fmt.Errorf("line %d: %s", pair[0].Line, cause)
			}
		}
	}
	for _, child := range n.Content {
		if err := checkTree(child); err != nil {
			return err
		}
	}
	return nil
}

// rejoinNumbers undoes what YAML makes of {total: 10,000}: a total of 10, and a key 000.
func rejoinNumbers(mapping *yaml.Node) {
	var kept []*yaml.Node
	for pair := range slices.Chunk(mapping.Content, 2) {
		if last := len(kept) - 1; last > 0 && mapping.Style == yaml.FlowStyle && kept[last].ShortTag() == "!!int" &&
			decimal.MatchString(pair[0].Value) && IsEmpty(pair[1]) {
			kept[last].Value += "," + pair[0].Value
			continue
		}
		kept = append(kept, pair...)
	}
	mapping.Content = kept
}

// Zone reads the name of a time zone, or an offset from UTC.
func Zone(text string) (*time.Location, error) {
	if at, err := time.Parse("-07:00", text); err == nil {
		_, offset := at.Zone()
		return time.FixedZone("UTC"+text, offset), nil
	}
	zone, err := time.LoadLocation(text)
	if err != nil || text == "Local" { // a reader elsewhere could not tell which zone that was
		return nil, fmt.Errorf("%.60q is not a time zone: write a name such as Asia/Shanghai or UTC, or an offset such as +08:00", text)
	}
	return zone, nil
}

// Zone is the setting time_zone, or UTC if that is not valid.
func (c Config) Zone() *time.Location {
	zone, _ := Zone(c.TimeZone)
	return cmp.Or(zone, time.UTC)
}
