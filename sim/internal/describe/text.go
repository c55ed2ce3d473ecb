package describe

import (
	"fmt"
	"strings"
	"time"
)

// OneLine makes anything fit to stand in one line of a terminal.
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

// Seconds shows a time with microseconds.
func Seconds(d time.Duration) string {
	return fmt.Sprintf("%d.%06d", d/time.Second, d%time.Second/time.Microsecond)
}

// CutTo shortens a text to so many letters.
func CutTo(s string, n int) string {
	letters := []rune(s)
	if len(letters) <= n {
		return s
	}
	return string(letters[:n-1]) + "…"
}

// Count gives a number with its noun: "1 fault", "2 faults".
func Count(n int, what string) string {
	if n == 1 {
		return "1 " + what
	}
	return fmt.Sprintf("%d %ss", n, what)
}
