package linearizability

import (
	"slices"
	"strings"
)

// room is the model's state for one room or group DM. A DM also has one, for its read marks, edits and blocks. Steps
// modify a copy and store it with setRoom.
type room struct {
	no                int32  // index into state.rooms
	name              string // case-folded; empty for a DM
	id                uint64 // 0 until a response reveals it
	private, archived bool
	// announces is true if the room posts notices about membership changes, which private rooms do from feature level 7
	// on.
	announces bool
	// announcesAll is true if it does so even without a third member, as from feature level 13 on.
	announcesAll bool
	// creator is the account that created the room. It is nobody for an imported room, and unused for #general.
	creator int32

	shared    bool     // the room is private and members can read its whole history
	spelt     string   // the name before case folding
	oldNames  []string // case-folded; they resolve only while the room is not archived
	namesHash key      // hash of spelt and oldNames, once a command has changed them

	ownersOnly, autoJoin bool

	// last is the newest message. For a DM it is set only in working copies, because state.convs stores it.
	last        *message
	members     []member // sorted by account; deleted accounts stay in the list but don't count
	edits       *edit
	reports     []report
	detailsHash key // hash of members, edits and reports

	importBegin *operation // the command that started the import, while the room is hidden

	deleted   bool
	retention uint64 // the room's own period in seconds; 0 uses the cluster's
	erased    uint64 // messages up to this sequence number are erased
	// maybeExpired is the highest sequence number that an earlier retention period may have erased without any response
	// showing it.
	maybeExpired uint64
}

// member is an account's membership of a room.
type member struct {
	account int32
	owner   bool
	invited bool // the account was added by inviter
	inviter int32
	blocks  bool   // in a DM, the account has blocked the other participant
	joined  uint64 // the room's last sequence number when the account joined
	// first is the first sequence number that the member may read, if the membership was imported from a backup.
	// Otherwise it is 0.
	first uint64
	mark  uint64 // the read mark as it was last set
	// ownSeqAtMark is the sequence number of the member's last message when the read marker was set. It is set only if
	// more of the member's messages followed the marker than servers remember (keptOwn).
	ownSeqAtMark uint64
	// hasUnkeptOwn is true if, when the read marker was set, it was followed by messages from this member whose
	// sequence numbers the servers no longer remember.
	hasUnkeptOwn bool

	// advancedKept and advancedCounted hold the position to which the read marker has since advanced automatically, if
	// it did so under only one rule: the one below feature level 7 (kept) or the later one (counted).
	advancedKept, advancedCounted uint64

	// The next two fields apply to rooms that new accounts join automatically unless they are guests (see guests.go).

	uncertain bool // the account may not be a member
	// markUnknown is true if the member's read marker is unknown, and the account's role alone does not determine
	// whether it is a member.
	markUnknown bool
}

// edit is a node in a room's linked list of edits, newest first.
type edit struct {
	prev      *edit
	seq, last uint64 // the edited message, and the room's last message at the time
	body      uint32 // 0 if the message was deleted
}

func (r *room) isDirect() bool { return r.name == "" }

func (r *room) find(acct int32) (int, bool) {
	return slices.BinarySearchFunc(r.members, acct, func(m member, acct int32) int { return int(m.account - acct) })
}

// member returns an account's membership and whether the account is a member. Only a DM's participants can refer to it,
// so for a DM the result is always true.
func (r *room) member(acct int32) (member, bool) {
	if i, found := r.find(acct); found {
		return r.members[i], true
	}
	return member{account: acct}, r.isDirect()
}

func (r *room) put(m member) {
	r.remove(m.account)
	i, _ := r.find(m.account)
	r.members = slices.Insert(slices.Clip(r.members), i, m)
	r.detailsHash = r.detailsHash.xor(m.hash())
}

func (r *room) remove(acct int32) {
	if i, found := r.find(acct); found {
		r.detailsHash = r.detailsHash.xor(r.members[i].hash())
		r.members = slices.Concat(r.members[:i], r.members[i+1:])
	}
}

// activeMembers returns the members whose accounts are not deleted.
func (r *room) activeMembers(s *state) []member {
	return slices.DeleteFunc(slices.Clone(r.members), func(m member) bool {
		return s.accounts[m.account].life != alive
	})
}

