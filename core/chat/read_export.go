package chat

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"parley/core/chat/internal/codec"
	"parley/core/row"
)

// An operator's export reads the in-memory state and the database rows at the same log index. It sees what a member of
// every conversation would see.

// RecordExport only records the start of an export in the audit log.
type RecordExport struct {
	Private       bool // includes private rooms, group DMs and direct conversations
	Conversations uint64
}

func (RecordExport) info() Info {
	return Info{Kind: 132, Name: "export", Level: Teams, From: FromOperators, Rate: Unlimited, WhenDiskIsShort: true}
}

func (c RecordExport) fields(v *codec.Visitor) Command {
	v.Flag(&c.Private)
	v.Number(&c.Conversations)
	return c
}

func (RecordExport) apply(*State, execution) {}

func (c RecordExport) audit(*Outcome) string {
	if c.Private {
		return "exported " + formatCount(int64(c.Conversations), "conversation") + ", with all private ones"
	}
	return "exported " + formatCount(int64(c.Conversations), "public room")
}

// ExportCatalog lists all accounts and conversations, except deleted rooms and unfinished imports.
type ExportCatalog struct {
	Accounts      []ExportedAccount      // by UID
	Conversations []ExportedConversation // by ID
}

// ExportedAccount is a live or deleted account.
type ExportedAccount struct {
	UID         UID
	Name        string
	Role        ImportRole
	DisplayName string
	Title       string
	Admin       bool
	Suspended   bool
	Zone        string
}

// ExportedConversation is a room, a group DM or a direct conversation.
type ExportedConversation struct {
	ID       ConversationID
	Name     string // name of the room or group DM; empty for a direct conversation
	Topic    string
	Group    bool
	Private  bool // also true for group DMs and direct conversations
	Archived bool
	// Members includes the deleted members of a group DM. A user's conversation with themselves has one member.
	Members []UID
	Owners  []UID
	// First and Last are the sequence numbers of the oldest message that is not erased and of the newest message.
	First, Last uint64
	// FirstReadable maps each member of a private room that doesn't share its history to the first sequence number that
	// the member may read. It is nil for other conversations, and is never iterated.
	FirstReadable map[UID]uint64
}

// Exportable returns the accounts and conversations that an export can include.
func (s *State) Exportable() (e ExportCatalog) {
	for _, a := range s.accounts {
		p := a.profile()
		e.Accounts = append(e.Accounts,
			ExportedAccount{a.uid, a.name, a.importRole(), p.displayName, p.title, a.admin, a.suspended,
				s.profileZones.zoneOf(a)})
	}
	for _, c := range s.conversations {
		pair := c.uids()
		e.Conversations = append(e.Conversations, ExportedConversation{
			ID: c.id, Private: true, Members: slices.Compact(pair[:]), First: c.erasedPart().through + 1, Last: c.last,
		})
	}
	for r := range s.rooms.each {
		if !r.importing && !r.isDeleted() {
			e.Conversations = append(e.Conversations, s.exportedRoom(r))
		}
	}
	slices.SortFunc(e.Conversations, func(a, b ExportedConversation) int { return cmp.Compare(a.ID, b.ID) })
	return e
}

func (s *State) exportedRoom(r *room) ExportedConversation {
	t := &r.thread
	c := ExportedConversation{
		ID: t.id, Name: r.name, Topic: r.topic, Group: r.isGroupDM(), Private: r.private,
		Archived: r.archived, Members: r.memberUIDs(), First: t.erasedPart().through + 1, Last: t.last,
	}
	if r.private && !r.sharesHistory && !c.Group {
		c.FirstReadable = s.imports.RoomAccess(t.id).First
	}
	for _, m := range r.members {
		if m.owner {
			c.Owners = append(c.Owners, m.account.uid)
		}
	}
	if c.Group && r.archived {
		c.Members = s.originalGroupMembers(r)
	}
	return c
}

