package config

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
)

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

// Time reads a time with its zone: RFC 3339, also with a blank for the T or without seconds.
func Time(text string) (time.Time, error) {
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
	if zone == "" {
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
