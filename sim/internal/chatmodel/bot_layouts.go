package chatmodel

import (
	"fmt"
	"slices"

	"parley/core/chat"
	"parley/core/replica"
)

// Where the attachments begin in the texts that bots have posted.

type layout struct {
	written, line uint64
	hasKeyCopy    bool
}

// noteLayout is for a post that has succeeded with a result.
func (m *Model) noteLayout(c chat.Post, r chat.Result) {
	switch Carried(c).(type) {
	case nil, chat.Send, chat.Edit:
		if c.AttachmentsLine != 0 {
			l := layout{m.at.Index, c.AttachmentsLine, m.at.Level >= chat.Safeguards}
			m.Conversation(r.Conversation).numbered(r.Seq).layout.set(m.at.Index, l)
		}
	}
}

// AttachmentsQuery asks about a message's present text.
func (msg *Message) AttachmentsQuery() replica.FindAttachments {
	return replica.FindAttachments{Conversation: msg.Conversation, Seq: msg.Seq,
		Written: max(msg.Index, msg.At(Now).Edited)}
}

// foundAttachments demands the line of exactly the text that the bot asks about, while it may read its own message.
func (s *Server) foundAttachments(bot *Account, c Call, r *replica.Reply) {
	m := s.model
	q := c.Query.(replica.FindAttachments)
	pos := uint64(r.Pos.Index)
	var want chat.Result
	v, code := m.Find(bot, chat.Where{ID: q.Conversation}, pos)
	if code == chat.OK && v.FirstFor(bot, pos) <= q.Seq && q.Seq <= v.lastAt(pos) {
		msg := v.numbered(q.Seq)
		known := msg.layout.at(pos)
		lacks := func(table string) bool { return slices.Contains(s.lostDuring(c, table, uint64(v.ID)), msg.Index) }
		lostWithoutTrace := lacks("message_layout") && (!known.hasKeyCopy || lacks("message_layout_key"))
		switch {
		case msg.Author != bot.UID, msg.At(pos).Body == "", r.Result == want && lostWithoutTrace:
		case known.written > q.Written:
			want.Code = chat.Retry
		case known.written == q.Written:
			want.Seq = known.line
		}
	}
	if r.Result != want {
		m.broken(ofAnswers, s.name+" tells a bot a wrong beginning of its attachments", "query",
			m.queryText(nil, q, pos),
			"got", fmt.Sprint(r.Code, r.Result.Seq), "expected", fmt.Sprint(want.Code, want.Seq))
	}
}

// UploadKey returns the key by which the file's author must still find it, or 0. Only bots do, from level
// Continuity on.
func (m *Model) UploadKey(f *File) uint64 {
	return when(m.Level() >= chat.Continuity && f.upload.Owner != 0 && f.Owner.IsProgram(), f.upload.Key)
}

// AllFiles returns the files that the message has ever had.
func (msg *Message) AllFiles() []*File { return msg.files }
