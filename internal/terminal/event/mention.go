package event

import "parley/core/chat"

// The server reports whether a message mentions the user. For a message that was stored before servers recorded that,
// the client infers it from the text.

// GuessMention sets Mention from the message's text.
func (e *Event) GuessMention(account string) {
	text := chat.Message{Author: chat.UID(e.From), Body: e.Body, Notice: e.Notice}
	e.Mention = text.MentionsReader(chat.UID(e.Me), account, e.InRoom())
}

// MentionsMe reports whether the message mentions this account, in any kind of conversation.
func (e *Event) MentionsMe() bool {
	if e.MentionTold == chat.MentionUntold {
		return e.Mention && !e.Unsent()
	}
	return e.MentionTold == chat.Mentioned && !e.Unsent()
}

// IsMention reports whether the message is highlighted and counted as a mention. A direct message never is.
func (e *Event) IsMention() bool { return e.InRoom() && e.MentionsMe() }

// DropMention clears all mention fields.
func (e *Event) DropMention() {
	e.Mention = false
	e.QuotesMe = false
	e.MentionTold = chat.MentionUntold
	e.MentionedAs = ""
}
