package chat

import (
	"fmt"
	"math/bits"
	"slices"
	"strings"

	"parley/core/chat/internal/codec"
	"parley/core/row"
)

// readMark is an account's read position in a conversation. It stores the user's latest own messages and mentions on
// both sides of the position, because the position can move back.
type readMark struct {
	lastReadSeq       uint64
	ownSeqs, mentions numberSet
	// olderOwnCount is the number of the user's own messages after the read position that are too old to be listed in
	// ownSeqs (see OwnCount). If it is not 0, all of ownSeqs is after the read position.
	olderOwnCount uint64
}

// keptMentions is how many mentions a read marker stores from feature level Teams on. The count must be exact up to
// KeptNumbers, even if many of the newest mentions are deleted.
const keptMentions = 4 * MaxRememberedSeqs

// unreadCount counts other users' messages after the read position, up to sequence number last.
func (m *readMark) unreadCount(last uint64) uint64 {
	return last - m.lastReadSeq - m.ownSeqs.countAfter(m.lastReadSeq) - m.olderOwnCount
}

// recordOwnMessages records the user's own messages, so that they do not count as unread. Only the last few are
// remembered, so the read position advances past those that are evicted. If olderOwnCount is already in use, the
// evicted ones are added to it instead and the position does not move.
func (m *readMark) recordOwnMessages(kept int, seqs ...uint64) {
	list := append(m.ownSeqs.list(), seqs...)
	switch dropped := len(list) - kept; {
	case dropped > 0 && m.olderOwnCount > 0:
		m.olderOwnCount += uint64(dropped)
	case dropped > 0:
		m.lastReadSeq = max(m.lastReadSeq, list[dropped-1])
	}
	m.ownSeqs = encodeNumberSet(list, kept)
}

// Sending a direct message must not write an extra row. Its author is therefore recorded as one bit in the
// conversation's row, which is written anyway. After maxAuthors messages, the bits are folded into the read markers.
const maxAuthors = 62

// noteAuthor records the author of the last message of a direct conversation.
func (s *State) noteAuthor(c *conversation, from *account) {
	c.authors = max(c.authors, 1)<<1 | uint64(c.sideOf(from))
	if c.notedAuthors() == uint64(s.sizes.NotedAuthors) {
		s.flushAuthorBits(c)
	}
}

func (c *conversation) notedAuthors() uint64 { return uint64(max(bits.Len64(c.authors)-1, 0)) }

func (c *conversation) sideOf(a *account) int {
	if c.members[0] == a {
		return 0
	}
	return 1
}

// readMarkerOf returns the current read marker of one member, including the buffered author bits. Messages from before
// feature level Rooms count as read.
func (c *conversation) readMarkerOf(side, kept int) readMark {
	settled := c.last - c.notedAuthors()
	m := readMark{lastReadSeq: settled}
	if c.marks != nil {
		m = c.marks[side]
	}
	own := make([]uint64, 0, maxAuthors)
	for seq := settled + 1; seq <= c.last; seq++ {
		if c.authors>>(c.last-seq)&1 == uint64(side) {
			own = append(own, seq)
		}
	}
	m.recordOwnMessages(kept, own...)
	return m
}

func (s *State) flushAuthorBits(c *conversation) {
	c.marks = &[2]readMark{c.readMarkerOf(0, s.sizes.KeptNumbers), c.readMarkerOf(1, s.sizes.KeptNumbers)}
	c.authors = 0
	s.touchConversation(c)
	for _, a := range c.members {
		s.touchReadMarker(a, c.id)
	}
}

// MarkRead advances the caller's read marker to Seq. If Back is set, it moves the marker back to Seq instead ("mark as
// unread").
type MarkRead struct {
	In   Where
	Seq  uint64
	Back bool
}

func (c MarkRead) info() Info {
	return Info{Kind: 18, Name: "markread", Level: Rooms, From: FromAccounts, Rate: Marking, In: c.In,
		Quiet: true, Background: true}
}

func (c MarkRead) fields(v *codec.Visitor) Command {
	c.In.fields(v)
	v.Number(&c.Seq)
	v.Flag(&c.Back)
	return c
}

func (c MarkRead) apply(s *State, x execution) {
	s.markRead(x.at, x.caller(), c, x.evidence.Own, x.out)
}

