package config

import (
	"errors"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"

	"golang.org/x/text/unicode/norm"
)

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
