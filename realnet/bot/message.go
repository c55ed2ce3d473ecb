package bot

import (
	"fmt"
	"time"

	"parley/core/chat"
	"parley/realnet/client"
	"parley/realnet/emoji"
)

// Message is what somebody wrote. Its methods collect the answer, and may only be called by the body of the loop that
// got it. They send nothing: the answer is sent when the body ends, or at Flush.
type Message struct {
	// the same each time that this message is yielded, and no other message's. Use it as a key in other systems
	ID           string
	From         string // the author's account name
	Conversation string // "#ops", "ada,bob,echo" for a group, or the author's name in a direct conversation
	Text         string // as it was typed, without the lines that name its files
	Files        []File
	Date         time.Time
	ToMe         bool // it is a direct message, or mentions the bot by name or through a user group
	Program      bool // a bot or a webhook wrote it: see Config.HearPrograms

	back   chat.Send // to its conversation, and to no namesake
	in     chat.Where
	seq    uint64
	root   uint64 // of the thread that it is a reply in; 0: none
	answer []chat.Command
	flush  func(answer []chat.Command) error // nil once the body has ended
}

// newMessage describes m. room is empty in a direct conversation.
func newMessage(m *chat.Message, room, author, me string) *Message {
	message := &Message{
		ID: fmt.Sprintf("%d-%d-%x", m.Conversation, m.Seq, m.Chain[:8]), From: author,
		Conversation: room, Text: m.Text(),
		Date: time.UnixMilli(m.Date), ToMe: room == "" || m.MentionedAs != "" || chat.Mentions(m.Body, me),
		Program: m.Program,
		back:    chat.Send{To: room, ToUID: chat.UID(m.Conversation)}, seq: m.Seq,
	}
	if room == "" {
		message.Conversation = author
		message.back = chat.Send{To: author, ToUID: m.Author}
	}
	message.in = chat.Where{Name: message.Conversation, ID: m.Conversation}
	if m.Files != nil {
		message.Files = m.Files.List
	}
	if m.Placement != chat.InConversation {
		message.root = m.ReplyTo
	}
	return message
}

// Reply answers where the message is: in its thread, if it is in one. Elsewhere in a room or a group the
// reply quotes it.
func (m *Message) Reply(text string, files ...File) {
	if m.root != 0 {
		m.ReplyInThread(text, files...)
		return
	}
	reply := m.back
	reply.Body = text
	if chat.IsRoom(reply.To) || chat.IsGroup(reply.To) {
		reply.ReplyTo = m.seq
	}
	m.add(client.Attach(reply, files...))
}

// ReplyInThread answers in the thread that the message is in, or begins one at the message.
func (m *Message) ReplyInThread(text string, files ...File) {
	reply := m.back
	reply.Body = text
	reply.ReplyTo = m.seq
	reply.Placement = chat.InThread
	if m.root != 0 {
		reply.ReplyTo = m.root
	}
	m.add(client.Attach(reply, files...))
}

// React gives the message a reaction: an emoji, or its name, such as "tada" or ":+1:".
func (m *Message) React(with string) {
	m.add(chat.React{In: m.in, Seq: m.seq, Emoji: emoji.Typed(with)})
}

// Send writes to "ada", "#ops" or "ada,bob", as a part of the answer.
func (m *Message) Send(to, text string, files ...File) {
	m.add(client.Attach(chat.Send{To: to, Body: text}, files...))
}

// Flush sends the answer so far, and waits until the cluster has decided it. Use it before slow work, or to learn of a
// refusal, which is a [*RefusedError].
//
// If the bot is killed later in the body, it gets the message again. The same call of Flush, be it the first or the
// third, then drops what was collected, and returns nil. So each part of the answer is sent once, but two parts may
// come from two runs.
func (m *Message) Flush() error {
	m.checkOpen()
	part := m.answer
	m.answer = nil
	return m.flush(part)
}

func (m *Message) add(cmd chat.Command) {
	m.checkOpen()
	m.answer = append(m.answer, cmd)
}

// checkOpen keeps a late answer from being lost in silence.
func (m *Message) checkOpen() {
	if m.flush == nil {
		panic("bot: a message is answered outside the body of the loop that got it; use Bot.Send there")
	}
}
