package linearizability

import (
	"maps"
	"slices"
)

// This file checks room events and edits in feeds. The response to a join or leave gives the sequence number of the
// preceding message, so these checks need neither log positions nor an order. A command without a response can explain
// any event that it could have caused, but never makes an event mandatory.

// roomCommands indexes the room commands that may have succeeded by their effect, so that the feed checks can find the
// cause of each event.
type roomCommands struct {
	messages    map[roomSeq]*operation
	edits       map[uint64][]*operation    // by the message's sequence number, across all conversations
	memberships map[[2]uint64][]*operation // joins, invitations, leaves and removals, by room and uid
	// lastMessages holds, for each room, the last message that was acknowledged before the history's final, quiet
	// phase.
	lastMessages map[uint64]*operation
	unanswered   []*operation
	erasures     []*operation // bulk erasures and retention changes
	// notices holds the acknowledged commands whose response has this sequence number. Each may have posted a notice
	// there, or may have changed nothing.
	notices             map[roomSeq][]*operation
	shares              []*operation     // commands that may have shared a room's history
	hides               []*operation     // acknowledged commands that hid a room's history
	autoJoins           []*operation     // commands that may have changed a room's auto-join option
	firstPushes         map[roomSeq]push // first push of each message whose command got no response
	blocks              map[uint64]bool  // uids that may have blocked someone; 0 stands for any account
	mayHaveBulkRemovals bool             // a command may have ended many memberships
	generalMayBeClosed  bool             // a new account may have been unable to join #general
}

type roomSeq struct{ room, seq uint64 }

func (ev *evidence) roomCommands() roomCommands {
	c := roomCommands{
		messages: map[roomSeq]*operation{}, edits: map[uint64][]*operation{},
		memberships: map[[2]uint64][]*operation{}, lastMessages: map[uint64]*operation{},
		notices: map[roomSeq][]*operation{}, firstPushes: map[roomSeq]push{}, blocks: map[uint64]bool{},
	}
	if !ev.rooms.used {
		return c
	}
	for o := range each(ev.ops, ev.scheduled.sends) {
		if o.code() == "" {
			c.addSetting(ev, o)
			c.addEffect(ev, o)
		}
	}
	return c
}

// addSetting records a command that may have changed how much of a room new members can read, or whether new accounts
// join it.
func (c *roomCommands) addSetting(ev *evidence, o *operation) {
	switch {
	case o.verb == RoomShare, o.finishesImport():
		c.shares = append(c.shares, o)
	case o.verb == RoomHide && o.ok():
		c.hides = append(c.hides, o)
	case o.is(RoomAutoJoin, RoomNoAutoJoin), o.isKind(RoomAutoJoin, RoomNoAutoJoin):
		c.autoJoins = append(c.autoJoins, o)
	case o.verb == RoomUnarchive: // no one joined #general while it was archived
		name := ev.rooms.names[o.roomID]
		mayBeFirstGeneral := (name == "" || name == general) && ev.rooms.began[o.roomID] == nil
		c.generalMayBeClosed = c.generalMayBeClosed || mayBeFirstGeneral
	}
}

// addEffect indexes a command by the feed events that it may cause.
func (c *roomCommands) addEffect(ev *evidence, o *operation) {
	switch {
	case o.erasesInBulk():
		c.erasures = append(c.erasures, o)
	case o.op == opBlock:
		c.blocks[ev.deviceUID[o.device]] = true
	case o.op != opRoom:
		c.mayHaveBulkRemovals = c.mayHaveBulkRemovals || o.cleansRooms()
		c.generalMayBeClosed = c.generalMayBeClosed || o.setsLimit(ofMembers, ofMemberships)
	case o.changesMessageText():
		c.edits[o.seq] = append(c.edits[o.seq], o)
	case o.unknown():
		c.unanswered = append(c.unanswered, o)
	case o.makesMessage():
		c.addMessage(o, ev.drained)
	case o.postsNoticeIfChanged():
		at := roomSeq{o.ans.Room, o.ans.Seq}
		c.notices[at] = append(c.notices[at], o)
		c.noteNewest(o, ev.drained)
	case o.joins() || o.leaves():
		at := [2]uint64{o.ans.Room, o.ans.UID}
		c.memberships[at] = append(c.memberships[at], o)
		if o.hasMemberNotice() {
			c.addMessage(o, ev.drained)
		}
	}
}

