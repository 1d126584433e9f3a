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
	decimal   = regexp.MustCompile(`^[+-]?(\d+\.?\d*|\.\d+)([eE][+-]?\d+)?$`)
	grouped   = regexp.MustCompile(`^[1-9]\d{0,2}([,.' ]\d{3})+$|^\d+(_\d+)+$`)
	notDigit  = regexp.MustCompile(`\D`)
	otherBase = regexp.MustCompile(`^0[xob]`)
	multiples = strings.NewReplacer("k", "e3", "千", "e3", "w", "e4", "万", "e4")
)

// Int reads a whole number in decimal digits. Leading zeros do not make it octal.
func Int(text string) (int64, error) {
	n, err := strconv.ParseInt(strings.TrimSpace(text), 10, 64)
	if err == nil {
		return n, nil
	}
	if errors.Is(err, strconv.ErrRange) {
		return 0, errors.New("the number has too many digits")
	}
	if meant, ok := guessNumber(text); ok && meant == math.Trunc(meant) {
		return 0, fmt.Errorf("want a whole number in plain digits: write %.0f", meant)
	}
	return 0, errors.New("want a whole number in plain digits, such as 100")
}

// Float reads a finite decimal number.
func Float(text string) (float64, error) {
	text = strings.TrimSpace(text)
	if x, err := strconv.ParseFloat(text, 64); err == nil && decimal.MatchString(text) {
		return x, nil
	}
	if meant, ok := guessNumber(text); ok {
		return 0, fmt.Errorf("want a number in plain digits: write %s", strconv.FormatFloat(meant, 'f', -1, 64))
	}
	return 0, errors.New("want a number without % or a unit, such as 5 or 0.5")
}

// guessNumber returns what a refused spelling most likely means.
func guessNumber(text string) (float64, bool) {
	text = strings.TrimPrefix(strings.ToLower(plain(text)), "v") // --version v7
	if otherBase.MatchString(text) {
		n, err := strconv.ParseInt(text, 0, 53)
		return float64(n), err == nil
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
