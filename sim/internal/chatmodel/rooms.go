package chatmodel

import (
	"cmp"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/sim/internal/coverage"
)

const general = "#general"

// These notices identify the creator of a room whose creator is not stored.
const (
	createdNotice  = "created the room"
	archivedNotice = "archived the room"
)

func isRoomName(name string) bool { return strings.HasPrefix(name, "#") }

// IsGeneral reports whether the room is #general, which new accounts join.
func (v *Conversation) IsGeneral() bool { return v.key.now() == general }

// isSystemRoom reports whether the room belongs to the cluster, and so counts against no account's limits.
func (v *Conversation) isSystemRoom() bool { return v.IsGeneral() || v.key.now() == warningRoom }

// Active reports whether the conversation is a room or group DM that is not archived at a log position.
func (v *Conversation) Active(pos uint64) bool {
	return !v.IsDirect() && v.exists(pos) && !v.archived.at(pos)
}

// ManagedBy reports whether an account is an owner at a log position, or an administrator while the room has no owner.
// Nobody manages a group DM.
func (v *Conversation) ManagedBy(a *Account, pos uint64) bool {
	owners := filter(v.memberships, func(member *Membership) bool {
		return member.has(pos) && member.owner.at(pos) && !member.Account.ownershipSuspended.at(pos)
	})
	standsIn := len(owners) == 0 && a.admin.at(pos) && !v.IsGroup() && !v.Importing(pos)
	return standsIn || firstMatch(owners, func(member *Membership) bool { return member.Account == a }) != nil
}

// inviter returns the account that added the member, or nil if the member joined unaided or it is unknown.
func (member *Membership) inviter() *Account {
	return valueIf(member.addedBy != member.Account, member.addedBy)
}

// isNew reports whether another user added the member, who has read nothing by a log position.
func (member *Membership) isNew(pos uint64) bool {
	v := member.Conversation
	isAtStart := member.counts.at(pos).read <= member.Joined+valueIf(v.privateAt(pos), uint64(1))
	return !v.IsGroup() && member.inviter() != nil && (isAtStart || member.staysMarkedNew.at(pos))
}

// findRoom looks up a room at a log position, without an access check. Only active rooms can be found by name.
func (m *Model) findRoom(w chat.Where, pos uint64) *Conversation {
	if w.ID != 0 {
		v := m.Conversation(w.ID)
		return valueIf(v.exists(pos) && v.name.at(pos) != "" && !v.Deleted(pos), v)
	}
	key := lowerASCII(w.Name)
	if v := firstMatch(m.rooms, func(v *Conversation) bool { return v.oldName(key, pos) != nil }); v != nil {
		m.observer.RecordMark(coverage.OldNameUsed)
		return v
	}
	return firstMatch(m.rooms, func(v *Conversation) bool { return v.key.at(pos) == key && v.Active(pos) })
}

func (m *Model) addRoom(name string, private bool) *Conversation {
	v := &Conversation{ID: chat.ConversationID(m.stamp.Index), Private: private}
	m.setName(v, name)
	m.conversations = append(m.conversations, v)
	m.rooms = append(m.rooms, v)
	return v
}

func (m *Model) joinGeneral(a *Account) { m.joinIfOpen(m.findRoom(chat.Where{Name: general}, Now), a) }

func (m *Model) joinIfOpen(v *Conversation, a *Account) {
	full := func(limit string) bool { return m.settings.limitReached(limit, m.LimitUsage(limit, a, a, v)) }
	mayJoin := v != nil && !v.Private && !a.Guest() && v.Member(a, Now) == nil
	if mayJoin && !full("max-members") && !full("cluster-memberships") {
		m.addMembership(v, a).addedBy = valueIf(v.autoJoin.now(), a)
	}
}

