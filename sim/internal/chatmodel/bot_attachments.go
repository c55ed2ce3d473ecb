package chatmodel

import (
	"slices"

	"parley/core/chat"
	"parley/core/replica"
)

// This file models the line at which attachments begin in the texts that bots post.

type attachmentLayout struct {
	textIndex, line uint64
}

// recordAttachmentsLine records, for a successful post, the line of its text at which the attachments begin.
func (m *Model) recordAttachmentsLine(c chat.Post, r chat.Result) {
	switch EmbeddedCommand(c).(type) {
	case nil, chat.Send, chat.Edit:
		if c.AttachmentsLine != 0 {
			l := attachmentLayout{m.stamp.Index, c.AttachmentsLine}
			m.Conversation(r.Conversation).messageAt(r.Seq).layout.set(m.stamp.Index, l)
		}
	}
}

// AttachmentsQuery returns a query for the attachments line of the message's current text.
func (msg *Message) AttachmentsQuery() replica.FindAttachments {
	return replica.FindAttachments{Conversation: msg.Conversation, Seq: msg.Seq,
		Written: max(msg.Index, msg.At(Now).Edited)}
}

// checkAttachments checks that a bot gets the attachments line of exactly the text version that it asked about,
// provided that it wrote the message and may still read it.
func (s *Server) checkAttachments(bot *Account, c Call, r *replica.Reply) {
	m := s.model
	q := c.Query.(replica.FindAttachments)
	pos := uint64(r.Pos.Index)
	var want chat.Result
	v, code := m.findToRead(bot, chat.Where{ID: q.Conversation}, pos)
	if code == chat.OK && v.FirstReadableSeq(bot, pos) <= q.Seq && q.Seq <= v.lastAt(pos) {
		msg := v.messageAt(q.Seq)
		known := msg.layout.at(pos)
		lacks := func(table string) bool { return slices.Contains(s.rowsLostDuring(c, table, uint64(v.ID)), msg.Index) }
		lostWithoutTrace := lacks("message_layout") && lacks("message_layout_key")
		switch {
		case msg.Author != bot.UID, msg.At(pos).Body == "", r.Result == want && lostWithoutTrace:
		case known.textIndex > q.Written:
			want.Code = chat.Retry
		case known.textIndex == q.Written:
			want.Seq = known.line
		}
	}
	if r.Result != want {
		m.mismatch(ofAnswers, s.name+" gave a bot the wrong start position for its attachments",
			m.resultDifference(r.Result, want),
			"query", m.queryText(nil, q, pos))
	}
}

// UploadKey returns the upload key by which the file's author must still be able to find it, or 0. This applies only to
// bots.
func (m *Model) UploadKey(f *File) uint64 {
	return valueIf(f.upload.Owner != 0 && f.Owner.IsIntegration(), f.upload.Key)
}

// AllFiles returns the files that the message has ever had.
func (msg *Message) AllFiles() []*File { return msg.files }
