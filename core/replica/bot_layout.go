package replica

import (
	"parley/core/chat"
	"parley/core/row"
	"parley/core/session"
)

// FindAttachments asks at which line the attachments start in a message that a bot has posted
// (chat.Post.AttachmentsLine). Only the I/O layer sends this query, on behalf of that bot. Result.Seq contains the line
// number, or 0 if it is unknown. The query fails with E_RETRY if a later post has replaced the text.
type FindAttachments struct {
	Conversation chat.ConversationID
	Seq          uint64
	Written      uint64 // the log index of the text that the caller has read
}

func (FindAttachments) fromShell() {}

func (FindAttachments) price(*Machine) (messages, bytes int) { return 1, 0 }

func (q FindAttachments) answer(m *Machine, a asking) {
	f := a.fetch
	f.call = new(*a.call)
	f.step = readsLayout
	m.fetch(f, chat.WithKeyCopies(chat.LayoutRange(q.Conversation, q.Seq, q.Seq)), a.out)
}

// layoutFetched responds to FindAttachments. It checks the caller's permissions again, because the response carries the
// current log position.
func (*relays) layoutFetched(m *Machine, f fetch, rows []row.Row, out *Output) {
	m.done(&f)
	m.shares.chargeRead(m, f.place, costOfMessage)
	uid, code := m.access(f.call)
	if code != chat.OK {
		m.rejectQuery(f.call, code, out)
		return
	}
	q := f.call.Query.(FindAttachments)
	layout := chat.Layout{}
	in, code := m.chat.Find(uid, chat.Where{ID: q.Conversation})
	if code == chat.OK && q.Seq >= in.First && len(rows) > 0 {
		if err := chat.CheckKeyCopy(rows); err != nil {
			m.stop("read message %d of conversation %d: %v; verify the store", q.Seq, q.Conversation, err)
			return
		}
		layout = chat.LayoutOf(rows[0])
	}
	r := Reply{Class: session.Applied, Pos: m.pos(m.applied)}
	switch {
	case layout.Author != uid:
	case layout.Written > q.Written:
		r.setResult(chat.Result{Code: chat.Retry})
	case layout.Written == q.Written:
		r.Result.Seq = layout.AttachmentsLine
	}
	m.reply(f.call, r, out)
}