// originalGroupMembers finds the accounts that a group DM was created with, from its comma-separated name. For a former
// member, it picks the last account that had the name before the group was created. An import can also create groups
// with users who had already left, so in an imported group a live account is picked only if no other account had the
// name.
func (s *State) originalGroupMembers(r *room) (list []UID) {
	for name := range strings.SplitSeq(r.name, ",") {
		if i := slices.IndexFunc(r.members, func(m *membership) bool { return m.account.name == name }); i >= 0 {
			list = append(list, r.members[i].account.uid)
			continue
		}
		earlier := slices.DeleteFunc(s.authorsNamed(name), func(a *account) bool {
			return a.isIntegrationPlaceholder() || uint64(a.uid) > uint64(r.thread.id)
		})
		if n := len(earlier); n > 1 && earlier[n-1].ended == 0 && s.imports.find(r.thread.id) != nil {
			earlier = earlier[:n-1]
		}
		if len(earlier) > 0 {
			list = append(list, earlier[len(earlier)-1].uid)
		}
	}
	slices.Sort(list)
	return list
}

// ExportedMessage is a message as it appears in an export, with its current text. Its reactions, pin and reply count
// are in separate fields instead of Message.Activity, because an export has no particular reader.
type ExportedMessage struct {
	Message
	Reactions []ImportedReaction
	PinnedBy  UID
	Replies   uint64
}

// ReadMessages returns messages from…to of a conversation, which must be in the range that Exportable reports. fetch
// must return the rows of all ranges in order.
func (s *State) ReadMessages(
	id ConversationID, from, to uint64, fetch func([]row.Range) ([]row.Row, error),
) ([]ExportedMessage, error) {
	rows, err := s.messageRows(id, from, to, fetch)
	if err != nil {
		return nil, fmt.Errorf("read messages %d to %d of conversation %d: %w", from, to, id, err)
	}
	revisions, activities, err := s.readEditsAndReactions(id, from, to, fetch)
	if err != nil {
		return nil, fmt.Errorf("read edits and activities of conversation %d: %w", id, err)
	}
	revisions = s.erasure.WithErasedAuthors(rows, revisions)
	list := make([]ExportedMessage, len(rows))
	for i, r := range rows {
		msg, err := MessageOf(r)
		if err != nil || msg.Conversation != id || msg.Seq != from+uint64(i) {
			return nil, fmt.Errorf("message %d of conversation %d is not in its place", from+uint64(i), id)
		}
		e := &list[i]
		e.Message = s.edits.WithRevisions(msg, revisions)
		if len(activities) > 0 && activities[0].Message == msg.Index {
			a := s.erasure.withoutErasedActivity(activities[0].activity, s.erasure.ownerOf(&msg))
			e.Replies = a.replies
			activities = activities[1:]
			if !e.Unsent() {
				e.Reactions = importedReactions(a.reactions)
				e.PinnedBy = a.pinnedBy
			}
		}
	}
	return list, nil
}

func (s *State) messageRows(
	id ConversationID, from, to uint64, fetch func([]row.Range) ([]row.Row, error),
) ([]row.Row, error) {
	places := s.Places(id, from, to)
	if stored := to - uint64(len(places)); stored >= from {
		blocks, err := fetch([]row.Range{ThreadRange(id, from, stored)})
		if err != nil {
			return nil, err
		}
		older, err := PlacesOf(blocks, id, from, stored)
		if err != nil {
			return nil, err
		}
		places = append(older, places...)
	}
	ranges := make([]row.Range, len(places))
	for i, index := range places {
		ranges[i] = MessageAt(index)
	}
	rows, err := fetch(ranges)
	if err == nil && len(rows) != len(places) {
		err = fmt.Errorf("%d rows where %d belong", len(rows), len(places))
	}
	return rows, err
}

func (s *State) readEditsAndReactions(
	id ConversationID, from, to uint64, fetch func([]row.Range) ([]row.Row, error),
) ([]Revision, []StoredActivity, error) {
	var ranges []row.Range
	if s.edits.HasEdits(id) {
		ranges = RevisionRanges(id, from, to)
	}
	if s.HasActivity(id) {
		ranges = append(ranges, ActivityRanges(id, from, to)...)
	}
	if ranges == nil {
		return nil, nil, nil
	}
	rows, err := fetch(ranges)
	if err != nil {
		return nil, nil, err
	}
	activities, rows, err := ActivitiesOf(rows)
	if err != nil {
		return nil, nil, err
	}
	revisions, err := RevisionsOf(rows)
	return revisions, activities, err
}
