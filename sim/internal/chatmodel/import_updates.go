package chatmodel

import (
	"cmp"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/sim/internal/coverage"
)

// This file models updates of finished imports, as specified in docs/internals/rules/imports.md. Each step of an update
// carries the version of the message that the importer has read (its basis). The model uses its own copy of the message
// instead, so it detects when core trusts an outdated basis.

// importUpdate is the import of a newer export. Its span runs from the entry that opens it to the entry that ends or
// invalidates it.
type importUpdate struct {
	logRange
	steps []uint64 // log positions of the applied steps
}

// importUpdateChanges holds the changes that import updates have made to a conversation.
type importUpdateChanges struct {
	lateMessages []*Message
	madePrivate  uint64 // index of the entry that made the room private
}

func (v *Conversation) privateAt(pos uint64) bool { return v.Private && pos >= v.madePrivate }

// ImportedMessages returns the imported messages in import order. An ordinal is a 1-based index into this list.
func (v *Conversation) ImportedMessages() []*Message {
	return slices.Concat(v.Messages[:v.importedCount(Now)], v.lateMessages)
}

// importedMessageAt returns the imported message with an ordinal, or nil.
func (v *Conversation) importedMessageAt(ordinal uint64) *Message {
	if list := v.ImportedMessages(); ordinal-1 < uint64(len(list)) {
		return list[ordinal-1]
	}
	return nil
}

func (msg *Message) isEdited() bool {
	return slices.ContainsFunc(msg.Edits, func(e Edit) bool { return !e.imported })
}

// ImportBasis returns what an importer would currently read for a message.
func (v *Conversation) ImportBasis(ordinal uint64) (b chat.ImportBasis) {
	if msg := v.importedMessageAt(ordinal); msg != nil {
		b = chat.ImportBasis{Message: msg.Message, Revised: msg.isEdited(), Unsent: msg.At(Now).Body == ""}
		b.Message.Body = ""
		b.Message.Edited = 0
		b.Message.Program = false
		b.Written = msg.Index
		for _, e := range msg.Edits {
			b.Written = max(b.Written, valueIf(e.imported, e.Index))
		}
		if len(msg.storedActivity) > 0 {
			b.Activity = msg.storedActivity[len(msg.storedActivity)-1]
		}
	}
	return b
}

func (m *Model) currentImportUpdate() *importUpdate {
	return cmp.Or(firstMatch(m.updates, func(u *importUpdate) bool { return u.until == 0 }), &importUpdate{})
}

// OpenImportUpdate returns the entry that began the open update, or 0, and how many steps that update has had.
func (m *Model) OpenImportUpdate() (since, steps uint64) {
	return m.currentImportUpdate().since, uint64(len(m.currentImportUpdate().steps))
}

// HasApplied reports whether an imported message or update step has taken effect by a log position.
func (m *Model) HasApplied(c *chat.ImportMessage, pos uint64) bool {
	if c.Late.Update == 0 {
		return m.Conversation(c.Conversation).HasImported(c.Seq, pos)
	}
	u := firstMatch(m.updates, func(u *importUpdate) bool { return u.since == c.Late.Update })
	return u != nil && c.Late.Step-1 < uint64(len(u.steps)) && u.steps[c.Late.Step-1] <= pos
}

// invalidateUpdate ends the open update if its importer may have read msg, which is changing. A nil msg means the whole
// conversation.
func (m *Model) invalidateUpdate(v *Conversation, msg *Message) {
	if u := m.currentImportUpdate(); v.Source != "" && uint64(v.ID) < u.since &&
		(msg == nil || slices.Contains(v.ImportedMessages(), msg)) {
		u.until = m.stamp.Index
	}
}

func (m *Model) updateImport(c chat.UpdateImport) chat.Result {
	if u := m.currentImportUpdate(); c.End == 0 || c.End == u.since {
		u.until = m.stamp.Index
	}
	if c.End != 0 {
		return chat.Result{}
	}
	m.updates = append(m.updates, &importUpdate{logRange: logRange{since: m.stamp.Index}})
	return chat.Result{Seq: m.stamp.Index}
}

func (m *Model) applyUpdateStep(e *Entry, c chat.ImportMessage, got *chat.Outcome) (code chat.Code) {
	v := m.Conversation(c.Conversation)
	u := m.currentImportUpdate()
	switch {
	case v == nil || v.Source == "" || v.Deleted(Now):
		return chat.NoSuchRoom
	case c.Late.Update != u.since:
		m.observer.RecordMark(coverage.UpdateOutdated)
		return chat.Retry
	case m.HasApplied(&c, Now):
		return chat.OK
	case c.Late.Step != uint64(len(u.steps))+1, m.IsSweeping():
		return chat.Retry
	case c.Late.Amends:
		code = m.amendImportedMessage(v, c)
	default:
		code = m.addLateMessage(e, v, c, got)
	}
	if code == chat.OK {
		u.steps = append(u.steps, m.stamp.Index)
		m.expected.changedCounts = nil
		for _, member := range valueIf(c.Late.Shows, v.Members) {
			if member.Account.Exists() && v.FirstReadableSeq(member.Account, Now) <= v.Last() {
				m.expectUnreadPush(member.Account, v.ID)
			}
		}
	}
	return code
}

