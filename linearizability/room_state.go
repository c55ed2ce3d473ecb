package linearizability

import (
	"slices"
	"strings"
)

// A room is a cell of the state. A direct conversation has one, too, for its read marks, edits and blocks. Steps change
// a copy, and store it with setRoom.
type room struct {
	no                int32  // its place in state.rooms
	name              string // folded; empty for a direct conversation
	id                uint64 // 0 while no answer has shown it
	private, archived bool
	announces         bool  // it is private, and level 7 is in force
	creator           int32 // of a room other than #general; nobody for an imported one

	shared   bool     // it is private, and its members read all of it
	spelt    string   // name, before it was folded
	oldNames []string // folded; they count only while it is not archived
	naming   key      // of these two, once a command has changed them

	ownersOnly, autoJoin bool

	last    *message // of a direct conversation only in copies: state.convs has it
	members []member // by account; deleted accounts stay in the list, and do not count
	edits   *edit
	reports []report
	details key // of members, edits and reports

	importing *operation // what began its import, while it is hidden

	deleted   bool
	retention uint64 // its own, in seconds; 0: the cluster's
	erased    uint64 // the messages up to here are gone …
	overdue   uint64 // … and those up to here may be, by an earlier retention
}

// A member is an account's part in a room.
type member struct {
	account int32
	owner   bool
	invited bool // by inviter
	inviter int32
	blocks  bool   // the partner, in a direct conversation
	joined  uint64 // the room's last number at that time
	first   uint64 // that it reads, if a restore has brought it back; else 0
	mark    uint64 // as it was set last
	marked  uint64 // the last own message then, if more than keptOwn were behind the mark
	counted bool   // own messages that the servers do not keep were behind the mark then

	// Where passNext has moved a counted mark since, by only one of the rules in read_mark.go.
	passedKept, passedCounted uint64

	// These two are for the rooms that newcomers join, unless they are guests: see guests.go.
	doubted bool // the account may be no member
	vague   bool // that does not follow from its role alone, and nobody knows its read mark
}

// An edit hangs on the one before it.
type edit struct {
	prev      *edit
	seq, last uint64 // of the message; the room's last number at that time
	body      uint32 // 0: taken back
}

func (r *room) isDirect() bool { return r.name == "" }

func (r *room) find(acct int32) (int, bool) {
	return slices.BinarySearchFunc(r.members, acct, func(m member, acct int32) int { return int(m.account - acct) })
}

// member returns the part of an account. Only those in a direct conversation can name it, so there
// everybody is a member.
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
	r.details = r.details.xor(m.hash())
}

func (r *room) remove(acct int32) {
	if i, found := r.find(acct); found {
		r.details = r.details.xor(r.members[i].hash())
		r.members = slices.Concat(r.members[:i], r.members[i+1:])
	}
}

// living lists the members whose accounts are not deleted.
func (r *room) living(s *state) []member {
	return slices.DeleteFunc(slices.Clone(r.members), func(m member) bool {
		return s.accounts[m.account].life != alive
	})
}

// isLive says that a room is not archived, as a private one is by losing its last member, and a group by losing any.
func (r *room) isLive(s *state) bool {
	has := func(life life) bool {
		return slices.ContainsFunc(r.members, func(m member) bool { return s.accounts[m.account].life == life })
	}
	if r.archived {
		return false
	}
	return !r.private || (has(alive) && !(r.isGroup() && has(dead)))
}

// hidden is the last number that a member may not read.
func (r *room) hidden(m member) uint64 { return max(r.erased, r.beforeJoin(m)) }

// beforeJoin is hidden, were nothing erased.
func (r *room) beforeJoin(m member) uint64 {
	if r.shared {
		return 0
	}
	if m.first != 0 {
		return m.first - 1
	}
	return r.leastMark(m)
}

// leastMark is how far back a member can put its read mark.
func (r *room) leastMark(m member) uint64 {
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
		r.details = r.details.xor(old.hash())
	}
	r.edits = &edit{r.edits, seq, r.last.count(), body}
	r.details = r.details.xor(r.edits.hash())
}

// shows says whether a row has the text that its message has now.
func (r *room) shows(s *state, m *message, row *Row, body uint32) bool {
	if s.author(m.author).erased {
		return row.Edited && body == 0
	}
	if e := r.edited(row.Seq); e != nil {
		return row.Edited && body == e.body
	}
	return !row.Edited && m.op.said(body)
}

// said says whether o made a message with that text. The server words notices, but a new topic stands at the end of its
// notice, and so do a new name, and the name of somebody or a webhook that was added.
func (o *operation) said(body uint32) bool {
	if o.says != nil {
		return o.says(o.in.words.at(body))
	}
	if o.mayNotify() {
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

// signer is the account that a message shows as its author. An own reminder shows none, although it goes when its
// account is erased.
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
	return salt.with(uint64(m.account)<<3 | uint64(bit(m.counted)<<2|bit(m.owner)<<1|bit(m.blocks))).with(m.joined).
		with(m.mark).with(m.marked).
		with(m.passedKept).with(m.passedCounted).with(m.first).
		with(uint64(m.inviter)<<3 | uint64(bit(m.doubted)<<2|bit(m.vague)<<1|bit(m.invited)))
}

func (e *edit) hash() key { return salt.with(e.seq).with(uint64(e.body)) }

// hash leaves out what the number of the room implies.
func (r *room) hash() key {
	if r == nil {
		return key{}
	}
	return cellKey(roomCell, r.no).with(r.id).with(
		uint64(bit(r.importing != nil)<<4 | bit(r.deleted)<<3 | bit(r.shared)<<2 | bit(r.announces)<<1 |
			bit(r.archived)),
	).
		with(uint64(bit(r.ownersOnly)<<1 | bit(r.autoJoin))).with(r.retention).with(r.erased).with(r.overdue).
		withKey(r.details.xor(r.naming)).withKey(r.last.chain())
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

// A roomKey tells rooms apart in all states of a specification: by the call that creates them, or by
// their two accounts.
type roomKey struct {
	direct bool
	call   uint64
	pair   [2]int32
}

// roomNo numbers rooms as they come up. Number 0 is the first #general.
func (sp *spec) roomNo(k roomKey) int32 {
	if sp.roomNos[k] == 0 {
		sp.roomNos[k] = int32(len(sp.roomNos)) + 1
	}
	return sp.roomNos[k]
}

// direct returns a copy of the conversation of two accounts. Its id is the position of its first message.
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

// edited returns the direct conversation that ends with last, as far as pages and replies need.
func (sp *spec) edited(s *state, last *message) room {
	if last == nil || !sp.rooms.edited {
		return room{last: last}
	}
	return sp.direct(s, last.author, last.other)
}

func (s *state) roomNamed(name string) *room {
	for _, r := range s.rooms {
		if r != nil && !r.isDirect() && r.isCalled(name) && r.isLive(s) {
			return r
		}
	}
	return nil
}

// byID finds the conversation that a step names by id. If none is known to have it, it may be one whose id no answer
// has shown. A deleted room comes with ok false.
func (sp *spec) byID(s *state, st *step) (found room, ok bool) {
	if st.roomID == 0 { // no conversation has it, but those whose id is unknown seem to
		return room{}, false
	}
	var unknown []room
	name := sp.rooms.names[st.roomID]
	has := func(r room) bool {
		if r.id == 0 && (name == "" || sp.rooms.mayNameOne(name, r.name)) {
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

// isID says whether id can be that of a conversation, and remembers it.
func (sp *spec) isID(s *state, r room, id uint64) bool {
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
