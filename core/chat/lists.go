package chat

import "parley/core/row"

// Pins, files, mentions and followed threads are stored as lists in cold tables. A row's key is the list's owner and a
// position in the list, and its last column is the log index of a message. A row does not grant access to that message,
// so readers must check permissions.

// messageRef identifies a message. Its columns start most rows that belong to one message.
type messageRef struct {
	conversation ConversationID
	seq          uint64
	message      uint64 // log index
}

func (v *messageRef) columns(c *columnVisitor) {
	c.number("conversation", &v.conversation)
	c.number("seq", &v.seq)
	c.number("message", &v.message)
}

func (m *Message) ref() messageRef { return messageRef{m.Conversation, m.Seq, m.Index} }

func listRange(t *row.Table, owner, from uint64) row.Range {
	return row.Range{Table: t, Eq: int64(owner), From: int64(from), To: maxKey, Desc: true}
}

// DecodeListRow decodes a row of PinList, FileList, MentionList or FollowedList. It returns the position in the list and the
// message's log index.
func DecodeListRow(r row.Row) (place, message uint64) {
	return keyOf(r)[1], uint64(column(r, "message").Int)
}