func (m *Model) copyCurrentActivity(msg *Message) *pendingActivity {
	s := &pendingActivity{m.Conversation(msg.Conversation), msg, *msg.activityAt(Now)}
	s.reactions = slices.Clone(s.reactions)
	s.emoji = slices.Clone(s.emoji)
	s.followers = slices.Clone(s.followers)
	return s
}

func (m *Model) addLateMessage(e *Entry, v *Conversation, c chat.ImportMessage, got *chat.Outcome) chat.Code {
	author := cmp.Or(m.Account(c.Author), &Account{})
	answered := cmp.Or(v.importedMessageAt(max(c.Root, c.Quote)), &Message{})
	if author.Erased(Now) || c.Body == "" {
		c.Body = ""
		c.Edited = false
		c.Reactions = nil
		c.PinnedBy = 0
	}
	switch {
	case c.Seq != uint64(len(v.ImportedMessages()))+1:
		return chat.Retry
	case v.partners[0] != 0 && !slices.Contains(v.partners[:], c.Author):
		return chat.NotMember
	case c.Root != 0 && (answered.Seq <= v.ErasedThrough(Now) || answered.Placement != chat.InConversation):
		return chat.NoSuchMessage
	case c.Body != "" && m.validateBody(c.Body) != chat.OK:
		return m.validateBody(c.Body)
	}
	m.observer.RecordMark(coverage.LateImported)
	for _, member := range v.Members {
		if member.unread(Now) == 0 {
			member.read = v.Last() + 1
			member.untrackedOwnCount = 0
			m.updateUnreadCounts(member)
		}
		member.lastSeqInFeed += valueIf(member.isFeedUpToDate(), uint64(1))
		member.delivered += valueIf(member.delivered == v.Last(), uint64(1))
	}
	msg := m.writeImported(v, author, c, answered.Seq, got)
	v.lateMessages = append(v.lateMessages, msg)
	m.importActivities(e, v, chat.ImportMessage{Reactions: c.Reactions, PinnedBy: c.PinnedBy}, got)
	if c.Root != 0 {
		m.addLateReply(m.copyCurrentActivity(answered), msg)
	}
	return chat.OK
}

func (m *Model) addLateReply(root *pendingActivity, msg *Message) {
	for _, by := range append([]*Message{msg}, valueIf(len(root.replies) == 0, []*Message{root.msg})...) {
		if a := m.Account(by.Author); a != nil && a.Exists() && root.followerIndex(a) < 0 {
			root.follow(a, msg.Seq)
		}
	}
	kept := root.replies[max(len(root.replies)-m.sizes.KeptNumbers, 0):]
	for i, f := range root.followers {
		if f.readThroughSeq != 0 && firstMatch(kept, func(r *Message) bool {
			return r.Seq > f.readThroughSeq && r.Author != f.account.UID
		}) == nil {
			root.followers[i].readThroughSeq = msg.Seq
		}
	}
	root.replies = append(slices.Clip(root.replies), msg)
	m.saveActivity(root, false)
}

func (m *Model) amendImportedMessage(v *Conversation, c chat.ImportMessage) chat.Code {
	msg := v.importedMessageAt(c.Seq)
	switch {
	case msg == nil || msg.Seq <= v.ErasedThrough(Now):
		return chat.NoSuchMessage
	case msg.At(Now).Body == "":
		return chat.OK
	case c.Body == "" || msg.isEdited():
	case m.validateBody(c.Body) != chat.OK:
		return m.validateBody(c.Body)
	default:
		msg.Edits = append(msg.Edits, Edit{Index: m.stamp.Index, Body: c.Body, imported: true})
		v.firstEdit = cmp.Or(v.firstEdit, m.stamp.Index)
	}
	m.observer.RecordMark(coverage.ImportAmended)
	s := m.copyCurrentActivity(msg)
	for _, r := range c.Late.Withdrawn {
		s.reactions = slices.DeleteFunc(s.reactions, func(given reaction) bool {
			return given.emoji == plainEmoji(r.Emoji) && slices.Contains(r.By, given.by.UID)
		})
	}
	s.emoji = slices.DeleteFunc(s.emoji, func(emoji string) bool { return len(s.reactors(emoji)) == 0 })
	if author := m.Account(c.Author); author != nil && author.Erased(Now) { // real importers name no author here
		c.Reactions = nil
		c.PinnedBy = 0
	}
	m.importReactions(s, c.Reactions)
	s.pinnedBy = valueIf(!c.Late.Unpins, cmp.Or(s.pinnedBy, m.Account(c.PinnedBy)))
	m.saveActivity(s, false)
	return chat.OK
}

