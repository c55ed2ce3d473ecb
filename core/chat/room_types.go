package chat

import (
	"strconv"
	"strings"
)

// The names, limits and events of rooms, and what can be read of them. core/chat/rules/rooms.md has the rules.

// Where names a conversation: by ID if that is not 0, else by Name, which is "#room", the name of an account, or a
// group: see IsGroup. Archived rooms and conversations with deleted accounts have only their ID.
type Where struct {
	Name string
	ID   ConversationID
}

// ParseWhere reads a name as people write it: alice, #ops, or #ops:ID for an archived room, whose own name is free.
func ParseWhere(name string) Where {
	room, number, _ := strings.Cut(name, ":")
	if id, err := strconv.ParseUint(number, 10, 63); err == nil && id > 0 && (IsRoom(room) || IsGroup(room)) {
		return Where{Name: room, ID: ConversationID(id)}
	}
	return Where{Name: name}
}

// General is the room that new accounts join.
const General = "#general"

// The limits of rooms, edits and read marks. From level Teams on, the first four are the defaults of settings.
const (
	MaxMembers     = 1000      // of a room
	MaxMemberships = 1_000_000 // in a cluster
	MaxRooms       = 100_000   // in a cluster, without archived ones
	MaxRoomsEach   = 1000      // memberships of an account
	MaxTopic       = 512       // bytes
	RoomQueue      = 256       // rooms write into a feed while fewer events wait there
	KeptNumbers    = 32        // of own messages, and of mentions, for each read mark

	EditWindowNs int64 = 24 * 3600 * second
)

// The refusals of rooms and edits.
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

// The events of rooms and edits. In the last five, From and To are the room's last number.
const (
	EditEvent EventKind = iota + CatchUpEvent + 1 // message From was edited or taken back
	// the account became a member; its feed has the messages after From
	JoinedEvent
	LeftEvent    // it left
	RemovedEvent // somebody else removed it
	OwnerEvent   // it became an owner
	MemberEvent  // it is an owner no longer
)

// IsRoom says whether a name is written as that of a room.
func IsRoom(name string) bool { return name != "" && name[0] == '#' }

// Summary is a conversation as one account sees it.
type Summary struct {
	ID        ConversationID
	Name      string // "#room", all members of a group, "ada,bob,cy", or the partner: "alice", "alice (deleted)"
	Partner   UID    // 0: it is a room
	First     uint64 // the first number that the account may read
	Last      uint64
	LastIndex uint64 // position of the last message, to sort by; 0: there is none to read

	// These are zero unless the account is a member.
	Member   bool
	Owner    bool
	Read     uint64 // the read mark
	Unread   uint64
	Mentions uint64 // among the unread; KeptNumbers means that many or more

	// These are for rooms.
	Topic    string
	Members  int
	Private  bool
	Archived bool

	// UnreadReplies is how many of Unread are shown only in threads. A client that knows threads counts the others,
	// which is exact up to 200.
	UnreadReplies uint64
	Group         bool
	SharedHistory bool // of a private room: members read what was said before they joined

	Erased       uint64 // the messages up to here are erased for everybody
	RetentionSec int64  // the one in force; 0: none

	OwnersOnly, AutoJoin bool // see RoomOption
	RepliesOnly          bool // OwnersOnly keeps this account from beginning messages
	Added                bool // somebody else added the account to this room, and it has read nothing since

	Guests int // how many of Members
}

// FullName is the inverse of ParseWhere.
func (sum *Summary) FullName() string {
	if sum.Archived {
		return sum.Name + ":" + strconv.FormatUint(uint64(sum.ID), 10)
	}
	return sum.Name
}

// RoomMember is a line in the list of a room's members.
type RoomMember struct {
	UID   UID
	Name  string
	Owner bool

	Suspended bool

	Guest    bool
	OwnGuest bool // the account that asks has added this guest, and may remove it
}

// Span says that an account may read a conversation from message First on.
type Span struct {
	Conversation ConversationID
	First        uint64
}
