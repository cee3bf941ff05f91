// Package millis converts between the milliseconds of a key that ends in .ms, and times as people write them.
package millis

import (
	"errors"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/common/model"
)

// longest is the longest time that Show explains. Longer ones, such as Java's Long.MAX_VALUE, stand for "never".
const longest = 100 * 365 * 24 * time.Hour

// Parse returns a time such as 60s or 7d in milliseconds. It leaves every other value for the caller to check.
func Parse(key, value string) string {
	d, err := model.ParseDuration(strings.TrimSpace(value))
	if err != nil || !strings.HasSuffix(key, ".ms") {
		return value
	}
	return strconv.FormatInt(time.Duration(d).Milliseconds(), 10)
}

// Hint returns the end of an error about a key's value, which names the times that Parse accepts.
func Hint(key string) string {
	if !strings.HasSuffix(key, ".ms") {
		return ""
	}
	return ", or a time in whole units such as 90s, 15m or 7d (the units are ms, s, m for minutes, h, d, w and y)"
}

var (
	wholeNumber      = regexp.MustCompile(`^[-+]?\d+$`)
	startsWithNumber = regexp.MustCompile(`^[-+]?\.?\d`)
)

// IsMistyped reports whether a result of Parse was meant as a time, but is none, such as 7D or 1.5h.
func IsMistyped(key, value string) bool {
	value = strings.TrimSpace(value)
	return strings.HasSuffix(key, ".ms") && startsWithNumber.MatchString(value) && !wholeNumber.MatchString(value)
}

var daysOrWeeks = regexp.MustCompile(`[\d.]+[dw]`)

// ParseDuration is time.ParseDuration with the additional units d and w.
func ParseDuration(text string) (time.Duration, error) {
	// time.ParseDuration adds up the parts of a duration, and so takes care of fractions and of overflow.
	d, err := time.ParseDuration(daysOrWeeks.ReplaceAllStringFunc(text, func(part string) string {
		number, unit := part[:len(part)-1], part[len(part)-1]
		hours := 24
		if unit == 'w' {
			hours *= 7
		}
		return strings.Repeat(number+"h", hours)
	}))
	if err != nil {
		return 0, errors.New("expected a time such as 90s, 1.5h or 1d (the units are ms, s, m for minutes, h, d and w)")
	}
	return d, nil
}

// Show adds the time to a value from one second to 100 years, as in "2592000000 (30d)".
func Show(key, value string) string {
	n, err := strconv.ParseInt(value, 10, 64)
	if err != nil || !strings.HasSuffix(key, ".ms") || n < time.Second.Milliseconds() || n > longest.Milliseconds() {
		return value
	}
	return value + " (" + model.Duration(time.Duration(n)*time.Millisecond).String() + ")"
}