func (m *Model) adjustImport(c chat.AdjustImport) (r chat.Result) {
	v := m.Conversation(c.Room)
	a := m.Account(c.User)
	auditText := ""
	switch {
	case !v.isRoom(Now) || v.Source == "" || v.Deleted(Now) || v.Importing(Now) != (c.Op == chat.AdjustRecordRestore):
		return errorResult(chat.NoSuchRoom)
	case c.Op == chat.AdjustRecordRestore:
		m.expected.auditPrefix = "restored " + v.Name
	case c.Op <= chat.AdjustRemoveMember:
		return m.adjustMember(v, a, c.Op)
	case c.Op == chat.AdjustTopic:
		auditText = valueIf(v.topic.now() != c.Text, "set the topic")
		v.topic.set(m.stamp.Index, c.Text)
	case v.IsGeneral(), c.Op == chat.AdjustName && v.archived.now(),
		c.Op == chat.AdjustReopen && v.Private && len(v.Members) == 0:
		return errorResult(chat.NotAllowed)
	case c.Op == chat.AdjustMakePrivate && !v.Private:
		auditText = "made"
		m.makePrivate(v)
	case c.Op == chat.AdjustArchive && !v.archived.now():
		auditText = "archived"
		m.archive(v)
	case c.Op == chat.AdjustReopen:
		auditText, r = m.unarchive(v)
	case c.Op == chat.AdjustName:
		auditText, r = m.rename(v, c.Text)
	}
	if auditText != "" {
		// The audit log and a notice share only their first word.
		verb, _, _ := strings.Cut(auditText, " ")
		m.expected.auditPrefix = verb + " "
		v.configuredAt = m.stamp.Index
		r.Conversation = v.ID
		for _, member := range v.Members {
			m.expectUnreadPush(member.Account, v.ID)
		}
	}
	return r
}

func (m *Model) adjustMember(v *Conversation, a *Account, op chat.AdjustOp) chat.Result {
	s := &m.settings
	switch member := v.Member(a, Now); {
	case a == nil || !a.Exists():
		return errorResult(chat.NoSuchUser)
	case op == chat.AdjustRemoveMember && member != nil:
		m.expected.auditPrefix = "removed " + a.Name
		m.removeMember(member, true)
		m.dropFromSharedInvites(v, a)
	case op == chat.AdjustRemoveMember || member != nil:
	case s.limitReached("max-members", len(v.Members)):
		return s.limitError("max-members", chat.RoomFull)
	case s.limitReached("cluster-memberships", m.LimitUsage("cluster-memberships", nil, nil, nil)):
		return s.limitError("cluster-memberships", chat.TooManyRooms)
	default:
		m.expected.auditPrefix = "added " + a.Name
		m.addMember(v, a, nil)
		v.Member(a, Now).owner.set(m.stamp.Index, op == chat.AdjustAddOwner)
	}
	return chat.Result{}
}

func (m *Model) makePrivate(v *Conversation) {
	v.Private = true
	v.madePrivate = m.stamp.Index
	v.sharedHistory.set(m.stamp.Index, true)
	v.autoJoin.set(m.stamp.Index, false)
	for _, member := range v.Members {
		m.advanceReadMark(member, member.Joined)
	}
	if len(v.Members) == 0 {
		m.archive(v)
	}
}

func (m *Model) rematchImport(c chat.RematchImport) chat.Result {
	t := firstMatch(m.sourceLinks, func(t *sourceLink) bool { return t.source == c.Source })
	a := m.Account(c.UID)
	if t == nil || a == nil || !a.Exists() {
		return errorResult(chat.NoSuchUser)
	}
	switch old := t.account.now(); {
	case old == a:
	case uint64(old.UID) == t.since && m.isPlaceholder(old):
		t.account.set(m.stamp.Index, a)
		m.expected.auditPrefix = "gave " + a.Name + " the history of"
	default:
		return errorResult(chat.NotAllowed)
	}
	return chat.Result{}
}

// isPlaceholder reports whether an account merely represents an imported user: it is unclaimed, or it is an author-only
// account that is neither erased nor the label of a webhook or integration.
func (m *Model) isPlaceholder(a *Account) bool {
	if a.Exists() && m.Unclaimed(a, Now) {
		return true
	}
	return a.isAuthorOnly() && !a.IsIntegration() && !a.Erased(Now)
}
