// Package period reads and writes lengths of time as users type them in flags and settings.
package period

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"
	"time"
)

const day = 24 * time.Hour

// units lists each unit's symbol and names, largest first.
var units = []struct {
	length time.Duration
	symbol string
	names  []string // singular
}{
	{7 * day, "w", []string{"week"}},
	{day, "d", []string{"day"}},
	{time.Hour, "h", []string{"hour", "hr"}},
	{time.Minute, "m", []string{"minute", "min"}},
	{time.Second, "s", []string{"second", "sec"}},
	{time.Millisecond, "ms", nil},
}

// term matches a number and its unit, with the separator that follows them.
var term = regexp.MustCompile(`^(\d+(?:\.\d+)?) *([A-Za-z]+)(?:,? +(?:and +)?)?`)

// Parse reads a period such as "90s", "1d12h", "2 weeks" or "1 hour 30 minutes". It accepts everything that
// time.ParseDuration does. Months and years are not units, because their length varies.
func Parse(text string) (total time.Duration, ok bool) {
	text = strings.TrimSpace(text)
	if d, err := time.ParseDuration(text); err == nil {
		return d, true
	}
	for {
		match := term.FindStringSubmatch(text)
		if match == nil {
			return 0, false
		}
		length := unitLength(match[2])
		// Reading the number as milliseconds gives a fixed-point value with six decimals.
		millionths, err := time.ParseDuration(match[1] + "ms")
		if err != nil || length == 0 || millionths > (math.MaxInt64-total)/(length/1e6) {
			return 0, false
		}
		total += millionths * (length / 1e6)
		if text = text[len(match[0]):]; text == "" {
			return total, true
		}
	}
}

// unitLength returns 0 for an unknown unit. Symbols are case-sensitive, because M may be meant as months.
func unitLength(word string) time.Duration {
	name := strings.TrimSuffix(strings.ToLower(word), "s")
	for _, u := range units {
		if word == u.symbol || slices.Contains(u.names, name) {
			return u.length
		}
	}
	return 0
}

// Format writes a positive period in the form that the cluster's settings accept, such as "14d" or "1h30m".
func Format(d time.Duration) (text string) {
	for _, u := range units[1:] {
		if d >= u.length {
			text += fmt.Sprintf("%d%s", d/u.length, u.symbol)
			d %= u.length
		}
	}
	return text
}
