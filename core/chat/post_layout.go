package chat

import (
	"cmp"

	"parley/core/row"
)

// Slack attachments are rendered as lines below a message's own text. A bot may replace either part and keep the other,
// so each text that it posts gets a row that records the boundary. The row contains no text, and is deleted with the
// message.

// Layout records where the Slack-style attachments begin in the text of a bot's message.
type Layout struct {
	Author UID
	// Written is the log index of the text that the layout describes. An edit from a signed-in device makes the layout
	// stale.
	Written uint64
	// AttachmentsLine is the 1-based line at which the attachments start, or would start.
	AttachmentsLine uint64
}

var layoutTable = &row.Table{
	Name: "message_layout", Key: 2, Later: true,
	Columns: columnsOf(new(storedLayout)),
}

// storedLayout is a row of layoutTable.
type storedLayout struct {
	messageRef
	Layout
}

func (v *storedLayout) columns(c *columnVisitor) {
	v.messageRef.columns(c)
	c.number("author", &v.Author)
	c.number("written", &v.Written)
	c.number("attachments_line", &v.AttachmentsLine)
}

var layoutState = &table{
	Table: layoutTable, forget: outlivesAccounts,
	salvage: func(m *mender, rows []row.Row) {
		m.keepRowsWithMessage(rows)
		if len(rows) > 0 {
			m.s.level = max(m.s.level, Level9)
		}
	},
	restore: restoresAsInBackup,
}

// saveLayout records the line at which the Slack-style attachments start in the message that a bot or webhook has just
// sent or edited, if any.
func saveLayout(x execution, attachmentsLine uint64) {
	msg := cmp.Or(x.out.Message, x.out.Edited)
	if attachmentsLine == 0 || msg == nil || msg.Unsent() || msg.Notice {
		return
	}
	r := rowOf(layoutTable, &storedLayout{msg.ref(), Layout{msg.Author, x.at.Index, attachmentsLine}})
	x.out.Effects = append(x.out.Effects, row.Effect{Op: row.Put, Row: r})
	layoutKeys.put(x.at, msg, x.out)
}

// dropLayout deletes the layout row of a deleted or erased message.
func (s *State) dropLayout(msg *Message, out *Outcome) {
	if s.level >= levelPostLayouts && s.bots.IsProgram(msg.Author) {
		s.erasure.deleteRow(layoutTable, rowKey{uint64(msg.Conversation), msg.Seq}, out)
		layoutKeys.drop(s, msg, out)
	}
}

// LayoutRange selects the layouts of the messages from…to of a conversation.
func LayoutRange(id ConversationID, from, to uint64) row.Range {
	return row.Range{Table: layoutTable, Eq: int64(id), From: int64(from), To: int64(to)}
}

// LayoutOf decodes a row of a LayoutRange.
func LayoutOf(r row.Row) Layout {
	var stored storedLayout
	readRow(r.Values, &stored)
	return stored.Layout
}
