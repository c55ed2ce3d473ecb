package chat

import (
	"slices"
	"strings"
)

// view is a conversation together with an account that may read or manage it.
type view struct {
	viewer *account
	thread *conversation
	room   *room       // nil for a direct conversation
	member *membership // nil for a direct conversation, or a room that the viewer has not joined
}

// view resolves a conversation on behalf of an account. A conversation that the account may not read yields the same
// error as one that does not exist.
func (s *State) view(a *account, w Where) (view, Code) {
	if w.ID == 0 && IsGroup(w.Name) && s.level >= LevelGroupDMs {
		return s.rooms.groupDMView(a, w.Name)
	}
	if w.ID == 0 && !IsRoom(w.Name) {
		other := s.seen(a, w.Name)
		if other == nil {
			return view{}, NoSuchUser
		}
		if c := s.pairs[pairOf(a.uid, other.uid)]; c != nil {
			return view{viewer: a, thread: c}, OK
		}
		return view{}, NoSuchMessage
	}
	if c := s.byID[w.ID]; c != nil && c.has(a) {
		return view{viewer: a, thread: c}, OK
	}
	if r := s.rooms.find(w); r != nil && r.readableBy(a) {
		return r.view(a), OK
	}
	return view{}, NoSuchRoom
}

func (r *room) view(a *account) view { return view{a, &r.thread, r, r.member(a)} }

func (s *State) memberView(a *account, w Where) (view, Code) {
	v, code := s.view(a, w)
	if v.room != nil && v.member == nil {
		return view{}, NotMember
	}
	return v, code
}

// readView is like view, for a read of the conversation's content. Commands must not use it, because it doesn't depend
// on the feature level.
func (s *State) readView(a *account, w Where) (view, Code) {
	v, code := s.view(a, w)
	if code == OK && v.isNonMemberBot() {
		return view{}, NotMember
	}
	return v, code
}

// isNonMemberBot reports whether the viewer is a bot that has not joined the room. A bot's token is stored in other
// systems, so it reads a public room only as a member, whom the other members can see.
func (v view) isNonMemberBot() bool { return v.viewer.program && v.room != nil && v.member == nil }

// ReadsOnlyOwnRooms reports whether an account reads a public room only as a member, as guests and bots do.
func (s *State) ReadsOnlyOwnRooms(uid UID) bool { return s.IsGuest(uid) || s.bots.IsIntegration(uid) }

func (v view) firstReadableSeq() uint64 {
	switch {
	case v.member != nil:
		return v.member.firstReadableSeq()
	case v.room != nil && v.room.private: // an administrator who manages the room without being a member
		return v.thread.last + 1
	}
	return v.thread.erasedPart().through + 1
}

// canReadSeq reports whether message seq exists and the viewer may read it.
func (v view) canReadSeq(seq uint64) bool { return v.firstReadableSeq() <= seq && seq <= v.thread.last }

// firstUnread returns the lowest sequence number that can ever count as unread for the viewer, who must be a member.
func (v view) firstUnread() uint64 {
	if v.member != nil {
		return v.member.firstUnread()
	}
	return 1
}

// clampReadPosition returns the valid read position that is closest to seq.
func (v view) clampReadPosition(seq uint64) uint64 {
	return min(max(seq, v.firstUnread()-1, v.thread.erasedPart().through), v.thread.last)
}

// readMarkerOf returns the viewer's read marker. The viewer must be a member.
func (s *State) readMarkerOf(v view) readMark {
	if v.room != nil {
		return v.member.readMark
	}
	return v.thread.readMarkerOf(v.thread.sideOf(v.viewer), s.sizes.KeptNumbers)
}

func (s *State) summary(v view) Summary {
	t := v.thread
	sum := Summary{ID: t.id, First: v.firstReadableSeq(), Last: t.last, Erased: t.erasedPart().through,
		RetentionSec: s.erasure.effectiveRetention(v.room)}
	if sum.First <= t.last {
		sum.LastIndex = t.lastIndex()
	}
	if r := v.room; r != nil {
		sum.Name = r.name
		sum.Topic = r.topic
		sum.Members = len(r.members)
		sum.Private = r.private
		sum.Archived = r.archived
		sum.Group = r.isGroupDM()
		sum.SharedHistory = r.sharesHistory
		sum.OwnersOnly = r.options[OwnersOnly]
		sum.AutoJoin = r.options[AutoJoin]
		sum.RepliesOnly = s.rooms.mayOnlyReply(v.viewer, r)
		sum.Guests = r.guests
		if v.member != nil {
			sum.Owner = v.member.owner
			sum.setUnreadCounts(t, s.readMarkerOf(v))
			sum.Added = v.member.isNewlyAdded()
		}
		return sum
	}
	p := t.partner(v.viewer)
	sum.Name = p.shownName()
	sum.Partner = p.uid
	sum.setUnreadCounts(t, s.readMarkerOf(v))
	return sum
}