// validateRoomMessage checks a message to a room or group DM. v is nil if it doesn't exist.
func (m *Model) validateRoomMessage(by *Account, v *Conversation, c chat.Send) chat.Result {
	switch {
	case !v.readableBy(by, Now), c.ToUID != 0 && uint64(c.ToUID) != uint64(v.ID):
		return errorResult(chat.NoSuchRoom)
	case v.Member(by, Now) == nil:
		return errorResult(chat.NotMember)
	case m.validateBody(c.Body) != chat.OK:
		return errorResult(m.validateBody(c.Body))
	case c.ReplyTo != 0 && (c.ReplyTo < v.FirstReadableSeq(by, Now) || c.ReplyTo > v.Last()):
		return errorResult(chat.NoSuchMessage)
	case v.allowsOnlyReplies(by, Now) && c.Placement != chat.InThread:
		return chat.Result{Code: chat.NotAllowed, Label: "owners-only"}
	}
	return chat.Result{}
}

// sendToRoom sends a message to a room or group DM. v is nil if it doesn't exist.
func (m *Model) sendToRoom(e *Entry, by *Account, v *Conversation, c chat.Send) chat.Result {
	if r := m.validateRoomMessage(by, v, c); r.Code != chat.OK {
		return r
	}
	r := m.postToRoom(v, by, chat.Message{Body: c.Body, ReplyTo: c.ReplyTo, Placement: c.Placement})
	m.countMentions(v, by, m.expected.message, m.quotedAuthor(e, v.Member(by, Now), c))
	return m.withUnreachedMembers(r)
}

// quotedAuthor returns the author whom a quoting reply mentions, or nil. The leader must have attached the quoted
// message to the log entry.
func (m *Model) quotedAuthor(e *Entry, by *Membership, c chat.Send) *Account {
	if c.ReplyTo == 0 || c.Placement != chat.InConversation {
		return nil
	}
	quoted := by.Conversation.Messages[c.ReplyTo-1]
	if !m.hasAttachedMessage(e.Evidence.Message, by, quoted) {
		m.expected.evidenceAvailableAt = max(m.expected.evidenceAvailableAt, m.level.changed())
		return nil
	}
	if quoted.Notice || quoted.Author == by.Account.UID {
		return nil
	}
	m.observer.RecordMark(coverage.QuoteMentioned)
	return m.Account(quoted.Author)
}

func (m *Model) postToRoom(v *Conversation, by *Account, msg chat.Message) chat.Result {
	r := m.appendMessage(v, by, msg)
	for _, member := range v.Members {
		if member.Account == by {
			member.staysMarkedNew.set(m.stamp.Index, false)
		}
		if member.hasJoinEvent && member.lastSeqInFeed == r.Seq-1 && m.hasFeedSpace(member.Account) {
			member.lastSeqInFeed = r.Seq
			m.addEvent(member.Account, v, chat.MessageEvent, r.Seq, r.Seq)
		}
	}
	return r
}

func (m *Model) postNotice(v *Conversation, by *Account, text string) chat.Result {
	return m.postToRoom(v, by, chat.Message{Body: text, Notice: true})
}

func validateTopic(topic string) chat.Code {
	return cmp.Or(valueIf(!isValidText(topic), chat.BadText), valueIf(len(topic) > 512, chat.TooLarge))
}

func (m *Model) createRoom(by *Account, c chat.ChangeRoom) chat.Result {
	switch name := c.Room.Name; {
	case by.Guest():
		return errorResult(chat.NotAllowed)
	case !m.isValidRoomName(name):
		return errorResult(chat.BadName)
	case m.findRoom(chat.Where{Name: name}, Now) != nil:
		return errorResult(chat.NameTaken)
	case lowerASCII(name) == general && !by.Admin():
		return errorResult(chat.NotAllowed)
	}
	if r := cmp.Or(m.checkRoomLimits(by, by, nil), errorResult(validateTopic(c.Topic))); r.Code != chat.OK {
		return r
	}
	v := m.addRoom(c.Room.Name, c.Private)
	v.Creator = valueIf(!v.IsGeneral(), by)
	v.topic.set(m.stamp.Index, c.Topic)
	m.addMembership(v, by).owner.set(m.stamp.Index, true)
	return m.postNotice(v, by, createdNotice)
}

