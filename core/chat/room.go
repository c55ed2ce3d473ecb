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
	// thread holds the sequence numbers, hash chain and log indexes of the room's messages, as for a direct
	// conversation. Its fields members and sides are unused.
	thread   conversation
	name     string // including '#', in its original case
	key      string // the case-folded name; unique among unarchived rooms
	topic    string
	private  bool
	archived bool
	members  []*membership // sorted by UID
	guests   int           // number of members who are guests

	// creator is the account that created the room, or 0 if that is unknown (see recomputeCreator).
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
	room        *room
	account     *account
	joinedAtSeq uint64 // the room's last sequence number when the member joined
	// restoredHistory is the number of messages from before the join that the member may also read. It preserves the
	// access that the member had before the room was restored from a backup.
	restoredHistory uint64
	// firstDeferredSeq is the first message whose event has been held back from the member's event feed, or 0 if none
	// has. All later messages are held back too. Invariant: it lies after joinedAtSeq and at or before the room's last
	// message, or equals joinedAtSeq+1 while joinEventPending is set.
	firstDeferredSeq uint64
	// joinEventPending is set while the member's JoinedEvent is also held back from the feed.
	joinEventPending bool
	owner            bool
	// addedBy is the account that created the membership: the inviter, or the member for a self-join. It is 0 if that
	// is not recorded, for example for a room's creator, for #general at sign-up, and below feature level Teams.
	addedBy UID
	readMark
	// onlyNoticesRead is set while only membership notices have moved the read marker of an added member
	// (room_notices.go).
	onlyNoticesRead bool
}

// RoomSet holds all rooms, including archived and deleted ones.
type RoomSet struct {
	s *State

	all         []*room    // sorted by ID
	unarchived  []*room    // unarchived rooms, sorted by key
	oldNames    []*oldName // former names of the unarchived rooms, sorted by key
	memberships int
	tallies     map[UID]tally // never iterated, so map order cannot affect determinism
}

// Rooms returns the rooms and group DMs.
func (s *State) Rooms() *RoomSet { return &s.rooms }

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

func (rs *RoomSet) byID(id ConversationID) *room { return lookup(rs.all, id, compareRoomID) }

// each iterates over all rooms, including archived and deleted ones, by ID.
func (rs *RoomSet) each(yield func(*room) bool) { slices.Values(rs.all)(yield) }

// eachActive iterates over the unarchived rooms, by key.
func (rs *RoomSet) eachActive(yield func(*room) bool) { slices.Values(rs.unarchived)(yield) }

// firstFrom returns the room with the lowest ID that is at least id, or nil.
func (rs *RoomSet) firstFrom(id ConversationID) *room {
	if i, _ := slices.BinarySearchFunc(rs.all, id, compareRoomID); i < len(rs.all) {
		return rs.all[i]
	}
	return nil
}

func (rs *RoomSet) activeCount() int     { return len(rs.unarchived) }
func (rs *RoomSet) membershipCount() int { return rs.memberships }

// addActive lists a room among the unarchived rooms, under its key.
func (rs *RoomSet) addActive(r *room) {
	rs.unarchived = insert(rs.unarchived, r, r.key, compareRoomKey)
}

// removeHidden removes the hidden room of an import, which has no members and is not listed as active.
func (rs *RoomSet) removeHidden(r *room) {
	rs.all = without(rs.all, r.thread.id, compareRoomID)
	rs.touch(r)
}

// hasEditedMessages reports whether any room has an edited message.
func (rs *RoomSet) hasEditedMessages() bool {
	return slices.ContainsFunc(rs.all, func(r *room) bool { return r.thread.edited })
}

// find returns the room that w identifies, or nil if it does not exist or is deleted. It does not check permissions.
func (rs *RoomSet) find(w Where) *room {
	if w.ID != 0 {
		if r := rs.byID(w.ID); r != nil && !r.isDeleted() {
			return r
		}
		return nil
	}
	key := chars.Fold(w.Name)
	if old := lookup(rs.oldNames, key, compareOldName); old != nil {
		return old.room
	}
	return lookup(rs.unarchived, key, compareRoomKey)
}

func (r *room) member(a *account) *membership { return lookup(r.members, a.uid, compareMember) }

func (r *room) readableBy(a *account) bool {
	return (!r.private && !a.isGuest() && !r.importing) || r.member(a) != nil
}

// isManager reports whether an account owns a room, or is an administrator while the room has no owner.
// Administrators do not manage group DMs or rooms that are being imported.
func (rs *RoomSet) isManager(a *account, r *room) bool {
	if r.ownedBy(a) {
		return true
	}
	return a.admin && !r.isGroupDM() && !r.importing && !rs.hasOwner(r)
}

func (rs *RoomSet) hasOwner(r *room) bool { return slices.ContainsFunc(r.members, rs.countsAsOwner) }

