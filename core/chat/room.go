package chat

import (
	"cmp"
	"slices"
	"strings"

	"parley/core/chat/internal/chars"
	"parley/core/chat/internal/codec"
)

// room is a conversation with a name and a list of members.
type room struct {
	// thread holds the sequence numbers, hash chain and message positions, as for a direct conversation. Its members
	// and sides are unused.
	thread   conversation
	name     string // including '#', in its original case
	key      string // the case-folded name; unique among unarchived rooms
	topic    string
	private  bool
	archived bool
	members  []*membership // sorted by UID
	guests   int           // number of members who are guests

	// creator is the account that created the room, or 0 if that is unknown (see findCreator).
	creator UID
	// hasCreatorRow is set if the creator is stored in roomCreatorTable, because it cannot be derived from the members.
	hasCreatorRow bool

	sharesHistory bool       // members of this private room can read its whole history
	oldNames      []*oldName // oldest first

	// retention is the room's own message retention period in seconds, as set by SetRetention.
	retention int64
	importing bool // hidden, archived and without members during an import; see import.go

	options [AutoJoin + 1]bool // indexed by RoomOption
}

// membership is an account's state in a room, from joining until leaving.
type membership struct {
	room    *room
	account *account
	joined  uint64 // the room's last sequence number when the member joined
	// restoredHistory is the number of messages up to joined that the member may also read. It preserves the access
	// that the member had before the room was restored from a backup.
	restoredHistory uint64
	// deferred is the first message whose event has been held back from the member's event feed, or 0 if none has. All
	// later messages are held back too. Invariant: joined < deferred ≤ last, or deferred = joined+1 while unannounced.
	deferred uint64
	// unannounced is set while the member's JoinedEvent is also held back from the feed.
	unannounced bool
	owner       bool
	// by is the account that created the membership: the inviter, or the member for a self-join. It is 0 if that is not
	// recorded, for example for a room's creator, for #general at sign-up, and below feature level Teams.
	by UID
	readMark
	// onlyNoticesRead is set while only membership notices have moved the read marker of an added member (room_added.go).
	onlyNoticesRead bool
}

// rooms holds all rooms, including archived and deleted ones.
type rooms struct {
	all         []*room    // sorted by ID
	live        []*room    // unarchived rooms, sorted by key
	oldNames    []*oldName // former names of the unarchived rooms, sorted by key
	memberships int
	tallies     map[UID]tally // never iterated, so map order cannot affect determinism
}

func compareRoomKey(r *room, key string) int       { return strings.Compare(r.key, key) }
func compareRoomID(r *room, id ConversationID) int { return cmp.Compare(r.thread.id, id) }
func compareMember(m *membership, uid UID) int     { return cmp.Compare(m.account.uid, uid) }
func compareMembershipRoom(m *membership, id ConversationID) int {
	return cmp.Compare(m.room.thread.id, id)
}

// lookup, insert and without operate on a sorted slice. lookup returns nil if the key is missing, and without requires
// it to be present.
func lookup[T, K any](list []*T, key K, compare func(*T, K) int) *T {
	if i, found := slices.BinarySearchFunc(list, key, compare); found {
		return list[i]
	}
	return nil
}

func insert[T, K any](list []T, item T, key K, compare func(T, K) int) []T {
	i, _ := slices.BinarySearchFunc(list, key, compare)
	return slices.Insert(list, i, item)
}

func without[T, K any](list []T, key K, compare func(T, K) int) []T {
	i, _ := slices.BinarySearchFunc(list, key, compare)
	return slices.Delete(list, i, i+1)
}

func (s *State) roomByID(id ConversationID) *room { return lookup(s.rooms.all, id, compareRoomID) }

// room returns the room that w identifies, or nil if it does not exist or is deleted. It does not check permissions.
func (s *State) room(w Where) *room {
	if w.ID != 0 {
		if r := s.roomByID(w.ID); r != nil && !r.isDeleted() {
			return r
		}
		return nil
	}
	key := chars.Fold(w.Name)
	if old := lookup(s.rooms.oldNames, key, compareOldName); old != nil {
		return old.room
	}
	return lookup(s.rooms.live, key, compareRoomKey)
}

func (r *room) member(a *account) *membership { return lookup(r.members, a.uid, compareMember) }

