package linearizability

import "slices"

// This file models rooms, edits and read marks, as specified in docs/internals/rules/rooms.md. The model has no clock, so it
// does not verify E_TOO_LATE.

const (
	// general exists from the start in the model. No response can contradict that before the cluster supports rooms.
	general    = "#general"
	maxMembers = 1000
)

// roomStep holds the working state while the model applies one room operation, and afterwards serves as its outcome.
type roomStep struct {
	sp    *spec
	s     *state
	st    *step
	admin bool // the caller is assumed to be an administrator

	room      room // a working copy of the room
	me        member
	isMember  bool
	isManager bool

	concerned   int32 // the account whose membership the call changes, or nobody
	seq, unread uint64
	notice      uint64 // sequence number of the notice that announces a membership change
}

// inRoom applies an OpRoom. Histories don't record who is an administrator, so the caller is assumed to be one if
// nothing else explains the response.
func (sp *spec) inRoom(s *state, st *step) (out outcome) {
	if st.concernsItem() {
		return sp.handleItem(s, st)
	}
	for _, admin := range []bool{false, true} {
		out.room = &roomStep{sp: sp, s: s, st: st, admin: admin, me: member{account: s.devices[st.dev].account},
			concerned: nobody}
		if out.code = out.room.execute(); out.code == "" || out.code == st.code() || out.room.isGuest() {
			break
		}
	}
	if out.code == "" && !st.reads() {
		s.setRoom(out.room.room)
	}
	return out
}

func (x *roomStep) execute() string {
	st := x.st
	if st.creates() {
		return x.create()
	}
	if st.moderates() {
		return x.moderate()
	}
	code := x.find()
	if code == "" && x.isHiddenFromBot() {
		code = codeNotMember
	}
	switch {
	case code != "" && st.readsPage() && (st.roomID != 0 || code == codeNoSuchMessage):
		// The page is empty for a read by ID of a conversation that the caller can't access, as in a catch-up after
		// leaving a private room, and for a conversation that has no messages yet.
		x.room = room{id: st.roomID}
	case code != "":
		return code
	case st.verb == RoomSummary && x.isMember:
		x.seq, x.unread = x.readMark()
	case st.verb == RoomMembers && st.ok():
		x.resolveMembers()
	case st.reads():
	case st.is(roomRaise, roomRaiseAll):
		x.room.announces = x.room.private
		x.room.announcesAll = x.room.announcesAll || (x.room.private && st.verb == roomRaiseAll)
	case x.room.isGroup() && x.room.isActive(x.s) && st.verb != RoomSend && !st.worksInDirect(),
		st.verb == RoomInvite && x.isGuest():
		return codeNotAllowed
	case st.is(RoomAutoJoin, RoomNoAutoJoin):
		return x.setAutoJoin(st.verb == RoomAutoJoin)
	case st.verb == RoomJoin:
		return x.add(x.me.account)
	case st.namesMember() && x.sp.seen(x.s, st, st.key) == nobody:
		return codeNoSuchUser
	case !x.isMember && !x.isManager:
		return codeNotMember
	default:
		return x.change()
	}
	if st.root > x.room.last.count() {
		return codeNoSuchMessage
	}
	return ""
}

// isHiddenFromBot reports whether a bot was kept from reading a public room that it has not joined. Release 0.8 lets it
// read, and histories don't record the release, so the response decides.
func (x *roomStep) isHiddenFromBot() bool {
	st := x.st
	if x.isMember || x.room.isDirect() || !x.sp.isBot(x.me.account) {
		return false
	}
	if st.readsPage() && st.roomID != 0 {
		return st.ok() && st.ans.Last == 0
	}
	return (st.readsPage() || st.verb == RoomMembers) && st.code() == codeNotMember
}

// find looks up the conversation and the caller's permissions in it. It returns an error code or "".
func (x *roomStep) find() string {
	st := x.st
	r := &x.room
	found := true
	switch {
	case st.namesPartner():
		if x.sp.seen(x.s, st, st.key) == nobody {
			return codeNoSuchUser
		}
		*r = x.sp.direct(x.s, x.me.account, x.s.names[st.key])
		if r.last == nil {
			return codeNoSuchMessage
		}
	case st.namesGroup():
		if code := x.findGroup(); code != "" {
			return code
		}
	case st.where == "" && st.roomID != 0:
		*r, found = x.sp.byID(x.s, st)
	default:
		named := x.s.roomNamed(st.where)
		if found = named != nil; found {
			*r = *named
		}
	}
	x.me, x.isMember = r.member(x.me.account)
	if st.requiresOwner() || st.verb == RoomMembers || x.needsOwner() {
		x.isManager = x.me.owner || (x.admin && !r.isGroup() && !r.hasOwner(x.s))
	}
	findsArchived := st.reads() || st.worksInDirect() || st.is(RoomLeave, RoomUnarchive)
	switch {
	case !found, r.importBegin != nil, r.isDirect() && !st.worksInDirect(),
		(r.private || x.isGuest()) && !x.isMember && !x.isManager,
		!findsArchived && !r.isActive(x.s), !st.replies() && x.nameAndIDDiffer():
		return codeNoSuchRoom
	}
	x.sp.noteExpired(x.s, st, r, x.me)
	return ""
}