// countsAsOwner reports whether a member is an effective owner of the room. From feature level Upkeep on, an owner does
// not count while suspended.
func (rs *RoomSet) countsAsOwner(m *membership) bool {
	return m.owner && (!m.account.suspended || rs.s.level < levelSuspendedOwners)
}

func (r *room) ownedBy(a *account) bool { return r.member(a) != nil && r.member(a).owner }

// firstReadableSeq returns the first sequence number that the member may read.
func (m *membership) firstReadableSeq() uint64 {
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
		return m.joinedAtSeq + 1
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

func (c ChangeRoom) apply(s *State, x execution) { s.rooms.change(x.at, x.caller(), c, x.out) }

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

func (rs *RoomSet) change(at Stamp, caller *account, c ChangeRoom, out *Outcome) {
	s := rs.s
	if c.Op == CreateRoom {
		rs.create(at, caller, c, out)
		return
	}
	r := rs.find(c.Room)
	user := caller
	if c.Op.namesUser() {
		user = s.seen(caller, c.User)
	}
	if out.Result.Code = rs.refuseChange(at, r, caller, user, c); out.Result.Code != OK {
		return
	}
	if (c.Op == JoinRoom || c.Op == InviteMember) && r.member(user) == nil {
		if out.Result = rs.checkJoinLimits(at, r, caller, user); out.Result.Code != OK {
			return
		}
	}
	out.Result = Result{Conversation: r.thread.id, UID: user.uid, Seq: r.thread.last}
	if at.Level >= levelAuditLog && c.Op.needsManager() && !r.ownedBy(caller) && rs.isManager(caller, r) {
		out.Name = r.name
	}
	wasMember := r.member(user) != nil
	guests := r.guests
	switch m := r.member(user); c.Op {
	case SetTopic:
		r.topic = strings.Clone(c.Topic)
		s.postToRoom(at, r, caller, Message{Notice: true, Body: topicNotice(c.Topic)}, out)
	case ArchiveRoom:
		rs.archive(r)
		s.postToRoom(at, r, caller, Message{Notice: true, Body: archivedNotice}, out)
	case JoinRoom, InviteMember:
		if m == nil && !user.blocks(caller) { // ignore it silently, because an error would reveal the block
			m = rs.join(r, user)
			rs.recordAddedBy(at, m, caller)
			s.emitJoined(at, m, out)
		}
	case LeaveRoom, RemoveMember:
		if user != caller {
			s.invites.dropRoomFromKnownInvites(m)
		}
		s.emitLeft(at, m, user != caller, out)
		rs.leave(at, m, out)
	case SetMemberRole:
		if m.owner != c.Owner {
			m.owner = c.Owner
			rs.touchMembership(m)
			s.emitRoleChange(at, m, out)
			rs.notifyOwnerChange(at, r, m, out)
		}
	}
	rs.postMembershipNotice(at, r, caller, user, wasMember, out)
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

// refuseChange returns an error code unless the caller may make a ChangeRoom change that affects the given user. To
// a non-member, a private room is indistinguishable from a missing room.
func (rs *RoomSet) refuseChange(at Stamp, r *room, caller, user *account, c ChangeRoom) Code {
	if r == nil || (r.archived && c.Op != LeaveRoom) {
		return NoSuchRoom
	}
	manages := c.Op.needsManager() && rs.isManager(caller, r)
	joins := c.Op == JoinRoom || c.Op == InviteMember
	switch {
	case !manages && !r.readableBy(caller):
		return NoSuchRoom
	case r.isGroupDM() && !r.archived, c.Op == InviteMember && caller.isGuest():
		return NotAllowed
	case user == nil:
		return NoSuchUser
	case !manages && c.Op != JoinRoom && r.member(caller) == nil, !joins && c.Op.namesUser() && r.member(user) == nil:
		return NotMember
	case c.Op == RemoveMember && r.member(user).isGuestInvitedBy(caller, at.Level):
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

func (rs *RoomSet) create(at Stamp, caller *account, c ChangeRoom, out *Outcome) {
	if out.Result = rs.refuseCreate(at, caller, c); out.Result.Code != OK {
		return
	}
	r := rs.createEmpty(at, strings.Clone(c.Room.Name))
	r.topic = strings.Clone(c.Topic)
	r.private = c.Private
	rs.join(r, caller).owner = true
	rs.s.postToRoom(at, r, caller, Message{Notice: true, Body: createdNotice}, out)
	if at.Level >= levelAuditLog && r.key == General { // audited, because only an administrator may create #general
		out.Name = r.name
	}
}

func (rs *RoomSet) refuseCreate(at Stamp, caller *account, c ChangeRoom) Result {
	switch name := c.Room.Name; {
	case caller.isGuest():
		return Result{Code: NotAllowed}
	case !validRoomName(name, at.Level):
		return Result{Code: BadName}
	case rs.find(Where{Name: name}) != nil:
		return Result{Code: NameTaken}
	case chars.Fold(name) == General && !caller.admin: // otherwise the room's owner could post to every new user
		return Result{Code: NotAllowed}
	}
	return cmp.Or(rs.checkCreateLimits(at, caller), Result{Code: refuseTopic(c.Topic)})
}

func (rs *RoomSet) createEmpty(at Stamp, name string) *room {
	r := &room{thread: conversation{id: ConversationID(at.Index)}, name: name, key: chars.Fold(name)}
	rs.add(r)
	rs.touch(r)
	return r
}

// add adds r to the indexes. Its ID must be higher than all existing room IDs.
func (rs *RoomSet) add(r *room) {
	rs.all = append(rs.all, r)
	if !r.archived {
		rs.unarchived = insert(rs.unarchived, r, r.key, compareRoomKey)
	}
}

func (rs *RoomSet) archive(r *room) {
	rs.unarchived = without(rs.unarchived, r.key, compareRoomKey)
	rs.markArchived(r)
}

// markArchived is like archive, but the caller must remove the room from the list of unarchived rooms.
func (rs *RoomSet) markArchived(r *room) {
	for len(r.oldNames) > 0 {
		rs.freeOldName(r, r.oldNames[0].key)
	}
	r.archived = true
	rs.addToTally(r.creator, tally{activeRooms: -1})
	rs.touch(r)
}

// createGeneralRoom creates #general and adds the live accounts to it. It runs when feature level Rooms is enabled.
func (rs *RoomSet) createGeneralRoom(at Stamp) {
	if rs.find(Where{Name: General}) == nil {
		rs.createEmpty(at, General)
	}
	for _, a := range rs.s.accounts {
		if a.ended == 0 {
			rs.joinGeneral(a)
		}
	}
}

func (rs *RoomSet) joinGeneral(a *account) { rs.joinIfAllowed(rs.find(Where{Name: General}), a) }

// joinIfAllowed adds an account to a room without a feed event, unless a limit or the account's role forbids it. r may
// be nil.
func (rs *RoomSet) joinIfAllowed(r *room, a *account) {
	mayJoin := r != nil && r.readableBy(a) && r.member(a) == nil
	if mayJoin && !rs.s.isAtLimit(limitMembers, len(r.members)) &&
		!rs.s.isAtLimit(limitClusterMemberships, rs.memberships) {
		rs.join(r, a)
	}
}

func (rs *RoomSet) join(r *room, a *account) *membership {
	m := rs.addMembership(r, a, r.thread.last)
	rs.touchMembership(m)
	return m
}

func (rs *RoomSet) addMembership(r *room, a *account, joined uint64) *membership {
	m := &membership{room: r, account: a, joinedAtSeq: joined, readMark: readMark{lastReadSeq: joined}}
	r.members = insert(r.members, m, a.uid, compareMember)
	a.rooms = insert(a.rooms, m, r.thread.id, compareMembershipRoom)
	rs.memberships++
	r.guests += int(bit(a.isGuest()))
	if joined == 0 {
		rs.recomputeCreator(r)
	}
	return m
}

func (rs *RoomSet) leave(at Stamp, m *membership, out *Outcome) {
	r := m.room
	a := m.account
	rs.endMembership(at, m, out)
	if r.private || a.isGuest() {
		rs.s.revocations.onRoomAccessLost(execution{at: at, out: out}, a, r, false)
	}
	rs.archiveIfAbandoned(r)
}

func (rs *RoomSet) endMembership(at Stamp, m *membership, out *Outcome) {
	s := rs.s
	r := m.room
	a := m.account
	m.deferEventsFrom(0)
	r.members = without(r.members, a.uid, compareMember)
	a.rooms = without(a.rooms, r.thread.id, compareMembershipRoom)
	rs.memberships--
	r.guests -= int(bit(a.isGuest()))
	rs.touchMembership(m)
	if m.restoredHistory != 0 {
		s.touchRow(restoredMemberTable, m.key())
	}
	s.touchReadMarker(a, r.thread.id)
	rs.clearOnlyNoticesRead(m)
	rs.recordMemberLeft(at, m)
	s.notifications.clearNotifications(a, r.thread.id, out)
	s.closeMentionSource(at, a, r.thread.id)
}

func (rs *RoomSet) archiveIfAbandoned(r *room) {
	if r.private && !r.archived && (len(r.members) == 0 || r.isGroupDM()) { // nobody could join it again
		rs.archive(r)
	}
}

func (rs *RoomSet) leaveAll(at Stamp, a *account, out *Outcome) {
	for len(a.rooms) > 0 {
		rs.leave(at, a.rooms[len(a.rooms)-1], out)
	}
}