func (r *room) readableBy(a *account) bool {
	return (!r.private && !a.isGuest() && !r.importing) || r.member(a) != nil
}

// managesRoom reports whether an account owns a room, or is an administrator while the room has no owner.
// Administrators do not manage group DMs or rooms that are being imported.
func (s *State) managesRoom(a *account, r *room) bool {
	if r.ownedBy(a) {
		return true
	}
	return a.admin && !r.isGroup() && !r.importing && !s.hasOwner(r)
}

func (s *State) hasOwner(r *room) bool { return slices.ContainsFunc(r.members, s.countsAsOwner) }

// countsAsOwner reports whether a member is an effective owner of the room. From feature level Upkeep on, an owner does
// not count while suspended.
func (s *State) countsAsOwner(m *membership) bool {
	return m.owner && (!m.account.suspended || s.level < levelSuspendedOwners)
}

func (r *room) ownedBy(a *account) bool { return r.member(a) != nil && r.member(a).owner }

// first returns the first sequence number that the member may read.
func (m *membership) first() uint64 {
	kept := m.room.thread.erasedPart().through + 1
	if m.room.sharesHistory {
		return kept
	}
	return max(kept, m.firstUnread()-m.restoredHistory)
}

// firstUnread returns the lowest sequence number that can count as unread for the member. Messages from there on stay
// readable if a shared history is hidden again.
func (m *membership) firstUnread() uint64 {
	if m.room.private {
		return m.joined + 1
	}
	return 1
}

// ChangeRoom changes a room or its members. Fields that Op does not use are ignored.
type ChangeRoom struct {
	Op      RoomOp
	Room    Where
	User    string // for InviteMember, RemoveMember and SetMemberRole
	Topic   string // for CreateRoom and SetTopic; may be empty
	Private bool   // for CreateRoom
	Owner   bool   // SetMemberRole: true for an owner, false for a regular member
}

func (c ChangeRoom) info() Info {
	info := Info{
		Kind: 15, Name: "changeroom", Level: Rooms, From: FromAccounts, Rate: Writing,
		Bytes: len(c.Topic), In: c.Room, Quiet: c.Op != SetTopic, // ArchiveRoom also reaches all members, but only once
	}
	if !c.Op.IsValid() {
		info.From = 0 // reject it before the log, because no replica could decode it
	}
	return info
}

func (c ChangeRoom) fields(v *codec.Visitor) Command {
	v.Byte(&c.Op)
	c.Room.fields(v)
	v.Text(&c.User, &c.Topic)
	v.Flag(&c.Private, &c.Owner)
	v.Require(c.Op.IsValid(), codec.ErrUnknownKind)
	return c
}

func (c ChangeRoom) apply(s *State, x execution) { s.changeRoom(x.at, x.caller(), c, x.out) }

// RoomOp is the operation of a ChangeRoom.
type RoomOp uint8

// The room operations. The first three post a notice in the room. The others change its members (see
// postMembershipNotice).
const (
	CreateRoom RoomOp = iota + 1
	SetTopic
	ArchiveRoom
	JoinRoom
	LeaveRoom
	InviteMember
	RemoveMember
	SetMemberRole
)

// IsValid reports whether op is a valid operation.
func (op RoomOp) IsValid() bool { return CreateRoom <= op && op <= SetMemberRole }

func (op RoomOp) needsManager() bool {
	return op == SetTopic || op == ArchiveRoom || op == RemoveMember || op == SetMemberRole
}

func (op RoomOp) namesUser() bool {
	return op == InviteMember || op == RemoveMember || op == SetMemberRole
}

