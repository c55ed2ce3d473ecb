package verbs

import (
	"strings"
	"testing"
	"time"

	"parley/core/chat"
)

// A list is split at the commas of every keyboard, and two spellings of a word are one keyword.
func TestKeywordLists(t *testing.T) {
	for _, c := range []struct{ before, arguments, after string }{
		{"", "add|on|call,|outage", "on call,outage"},
		{"", "add|on|call，outage", "on call,outage"},
		{"", "add|障害、停止|故障，报警", "障害,停止,故障,报警"},
		{"", "add|a\u060cb､\u200bsev\u00a01", "a,b,sev 1"},
		{"o'neil", "add|O’Neil", "o'neil"},
		{"café,cafe\u0301,tea", "remove|CAFÉ", "tea"},
		{"障害、停止", "remove|停止", "障害"},
	} {
		n := chat.NotifySettings{Keywords: c.before}
		change, err := parseKeywords(strings.Split(c.arguments, "|"))
		if err == nil {
			err = change.set(&n, time.Time{}, nil)
		}
		if err != nil || n.Keywords != c.after {
			t.Errorf("%q: got %q, %v, want %q", c.arguments, n.Keywords, err, c.after)
		}
	}
}