func (m *Model) changeRoom(by *Account, c chat.ChangeRoom) chat.Result {
	if c.Op == chat.CreateRoom {
		return m.createRoom(by, c)
	}
	v := m.findRoom(c.Room, Now)
	user := by
	if c.Op == chat.InviteMember || c.Op == chat.RemoveMember || c.Op == chat.SetMemberRole {
		user = m.findVisible(by, c.User, Now)
	}
	if code := m.validateRoomChange(v, by, user, c.Op); code != chat.OK {
		return errorResult(code)
	}
	switch c.Op {
	case chat.SetTopic:
		if code := validateTopic(c.Topic); code != chat.OK {
			return errorResult(code)
		}
		v.topic.set(m.stamp.Index, c.Topic)
		return m.postNotice(v, by, cmp.Or(valueIf(c.Topic == "", "removed the topic"), "set the topic: "+c.Topic))
	case chat.ArchiveRoom:
		m.archive(v)
		return m.postNotice(v, by, archivedNotice)
	}
	return m.changeMember(v, by, user, c)
}

// validateRoomChange checks a room change, in the order given in docs/internals/rules/rooms.md. A non-member can't distinguish a
// private room from one that doesn't exist.
func (m *Model) validateRoomChange(v *Conversation, by, user *Account, op chat.RoomOp) chat.Code {
	if v == nil || (v.archived.now() && op != chat.LeaveRoom) {
		return chat.NoSuchRoom
	}
	forManagers := op != chat.JoinRoom && op != chat.LeaveRoom && op != chat.InviteMember
	manages := forManagers && v.ManagedBy(by, Now)
	switch {
	case !manages && !v.readableBy(by, Now):
		return chat.NoSuchRoom
	case v.IsGroup() && v.Active(Now), op == chat.InviteMember && by.Guest():
		return chat.NotAllowed
	case user == nil:
		return chat.NoSuchUser
	case !manages && op != chat.JoinRoom && v.Member(by, Now) == nil:
		return chat.NotMember
	case (op == chat.RemoveMember || op == chat.SetMemberRole) && v.Member(user, Now) == nil:
		return chat.NotMember
	case op == chat.RemoveMember && !manages && v.Member(user, Now).isGuestOf(by, Now):
		m.observer.RecordMark(coverage.GuestRemovedByInviter)
	case forManagers && !manages:
		return chat.NotAllowed
	}
	if member := v.Member(by, Now); manages && (member == nil || !member.owner.now()) {
		m.observer.RecordMark(coverage.RoomAdministered)
	}
	return chat.OK
}

func (m *Model) changeMember(v *Conversation, by, user *Account, c chat.ChangeRoom) chat.Result {
	r := chat.Result{Conversation: v.ID, UID: user.UID, Seq: v.Last()}
	member := v.Member(user, Now)
	notice := ""
	switch {
	case c.Op == chat.SetMemberRole:
		m.setOwner(member, c.Owner)
	case c.Op == chat.LeaveRoom || c.Op == chat.RemoveMember:
		m.removeMember(member, user != by)
		if user != by {
			m.dropFromSharedInvites(v, user)
		}
		notice = cmp.Or(valueIf(user == by, "left the room"), "removed "+user.Name)
	case member == nil:
		if refused := m.checkRoomLimits(by, user, v); refused.Code != chat.OK {
			return refused
		}
		if !user.Blocks(by, Now) {
			m.addMember(v, user, by)
			notice = "added " + user.Name
		}
	}
	third := firstMatch(v.Members, func(member *Membership) bool { return member.Account != by && member.Account != user })
	othersMustKnow := v.Private && v.Active(Now)
	botJoins := c.Op == chat.JoinRoom && member == nil && by.IsIntegration()
	if botJoins && third != nil {
		m.observer.RecordMark(coverage.BotJoinAnnounced)
		notice = "joined the room"
		othersMustKnow = true
	}
	if notice != "" && othersMustKnow {
		m.postMembershipNotice(v, by, notice)
		r.Date = m.stamp.Date
	} else if notice != "" {
		m.pushGuestCount(v, user)
	}
	return r
}

