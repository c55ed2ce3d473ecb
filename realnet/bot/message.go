package bot

import (
	"fmt"
	"time"

	"parley/core/chat"
	"parley/realnet/client"
	"parley/realnet/emoji"
)

// Message is an incoming message. Its methods build up the bot's response, and may be called only from the loop body
// that received it. They don't send anything: the response is sent when the body finishes or calls Flush.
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

	replyTemplate chat.Send // addresses the conversation by ID, in case its name is reused
	location      chat.Where
	seq           uint64
	threadRoot    uint64 // the root of the thread that contains this reply, or 0
	response      []chat.Command
	flush         func(response []chat.Command) error // nil once the loop body has finished
}

// newMessage converts m to a Message. room is empty for a direct message.
func newMessage(m *chat.Message, room, author, me string) *Message {
	message := &Message{
		ID: fmt.Sprintf("%d-%d-%x", m.Conversation, m.Seq, m.Chain[:8]), From: author,
		Conversation: room, Text: m.Text(),
		Date: time.UnixMilli(m.Date), ToMe: room == "" || m.MentionedAs != "" || chat.Mentions(m.Body, me),
		Program:       m.Program,
		replyTemplate: chat.Send{To: room, ToUID: chat.UID(m.Conversation)}, seq: m.Seq,
	}
	if room == "" {
		message.Conversation = author
		message.replyTemplate = chat.Send{To: author, ToUID: m.Author}
	}
	message.location = chat.Where{Name: message.Conversation, ID: m.Conversation}
	if m.Files != nil {
		message.Files = m.Files.List
	}
	if m.Placement != chat.InConversation {
		message.threadRoot = m.ReplyTo
	}
	return message
}

// Reply adds a reply in the message's conversation, or in its thread if it is in one. Outside a thread, a reply in a
// room or group DM quotes the message.
func (m *Message) Reply(text string, files ...File) {
	if m.threadRoot != 0 {
		m.ReplyInThread(text, files...)
		return
	}
	reply := m.replyTemplate
	reply.Body = text
	if chat.IsRoom(reply.To) || chat.IsGroup(reply.To) {
		reply.ReplyTo = m.seq
	}
	m.add(client.Attach(reply, files...))
}

// ReplyInThread adds a reply in the message's thread, starting a thread at the message if it isn't in one.
func (m *Message) ReplyInThread(text string, files ...File) {
	reply := m.replyTemplate
	reply.Body = text
	reply.ReplyTo = m.seq
	reply.Placement = chat.InThread
	if m.threadRoot != 0 {
		reply.ReplyTo = m.threadRoot
	}
	m.add(client.Attach(reply, files...))
}

// React adds a reaction to the message. with is an emoji or its shortcode, such as "tada" or ":+1:".
func (m *Message) React(with string) {
	m.add(chat.React{In: m.location, Seq: m.seq, Emoji: emoji.Typed(with)})
}

// Send adds a message to "ada", "#ops" or "ada,bob" to the response.
func (m *Message) Send(to, text string, files ...File) {
	m.add(client.Attach(chat.Send{To: to, Body: text}, files...))
}

// Flush sends the response collected so far, and waits until the cluster has accepted or rejected it. Use it before
// slow work, or to detect a rejection, which is returned as a [*RefusedError].
//
// If the bot is killed later in the loop body, it receives the message again. Each Flush call that had already
// completed, identified by its position in the sequence of calls, then discards the collected commands and returns nil.
// Each part of the response is therefore sent once, but different parts may come from different runs.
func (m *Message) Flush() error {
	m.checkOpen()
	part := m.response
	m.response = nil
	return m.flush(part)
}

func (m *Message) add(cmd chat.Command) {
	m.checkOpen()
	m.response = append(m.response, cmd)
}

// checkOpen panics if the loop body has finished, so that a late response isn't silently lost.
func (m *Message) checkOpen() {
	if m.flush == nil {
		panic("bot: a message is answered outside the body of the loop that got it; use Bot.Send there")
	}
}
