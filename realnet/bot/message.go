package bot

import (
	"cmp"
	"fmt"
	"time"

	"parley/core/chat"
)

// Event is a [*Message], [*Click], [*Command] or [*Reaction]. Its methods build up the bot's response, and may be called
// only from the loop body that received it. They don't send anything: the response is sent when the body finishes or
// calls Flush.
type Event interface{ collector() *response }

// Message is an incoming message.
type Message struct {
	// ID uniquely identifies the message and stays the same if the message is yielded again. Use it as an idempotency
	// key in other systems.
	ID           string
	From         string // the author's account name
	Conversation string // "#ops", "ada,bob,echo" for a group DM, or the author's name for a DM
	Text         string // as typed, without the lines that list its attachments
	Files        []File
	Date         time.Time
	ToMe         bool // true for a DM, or if it mentions the bot directly or via a user group
	Program      bool // true if a bot or webhook sent it; see Config.HearPrograms

	messageResponse
}

// newMessage converts m to a Message. room is empty for a direct message.
func newMessage(m *chat.Message, room, author, me string) *Message {
	m = new(m.WithoutPreview())
	message := &Message{
		ID: fmt.Sprintf("%d-%d-%x", m.Conversation, m.Seq, m.Chain[:8]), From: author,
		Conversation: cmp.Or(room, author), Text: m.Text(),
		Date: time.UnixMilli(m.Date), ToMe: room == "" || m.MentionedAs != "" || chat.Mentions(m.Body, me),
		Program:         m.Program,
		messageResponse: newResponse(room, m.Conversation, author, m.Author).about(m),
	}
	if m.Files != nil {
		message.Files = m.Files.List
	}
	return message
}