func (c *roomCommands) addMessage(o *operation, drained uint64) {
	c.messages[roomSeq{o.ans.Room, o.postedSeq()}] = o
	c.noteNewest(o, drained)
}

func (c *roomCommands) noteNewest(o *operation, drained uint64) {
	if last := c.lastMessages[o.ans.Room]; o.ret < drained && (last == nil || last.postedSeq() < o.postedSeq()) {
		c.lastMessages[o.ans.Room] = o
	}
}

// postedSeq returns the sequence number of the message that an acknowledged command posted.
func (o *operation) postedSeq() uint64 {
	if o.hasMemberNotice() {
		return o.ans.Last
	}
	return o.ans.Seq
}

func (c roomCall) joins() bool  { return c.is(RoomJoin, RoomInvite) }
func (c roomCall) leaves() bool { return c.is(RoomLeave, RoomRemove) }

// roomProgress is how far an event feed has got in one room. It is valid only while its round field equals the feed
// checker's current round.
type roomProgress struct {
	round  uint32
	member bool
	seq    uint64 // the last message shown, or the message before the join or leave
	// isLowerBound is set if only events for erased messages have arrived. They may replace edits, so the feed may be
	// further ahead than seq.
	isLowerBound bool
}

// precedes reports whether a definitely took effect before b, according to the clock or to certified log positions.
func (w *follower) precedes(a, b *operation) bool {
	return before(a, b) || (w.l != nil && a.pos() != 0 && a.pos() < b.pos())
}

// callerMayBe reports whether the caller of o may be the account with the given uid.
func (w *follower) callerMayBe(o *operation, uid uint64) bool {
	return uid == 0 || w.deviceUID[o.device] == 0 || w.deviceUID[o.device] == uid
}

// mayTargetRoom reports whether o may refer to the conversation with the given ID.
func (w *follower) mayTargetRoom(o *operation, id uint64) bool {
	switch name := w.rooms.names[id]; {
	case o.ok() && o.op != opAdmin:
		return o.ans.Room == id
	case o.roomID != 0:
		return o.roomID == id
	default:
		return name == "" || (o.posted && o.where == "") || w.rooms.mayBeSameRoom(name, o.where)
	}
}

// mayHaveChangedMembership reports whether a command without a response, or a bulk cleanup, may have made the account
// join or leave a room. does is either roomCall.joins or roomCall.leaves.
func (w *follower) mayHaveChangedMembership(does func(roomCall) bool, id uint64) bool {
	signup := w.signupOf[w.uid]
	return w.uid == 0 || (w.commands.mayHaveBulkRemovals && does(roomCall{verb: RoomLeave})) ||
		slices.ContainsFunc(w.commands.unanswered, func(o *operation) bool {
			mine := w.callerMayBe(o, w.uid)
			if o.namesMember() {
				mine = signup == nil || signup.key == o.key
			}
			return does(o.roomCall) && mine && w.mayTargetRoom(o, id)
		})
}

func (w *follower) membership(id uint64) []*operation {
	return w.commands.memberships[[2]uint64{id, w.uid}]
}

// mayBeInitialMember reports whether the account may have been a member since the room was created or imported, as all
// participants of a group DM are. Such a membership produces no event.
func (w *follower) mayBeInitialMember(id uint64) bool {
	if c := w.rooms.imports[id]; c.begin != nil {
		return w.uid == 0 || c.hasMember(w.uid) || c.isGeneral()
	}
	if o := w.rooms.began[id]; o != nil {
		return w.callerMayBe(o, w.uid) || (o.namesGroup() && w.mayBeParticipant(o))
	}
	return w.mayHaveChangedMembership(roomCall.creates, id) ||
		slices.ContainsFunc(w.commands.unanswered, func(o *operation) bool {
			return o.mayOpenGroup() && w.mayTargetRoom(o, id) && w.mayBeParticipant(o)
		})
}

// mayHaveJoinedAtSignup reports whether the account may have joined the room automatically when it signed up, as with
// #general. Such a membership produces no event.
func (w *follower) mayHaveJoinedAtSignup(id uint64) bool {
	mayTakeNewcomers := w.rooms.names[id] == general || w.rooms.names[id] == "" || w.mayBeAutoJoined(id)
	return mayTakeNewcomers && !w.isPrivate(id) && !w.didNotJoinGeneral()
}

func (w *follower) isPrivate(id uint64) bool {
	return (w.rooms.began[id] != nil && w.rooms.began[id].verb == RoomCreatePrivate) ||
		isGroupName(w.rooms.names[id]) || w.rooms.imports[id].isPrivate()
}