// postMembershipNotice posts a notice about a new or former member. The notice alone doesn't make the room unread for anyone.
func (m *Model) postMembershipNotice(v *Conversation, by *Account, text string) {
	m.observer.RecordMark(coverage.MembersAnnounced)
	for _, member := range v.Members {
		if member.unread(Now) == 0 {
			wasNew := member.isNew(Now) && !member.hasWritten()
			member.read = v.Last() + 1
			member.untrackedOwnCount = 0
			m.updateUnreadCounts(member)
			if wasNew && !member.isNew(Now) {
				member.staysMarkedNew.set(m.stamp.Index, true)
			}
		}
	}
	m.postNotice(v, by, text)
}

func (m *Model) addMember(v *Conversation, a, maker *Account) {
	member := m.addMembership(v, a)
	member.hasJoinEvent = false
	member.addedBy = maker
	if m.hasFeedSpace(a) {
		m.addDeferredEvents(member)
	}
}

func (m *Model) setOwner(member *Membership, owner bool) {
	v := member.Conversation
	if member.owner.now() != owner && member.isFeedUpToDate() && m.hasFeedSpace(member.Account) {
		m.addEvent(member.Account, v, cmp.Or(valueIf(owner, chat.OwnerEvent), chat.MemberEvent), v.Last(), v.Last())
	}
	member.owner.set(m.stamp.Index, owner)
}

// removeMember ends a membership. It adds an event about that to the account's event feed only if the feed already has
// the event for joining.
func (m *Model) removeMember(member *Membership, removed bool) {
	if v := member.Conversation; member.hasJoinEvent {
		if !member.isFeedUpToDate() {
			m.observer.RecordMark(coverage.RoomLeftBehind)
		}
		m.addDeferredEvents(member)
		m.addEvent(member.Account, v, cmp.Or(valueIf(removed, chat.RemovedEvent), chat.LeftEvent), v.Last(), v.Last())
	} else {
		m.observer.RecordMark(coverage.MembershipEndedUnannounced)
	}
	m.endMembership(member)
}

func (m *Model) endMembership(member *Membership) {
	v := member.Conversation
	a := member.Account
	others := func(other *Membership) bool { return other != member }
	member.until = m.stamp.Index
	v.Members = filter(v.Members, others)
	a.rooms = filter(a.rooms, others)
	for _, p := range valueIf(v.Private, m.tokensHeldBy(a, Now)) {
		if p.Room == v {
			m.pause(p, chat.PausedByDeparture)
		}
	}
	if v.IsGroup() && v.Active(Now) {
		m.observer.RecordMark(coverage.GroupArchived)
	}
	if v.IsGroup() || (v.Private && len(v.Members) == 0) {
		m.archive(v)
	}
}

// cleanRooms applies a CleanRooms. No simulation run reaches the default limit of 1,000 rooms per command.

func (m *Model) cleanRooms(c chat.CleanRooms) (r chat.Result) {
	if c.Name == "" {
		r.Seq = m.archiveAll(m.sizes.Cleaned, func(v *Conversation) bool {
			return len(v.Members) == 0 && !v.IsGeneral() && (v.Creator == nil || !v.Creator.Exists())
		})
		return r
	}
	wantsLiving := m.AccountNamed(c.Name, Now) != nil && !c.Deleted
	meant := filter(m.accountsEverNamed(c.Name), func(a *Account) bool { return a.Exists() == wantsLiving })
	if len(meant) == 0 {
		return errorResult(chat.NoSuchUser)
	}
	theirs := func(v *Conversation) bool { return v.createdBy(meant) }
	spares := !c.Spam
	r.Seq = m.archiveAll(m.sizes.Cleaned, func(v *Conversation) bool { return theirs(v) && (!spares || !v.IsGroup()) })
	for _, v := range filter(m.rooms, theirs) {
		if spares && (v.IsGroup() || (v.Private && v.Last() > 1)) {
			reader := firstMatch(v.Members, func(member *Membership) bool {
				return member.invitedBy(meant) && !member.hasWritten()
			})
			r.Queued += valueIf((v.IsGroup() && v.Active(Now)) || reader != nil, uint64(1))
			continue
		}
		r.Discarded += m.removeSilentMembers(v.Members, m.sizes.Cleaned-
			int(r.Seq+r.Discarded), true, func(member *Membership) bool {
			return member.invitedBy(meant)
		})
	}
	return r
}

