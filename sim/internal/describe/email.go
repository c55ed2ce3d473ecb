package describe

import (
	"fmt"
	"strings"

	"parley/core/chat"
)

// Email describes an email, such as "the invitation of entry 7 to ann@example.org, with the link 3fa2.01234".
func Email(l *chat.Letter) string {
	text := fmt.Sprintf("the %s of entry %d to %s", Value(l.Kind), l.Entry, l.To)
	if l.Link != (chat.MailLink{}) {
		text += ", with the link " + Hash(l.Link.Hash[:])
	}
	for i, p := range l.Missed {
		text += fmt.Sprintf("%s message %d of conversation %d (from %s)",
			ifElse(i == 0, ", about", " and"), p.Seq, p.Conversation, strings.Join(p.Authors, ", "))
	}
	return text
}