// wrong reports a push that no correct server could send. o is the operation that contradicts it, or nil.
func (w *follower) wrong(rule string, f *feed, e *push, o *operation, text string, args ...any) {
	p := w.add(Illegal, rule, f, e, text, args...)
	p.inRoom = true
	p.against(o)
}

// caused checks that a command explains the room event or edit in a push.
func (w *follower) caused(f *feed, e *push) {
	switch e.Kind {
	case PushJoined:
		w.checkMembershipPush(f, e, roomCall.joins)
	case PushLeft:
		w.checkMembershipPush(f, e, roomCall.leaves)
	case PushErased, PushRoomErased:
		w.checkErasedPush(f, e)
	case PushRoomCatchUp:
		w.checkWasMember(f, e, e.Seq)
		w.checkWasMember(f, e, e.ToSeq)
		w.checkRoomMessage(f, e, e.ToSeq)
	case PushRoomMessage:
		w.checkWasMember(f, e, e.Seq)
		w.checkRoomMessage(f, e, e.Seq)
	case PushRoomEdit:
		if w.isPrivate(e.Room) && !w.sharedHistoryExplains(f, e) {
			w.checkWasMember(f, e, e.Seq)
		}
		w.checkRoomMessage(f, e, e.Seq)
	case PushEdit:
		if o := w.rooms.began[e.Room]; o != nil && w.uid != 0 && !w.convs[o.ans.conv].has(w.uid) &&
			!convOf(o.Conv).has(w.uid) {
			w.wrong(RuleFeedOutsider, f, e, o, "event %d is an edit in a conversation that %d is not in", e.N, w.uid)
		}
	}
	if e.Edited || e.isEdit() {
		w.editShown(f, e)
	}
}

func (w *follower) checkMembershipPush(f *feed, e *push, does func(roomCall) bool) {
	did := func(o *operation) bool { return does(o.roomCall) && o.ans.Seq == e.Seq && o.call <= w.later(e.T) }
	deleted := e.Kind == PushLeft && w.mayBeDeleted(e.Room, w.later(e.T))
	if !slices.ContainsFunc(w.membership(e.Room), did) && !w.mayHaveChangedMembership(does, e.Room) && !deleted {
		w.wrong(RuleFeedAgreement, f, e, nil, "event %d says that %d %s %s after message %d, and no command did that",
			e.N, w.uid, e.Kind, w.roomName(e.Room), e.Seq)
	}
}

// checkWasMember checks that the account may have been a member when message seq was sent.
func (w *follower) checkWasMember(f *feed, e *push, seq uint64) {
	var left *operation // the last leave or removal before the message
	for _, o := range w.membership(e.Room) {
		if o.leaves() && o.ans.Seq < seq && (left == nil || left.ans.Seq <= o.ans.Seq) {
			left = o
		}
	}
	joined := slices.ContainsFunc(w.membership(e.Room), func(o *operation) bool {
		joinsBefore := o.joins() && o.ans.Seq < seq
		return joinsBefore && (left == nil || (o.ans.Seq >= left.ans.Seq && !w.precedes(o, left)))
	})
	switch {
	case joined || w.mayHaveChangedMembership(roomCall.joins, e.Room):
	case left != nil:
		w.wrong(RuleFeedOutsider, f, e, left, "message %d of %s is shown to %d, who was out after message %d",
			seq, w.roomName(e.Room), w.uid, left.ans.Seq)
	case !w.mayBeInitialMember(e.Room) && !w.mayHaveJoinedAtSignup(e.Room):
		w.wrong(RuleFeedOutsider, f, e, w.commands.messages[roomSeq{e.Room, seq}],
			"message %d of %s is shown to %d, who had not joined by then", seq, w.roomName(e.Room), w.uid)
	}
}