// nameAndIDDiffer reports whether the call has both a name and an ID, and they don't identify the same room.
func (x *roomStep) nameAndIDDiffer() bool {
	if x.st.where == "" || x.st.roomID == 0 {
		return false
	}
	meant, found := x.sp.byID(x.s, x.st)
	return !found || meant.no != x.room.no
}

func (x *roomStep) create() string {
	st := x.st
	switch {
	case x.isGuest():
		return codeNotAllowed
	case x.refusesName():
		return codeBadName
	case x.s.roomNamed(st.where) != nil:
		return codeNameTaken
	case st.where == general && !x.admin:
		return codeNotAllowed
	case x.isRejectedByLimit(x.me.account):
		return codeTooManyRooms
	}
	x.room = room{no: x.sp.roomNo(roomKey{call: st.ID}), name: st.where, id: st.at,
		private: st.verb == RoomCreatePrivate,
		creator: x.me.account, spelt: st.spelt}
	x.room.put(member{account: x.me.account, owner: true})
	x.postMessage()
	return ""
}

// change applies a command from a member of the room or from a caller who may manage it.
func (x *roomStep) change() string {
	switch st := x.st; {
	case st.edits():
		return x.edit()
	case st.marks():
		x.mark()
	case st.verb == RoomNotifyLevel:
	case st.changesMetadata():
		return x.changeMetadata()
	case st.replies():
		return x.reply()
	case st.verb == RoomInvite:
		return x.add(x.s.names[st.key])
	case st.verb == RoomLeave:
		return x.changeMember(x.me.account)
	case st.namesMember():
		return x.changeMember(x.s.names[st.key])
	case x.s.isTooLarge(st):
		return codeTooLarge
	case (st.requiresOwner() || x.needsOwner()) && !x.isManager:
		return codeNotAllowed
	case st.createsHook():
		return x.createHook()
	case st.configures():
		return x.configure()
	default:
		x.room.archived = st.verb == RoomArchive
		x.postMessage()
	}
	return ""
}

func (x *roomStep) postMessage() {
	x.room.last = x.room.last.then(x.sp.message(message{pos: x.st.at, author: x.me.account, op: x.st.operation}))
	x.seq = x.room.last.count()
	if x.st.verb != RoomSend { // a notice can't be edited, so it must hash differently from a message
		x.room.last.hash = x.room.last.hash.with(x.st.ID)
	}
}

// add makes an account a member. If the account has blocked the caller, the command succeeds without any effect.
func (x *roomStep) add(acct int32) string {
	x.concerned = acct
	x.seq = x.room.last.count()
	blocked := x.sp.blocks(x.s, acct, x.me.account)
	switch m, already := x.room.member(acct); {
	case m.uncertain && !blocked:
		m.uncertain = false
		m.markUnknown = true
		m.invited = acct != x.me.account
		m.inviter = x.me.account
		x.room.put(m)
	case already:
	case x.room.isFull(x.s, x.st.code() == codeRoomFull):
		return codeRoomFull
	case x.isRejectedByLimit(acct):
		return codeTooManyRooms
	case !blocked:
		x.room.addMember(acct, x.me.account)
		x.postMembershipNotice()
	}
	return ""
}

// isFull reports whether the room has reached its member limit. Uncertain members count only if withDoubted is set.
func (r *room) isFull(s *state, withDoubted bool) bool {
	most := s.settings.limits.of(ofMembers)
	return len(r.members) >= most && r.count(s, withDoubted) >= most
}

func (r *room) count(s *state, withDoubted bool) int {
	return len(slices.DeleteFunc(r.activeMembers(s), func(m member) bool { return m.uncertain && !withDoubted }))
}

func (r *room) addMember(acct, by int32) {
	last := r.last.count()
	r.put(member{account: acct, invited: by != acct, inviter: by, joined: last, mark: last})
}

func (sp *spec) joinIfOpen(s *state, named *room, acct int32) {
	if named == nil || named.private || named.isFull(s, false) || s.isAtMembershipLimit(false) {
		return
	}
	r := *named
	last := named.last.count()
	mayBeFull := named.isFull(s, true) || s.isAtMembershipLimit(true)
	// Memberships of #parley, the servers' warning room, also count towards the limit although they are not modelled.
	mayBeFull = mayBeFull || (sp.rooms.warns && s.settings.limits[ofMemberships] != 0)
	r.put(member{account: acct, inviter: acct, joined: last, mark: last, uncertain: s.accounts[acct].role == maybeGuest ||
		mayBeFull, markUnknown: mayBeFull})
	s.setRoom(r)
}