func (m *Model) leaveRooms(by *Account, c chat.LeaveRooms) chat.Result {
	meant := m.accountsEverNamed(c.InvitedBy)
	if c.InvitedBy != "" && len(meant) == 0 && !by.Guest() {
		return errorResult(chat.NoSuchUser)
	}
	stays := func(member *Membership) bool {
		return member.Conversation.IsGroup() && member.Conversation.Active(Now)
	}
	spared := count(by.rooms, func(member *Membership) bool {
		return stays(member) && member.invitedBy(meant) && !member.hasWritten()
	})
	return chat.Result{Queued: uint64(spared),
		Discarded: m.removeSilentMembers(by.rooms, m.sizes.Cleaned, false, func(member *Membership) bool {
			return (member.invitedBy(meant) && !stays(member)) || (c.InvitedBy == "" && !member.Conversation.Active(Now))
		})}
}

// createdBy reports whether one of the accounts is known to have created the room. If the creator left below level
// Teams, this is known only for a room that contains nothing but the creator's notices of creating and archiving it.
func (v *Conversation) createdBy(accounts []*Account) bool {
	if v.Creator != nil || v.isSystemRoom() || v.Source != "" {
		return slices.Contains(accounts, v.Creator)
	}
	founder := v.memberships[0].Account
	end := v.Messages[v.Last()-1]
	hasOnlyNotices := v.Last() == 1 || (v.Last() == 2 && end.Author == founder.UID && end.Body == archivedNotice)
	return slices.Contains(accounts, founder) && hasOnlyNotices
}

// invitedBy reports whether one of the accounts added the member. If the inviter is unknown, it assumes the room's
// creator.
func (member *Membership) invitedBy(accounts []*Account) bool {
	return slices.Contains(accounts, member.inviter()) ||
		(member.addedBy == nil && member.Conversation.createdBy(accounts))
}

// removeSilentMembers ends the matching memberships whose members have written no message, up to a maximum, and returns their
// number.
func (m *Model) removeSilentMembers(list []*Membership, most int, removed bool, due func(*Membership) bool) uint64 {
	list = filter(list, func(member *Membership) bool { return due(member) && !member.hasWritten() })
	list = list[:min(len(list), most)]
	for _, member := range list {
		m.observer.RecordMark(coverage.InvitationUndone)
		m.removeMember(member, removed)
	}
	return uint64(len(list))
}

func (m *Model) archiveAll(most int, due func(*Conversation) bool) uint64 {
	list := filter(m.rooms, func(v *Conversation) bool { return v.Active(Now) && due(v) })
	if len(list) > most {
		slices.SortFunc(list, func(a, b *Conversation) int { return cmp.Compare(lowerASCII(a.Name), lowerASCII(b.Name)) })
		list = list[:most]
	}
	for _, v := range list {
		m.observer.RecordMark(coverage.RoomsCleaned)
		m.archive(v)
	}
	return uint64(len(list))
}

// archiveExcessRooms archives a deleted account's empty rooms if it has more active rooms than max-rooms, even if that limit
// is disabled.
func (m *Model) archiveExcessRooms(a *Account) {
	if m.LimitUsage("max-rooms", a, a, nil) > m.settings.limits["max-rooms"] {
		m.archiveAll(m.sizes.ExcessRooms, func(v *Conversation) bool { return v.Creator == a && len(v.Members) == 0 })
	}
}
