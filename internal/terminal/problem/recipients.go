package problem

import (
	"fmt"
	"strings"

	"parley/internal/terminal/exit"
	"parley/internal/terminal/format"
)

// OfMention returns an error if a typed recipient is or contains @channel, @everyone or @here. An older account may
// have one of these names, and must not receive an announcement that was meant for a room.
func OfMention(recipient string) error {
	for word := range strings.SplitSeq(recipient, ",") {
		if format.IsMassMention(word) {
			return &Error{Exit: exit.Usage, Text: fmt.Sprintf("%.20s is a mention, not a recipient: nothing was sent", word),
				Hint: "name a room first, and put the mention in the text"}
		}
	}
	return nil
}

// OfRecipients is like OfMention for the start of a line, and also rejects "@bob @cy". That could be a group DM or a
// message to bob about cy, and guessing wrong would either leave out a recipient or disclose the message.
func OfRecipients(line, me string) error {
	if group, _ := format.CutSeveralNames(line, me); group != "" {
		first, _, _ := strings.Cut(group, ",")
		return &Error{Exit: exit.Usage, Text: "the recipient is unclear because the text starts with several names; nothing was sent",
			Hint: fmt.Sprintf("write @%s for a group DM. To write only to %s, send to the name without its @", group, first)}
	}
	first, _, _ := strings.Cut(strings.ReplaceAll(line, "\n", " "), " ")
	return OfMention(first)
}