// isAtMembershipLimit reports whether a cluster-wide membership limit was set and has been reached. Uncertain members
// count only if withDoubted is set.
func (s *state) isAtMembershipLimit(withDoubted bool) bool {
	left := int(s.settings.limits[ofMemberships])
	if left == 0 {
		return false
	}
	for r := range s.eachRoom {
		left -= r.count(s, withDoubted)
	}
	return left <= 0
}

func (x *roomStep) changeMember(acct int32) string {
	x.concerned = acct
	x.seq = x.room.last.count()
	switch m, isMember := x.room.member(acct); {
	case !isMember:
		return codeNotMember
	case x.st.requiresOwner() && !x.isManager && !x.removesOwnGuest(m):
		return codeNotAllowed
	case x.st.is(RoomLeave, RoomRemove):
		x.room.remove(acct)
		x.postMembershipNotice()
	default:
		m.owner = x.st.verb == RoomPromote
		x.room.put(m)
	}
	return ""
}

func (x *roomStep) edit() string {
	r := &x.room
	switch {
	case x.st.verb != RoomEdit:
	case !r.isActive(x.s):
		return codeNoSuchRoom
	case x.hasBlockedPartner():
		return codeBlocked
	case x.s.isTooLarge(x.st):
		return codeTooLarge
	}
	if x.seq = x.st.seq; !r.has(x.me, x.seq) {
		return codeNoSuchMessage
	}
	if m := r.last.at(x.seq); m.signer() != x.me.account || m.isNotice() {
		return codeNotAllowed
	}
	if r.hasNoText(x.s, r.last.at(x.seq)) {
		return codeUnsent
	}
	r.edit(x.seq, x.st.body)
	return ""
}

// fits reports whether the outcome matches the recorded response.
func (x *roomStep) fits() bool {
	st := x.st
	ans := &x.st.ans
	last := x.room.last.count()
	showsMark := st.marks() || st.verb == RoomSummary
	switch {
	case st.roomID != 0 && st.roomID != ans.Room:
		return false
	case st.readsPage() && x.room.isDirect() && last == 0: // the empty page that execute returns
		return ans.Room == st.roomID && ans.Last == 0 && len(ans.Rows) == 0 && !ans.More
	case !x.sp.bindID(x.s, x.room, ans.Room), st.returnsFirstSeq() && !x.room.firstFits(x.me, ans.First):
		return false
	case st.readsFilteredPage():
		return x.filteredPageFits()
	case st.verb == RoomMessages:
		return x.sp.rowsFit(x.s, st, &x.room, x.pageStart())
	case st.verb == RoomMembers:
		return slices.Equal(ans.Names, x.names())
	case st.verb == RoomSummary && ans.Last != last, st.mayAnnounce() && ans.Last != x.notice:
		return false
	case showsMark && (x.me.markUnknown || (x.isMember && x.room.mayBeExpired(x.s, 1, st.latest()))):
		// Expiry moves read marks at unknown times, so only check the bounds.
		return ans.Seq >= x.room.erased && ans.Seq+ans.Unread <= last
	case showsMark && x.room.isDirect() && x.room.last.at(1).op.call <= x.sp.rooms.readMarksSince:
		// Messages sent before the cluster supported read marks count as read, and histories don't record when that
		// support began.
		return ans.Seq+ans.Unread <= last && (ans.Seq >= x.seq || last > uint64(x.keptOwn()))
	}
	return ans.Seq == x.seq && ans.Unread == x.unread &&
		(x.concerned == nobody || x.sp.isUID(x.s, x.concerned, ans.UID))
}

// pageStart returns the sequence number after which the requested page starts.
func (x *roomStep) pageStart() uint64 { return max(x.st.After, x.room.hidden(x.me)) }

func (x *roomStep) names() (names []string) {
	list := x.room.activeMembers(x.s)
	slices.SortFunc(list, func(a, b member) int {
		return int(x.sp.signups[a.account].key - x.sp.signups[b.account].key)
	})
	for _, m := range list {
		name := x.sp.signups[m.account].userName()
		if m.owner {
			name = "@" + name
		}
		names = append(names, name)
	}
	return names
}

// answer returns the outcome as an event, with only the first rows of a page. IDs that no response has revealed are 0.
func (x *roomStep) answer() Event {
	e := Event{Room: x.room.id, Seq: x.seq, Unread: x.unread}
	if x.st.returnsFirstSeq() && (x.room.erased > 0 || (x.st.ok() && x.st.ans.First > 0)) {
		e.First = x.room.hidden(x.me) + 1
	}
	switch {
	case x.concerned != nobody:
		e.UID = x.s.accounts[x.concerned].uid
		e.Last = x.notice
	case x.st.readsFilteredPage():
		e.Last = x.room.last.count()
		e.Rows, e.More = x.expectedFilteredPage()
	case x.st.reads():
		e.Last = x.room.last.count()
		e.Names = x.names()
		e.Rows = rowsExpected(x.s, &x.room, x.pageStart())
	}
	return e
}