func (s *State) changeRoom(at Stamp, caller *account, c ChangeRoom, out *Outcome) {
	if c.Op == CreateRoom {
		s.createRoom(at, caller, c, out)
		return
	}
	r := s.room(c.Room)
	user := caller
	if c.Op.namesUser() {
		user = s.seen(caller, c.User)
	}
	if out.Result.Code = s.refuseRoomChange(at, r, caller, user, c); out.Result.Code != OK {
		return
	}
	if (c.Op == JoinRoom || c.Op == InviteMember) && r.member(user) == nil {
		if out.Result = s.checkJoinLimits(at, r, caller, user); out.Result.Code != OK {
			return
		}
	}
	out.Result = Result{Conversation: r.thread.id, UID: user.uid, Seq: r.thread.last}
	if at.Level >= levelAuditLog && c.Op.needsManager() && !r.ownedBy(caller) && s.managesRoom(caller, r) {
		out.Name = r.name
	}
	wasMember := r.member(user) != nil
	guests := r.guests
	switch m := r.member(user); c.Op {
	case SetTopic:
		r.topic = strings.Clone(c.Topic)
		s.postToRoom(at, r, caller, Message{Notice: true, Body: topicNotice(c.Topic)}, out)
	case ArchiveRoom:
		s.archive(r)
		s.postToRoom(at, r, caller, Message{Notice: true, Body: archivedNotice}, out)
	case JoinRoom, InviteMember:
		if m == nil && !user.blocks(caller) { // ignore it silently, because an error would reveal the block
			m = s.join(r, user)
			s.recordAddedBy(at, m, caller)
			s.emitJoined(at, m, out)
		}
	case LeaveRoom, RemoveMember:
		if user != caller {
			s.invites.dropRoomFromShared(m)
		}
		s.emitLeft(at, m, user != caller, out)
		s.leave(at, m, out)
	case SetMemberRole:
		if m.owner != c.Owner {
			m.owner = c.Owner
			s.touchMembership(m)
			s.emitRoleChange(at, m, out)
			s.signalOwners(at, r, m, out)
		}
	}
	s.postMembershipNotice(at, r, caller, user, wasMember, out)
	r.publishGuestCount(at, guests, out)
}

const (
	createdNotice  = "created the room"
	archivedNotice = "archived the room"
)

func topicNotice(topic string) string {
	if topic == "" {
		return "removed the topic"
	}
	return "set the topic: " + topic
}

// refuseRoomChange returns an error code unless the caller may make a ChangeRoom change that affects the given user. To
// a non-member, a private room is indistinguishable from a missing room.
func (s *State) refuseRoomChange(at Stamp, r *room, caller, user *account, c ChangeRoom) Code {
	if r == nil || (r.archived && c.Op != LeaveRoom) {
		return NoSuchRoom
	}
	manages := c.Op.needsManager() && s.managesRoom(caller, r)
	joins := c.Op == JoinRoom || c.Op == InviteMember
	switch {
	case !manages && !r.readableBy(caller):
		return NoSuchRoom
	case r.isGroup() && !r.archived, c.Op == InviteMember && caller.isGuest():
		return NotAllowed
	case user == nil:
		return NoSuchUser
	case !manages && c.Op != JoinRoom && r.member(caller) == nil, !joins && c.Op.namesUser() && r.member(user) == nil:
		return NotMember
	case c.Op == RemoveMember && r.member(user).isGuestOf(caller, at.Level):
	case !manages && c.Op.needsManager():
		return NotAllowed
	case c.Op == SetTopic:
		return refuseTopic(c.Topic)
	}
	return OK
}

func refuseTopic(topic string) Code {
	switch {
	case !validText(topic):
		return BadText
	case len(topic) > MaxTopic:
		return TooLarge
	}
	return OK
}

func (s *State) createRoom(at Stamp, caller *account, c ChangeRoom, out *Outcome) {
	if out.Result = s.refuseCreate(at, caller, c); out.Result.Code != OK {
		return
	}
	r := s.openRoom(at, strings.Clone(c.Room.Name))
	r.topic = strings.Clone(c.Topic)
	r.private = c.Private
	s.join(r, caller).owner = true
	s.postToRoom(at, r, caller, Message{Notice: true, Body: createdNotice}, out)
	if at.Level >= levelAuditLog && r.key == General { // audited, because only an administrator may create #general
		out.Name = r.name
	}
}

func (s *State) refuseCreate(at Stamp, caller *account, c ChangeRoom) Result {
	switch name := c.Room.Name; {
	case caller.isGuest():
		return Result{Code: NotAllowed}
	case !validRoomName(name, at.Level):
		return Result{Code: BadName}
	case s.room(Where{Name: name}) != nil:
		return Result{Code: NameTaken}
	case chars.Fold(name) == General && !caller.admin: // its owner would reach every new user
		return Result{Code: NotAllowed}
	}
	return cmp.Or(s.checkCreateLimits(at, caller), Result{Code: refuseTopic(c.Topic)})
}