// isActive reports whether the room is not archived. A private room is implicitly archived when it loses its last
// member, and a group DM when it loses any member.
func (r *room) isActive(s *state) bool {
	has := func(life life) bool {
		return slices.ContainsFunc(r.members, func(m member) bool { return s.accounts[m.account].life == life })
	}
	if r.archived {
		return false
	}
	return !r.private || (has(alive) && !(r.isGroup() && has(dead)))
}

// hidden returns the highest sequence number that a member may not read.
func (r *room) hidden(m member) uint64 { return max(r.erased, r.lastSeqBeforeJoin(m)) }

// lastSeqBeforeJoin returns the highest sequence number that is hidden from a member because of when they joined,
// ignoring erasure.
func (r *room) lastSeqBeforeJoin(m member) uint64 {
	if r.shared {
		return 0
	}
	if m.first != 0 {
		return m.first - 1
	}
	return r.minReadMark(m)
}

// minReadMark returns the lowest position to which a member can move their read mark.
func (r *room) minReadMark(m member) uint64 {
	if r.private {
		return m.joined
	}
	return 0
}

// edited returns the newest edit of a message, or nil.
func (r *room) edited(seq uint64) *edit {
	for e := r.edits; e != nil && e.last >= seq; e = e.prev {
		if e.seq == seq {
			return e
		}
	}
	return nil
}

func (r *room) edit(seq uint64, body uint32) {
	if old := r.edited(seq); old != nil {
		r.detailsHash = r.detailsHash.xor(old.hash())
	}
	r.edits = &edit{r.edits, seq, r.last.count(), body}
	r.detailsHash = r.detailsHash.xor(r.edits.hash())
}

// shows reports whether a row has the current text of message m.
func (r *room) shows(s *state, m *message, row *Row, body uint32) bool {
	if s.author(m.author).erased {
		return row.Edited && body == 0
	}
	if e := r.edited(row.Seq); e != nil {
		return row.Edited && body == e.body
	}
	return !row.Edited && m.op.said(body)
}

// said reports whether o may have posted a message with the given text. Servers write the text of notices, so only the
// end is compared: the new topic, the new room name, or the name of the added user or webhook.
func (o *operation) said(body uint32) bool {
	if o.says != nil {
		return o.says(o.in.words.at(body))
	}
	if o.postsNoticeIfChanged() {
		return strings.HasSuffix(o.in.words.at(body), o.spelt)
	}
	if o.createsHook() {
		return strings.HasSuffix(o.in.words.at(body), o.userName())
	}
	if o.mayAnnounce() {
		return o.verb != RoomInvite || strings.HasSuffix(fold(o.in.words.at(body)), fold(o.userName()))
	}
	return o.body == body || o.creates() || (o.makesNotice() && strings.HasSuffix(o.in.words.at(body), o.text()))
}

// signer returns the account that a message shows as its author. A personal reminder shows no author, although it is
// erased together with its account.
func (m *message) signer() int32 {
	if m.op.unsigned {
		return nobody
	}
	return m.author
}

func (m *message) isNotice() bool {
	return (m.op.op == opRoom && m.op.verb != RoomSend) || m.op.adminKind() == AdminImportNotice
}

func (m member) hash() key {
	return salt.with(uint64(m.account)<<3 | uint64(bit(m.hasUnkeptOwn)<<2|bit(m.owner)<<1|bit(m.blocks))).with(m.joined).
		with(m.mark).with(m.ownSeqAtMark).
		with(m.advancedKept).with(m.advancedCounted).with(m.first).
		with(uint64(m.inviter)<<3 | uint64(bit(m.uncertain)<<2|bit(m.markUnknown)<<1|bit(m.invited)))
}

func (e *edit) hash() key { return salt.with(e.seq).with(uint64(e.body)) }

// hash returns a hash of the room, omitting the fields that the room's number already determines.
func (r *room) hash() key {
	if r == nil {
		return key{}
	}
	return cellKey(roomCell, r.no).with(r.id).with(
		uint64(bit(r.importBegin != nil)<<4 | bit(r.deleted)<<3 | bit(r.shared)<<2 | bit(r.announces)<<1 |
			bit(r.archived)),
	).
		with(uint64(bit(r.announcesAll)<<2 | bit(r.ownersOnly)<<1 | bit(r.autoJoin))).
		with(r.retention).with(r.erased).with(r.maybeExpired).
		withKey(r.detailsHash.xor(r.namesHash)).withKey(r.last.chain())
}