// checkRoomMessage checks that message seq was sent and that it is the same for all users.
func (w *follower) checkRoomMessage(f *feed, e *push, seq uint64) {
	late := w.rooms.late.inRoom[roomSeq{e.Room, seq}]
	c := w.rooms.imports[e.Room]
	showsImportAsNew := e.Seq <= c.last && !e.isEdit() && !e.isErased()
	if showsImportAsNew || (late && e.Kind == PushRoomMessage) {
		w.wrong(RuleFeedAgreement, f, e, c.finish, "event %d has message %d of %s, which was imported",
			e.N, e.Seq, w.roomName(e.Room))
		return
	} else if seq <= c.last || late {
		return
	}
	at := roomSeq{e.Room, seq}
	hasText := e.Kind != PushRoomCatchUp && !e.Edited && !e.isErased()
	sent := func(o *operation) bool {
		mayBeSource := o.mayHavePosted() && w.mayTargetRoom(o, e.Room) && w.callerMayBe(o, e.From)
		return mayBeSource && (!hasText || o.said(e.body))
	}
	sentBefore := func(o *operation) bool { return sent(o) && o.call <= w.later(e.T) }
	mayBeNotice := func(o *operation) bool {
		return sentBefore(o) && (e.Kind != PushRoomMessage || w.l == nil || e.Pos == o.pos())
	}
	first, seen := w.commands.firstPushes[at]
	switch o := w.commands.messages[at]; {
	case o != nil && !sent(o), seen && hasText && (first.body != e.body || first.From != e.From):
		w.wrong(RuleFeedAgreement, f, e, o, "event %d shows %d:%s as message %d of %s, which is another one for others",
			e.N, e.From, quoted(f.body(e)), seq, w.roomName(e.Room))
	case o != nil && !sentBefore(o),
		o == nil && !slices.ContainsFunc(w.commands.notices[at], mayBeNotice) &&
			!slices.ContainsFunc(w.commands.unanswered, sentBefore):
		w.wrong(RuleFeedEarly, f, e, o, "event %d has message %d of %s, which nobody had sent",
			e.N, seq, w.roomName(e.Room))
	case o == nil && hasText:
		w.commands.firstPushes[at] = *e
	case o != nil && e.Kind == PushRoomMessage && e.Pos != o.pos():
		w.add(PositionContract, RuleFeedAgreement, f, e, "event %d stands at %d in the log", e.N, o.pos()).against(o)
	}
}

// editShown checks that the message's author made the edit that an event shows and, in a private room, that the
// recipient had not left by then. An event contains the text as of the moment it is sent, which may come from a later
// edit.
func (w *follower) editShown(f *feed, e *push) {
	var left *operation
	withheld := w.isTextWithheld(f, e)
	if withheld && e.body == 0 && !e.isEdit() {
		return
	}
	for _, o := range w.commands.edits[e.Seq] {
		hasOtherText := e.Edited && !withheld && o.body != e.body
		if hasOtherText || (o.edits() && !w.callerMayBe(o, e.From)) {
			continue
		}
		if o.call > w.later(e.T) || (e.Room != 0 && !w.mayTargetRoom(o, e.Room)) {
			continue
		}
		i := slices.IndexFunc(w.membership(e.Room), func(l *operation) bool {
			return l.leaves() && l.ans.Seq >= e.Seq && w.precedes(l, o) && !w.mayHaveRejoined(e, l, o)
		})
		revealsNoEdit := withheld && !e.isEdit()
		if i < 0 || o.verb != RoomEdit || revealsNoEdit || !w.isPrivate(e.Room) {
			return
		}
		left = w.membership(e.Room)[i]
	}
	if left != nil {
		w.wrong(RuleFeedOutsider, f, e, left, "event %d shows an edit in %s from after %d was out",
			e.N, w.roomName(e.Room), w.uid)
	} else {
		w.wrong(RuleFeedAgreement, f, e, nil,
			"event %d shows message %d changed to %s, and its author made no such edit", e.N, e.Seq, quoted(f.body(e)))
	}
}

// roomOrder checks that between a join and a leave, each of a room's messages arrives exactly once and in order, either
// on its own or in a catch-up. No messages may arrive at other times.
func (w *follower) roomOrder(f *feed, e *push) {
	if e.Kind == PushUpgrade {
		w.upgrade = true
	}
	if e.variant != pushRoom || e.Kind == PushEdit || w.upgrade {
		return
	}
	if e.isErased() {
		w.advancePastErased(f, e)
		return
	}
	at, known := w.progressIn(e.Room)
	before := e.Seq - 1 // the sequence number that the feed must have reached
	if e.Kind == PushLeft {
		before = e.Seq
	}
	switch {
	case !known:
		if e.Kind != PushJoined && e.Kind != PushRoomEdit &&
			w.isExpectedSinceSignup(w.commands.messages[roomSeq{e.Room, before}]) {
			w.reportRoomGap(f, e, before)
		}
	case e.Kind == PushJoined:
		if at.member {
			w.wrong(RuleFeedRepeat, f, e, nil, "event %d joins %s, which the account has not left",
				e.N, w.roomName(e.Room))
		}
	case !at.member:
		w.wrong(RuleFeedOutsider, f, e, nil, "event %d is of %s, and by its own feed the account is no member",
			e.N, w.roomName(e.Room))
	case e.Kind == PushRoomEdit:
	case before > w.rooms.late.skip(e.Room, at.seq) && !at.isLowerBound:
		w.reportRoomGap(f, e, at.seq+1)
	case before < at.seq:
		w.wrong(RuleFeedRepeat, f, e, nil, "event %d goes back to message %d of %s, after message %d",
			e.N, e.Seq, w.roomName(e.Room), at.seq)
	}
	if e.Kind != PushRoomEdit {
		w.progress[e.Room] = roomProgress{round: w.round, member: e.Kind != PushLeft, seq: max(e.Seq, e.ToSeq)}
	}
}