func (s *State) markRead(at Stamp, a *account, c MarkRead, own OwnCount, out *Outcome) {
	v, code := s.memberView(a, c.In)
	out.Result.Code = code
	if code != OK {
		return
	}
	var m *readMark
	if v.room != nil {
		m = &v.member.readMark
	} else {
		s.flushAuthorBits(v.thread)
		m = &v.thread.marks[v.thread.sideOf(a)]
	}
	if seq := v.clampReadPosition(c.Seq); c.Back == (seq < m.lastReadSeq) {
		if at.Level < levelOwnMessageCounts {
			m.lastReadSeq = seq
		} else if seq != m.lastReadSeq && !s.moveReadMarker(v, m, seq, c.Back, own) {
			out.Result.Code = Retry
			return
		}
		s.touchReadMarker(a, v.thread.id)
	}
	if v.room != nil {
		s.rooms.clearOnlyNoticesRead(v.member)
	}
	out.Result = Result{Conversation: v.thread.id, Seq: m.lastReadSeq}
	out.Reader = a.uid
}

// recordMentions records the mentions in the room message that the log entry has just written.
func (s *State) recordMentions(at Stamp, r *room, from *account, out *Outcome) {
	isPlain := !out.Message.quotes() && strings.IndexByte(out.Message.Body, '@') < 0
	if isPlain && s.keywords.isEmpty() { // fast path for most messages
		return
	}
	groups := s.userGroups.mentionedIn(at, r.view(from), out.Message.Body, nil, &out.Result)
	var changes []mentionChange
	for _, m := range s.mentionedMembers(at, r, from, out.Message.Body, groups) {
		if !m.account.blocks(from) {
			changes = append(changes, mentionChange{m, true, s.setMention(at, m, out.Message.Seq, true)})
		}
	}
	s.updateMentionLists(at, out.Message, changes, out)
	saveRoomMentions(at, out.Message, changes, groups, out)
}

// updateMentionsAfterEdit updates the mentions of an edited or deleted message. earlier contains the user groups of the
// previous text.
func (s *State) updateMentionsAfterEdit(
	at Stamp, r *room, from *account, msg *Message, earlier groupMentions, out *Outcome,
) (changes []mentionChange) {
	groups := s.userGroups.mentionedIn(at, r.view(from), msg.Body, earlier, &out.Result)
	named := s.mentionedMembers(at, r, from, msg.Body, groups)
	keeps := editKeepsMentions(msg, at.Level)
	for _, m := range r.members {
		switch isNamed := lookup(named, m.account.uid, compareMember) != nil; {
		case m.mentions.has(msg.Seq):
			changes = append(changes,
				mentionChange{m, isNamed || keeps, s.setMention(at, m, msg.Seq, isNamed || keeps)})
		case isNamed && m.joinedAtSeq < msg.Seq && !m.account.blocks(from):
			changes = append(changes, mentionChange{m, true, s.setMention(at, m, msg.Seq, true)})
		}
	}
	s.updateMentionLists(at, msg, changes, out)
	saveRoomMentions(at, msg, changes, groups, out)
	return changes
}

// namedMembers returns the members other than from that a body mentions by name, sorted by UID.
func (s *State) namedMembers(at Stamp, r *room, from *account, body string) (list []*membership) {
	for name := range mentionedNames(body, at.Level) {
		if a := s.recipient(name); a != nil && a != from && r.member(a) != nil &&
			lookup(list, a.uid, compareMember) == nil {
			list = insert(list, r.member(a), a.uid, compareMember)
		}
	}
	return list
}

// setMention records whether message seq mentions a member, and reports whether that is a change.
func (s *State) setMention(at Stamp, m *membership, seq uint64, mentions bool) bool {
	list := m.mentions.appendTo(make([]uint64, 0, keptMentions+1))
	kept := s.sizes.KeptNumbers
	if at.Level >= levelMentionLists {
		kept = s.sizes.KeptMentions
	}
	switch i, found := slices.BinarySearch(list, seq); {
	case found == mentions:
		return false
	case mentions:
		m.mentions = encodeNumberSet(slices.Insert(list, i, seq), kept)
	default:
		m.mentions = encodeNumberSet(slices.Delete(list, i, i+1), kept)
	}
	s.touchReadMarker(m.account, m.room.thread.id)
	return true
}

