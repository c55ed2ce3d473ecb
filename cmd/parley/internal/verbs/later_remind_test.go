package verbs

import (
	"strings"
	"testing"
)

// A reminder has the same text whether its time comes first or last. Quotes and -- keep a leading "to".
func TestReminderDropsLeadingTo(t *testing.T) {
	for arguments, want := range map[string]string{
		"me|to|water|plants|in|2|hours": "water plants",
		"me|in|2|hours|to|water|plants": "water plants",
		"in 2 hours|to|water|plants":    "water plants",
		"me in 2 hours to water plants": "water plants",
		"to to do list in 2 hours":      "to do list",
		"in|2|hours|--|to|be|read":      "to be read",
		"in 2 hours -- to be read":      "to be read",
		"in|2|hours|to do list":         "to do list",
		"in|2|hours|To|Kill|a|Bird":     "To Kill a Bird",
	} {
		words := new(scheduleRequest).parseArguments(strings.Split(arguments, "|"), false)
		if got := strings.Join(words, " "); got != want {
			t.Errorf("%q: got %q, want %q", arguments, got, want)
		}
	}
}
