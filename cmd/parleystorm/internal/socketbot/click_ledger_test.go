package socketbot

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// playClicks runs comma-separated steps, and returns the first error with its step.
//
//	click               the user clicks the next button
//	accept 1            the cluster counts click 1 as new
//	ack 1, ignore 1     it reaches the bot, which acknowledges or ignores it
//	wait 1m, dial       time passes; the bot opens a new socket
//	told 1 2            the user has 1 notice of a dropped click and 2 of unanswered clicks
func playClicks(steps string) (err error) {
	var l ClickLedger
	now := time.Date(2027, 1, 4, 0, 0, 0, 0, time.UTC)
	dialled := now
	for step := range strings.SplitSeq(steps, ", ") {
		switch words := strings.Fields(step); words[0] {
		case "click":
			l.Clicked(now)
		case "accept":
			err = l.Accepted(numberOf(words[1]))
		case "ack", "ignore":
			err = l.Arrived(now, dialled, numberOf(words[1]), words[0] == "ack")
		case "wait":
			d, _ := time.ParseDuration(words[1])
			now = now.Add(d)
		case "dial":
			dialled = now
		case "told":
			err = l.Compare(numberOf(words[1]), numberOf(words[2]))
		}
		if err != nil {
			return fmt.Errorf("%s: %w", step, err)
		}
	}
	return nil
}

// The ledger accepts what the manual allows for a click, and nothing else.
func TestClickLedger(t *testing.T) {
	many := ""
	for n := 1; n <= minAcknowledged; n++ {
		many += fmt.Sprintf("click, accept %d, ack %d, ", n, n)
	}
	for steps, want := range map[string]string{
		"click, ack 1, accept 1, told 0 0":    "",
		"click, accept 1, ack 1, told 0 1":    "",
		"click, accept 1, ignore 1, told 0 1": "",
		"click, accept 1, told 1 0":           "",
		"click, accept 1, told 0 1":           "",
		"click, told 0 0":                     "",
		"click, wait 1m, dial, ack 1":         "",
		"click, wait 90s, ack 1":              "",
		many + "told 0 19":                    "",

		"click, ack 2":                        "nobody clicked",
		"click, accept 1, accept 1":           "counted twice",
		"click, ignore 1, dial, ack 1":        "arrived again",
		"click, wait 61s, dial, ack 1":        "arrived late",
		"click, wait 91s, ack 1":              "arrived late",
		"click, ack 1, told 0 0":              "rejected, but reached",
		"click, accept 1, told 0 0":           "told of only 0",
		"click, accept 1, ignore 1, told 0 0": "told of only 0",
		"click, accept 1, ignore 1, told 1 0": "will not run",
		"click, accept 1, told 1 1":           "told of 2 failures",
		many + "told 0 20":                    "told of 20 failures",
	} {
		err := playClicks(steps)
		if (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %q", steps, err, want)
		}
	}
}