// readMarkerTable stores how far each member has read each conversation. It has no row for a room member whose marker
// is unchanged since joining. A direct conversation has rows for all of its members or for none. If
// readMark.olderOwnCount is not 0, the own column starts with a 0, which is never a valid delta, followed by that
// count.
var readMarkerTable = &row.Table{
	Name: "read_mark", Key: 2, Hot: true, Later: true,
	Columns: columnsOf(new(storedReadMarker)),
}

// storedReadMarker is a row of readMarkerTable.
type storedReadMarker struct {
	account           UID
	conversation      ConversationID
	lastReadSeq       uint64
	ownSeqs, mentions string
}

func (v *storedReadMarker) columns(c *columnVisitor) {
	c.number("account", &v.account)
	c.number("conversation", &v.conversation)
	c.number("read", &v.lastReadSeq)
	c.blob("own", &v.ownSeqs)
	c.blob("mentions", &v.mentions)
}

var readMarkState = &table{
	Table: readMarkerTable, rows: (*State).readMarkerRows, rowAt: (*State).readMarkerRowAt, loadRow: (*State).loadReadMarker,
	check:   checkedElsewhere, // validated with their memberships, and on load
	forget:  outlivesAccounts, // direct conversations keep their read markers; a room's are deleted with the membership
	restore: restoresAsInBackup,
}

func (s *State) touchReadMarker(a *account, id ConversationID) {
	s.touchRow(readMarkerTable, rowKey{uint64(a.uid), uint64(id)})
}

func (s *State) readMarkerRows(each func(row.Row)) {
	for r := range s.rooms.each {
		for _, m := range r.members {
			if m.hasReadMarkerRow() {
				each(readMarkerRow(m.account, r.thread.id, m.readMark))
			}
		}
	}
	for _, c := range s.conversations {
		for i, a := range c.members {
			if c.marks != nil && c.sideOf(a) == i {
				each(readMarkerRow(a, c.id, c.marks[i]))
			}
		}
	}
}

func (s *State) readMarkerRowAt(key rowKey) (row.Row, bool) {
	a := s.byUID(UID(key[0]))
	id := ConversationID(key[1])
	if c := s.byID[id]; c != nil {
		return readMarkerRow(a, id, c.marks[c.sideOf(a)]), true
	}
	if m := lookup(a.rooms, id, compareMembershipRoom); m != nil && m.hasReadMarkerRow() {
		return readMarkerRow(a, id, m.readMark), true
	}
	return row.Row{}, false
}

func (m *membership) hasReadMarkerRow() bool {
	return m.readMark != readMark{lastReadSeq: m.joinedAtSeq}
}

func readMarkerRow(a *account, id ConversationID, m readMark) row.Row {
	own := string(m.ownSeqs)
	if m.olderOwnCount > 0 {
		own = string(codec.AppendNumber([]byte{0}, m.olderOwnCount)) + own
	}
	return rowOf(readMarkerTable, &storedReadMarker{a.uid, id, m.lastReadSeq, own, string(m.mentions)})
}

func (s *State) loadReadMarker(v []row.Value) error {
	var stored storedReadMarker
	readRow(v, &stored)
	a := s.byUID(stored.account)
	id := stored.conversation
	if a == nil {
		return fmt.Errorf("no account %d", stored.account)
	}
	in, code := s.memberView(a, Where{ID: id})
	if code != OK {
		return fmt.Errorf("account %d is no member of conversation %d", a.uid, id)
	}
	m := readMark{lastReadSeq: stored.lastReadSeq, ownSeqs: numberSet(stored.ownSeqs), mentions: numberSet(stored.mentions)}
	t := in.thread
	if rest, counts := strings.CutPrefix(stored.ownSeqs, "\x00"); counts {
		r := codec.Reader{Rest: []byte(rest)}
		if m.olderOwnCount = r.Number(); m.olderOwnCount == 0 {
			return fmt.Errorf("kept numbers %x begin with no count", stored.ownSeqs)
		}
		m.ownSeqs = numberSet(r.Rest)
	}
	if err := m.check(in.firstUnread(), t.last-t.notedAuthors()); err != nil {
		return err
	}
	if in.room != nil {
		in.member.readMark = m
		return nil
	}
	if t.marks == nil {
		t.marks = new([2]readMark)
	}
	t.marks[t.sideOf(a)] = m
	return nil
}