func (s *state) room(no int32) *room {
	if int(no) >= len(s.rooms) {
		return nil
	}
	return s.rooms[no]
}

func (s *state) setRoom(r room) {
	if r.isDirect() {
		r.last = nil
	}
	if s.room(r.no).hash() != r.hash() {
		s.replaceRoom(r.no, &r)
	}
}

func (s *state) replaceRoom(no int32, r *room) {
	s.rooms = own(s, roomCell, s.rooms)
	for int(no) >= len(s.rooms) {
		s.rooms = append(s.rooms, nil)
	}
	s.note(change{cell: roomCell, at: no, room: s.rooms[no]})
	s.hash = s.hash.xor(s.rooms[no].hash()).xor(r.hash())
	s.rooms[no] = r
}

// roomKey identifies a room across all states of a spec, either by the call that creates it or, for a DM, by its two
// accounts.
type roomKey struct {
	direct bool
	call   uint64
	pair   [2]int32
}

// roomNo returns the number of a room, assigning numbers on first use. Number 0 is the original #general.
func (sp *spec) roomNo(k roomKey) int32 {
	if sp.roomNos[k] == 0 {
		sp.roomNos[k] = int32(len(sp.roomNos)) + 1
	}
	return sp.roomNos[k]
}

// direct returns a copy of the DM between two accounts. A DM's ID is the log position of its first message.
func (sp *spec) direct(s *state, a, b int32) room {
	r := room{no: sp.roomNo(roomKey{direct: true, pair: both(a, b)})}
	if stored := s.room(r.no); stored != nil {
		r = *stored
	}
	if r.last = s.conv(sp.convNo(a, b)); r.last != nil && r.id == 0 {
		r.id = r.last.at(1).op.place()
	}
	return r
}

// edited returns the DM whose newest message is last, with only as much detail as pages and replies need.
func (sp *spec) edited(s *state, last *message) room {
	if last == nil || !sp.rooms.edited {
		return room{last: last}
	}
	return sp.direct(s, last.author, last.other)
}

func (s *state) roomNamed(name string) *room {
	for _, r := range s.rooms {
		if r != nil && !r.isDirect() && r.hasName(name) && r.isActive(s) {
			return r
		}
	}
	return nil
}

// byID finds the conversation that a step refers to by ID. If no conversation is known to have that ID, it may return
// one whose ID no response has revealed. A deleted room is returned with ok set to false.
func (sp *spec) byID(s *state, st *step) (found room, ok bool) {
	if st.roomID == 0 { // 0 is not a valid ID, but would match rooms whose ID is unknown
		return room{}, false
	}
	var unknown []room
	name := sp.rooms.names[st.roomID]
	has := func(r room) bool {
		if r.id == 0 && (name == "" || sp.rooms.mayBeSameRoom(name, r.name)) {
			unknown = append(unknown, r)
		}
		return r.id == st.roomID
	}
	for _, r := range s.rooms {
		if r != nil && !r.isDirect() && has(*r) {
			return *r, !r.deleted
		}
	}
	me := s.devices[st.dev].account
	for other := range int32(len(s.accounts)) {
		if no, known := sp.pairs[both(me, other)]; known && s.conv(no) != nil {
			if r := sp.direct(s, me, other); has(r) {
				return r, true
			}
		}
	}
	denied := st.code() == codeNoSuchRoom || (st.readsPage() && st.ok() && st.ans.Last == 0)
	if len(unknown) == 0 || denied || sp.rooms.began[st.roomID] != nil {
		return room{}, false
	}
	if len(unknown) > 1 {
		sp.imprecise = true
		sp.guessedID = true
	}
	return unknown[len(unknown)-1], true
}

// bindID reports whether id can be the ID of conversation r. If r's ID was unknown, it stores id.
func (sp *spec) bindID(s *state, r room, id uint64) bool {
	if r.id != 0 {
		return r.id == id
	}
	if id == 0 || slices.ContainsFunc(s.rooms, func(other *room) bool { return other != nil && other.id == id }) {
		return false
	}
	r.id = id
	s.setRoom(r)
	return true
}