func (s *State) openRoom(at Stamp, name string) *room {
	r := &room{thread: conversation{id: ConversationID(at.Index)}, name: name, key: chars.Fold(name)}
	s.addRoom(r)
	s.touchRoom(r)
	return r
}

// addRoom adds r to the indexes. Its ID must be higher than all existing room IDs.
func (s *State) addRoom(r *room) {
	s.rooms.all = append(s.rooms.all, r)
	if !r.archived {
		s.rooms.live = insert(s.rooms.live, r, r.key, compareRoomKey)
	}
}

func (s *State) archive(r *room) {
	s.rooms.live = without(s.rooms.live, r.key, compareRoomKey)
	s.markArchived(r)
}

// markArchived is like archive, but leaves it to the caller to remove the room from rooms.live.
func (s *State) markArchived(r *room) {
	for len(r.oldNames) > 0 {
		s.freeOldName(r, r.oldNames[0].key)
	}
	r.archived = true
	s.addToTally(r.creator, tally{active: -1})
	s.touchRoom(r)
}

// openGeneral creates #general and adds the live accounts to it. It runs when feature level Rooms is enabled.
func (s *State) openGeneral(at Stamp) {
	if s.room(Where{Name: General}) == nil {
		s.openRoom(at, General)
	}
	for _, a := range s.accounts {
		if a.ended == 0 {
			s.joinGeneral(a)
		}
	}
}

func (s *State) joinGeneral(a *account) { s.joinIfOpen(s.room(Where{Name: General}), a) }

// joinIfOpen adds an account to a room without a feed event, unless a limit or the account's role forbids it. r may be
// nil.
func (s *State) joinIfOpen(r *room, a *account) {
	mayJoin := r != nil && r.readableBy(a) && r.member(a) == nil
	if mayJoin && !s.isAtLimit(limitMembers, len(r.members)) && !s.isAtLimit(limitClusterMemberships, s.rooms.memberships) {
		s.join(r, a)
	}
}

func (s *State) join(r *room, a *account) *membership {
	m := s.addMembership(r, a, r.thread.last)
	s.touchMembership(m)
	return m
}

func (s *State) addMembership(r *room, a *account, joined uint64) *membership {
	m := &membership{room: r, account: a, joined: joined, readMark: readMark{read: joined}}
	r.members = insert(r.members, m, a.uid, compareMember)
	a.rooms = insert(a.rooms, m, r.thread.id, compareMembershipRoom)
	s.rooms.memberships++
	r.guests += int(bit(a.isGuest()))
	if joined == 0 {
		s.findCreator(r)
	}
	return m
}

func (s *State) leave(at Stamp, m *membership, out *Outcome) {
	r := m.room
	a := m.account
	s.endMembership(at, m, out)
	if r.private || a.isGuest() {
		s.revocations.noteRoomLoss(execution{at: at, out: out}, a, r, false)
	}
	s.archiveIfAbandoned(r)
}

func (s *State) endMembership(at Stamp, m *membership, out *Outcome) {
	r := m.room
	a := m.account
	m.deferFrom(0)
	r.members = without(r.members, a.uid, compareMember)
	a.rooms = without(a.rooms, r.thread.id, compareMembershipRoom)
	s.rooms.memberships--
	r.guests -= int(bit(a.isGuest()))
	s.touchMembership(m)
	if m.restoredHistory != 0 {
		s.touchRow(restoredMemberTable, m.key())
	}
	s.touchMark(a, r.thread.id)
	s.clearOnlyNoticesRead(m)
	s.recordMemberLeft(at, m)
	s.stopNotifying(a, r.thread.id, out)
	s.closeMentionSource(at, a, r.thread.id)
}

func (s *State) archiveIfAbandoned(r *room) {
	if r.private && !r.archived && (len(r.members) == 0 || r.isGroup()) { // nobody could join it again
		s.archive(r)
	}
}

func (s *State) leaveAll(at Stamp, a *account, out *Outcome) {
	for len(a.rooms) > 0 {
		s.leave(at, a.rooms[len(a.rooms)-1], out)
	}
}
