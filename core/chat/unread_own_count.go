package chat

import "parley/core/chat/internal/codec"

// A read marker stores the sequence numbers of only the user's last KeptNumbers own messages, and none from before the
// user joined. When the mark is moved to before those, the leader counts the user's own messages after it in the store,
// and the mark keeps that count.

// maxCountedMessages is the maximum number of messages that the leader reads to count a user's own messages for one
// MarkRead. A read marker that needs this count cannot be moved back further than that from the last message.
const maxCountedMessages = 10_000

// OwnCount is the leader's count of how many of the messages After+1…To of a conversation the caller wrote. The leader
// attaches it to a MarkRead, so that those messages do not count as unread.
type OwnCount struct {
	Conversation ConversationID
	After, To    uint64
	Own          uint64
}

// OwnCountRange returns the range in which the leader must count the user's own messages for a MarkRead, or the zero value if
// there is none. The range includes messages that the read marker still remembers, because unapplied commands may evict
// them.
func (s *State) OwnCountRange(uid UID, c MarkRead) OwnCount {
	a := s.byUID(uid)
	if a == nil {
		return OwnCount{}
	}
	v, code := s.memberView(a, c.In)
	if code != OK || (!c.Back && s.mark(v).olderOwnCount == 0) {
		return OwnCount{}
	}
	last := v.thread.last
	return OwnCount{Conversation: v.thread.id,
		After: max(v.clamp(c.Seq), last-min(last, uint64(s.sizes.Counted))), To: last}
}

// moveReadMark moves a read marker to seq. It uses the leader's count for those of the user's own later messages that
// the marker does not remember. It returns false if that count is unusable because too much has changed since the
// leader read the store.
func (s *State) moveReadMark(v view, m *readMark, seq uint64, back bool, ev OwnCount) bool {
	last := v.thread.last
	if (!back && m.olderOwnCount == 0) || s.knowsOwnMessagesAfter(v, m, seq) {
		m.read = seq
		m.olderOwnCount = 0
		return true
	}
	inRange := seq <= ev.After && ev.After <= ev.To && ev.To <= last
	if ev.Conversation != v.thread.id || !inRange || !s.knowsOwnMessagesSince(v, m, ev.To) {
		return false
	}
	kept := m.own.countAfter(ev.After) - m.own.countAfter(ev.To)
	if ev.Own < kept || ev.Own > ev.To-ev.After {
		return false
	}
	// The user's own messages that the marker does not remember must all precede those that it does.
	if ev.Own > kept && m.own.countAfter(ev.After) < m.own.countAfter(0) {
		return false
	}
	if !back || ev.After <= m.read {
		m.read = ev.After
		m.olderOwnCount = ev.Own - kept
	}
	return true
}

// knowsOwnMessagesAfter reports whether a read marker remembers the sequence numbers of all the user's own messages
// after seq. A direct conversation may contain an unknown number of messages from before read markers existed.
func (s *State) knowsOwnMessagesAfter(v view, m *readMark, seq uint64) bool {
	own := m.own.list()
	keptReachBack := len(own) > 0 && own[0] <= seq+1
	return seq == v.thread.last || keptReachBack || (v.room != nil && s.knowsOwnMessagesSince(v, m, seq))
}

// knowsOwnMessagesSince is like knowsOwnMessagesAfter, for a seq that was the conversation's last message at some time
// after read markers were introduced.
func (s *State) knowsOwnMessagesSince(v view, m *readMark, seq uint64) bool {
	own := m.own.list()
	return (v.room == nil || seq >= v.member.joined) && (len(own) < s.sizes.KeptNumbers || own[0] <= seq+1)
}

func (c *OwnCount) fields(v *codec.Visitor) {
	v.Number(&c.Conversation)
	v.Number(&c.After, &c.To, &c.Own)
	v.Require(*c != OwnCount{}, codec.ErrNotCanonical)
}
