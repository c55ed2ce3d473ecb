package render

import (
	"testing"
	"time"

	"parley/internal/terminal/event"
)

// People read what the servers write without numbers and codes, and in local time. Their own text stays as typed.
func TestInPlainWords(t *testing.T) {
	for _, c := range []struct{ body, author, want string }{
		{"Reminder about message 24 in #ops: sign", "", "Reminder about a message in #ops: sign"},
		{"Reminder about message 24 in #ops", "bob", "Reminder about bob's message of 1 Jan 02:00 in #ops"},
		{"Reminder: (E_GONE) 2027-01-06 23:30 UTC", "", "Reminder: (E_GONE) 2027-01-06 23:30 UTC"},
		{"Scheduled message 7 to #ops, due 2027-01-06 23:30 UTC, was not sent: you have left (E_NOT_MEMBER x=1).", "",
			"The scheduled message to #ops, due Thu 7 Jan 01:30, was not sent: you have left."},
	} {
		e := event.Event{Kind: event.KindMessage, Members: [2]uint64{1, 1}, Body: c.body, SubjectAuthor: c.author}
		zone := time.FixedZone("", 2*3600)
		if got := ReadableBody(&e, zone); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
		hit := e
		hit.Members = [2]uint64{0, 7}
		hit.Names = [2]string{"ada", event.ServersName}
		if got := ReadableBody(&hit, zone); got != c.want {
			t.Errorf("a search result is %q, want %q", got, c.want)
		}
		e.From = 1
		if got := ReadableBody(&e, zone); got != c.body {
			t.Errorf("a note to oneself became %q", got)
		}
	}
}