func (w *follower) reportRoomGap(f *feed, e *push, seq uint64) {
	w.wrong(RuleFeedGap, f, e, w.commands.messages[roomSeq{e.Room, seq}],
		"message %d of %s is missing before event %d", seq, w.roomName(e.Room), e.N)
}

// progressIn returns the feed's position in a room, and whether that position is known.
func (w *follower) progressIn(id uint64) (at roomProgress, known bool) {
	if at := w.progress[id]; at.round == w.round {
		return at, true
	}
	if c := w.rooms.imports[id]; c.hasMember(w.uid) {
		return roomProgress{member: true, seq: c.last}, w.whole
	}
	if o := w.rooms.began[id]; o != nil && w.uid != 0 && (w.deviceUID[o.device] == w.uid || w.isParticipant(o)) {
		return roomProgress{member: true}, w.whole
	}
	return roomProgress{}, w.whole && !w.mayBeInitialMember(id) && !w.mayHaveJoinedAtSignup(id)
}

// isExpectedSinceSignup reports whether o posted a message in the original #general that this feed must contain, unless
// the feed shows that the account left.
func (w *follower) isExpectedSinceSignup(o *operation) bool {
	signup := w.signupOf[w.uid]
	if o == nil || o.postsNoticeIfChanged() || signup == nil || !w.whole {
		return false
	}
	joinedBefore := signup.joinsGeneral() && !w.mayBeGuest(w.uid) && w.precedes(signup, o)
	foundPlace := w.keys <= maxMembers && !w.commands.generalMayBeClosed
	isFirstGeneral := w.rooms.names[o.ans.Room] == general && w.rooms.began[o.ans.Room] == nil
	createsGeneral := func(c *operation) bool { return c.creates() && c.where == general }
	return joinedBefore && foundPlace && isFirstGeneral && !slices.ContainsFunc(w.commands.unanswered, createsGeneral)
}

// roomsComplete checks that, once all activity has stopped and deliveries have had time to finish, the feed contains
// the last message of each room that the account belongs to.
func (w *follower) roomsComplete() {
	if w.upgrade {
		return
	}
	for _, id := range slices.Sorted(maps.Keys(w.commands.lastMessages)) {
		last := w.commands.lastMessages[id]
		at, known := w.progressIn(id)
		behind := w.rooms.late.skip(id, at.seq) < last.postedSeq()
		known = known && !at.isLowerBound
		if !behind {
			continue
		}
		owedAsMember := known && (at.member || w.remainsMember(id, last.postedSeq()))
		if owedAsMember || (!known && w.isExpectedSinceSignup(last)) {
			w.wrong(RuleFeedComplete, w.rest, nil, last,
				"message %d of %s never came, nor a word that the account is out", last.postedSeq(), w.roomName(id))
		}
	}
}

// remainsMember reports whether the responses prove that the account joined a room before message seq and never left.
func (w *follower) remainsMember(id, seq uint64) bool {
	list := w.membership(id)
	blocks := w.commands.blocks[w.uid] || w.commands.blocks[0]
	return !w.mayHaveChangedMembership(roomCall.leaves, id) && !w.mayBeDeleted(id, forever) &&
		slices.ContainsFunc(list, func(o *operation) bool {
			surelyJoins := o.verb == RoomJoin || (o.verb == RoomInvite && !blocks)
			return o.ans.Seq < seq && surelyJoins &&
				!slices.ContainsFunc(list, func(l *operation) bool { return l.leaves() && l.ans.Seq >= o.ans.Seq })
		})
}
