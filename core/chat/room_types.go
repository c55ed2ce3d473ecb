package chat

import (
	"slices"
	"strconv"
	"strings"

	"parley/core/chat/internal/chars"
	"parley/core/chat/internal/codec"
)

// This file defines the names, limits, events and summaries of rooms. docs/internals/rules/rooms.md specifies the rules.

// Where identifies a conversation by ID, or by Name if ID is 0. Name is "#room", an account name or a group DM (see
// IsGroup). Archived rooms and conversations with deleted accounts can be identified only by ID.
type Where struct {
	Name string
	ID   ConversationID
}

// ParseWhere parses a conversation as users type it: alice, #ops, or #ops:ID for an archived room, whose name may be
// reused.
func ParseWhere(name string) Where {
	room, number, _ := strings.Cut(name, ":")
	if id, err := strconv.ParseUint(number, 10, 63); err == nil && id > 0 && (IsRoom(room) || IsGroup(room)) {
		return Where{Name: room, ID: ConversationID(id)}
	}
	return Where{Name: name}
}

// General is the room that new accounts join.
const General = "#general"

// The limits on rooms, edits and read markers. From feature level Teams on, the first four are only the defaults of
// settings.
const (
	MaxMembers         = 1000      // per room
	MaxMemberships     = 1_000_000 // per cluster
	MaxRooms           = 100_000   // per cluster, excluding archived rooms
	MaxRoomsPerAccount = 1000      // memberships per account
	MaxTopic           = 512       // bytes
	RoomQueue          = 256       // room events are deferred once a feed has this many queued events
	// MaxRememberedSeqs is how many of a user's own messages, and how many mentions, a read marker remembers by sequence
	// number.
	MaxRememberedSeqs = 32

	EditWindowNs int64 = 24 * 3600 * second
)

// The errors for rooms and edits.
const (
	// NoSuchRoom means that the room or group DM does not exist, is hidden from the caller, or is
	// archived and read-only.
	// Rejected: check the name with `parley room list`. To join a private room, ask a member to add you.
	NoSuchRoom Code = "E_NO_SUCH_ROOM"
	// NotAllowed means that the caller does not have permission. For example, only owners can change a room, only
	// authors can edit a message, and guests cannot create rooms.
	// Rejected: ask a room owner, an administrator or an operator.
	NotAllowed Code = "E_NOT_ALLOWED"
	// RoomFull means that the room has reached the `max-members` limit.
	// Rejected: wait until someone leaves, or ask for a higher limit.
	RoomFull Code = "E_ROOM_FULL"
	// TooManyRooms means that an account or the cluster has reached a room or membership limit. `Result.Label`
	// identifies the limit, as in `max-rooms=1000`.
	// Rejected: leave or archive a room, or ask for a higher limit.
	TooManyRooms Code = "E_TOO_MANY_ROOMS"
	// TooLate means that the message is too old to edit or delete. The limit is one day, unless `edit` or `take-back`
	// is set to `always`.
	// Rejected: send a correction as a reply.
	TooLate Code = "E_TOO_LATE"
	// Unsent means that the message was deleted or erased, so you cannot edit, pin, report or react to it.
	// Rejected: do not retry the command.
	Unsent Code = "E_UNSENT"
)

// The feed events for rooms and edits. Except in EditEvent, From and To are both the room's last sequence number at the
// time of the change.
const (
	EditEvent EventKind = iota + CatchUpEvent + 1 // message From was edited or deleted
	// JoinedEvent means that the account became a member. Its feed covers the messages after From.
	JoinedEvent
	LeftEvent    // the account left
	RemovedEvent // the account was removed
	OwnerEvent   // the account became an owner
	MemberEvent  // the account is no longer an owner
)

// IsRoom reports whether a name has the syntax of a room name.
func IsRoom(name string) bool { return name != "" && name[0] == '#' }

func (w *Where) fields(v *codec.Visitor) {
	v.Text(&w.Name)
	v.Number(&w.ID)
}

// Summary is a conversation as one account sees it.
type Summary struct {
	ID        ConversationID
	Name      string // "#room", a group DM such as "ada,bob,cy", or the other user: "alice", "alice (deleted)"
	Partner   UID    // the other user; 0 for a room
	First     uint64 // the first sequence number that the account may read
	Last      uint64
	LastIndex uint64 // log index of the last message, for sorting; 0 if none is readable

	// The following fields are zero unless the account is a member.
	Member bool
	Owner  bool
	// Read is the sequence number up to which the account has read the conversation.
	Read   uint64
	Unread uint64
	// Mentions counts the unread mentions. It is capped, so the value KeptNumbers means that many or more.
	Mentions uint64

	// The following fields are set only for rooms and group DMs.
	Topic    string
	Members  int
	Private  bool
	Archived bool

	// UnreadReplies is how many of Unread are shown only in threads. A client with thread support subtracts it from
	// Unread, and the difference is exact up to 200.
	UnreadReplies uint64
	Group         bool
	SharedHistory bool // members of this private room can read messages from before they joined

	// Erased is the sequence number up to which the conversation's oldest messages have been erased.
	Erased       uint64
	RetentionSec int64 // effective retention; 0: none

	// OwnersOnly limits top-level messages to the room's managers, and AutoJoin adds new accounts to the room.
	OwnersOnly, AutoJoin bool
	RepliesOnly          bool // OwnersOnly restricts this account to thread replies
	Added                bool // another user added the account to this room, and it has read nothing since

	Guests int // number of members who are guests
}

// FullName returns the conversation's name in the form that ParseWhere accepts, with the ID appended if it is archived.
func (sum *Summary) FullName() string {
	if sum.Archived {
		return sum.Name + ":" + strconv.FormatUint(uint64(sum.ID), 10)
	}
	return sum.Name
}

// RoomMember is an entry in a room's member list.
type RoomMember struct {
	UID   UID
	Name  string
	Owner bool

	Suspended bool

	Guest    bool
	OwnGuest bool // the viewer invited this guest, and may remove the guest
}

// Span is the part of a conversation that an account may read, starting at message First.
type Span struct {
	Conversation ConversationID
	First        uint64
}

// ListRooms returns a page of the unarchived rooms that an account may read, sorted by name.
func (rs *RoomSet) ListRooms(uid UID, after string, limit int) (list []Summary, more bool) {
	return rs.list(rs.s.byUID(uid), sortedAfter(rs.unarchived, chars.Fold(after), compareRoomKey), limit)
}

// ListArchived is like ListRooms, but returns archived rooms, sorted by ID.
func (rs *RoomSet) ListArchived(uid UID, after ConversationID, limit int) (list []Summary, more bool) {
	rooms := slices.Clone(sortedAfter(rs.all, after, compareRoomID))
	return rs.list(rs.s.byUID(uid), slices.DeleteFunc(rooms, func(r *room) bool {
		return !r.archived || r.isDeleted()
	}), limit)
}

func (rs *RoomSet) list(a *account, rooms []*room, limit int) (list []Summary, more bool) {
	for _, r := range rooms {
		if !r.readableBy(a) || r.isGroupDM() {
			continue
		}
		if len(list) == limit {
			return list, true
		}
		list = append(list, rs.s.summary(r.view(a)))
	}
	return list, false
}