func (m *readMark) check(first, last uint64) error {
	if m.lastReadSeq < first-1 || m.lastReadSeq > last {
		return fmt.Errorf("read mark %d, messages %d to %d", m.lastReadSeq, first, last)
	}
	for i, set := range []numberSet{m.ownSeqs, m.mentions} {
		if set == "" {
			continue
		}
		list := slices.Compact(set.list())
		if encodeNumberSet(list, [...]int{MaxRememberedSeqs, keptMentions}[i]) != set || !slices.IsSorted(list) || list[0] < first ||
			list[len(list)-1] > last {
			return fmt.Errorf("kept numbers %x, messages %d to %d", string(set), first, last)
		}
	}
	if m.olderOwnCount == 0 {
		return nil
	}
	if kept := m.ownSeqs.countAfter(0); m.ownSeqs.countAfter(m.lastReadSeq) != kept || m.olderOwnCount > last-m.lastReadSeq-kept {
		return fmt.Errorf("%d older own messages and %d kept ones behind read mark %d, last %d",
			m.olderOwnCount, kept, m.lastReadSeq, last)
	}
	return nil
}

// A read marker stores the sequence numbers of only the user's last KeptNumbers own messages, and none from before the
// user joined. When the marker is moved to an earlier position, the leader counts the user's own messages after that
// position in the store, and the marker keeps that count.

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
	if code != OK || (!c.Back && s.readMarkerOf(v).olderOwnCount == 0) {
		return OwnCount{}
	}
	last := v.thread.last
	return OwnCount{Conversation: v.thread.id,
		After: max(v.clampReadPosition(c.Seq), last-min(last, uint64(s.sizes.Counted))), To: last}
}

// moveReadMarker moves a read marker to seq. It uses the leader's count for those of the user's own later messages that
// the marker does not remember. It returns false if that count is unusable because too much has changed since the
// leader read the store.
func (s *State) moveReadMarker(v view, m *readMark, seq uint64, back bool, ev OwnCount) bool {
	last := v.thread.last
	if (!back && m.olderOwnCount == 0) || s.knowsOwnMessagesAfter(v, m, seq) {
		m.lastReadSeq = seq
		m.olderOwnCount = 0
		return true
	}
	inRange := seq <= ev.After && ev.After <= ev.To && ev.To <= last
	if ev.Conversation != v.thread.id || !inRange || !s.knowsOwnMessagesSince(v, m, ev.To) {
		return false
	}
	kept := m.ownSeqs.countAfter(ev.After) - m.ownSeqs.countAfter(ev.To)
	if ev.Own < kept || ev.Own > ev.To-ev.After {
		return false
	}
	// The user's own messages that the marker does not remember must all precede those that it does.
	if ev.Own > kept && m.ownSeqs.countAfter(ev.After) < m.ownSeqs.countAfter(0) {
		return false
	}
	if !back || ev.After <= m.lastReadSeq {
		m.lastReadSeq = ev.After
		m.olderOwnCount = ev.Own - kept
	}
	return true
}

// knowsOwnMessagesAfter reports whether a read marker remembers the sequence numbers of all the user's own messages
// after seq. A direct conversation may contain an unknown number of messages from before read markers existed.
func (s *State) knowsOwnMessagesAfter(v view, m *readMark, seq uint64) bool {
	own := m.ownSeqs.list()
	keptReachBack := len(own) > 0 && own[0] <= seq+1
	return seq == v.thread.last || keptReachBack || (v.room != nil && s.knowsOwnMessagesSince(v, m, seq))
}

// knowsOwnMessagesSince is like knowsOwnMessagesAfter, for a seq that was the conversation's last message at some time
// after read markers were introduced.
func (s *State) knowsOwnMessagesSince(v view, m *readMark, seq uint64) bool {
	own := m.ownSeqs.list()
	return (v.room == nil || seq >= v.member.joinedAtSeq) && (len(own) < s.sizes.KeptNumbers || own[0] <= seq+1)
}

func (c *OwnCount) fields(v *codec.Visitor) {
	v.Number(&c.Conversation)
	v.Number(&c.After, &c.To, &c.Own)
	v.Require(*c != OwnCount{}, codec.ErrNotCanonical)
}
