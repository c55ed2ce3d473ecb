package chat

// A read mark keeps the numbers of only the last KeptNumbers own messages, and none from before a join. When the mark
// is put before those, the leader counts the own messages behind it in the store, and the mark keeps that count.

// maxCounted is how many messages of a conversation the leader reads for one MarkRead. A mark that needs
// more stops there.
const maxCounted = 10_000

// OwnCount is the evidence of a MarkRead: its caller wrote Own of the messages After+1…To of a conversation.
type OwnCount struct {
	Conversation ConversationID
	After, To    uint64
	Own          uint64
}

// ToCount says which messages the leader is to read for a MarkRead. Zero: none. It also names messages that the mark
// still keeps, because commands that are not applied yet may push them out.
func (s *State) ToCount(uid UID, c MarkRead) OwnCount {
	a := s.byUID(uid)
	if a == nil || s.level < Teams {
		return OwnCount{}
	}
	v, code := s.memberView(a, c.In)
	if code != OK || (!c.Back && s.mark(v).older == 0) {
		return OwnCount{}
	}
	last := v.thread.last
	return OwnCount{Conversation: v.thread.id,
		After: max(v.clamp(c.Seq), last-min(last, uint64(s.sizes.Counted))), To: last}
}

// placeMark moves the mark m to seq, and counts the own messages behind it that it does not keep. It says false if the
// evidence does not suffice: too much has happened since the leader looked.
func (s *State) placeMark(v view, m *readMark, seq uint64, back bool, ev OwnCount) bool {
	last := v.thread.last
	if (!back && m.older == 0) || s.keepsOwnAfter(v, m, seq) {
		m.read = seq
		m.older = 0
		return true
	}
	inRange := seq <= ev.After && ev.After <= ev.To && ev.To <= last
	if ev.Conversation != v.thread.id || !inRange || !s.keptSince(v, m, ev.To) {
		return false
	}
	kept := m.own.countAfter(ev.After) - m.own.countAfter(ev.To)
	if ev.Own < kept || ev.Own > ev.To-ev.After {
		return false
	}
	// the older ones are all before the kept ones
	if ev.Own > kept && m.own.countAfter(ev.After) < m.own.countAfter(0) {
		return false
	}
	if !back || ev.After <= m.read {
		m.read = ev.After
		m.older = ev.Own - kept
	}
	return true
}

// keepsOwnAfter says whether m has the numbers of all own messages after seq. A direct conversation may have messages
// from before there were read marks, and nothing says where they end.
func (s *State) keepsOwnAfter(v view, m *readMark, seq uint64) bool {
	own := m.own.list()
	keptReachBack := len(own) > 0 && own[0] <= seq+1
	return seq == v.thread.last || keptReachBack || (v.room != nil && s.keptSince(v, m, seq))
}

// keptSince is keepsOwnAfter for a seq that was the last number while there were read marks.
func (s *State) keptSince(v view, m *readMark, seq uint64) bool {
	own := m.own.list()
	return (v.room == nil || seq >= v.member.joined) && (len(own) < s.sizes.KeptNumbers || own[0] <= seq+1)
}

func (c OwnCount) appendTo(b []byte) []byte {
	for _, n := range [...]uint64{uint64(c.Conversation), c.After, c.To, c.Own} {
		b = appendNumber(b, n)
	}
	return b
}

func (r *reader) ownCount() OwnCount {
	c := OwnCount{ConversationID(r.number()), r.number(), r.number(), r.number()}
	if c == (OwnCount{}) {
		r.fail(errCanonical)
	}
	return c
}
