package chat

import (
	"slices"

	"parley/core/chat/internal/chars"
	"parley/core/row"
)

// This file provides the rows and permissions that a search index needs.

// ChangesAfter selects the first n messages and the first n edits after a log index.
func ChangesAfter(index uint64, n int) []row.Range {
	messages := MessageAt(index + 1)
	edits := EditLogRange(index+1, maxKey)
	messages.To = maxKey
	messages.Limit = n
	edits.Limit = n
	return []row.Range{messages, edits}
}

// Audience describes who may read all of a conversation. It never changes. It is zero for a private room (see
// PrivateRooms).
type Audience struct {
	Public bool
	Pair   [2]UID
}

// AudienceRanges selects the rows that determine the audiences of conversations.
func AudienceRanges(ids []ConversationID) (ranges []row.Range) {
	for _, t := range []*row.Table{conversationTable, roomTable} {
		for _, id := range ids {
			ranges = append(ranges, row.Range{Table: t, From: int64(id), To: int64(id)})
		}
	}
	return ranges
}

// AudienceOf decodes a row of AudienceRanges.
func AudienceOf(r row.Row) (ConversationID, Audience) {
	if r.Table == roomTable {
		stored := roomOf(r.Values)
		return stored.thread.id, Audience{Public: !stored.private}
	}
	return ConversationID(keyOf(r)[0]), Audience{Pair: [2]UID{UID(r.Column("low").Int), UID(r.Column("high").Int)}}
}

// PrivateRooms returns the ranges of private rooms that an account may read. It includes the account's imported direct
// conversations, because a search index may have seen them as hidden rooms.
func (s *State) PrivateRooms(uid UID) (list []Span) {
	for _, c := range s.byUID(uid).conversations {
		if s.imports.find(c.id) != nil {
			list = append(list, Span{c.id, 1})
		}
	}
	for _, m := range s.byUID(uid).rooms {
		if m.room.private {
			list = append(list, Span{m.room.thread.id, m.firstReadableSeq()})
		}
	}
	return list
}

// MatchingAuthors returns the accounts that match an author name in a search, among those that the viewer may see. The
// first is the result of lastAccountNamed. Unless that is an existing human user, it is followed by all author-only
// placeholder accounts with the name, because several webhooks often share a name.
func (s *State) MatchingAuthors(viewer UID, name string) (list []UID) {
	last, known := s.lastAccountNamed(name)
	if !known {
		return nil
	}
	list = []UID{last}
	if a := s.byUID(last); a.ended != 0 || a.program {
		for _, other := range s.authorsNamed(name) {
			if other != a && other.neverLived() {
				list = append(list, other.uid)
			}
		}
	}
	return slices.DeleteFunc(list, func(uid UID) bool { return !s.Sees(viewer, uid) && !s.isHookInRoomsOf(viewer, uid) })
}

// isHookInRoomsOf reports whether the account "label" is the author of a webhook in one of the member's rooms.
func (s *State) isHookInRoomsOf(member, label UID) bool {
	p := s.bots.find(label)
	return p != nil && slices.ContainsFunc(s.byUID(member).rooms, func(m *membership) bool {
		return m.room.thread.id == p.room
	})
}

// lastAccountNamed returns the live account with a name, or else the last account that had it, whose messages may still
// exist.
func (s *State) lastAccountNamed(name string) (UID, bool) {
	if uid, lives := s.Lookup(name); lives {
		return uid, true
	}
	if list := s.authorsNamed(name); len(list) > 0 {
		return list[len(list)-1].uid, true
	}
	return 0, false
}

// authorsNamed returns all accounts with a name: first webhooks and imported integrations, then other author-only
// placeholders, then real accounts. Callers pick the last, so a webhook cannot displace a user.
func (s *State) authorsNamed(name string) (list []*account) {
	key := chars.Fold(name)
	for _, labels := range [...]bool{true, false} {
		for _, a := range s.accounts {
			if a.neverLived() && a.key == key && a.program == labels {
				list = append(list, a)
			}
		}
	}
	return append(list, s.accountsNamed(name)...)
}

// Blocks reports whether one account blocks another.
func (s *State) Blocks(uid, other UID) bool {
	a := s.byUID(uid)
	b := s.byUID(other)
	return a != nil && b != nil && a.blocks(b)
}
