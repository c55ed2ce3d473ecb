package describe

import (
	"fmt"
	"strings"
	"time"
)

// OneLine replaces the control, line-breaking and text direction characters in s, so that it prints safely on one
// terminal line.
func OneLine(s string) string {
	return strings.Map(func(r rune) rune {
		isControl := r < ' ' || (0x7f <= r && r < 0xa0)
		breaksLine := r == 0x2028 || r == 0x2029
		setsDirection := (0x202a <= r && r <= 0x202e) || (0x2066 <= r && r <= 0x2069)
		if isControl || breaksLine || setsDirection {
			return '·'
		}
		return r
	}, s)
}

// Seconds formats a duration in seconds, with microsecond precision.
func Seconds(d time.Duration) string {
	return fmt.Sprintf("%d.%06d", d/time.Second, d%time.Second/time.Microsecond)
}

// CutTo truncates s to n runes, including an ellipsis.
func CutTo(s string, n int) string {
	letters := []rune(s)
	if len(letters) <= n {
		return s
	}
	return string(letters[:n-1]) + "…"
}

// Count formats a number with its noun, such as "1 fault" or "2 faults".
func Count(n int, what string) string {
	if n == 1 {
		return "1 " + what
	}
	return fmt.Sprintf("%d %ss", n, what)
}
