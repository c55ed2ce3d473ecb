package chat

import (
	"slices"

	"parley/core/row"
)

// What a search index needs to know of the rows, and of an account's rights.

// ChangesAfter asks for the first n messages after an index, and for the first n edits.
func ChangesAfter(index uint64, n int) []row.Range {
	messages := MessageAt(index + 1)
	edits := EditLogRange(index+1, maxKey)
	messages.To = maxKey
	messages.Limit = n
	edits.Limit = n
	return []row.Range{messages, edits}
}

// Audience is who may read all of a conversation, for ever. That of a private room is zero: see PrivateRooms.
type Audience struct {
	Public bool
	Pair   [2]UID
}

// AudienceRanges asks for the rows that tell the audiences of conversations.
func AudienceRanges(ids []ConversationID) (ranges []row.Range) {
	for _, t := range []*row.Table{conversationTable, roomTable} {
		for _, id := range ids {
			ranges = append(ranges, row.Range{Table: t, From: int64(id), To: int64(id)})
		}
	}
	return ranges
}

// AudienceOf reads one of these rows.
func AudienceOf(r row.Row) (ConversationID, Audience) {
	v := r.Values
	if r.Table == roomTable {
		stored := roomOf(v)
		return stored.thread.id, Audience{Public: !stored.private}
	}
	return ConversationID(v[0].Int), Audience{Pair: [2]UID{UID(v[1].Int), UID(v[2].Int)}}
}

// PrivateRooms lists what an account may read of private rooms. Its imported direct conversations are among them,
// because an index may have met them as hidden rooms.
func (s *State) PrivateRooms(uid UID) (list []Span) {
	for _, c := range s.byUID(uid).conversations {
		if s.imported(c.id) != nil {
			list = append(list, Span{c.id, 1})
		}
	}
	for _, m := range s.byUID(uid).rooms {
		if m.room.private {
			list = append(list, Span{m.room.thread.id, m.first()})
		}
	}
	return list
}

// HiddenRooms lists the public rooms that are still being imported. Their Audience is public, but nobody
// may read them yet.
func (s *State) HiddenRooms() (list []ConversationID) {
	for _, c := range s.imports.conversations {
		if !c.done && !s.roomByID(c.id).private {
			list = append(list, c.id)
		}
	}
	return list
}

// AuthorsMeant lists the accounts that a viewer's search for a name means, as far as it sees them. The first is that of
// lastCalled. Unless that is a living person, all accounts of this name that never lived follow: several hooks are
// often called alike.
func (s *State) AuthorsMeant(viewer UID, name string) (list []UID) {
	last, known := s.lastCalled(name)
	if !known {
		return nil
	}
	list = []UID{last}
	if a := s.byUID(last); a.ended != 0 || a.program {
		for _, other := range s.authorsCalled(name) {
			if other != a && other.neverLived() {
				list = append(list, other.uid)
			}
		}
	}
	return slices.DeleteFunc(list, func(uid UID) bool { return !s.Sees(viewer, uid) && !s.isHookBeside(viewer, uid) })
}

// isHookBeside says whether an account is the label of a hook in one of a member's rooms.
func (s *State) isHookBeside(member, label UID) bool {
	p := s.program(label)
	return p != nil && slices.ContainsFunc(s.byUID(member).rooms, func(m *membership) bool {
		return m.room.thread.id == p.room
	})
}

// lastCalled finds the account that has a name, or else the last one that had it. A deleted account's messages stay.
func (s *State) lastCalled(name string) (UID, bool) {
	if uid, lives := s.Lookup(name); lives {
		return uid, true
	}
	if list := s.authorsCalled(name); len(list) > 0 {
		return list[len(list)-1].uid, true
	}
	return 0, false
}

// authorsCalled gives the bearers of a name, and before them the accounts of that name that never lived, labels first.
// So nobody can put a hook in the place of a person.
func (s *State) authorsCalled(name string) (list []*account) {
	key := fold(name)
	for _, labels := range [...]bool{true, false} {
		for _, a := range s.accounts {
			if a.neverLived() && a.key == key && a.program == labels {
				list = append(list, a)
			}
		}
	}
	return append(list, s.bearers(name)...)
}

// Blocks says whether one account blocks another.
func (s *State) Blocks(uid, other UID) bool {
	a := s.byUID(uid)
	b := s.byUID(other)
	return a != nil && b != nil && a.blocks(b)
}
