package sim

import (
	"slices"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
)

// More of three checkers, for what the judge cannot see of rooms.
//
//   - "feed": every member's feed gets each message once, whether a device reads it or not. A room writes there exactly while
//     few enough events wait.
//   - "answers": pages, lists and unread counts are those of the position that they name, with mentions.
//   - "accounts": exactly the administrators manage a room without an owner, and a message can be edited for exactly a day.

// allowedInRoom looks at the result of a command, before the ledger of rooms follows it.
func (k *checks) allowedInRoom(at raft.Index, by chat.UID, cmd chat.Command) {
	switch c := cmd.(type) {
	case chat.ChangeRoom:
		if c.Op == chat.SetTopic || c.Op == chat.ArchiveRoom || c.Op == chat.RemoveMember || c.Op == chat.SetMemberRole {
			k.managedRoom(at, by, k.named(by, c.Room))
		}
	case chat.Edit:
		k.editedInTime(at, k.named(by, c.In), c.Seq)
	case chat.Unsend:
		k.editedInTime(at, k.named(by, c.In), c.Seq)
	}
}

// named is the conversation of the command that has just run, or nil.
func (k *checks) named(by chat.UID, where chat.Where) *conversationRecord {
	if id := k.ledger.outcome.Result.Conversation; id != 0 {
		return k.rooms.conversation(id)
	}
	found, _ := k.ledger.chat.Find(by, where)
	return k.rooms.conversation(found.ID)
}

func (k *checks) managedRoom(at raft.Index, by chat.UID, v *conversationRecord) {
	code := k.ledger.outcome.Result.Code
	if v == nil || code != chat.OK && code != chat.NotAllowed {
		return
	}
	k.looked(ofAccounts)
	k.w.markIf(k.administers(by, v), RoomAdministered, k.w.servers[0].name)
	if may := k.manages(by, v); may != (code == chat.OK) {
		k.fail(ofAccounts, "entry %d comes to %q; account %d may manage the room: %t", at, code, by, may)
	}
}

func (k *checks) administers(uid chat.UID, v *conversationRecord) bool {
	return k.ledger.rights.admins[uid] && !slices.ContainsFunc(v.present(), func(m *memberRecord) bool { return m.owner })
}

func (k *checks) manages(uid chat.UID, v *conversationRecord) bool {
	return k.administers(uid, v) || v.member(uid) != nil && v.member(uid).owner
}

func (k *checks) editedInTime(at raft.Index, v *conversationRecord, seq uint64) {
	code := k.ledger.outcome.Result.Code
	if code != chat.OK && code != chat.TooLate && code != chat.Unsent {
		return
	}
	k.looked(ofAccounts)
	want := chat.OK
	switch {
	case v == nil || seq == 0 || seq > v.last():
		want = chat.NoSuchMessage
	case k.between(v.messages[seq-1].at, at) >= day:
		want = chat.TooLate
		k.w.mark(EditTooLate, k.w.servers[0].name)
	case k.textAt(uint64(v.messages[seq-1].at), uint64(at)).Body == "":
		want = chat.Unsent
		k.w.mark(EditOfUnsent, k.w.servers[0].name)
	}
	if code != want {
		k.fail(ofAccounts, "entry %d, an edit of message %d, comes to %q instead of %q", at, seq, code, want)
	}
}

// toldToRetry demands that an edit gets E_RETRY only if its message was not committed when the call came.
func (k *checks) toldToRetry(s *server, c *openCall, r *replica.Reply, by chat.UID) {
	edit, ok := c.Command.(chat.Edit)
	if !ok || r.Code != string(chat.Retry) || r.Replayed || k.attempts[c.command].calls() > 1 {
		return
	}
	found, _ := k.ledger.chat.Find(by, edit.In)
	if all := k.ledger.threads[found.ID]; edit.Seq-1 < uint64(len(all)) && all[edit.Seq-1] <= uint64(c.told) {
		k.fail(ofAnswers, "n%d refuses to edit message %d with %s, though clients had been told of it when the call came", s.id, edit.Seq, r.Code)
	}
}

// hasSpace says that rooms write into the feed of an account.
func (k *checks) hasSpace(a *accountRecord) bool {
	return a.length-a.cursor < uint64(min(roomQueue, (k.ledger.chat.Settings().MaxQueue+1)/2))
}

// fannedOut looks at the events of an entry, and demands that nothing waits for a feed that has space.
func (k *checks) fannedOut(at raft.Index) {
	k.looked(ofFeed)
	k.editTold(at)
	events := k.ledger.outcome.Events
	for i, e := range events {
		if v := k.rooms.conversation(e.Conversation); v != nil && !v.isDirect() {
			k.roomEvent(at, v, &e, i > 0 && events[i-1].Kind == chat.JoinedEvent && e.Kind == chat.CatchUpEvent)
		}
		if a := k.rooms.account(e.Account); a != nil {
			a.length = e.N
		}
	}
	for _, v := range k.rooms.conversations {
		if v.isDirect() {
			continue
		}
		for _, m := range v.members {
			switch {
			case m.until == 0 && (!m.announced || m.fed < v.last()) && k.hasSpace(m.accountRecord):
				k.fail(ofFeed, "after entry %d the feed of account %d has space, and lacks the join or a message: it has room %d up to %d of %d", at, m.uid, v.id, m.fed, v.last())
			case m.until == at && m.announced && k.rooms.account(m.uid) != nil:
				k.fail(ofFeed, "entry %d takes account %d out of room %d, and does not tell it", at, m.uid, v.id)
			}
		}
	}
}

