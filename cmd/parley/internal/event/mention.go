package event

import "parley/core/chat"

// A server says whether a message mentions its reader. Where it does not, as below feature level 10, the
// client guesses.

// GuessMention sets Mention by the text. With onlyNames, @here and its like mention nobody.
func (e *Event) GuessMention(account string, onlyNames bool) {
	text := chat.Message{Author: chat.UID(e.From), Body: e.Body, Notice: e.Notice}
	e.Mention = text.MentionsReader(chat.UID(e.Me), account, e.InRoom() && !onlyNames)
}

// MentionsMe reports whether the message mentions this account, in any kind of conversation.
func (e *Event) MentionsMe() bool {
	if e.MentionTold == chat.MentionUntold {
		return e.Mention && !e.Unsent()
	}
	return e.MentionTold == chat.Mentioned && !e.Unsent()
}

// IsMention reports whether the message is marked and counted as a mention. A direct message never is.
func (e *Event) IsMention() bool { return e.InRoom() && e.MentionsMe() }

// DropMention makes the message mention nobody.
func (e *Event) DropMention() {
	e.Mention = false
	e.QuotesMe = false
	e.MentionTold = chat.MentionUntold
	e.MentionedAs = ""
}