func (sum *Summary) setUnreadCounts(c *conversation, m readMark) {
	sum.Member = true
	sum.Read = m.lastReadSeq
	sum.UnreadReplies = c.unreadReplies(m)
	sum.Unread = m.unreadCount(sum.Last)
	sum.Mentions = m.mentions.countAfter(m.lastReadSeq)
}

func (a *account) shownName() string {
	switch {
	case a.isIntegrationPlaceholder():
		return a.name + " (bot)"
	case a.ended != 0:
		return a.name + " (deleted)"
	}
	return a.name
}

// ShownName returns an author's account name as readers see it: "alice", "alice (deleted)", "alerts (bot)" for a
// webhook or imported integration, or "system" if the account never existed.
func (s *State) ShownName(uid UID) string {
	if a := s.byUID(uid); a != nil {
		return a.shownName()
	}
	return "system"
}

// threadOf returns the room or direct conversation with this ID, or nil.
func (s *State) threadOf(id ConversationID) *conversation {
	if c := s.byID[id]; c != nil {
		return c
	}
	if r := s.rooms.byID(id); r != nil {
		return &r.thread
	}
	return nil
}

// RoomName returns the name of a room, or "" if the conversation is not a room.
func (s *State) RoomName(id ConversationID) string {
	if r := s.rooms.byID(id); r != nil {
		return r.name
	}
	return ""
}

// Find returns the summary of a conversation that an account may read.
func (s *State) Find(uid UID, w Where) (Summary, Code) { return s.summarise(uid, w, (*State).readView) }

// Describe is like Find, but also finds a public room for a bot that may read the room only after joining it. Never use
// the result to read messages.
func (s *State) Describe(uid UID, w Where) (Summary, Code) { return s.summarise(uid, w, (*State).view) }

func (s *State) summarise(uid UID, w Where, resolve func(*State, *account, Where) (view, Code)) (Summary, Code) {
	a := s.byUID(uid)
	if a == nil {
		return Summary{}, NoSuchUser
	}
	v, code := resolve(s, a, w)
	if code != OK {
		return Summary{}, code
	}
	return s.summary(v), OK
}

// Conversations returns a page of an account's rooms and direct conversations, by ID. It omits group DMs and
// conversations with blocked accounts. For this and the following methods, the account must exist.
func (s *State) Conversations(uid UID, after ConversationID, limit int) (list []Summary, more bool) {
	return s.ListConversations(uid, after, limit, false)
}

// ListConversations is like Conversations, but includes group DMs if groups is set.
func (s *State) ListConversations(uid UID, after ConversationID, limit int, groups bool) (list []Summary, more bool) {
	a := s.byUID(uid)
	direct := sortedAfter(a.conversations, after, compareConversation)
	rooms := sortedAfter(a.rooms, after, compareMembershipRoom)
	for len(direct)+len(rooms) > 0 {
		v := view{viewer: a}
		if len(direct) == 0 || (len(rooms) > 0 && rooms[0].room.thread.id < direct[0].id) {
			v = rooms[0].room.view(a)
			rooms = rooms[1:]
			if !groups && v.room.isGroupDM() {
				continue
			}
		} else {
			v.thread = direct[0]
			direct = direct[1:]
			if a.blocks(v.thread.partner(a)) {
				continue
			}
		}
		if len(list) == limit {
			return list, true
		}
		list = append(list, s.summary(v))
	}
	return list, false
}

// sortedAfter returns the part of a sorted list after a key.
func sortedAfter[T, K any](list []T, key K, compare func(T, K) int) []T {
	i, found := slices.BinarySearchFunc(list, key, compare)
	if found {
		i++
	}
	return list[i:]
}

// RoomMembers returns a room's summary and its members, sorted by name. The account must be allowed to read or manage
// the room.
func (s *State) RoomMembers(uid UID, w Where) (Summary, []RoomMember, Code) {
	a := s.byUID(uid)
	r := s.rooms.find(w)
	if w.ID == 0 && IsGroup(w.Name) {
		_, r, _ = s.rooms.resolveGroupDM(a, w.Name)
	}
	if r == nil || (!r.readableBy(a) && !s.rooms.isManager(a, r)) {
		return Summary{}, nil, NoSuchRoom
	}
	if r.view(a).isNonMemberBot() && !s.rooms.isManager(a, r) {
		return Summary{}, nil, NotMember
	}
	var list []RoomMember
	byName := func(a, b *membership) int { return strings.Compare(a.account.key, b.account.key) }
	for _, m := range slices.SortedFunc(slices.Values(r.members), byName) {
		list = append(list, RoomMember{m.account.uid, m.account.name, m.owner, m.account.suspended, m.account.isGuest(),
			!r.isGroupDM() && m.isGuestInvitedBy(a, s.level)})
	}
	return s.summary(r.view(a)), list, OK
}