// editTold demands an event of an edit for exactly those who may read the message, have space, and do not block it.
func (k *checks) editTold(at raft.Index) {
	out := &k.ledger.outcome
	if out.Edited == nil {
		return
	}
	v := k.rooms.conversation(out.Edited.Conversation)
	for _, m := range v.present() {
		due := m.hidden < out.Edited.Seq && k.hasSpace(m.accountRecord) && !(v.isDirect() && m.blocks[out.Edited.Author])
		if told := slices.ContainsFunc(out.Events, func(e chat.Event) bool { return e.Account == m.uid }); told != due {
			k.fail(ofFeed, "entry %d edits message %d of conversation %d; account %d is told: %t, is to be: %t", at, out.Edited.Seq, v.id, m.uid, told, due)
		}
	}
}

// roomEvent follows an event. A catch-up that comes with its join, or with the leave, needs no space.
func (k *checks) roomEvent(at raft.Index, v *conversationRecord, e *chat.Event, withJoin bool) {
	m := firstOf(v.members, func(m *memberRecord) bool { return m.uid == e.Account && (m.until == 0 || m.until == at) })
	if m == nil {
		k.fail(ofFeed, "entry %d gives account %d an event of room %d, of which it is no member", at, e.Account, v.id)
		return
	}
	follows, on := m.announced, k.w.servers[0].name
	switch e.Kind {
	case chat.JoinedEvent:
		k.w.markIf(m.since < at, RoomJoinDeferred, on)
		follows, m.announced = !m.announced && e.From == m.fed, true
	case chat.MessageEvent, chat.CatchUpEvent:
		k.w.markIf(e.Kind == chat.CatchUpEvent, RoomCatchUp, on)
		k.w.markIf(m.until != 0, RoomLeftBehind, on)
		follows, m.fed = follows && e.From == m.fed+1 && e.To == v.lastFor(m), e.To
	case chat.LeftEvent, chat.RemovedEvent:
		follows, m.announced = follows && m.until == at && m.fed == v.lastFor(m), false
	}
	switch {
	case !follows:
		k.fail(ofFeed, "entry %d gives account %d event %d of room %d, from %d to %d, which does not continue its feed", at, e.Account, e.N, v.id, e.From, e.To)
	case m.until == 0 && !withJoin && !k.hasSpace(m.accountRecord):
		k.fail(ofFeed, "entry %d gives account %d an event of room %d, though %d events wait", at, e.Account, v.id, m.length-m.cursor)
	}
}

// hiddenFrom is the last number that an account may not read at a position. It demands that it may read the conversation at all.
func (k *checks) hiddenFrom(uid chat.UID, id chat.ConversationID, at raft.Index) uint64 {
	v := k.rooms.conversation(id)
	if v == nil || !v.private {
		return 0
	}
	m := v.memberAt(uid, at)
	if m == nil {
		k.fail(ofAnswers, "account %d is shown the private conversation %d, and is no member at entry %d", uid, id, at)
		return 0
	}
	return m.hidden
}

// listed looks at the answer to a query for conversations or rooms.
func (k *checks) listed(uid chat.UID, q replica.Query, r *replica.Reply) {
	if _, members := q.(replica.ListMembers); members { // the judge's
		return
	}
	list := r.Listing.Conversations
	for i := range list {
		k.counted(uid, &list[i], r.Pos.Index)
	}
	if q != (replica.ListConversations{}) {
		return
	}
	for _, v := range k.rooms.conversations {
		if !v.isDirect() && v.memberAt(uid, r.Pos.Index) != nil && !slices.ContainsFunc(list, func(s chat.Summary) bool { return s.ID == v.id }) {
			k.fail(ofAnswers, "the conversations of account %d lack room %d at entry %d", uid, v.id, r.Pos.Index)
		}
	}
}

// counted looks at the read mark and the unread counts that an account is told, by a list or on its feed.
func (k *checks) counted(uid chat.UID, s *chat.Summary, at raft.Index) {
	k.looked(ofAnswers)
	if *s != (chat.Summary{ID: s.ID}) {
		k.hiddenFrom(uid, s.ID, at)
	}
	var want unreadCount
	if v := k.rooms.conversation(s.ID); v != nil && v.memberAt(uid, at) != nil {
		want = v.memberAt(uid, at).countAt(at)
	}
	k.w.markIf(want.mentions > 0, MentionCounted, k.w.servers[0].name)
	if want != (unreadCount{want.since, s.Read, s.Unread, s.Mentions}) {
		k.fail(ofAnswers, "account %d is told mark %d, %d unread and %d mentions of conversation %d; at entry %d they are %d, %d and %d",
			uid, s.Read, s.Unread, s.Mentions, s.ID, at, want.mark, want.unread, want.mentions)
	}
}
