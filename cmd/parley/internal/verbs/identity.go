package verbs

import (
	"fmt"

	"parley/core/chat"
	"parley/internal/terminal/format"
	"parley/internal/terminal/safe"
)

// describeIdentity returns the output of whoami. waiting is the number of new messages, and upTo is a
// prefix for that number if it is only an upper bound.
func describeIdentity(me chat.Identity, waiting uint64, upTo string) string {
	role := ""
	switch {
	case me.Bot && me.Admin:
		role = " (administrator, bot)"
	case me.Bot && me.Guest:
		role = " (guest, bot)"
	case me.Bot:
		role = " (bot)"
	case me.Admin:
		role = " (administrator)"
	case me.Guest:
		role = " (guest)"
	}
	text := fmt.Sprintf("Signed in as %s%s on device %q", safe.Text(me.Name), role, safe.Text(me.Label))
	if waiting > 0 {
		text += fmt.Sprintf(", with %s%s waiting", upTo, format.Count(int(waiting), "new message"))
	}
	return text
}
