package chatmodel

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/sim/internal/coverage"
)

// This file models imports, as specified in docs/internals/rules/imports.md. It doesn't model the size limits of sources,
// marks and reactions, or references to accounts that never existed.

// CustomEmoji is the custom emoji that generated workspaces use. Users can react with it on a message that already has
// that reaction, or anywhere once the emoji has been added.
const CustomEmoji = ":party:"

// sourceLink maps a user ID in an export to an account, from entry since on.
type sourceLink struct {
	source  string
	since   uint64
	account versioned[*Account]
}

// importState is the import state of a conversation that an import created.
type importState struct {
	Source   string // empty if not imported
	partners [2]chat.UID
	// progressMarkers holds the progress marker that the importer supplied with each imported message.
	progressMarkers []string
	openThreadRoots []uint64          // roots of the threads that may get more replies
	finishedAt      uint64            // index of the entry that finished the import
	restoredOrigin  chat.ImportOrigin // set when the import finishes, if it restored the room
	importUpdateChanges
}

// Importing reports whether the conversation is hidden at a log position because its import is unfinished.
func (v *Conversation) Importing(pos uint64) bool {
	return v.Source != "" && !v.Deleted(pos) && (v.finishedAt == 0 || pos < v.finishedAt)
}

// isRoom reports whether the conversation is a room, rather than a group DM or direct conversation, at a log position.
// Every conversation is a room while it is being imported. v may be nil.
func (v *Conversation) isRoom(pos uint64) bool { return v != nil && isRoomName(v.name.at(pos)) }

// HasImported reports whether message seq has been imported by a log position. v may be nil.
func (v *Conversation) HasImported(seq, pos uint64) bool {
	return v != nil && 1 <= seq && seq <= v.importedCount(pos)
}

func (v *Conversation) importedCount(pos uint64) uint64 { return v.importOriginAt(pos).Messages }

// Unclaimed reports whether the account was imported and still needs a password at a log position.
func (m *Model) Unclaimed(a *Account, pos uint64) bool {
	return m.settings.passwords && a.isUnclaimedImport.at(pos)
}

// HasCredential reports whether the account has a credential to sign in with.
func (m *Model) HasCredential(a *Account) bool {
	if a.noPassword.now() {
		return m.isLinked(a, Now)
	}
	return !m.Unclaimed(a, Now) && (!m.settings.passwords || !a.IsIntegration() || a.integration.hasToken(Now))
}

// accountForExportID returns the account for a user ID in an export, or nil.
func (m *Model) accountForExportID(source string) *Account {
	return cmp.Or(firstMatch(m.sourceLinks, func(t *sourceLink) bool { return t.source == source }),
		&sourceLink{}).account.now()
}

// ImportedConversation returns the conversation that was imported from a source, or else the last deleted one with that
// source, or nil.
func (m *Model) ImportedConversation(source string) (found *Conversation) {
	for _, v := range m.conversations {
		if cmp.Or(v.restoredOrigin.Source, v.Source) == source && source != "" && (found == nil || found.Deleted(Now)) {
			found = v
		}
	}
	return found
}

func (m *Model) importCommand(e *Entry, cmd chat.Command, got *chat.Outcome) chat.Result {
	m.expected.checker = ofImports
	switch c := cmd.(type) {
	case chat.ImportAccount:
		return m.importAccount(c)
	case chat.BeginImport:
		return m.beginImport(c)
	case chat.UpdateImport:
		return m.updateImport(c)
	case chat.NoteImport:
		return errorResult(valueIf(c.Key == "", chat.BadImport))
	case chat.AdjustImport:
		return m.adjustImport(c)
	case chat.RematchImport:
		return m.rematchImport(c)
	case chat.ImportMessage:
		if c.Late.Update != 0 {
			return chat.Result{Code: m.applyUpdateStep(e, c, got), Conversation: c.Conversation, Seq: c.Seq}
		}
		return chat.Result{Code: m.importMessage(e, c, got), Conversation: c.Conversation, Seq: c.Seq}
	case chat.FinishRestore:
		r := m.finishRestore(c)
		r.Conversation = c.Finish.Conversation
		return r
	case chat.FinishLimitedImport:
		r := m.finishLimitedImport(c)
		r.Conversation = c.Finish.Conversation
		return r
	case chat.FinishImport:
		r := m.finishImport(c)
		m.markIf(r.Code == chat.NameTaken, coverage.ImportNameTaken)
		r.Conversation = c.Conversation
		return r
	}
	m.expected.auditPrefix = "began an import"
	return chat.Result{}
}

func (m *Model) importAccount(c chat.ImportAccount) chat.Result {
	if known := m.accountForExportID(c.Source); known != nil {
		return chat.Result{UID: known.UID}
	}
	a := m.AccountNamed(c.Name, Now)
	switch {
	case c.Source == "":
		return errorResult(chat.BadImport)
	case c.Existing != 0 && a.uid() != c.Existing:
		return errorResult(chat.NoSuchUser)
	case c.Existing != 0:
		m.observer.RecordMark(coverage.ImportMatchedAccount)
		m.expected.auditPrefix = "gave " + a.Name + " the history of"
	case !isValidName(c.Name):
		return errorResult(chat.BadName)
	case c.Role == chat.AsDeleted:
		a = m.addAuthor(c.Name)
	case c.Role == chat.AsLabel:
		a = m.registerIntegration(m.addAuthor(c.Name), chat.InviteHash{}).Account
	case m.validateImportedName(c.Name).Code != chat.OK:
		return m.validateImportedName(c.Name)
	default:
		a = m.addImported(c)
	}
	m.sourceLinks = append(m.sourceLinks, &sourceLink{c.Source, m.stamp.Index, versioned[*Account]{{m.stamp.Index, a}}})
	return chat.Result{UID: a.UID}
}

func (m *Model) addImported(c chat.ImportAccount) *Account {
	m.observer.RecordMark(coverage.AccountImported)
	a := m.addAccount(c.Name)
	a.profile.set(m.stamp.Index, profile{displayName: c.DisplayName, title: c.Title})
	a.guest.set(m.stamp.Index, c.Role == chat.AsGuest)
	if c.Role == chat.AsBot {
		m.registerIntegration(a, chat.InviteHash{})
	} else {
		a.isUnclaimedImport.set(m.stamp.Index, true)
		m.joinDefaultRooms(a)
	}
	return a
}

func (m *Model) beginImport(c chat.BeginImport) chat.Result {
	v := m.ImportedConversation(c.Source)
	switch {
	case v != nil && !v.Deleted(Now):
	case c.Source == "":
		return errorResult(chat.BadImport)
	case !m.isValidRoomName(c.Name):
		return errorResult(chat.BadName)
	case c.Pair[0] != 0 && slices.ContainsFunc(c.Pair[:], m.isIntegrationLabel):
		return errorResult(chat.NoSuchUser)
	default:
		v = m.addRoom(c.Name, c.Private || c.Pair[0] != 0)
		v.Source = c.Source
		v.partners = c.Pair
		m.archive(v)
	}
	return chat.Result{Conversation: v.ID}
}

// isIntegrationLabel reports whether an account only labels the messages of a webhook or integration, and so can't be a
// member.
func (m *Model) isIntegrationLabel(uid chat.UID) bool {
	return m.Account(uid).IsIntegration() && m.Account(uid).isAuthorOnly()
}

func (m *Model) importMessage(e *Entry, c chat.ImportMessage, got *chat.Outcome) chat.Code {
	v := m.Conversation(c.Conversation)
	author := cmp.Or(m.Account(c.Author), &Account{})
	if author.Erased(Now) || c.Body == "" {
		c.Body = ""
		c.Edited = false
		c.Reactions = nil
		c.PinnedBy = 0
		c.Files = ""
	}
	ids := c.Files.List()
	switch {
	case v == nil || v.Source == "" || v.Deleted(Now):
		return chat.NoSuchRoom
	case v.HasImported(c.Seq, Now):
		m.observer.RecordMark(coverage.ImportRepeated)
		return chat.OK
	case !v.Importing(Now):
		return chat.NotAllowed
	case c.Seq != v.Last()+1, m.IsSweeping():
		return chat.Retry
	case c.Root != 0 && (c.OpensThread || c.Notice || c.Quote != 0), v.partners[0] != 0 && c.Notice:
		return chat.BadImport
	case v.partners[0] != 0 && !slices.Contains(v.partners[:], c.Author):
		return chat.NotMember
	case c.Root != 0 && !slices.Contains(v.openThreadRoots, c.Root), c.Quote >= c.Seq:
		return chat.NoSuchMessage
	case c.Body != "" && m.validateBody(c.Body) != chat.OK:
		return m.validateBody(c.Body)
	case slices.ContainsFunc(ids, func(id chat.FileID) bool { return !m.File(id).UsableBy(nil) }):
		return chat.NoSuchFile
	}
	m.observer.RecordMark(coverage.MessageImported)
	m.invalidateUpdate(v, nil)
	v.progressMarkers = append(v.progressMarkers, c.Mark)
	v.openThreadRoots = slices.DeleteFunc(v.openThreadRoots,
		func(root uint64) bool { return c.EndsThread && root == c.Root })
	v.openThreadRoots = append(v.openThreadRoots, valueIf(c.OpensThread, []uint64{c.Seq})...)
	msg := m.writeImported(v, author, c, max(c.Root, c.Quote), got)
	for _, id := range ids {
		m.observer.RecordMark(coverage.FileImported)
		f := m.File(id)
		f.Owner = m.Account(c.Author)
		f.Message = msg
		f.attachedAt = m.stamp.Index
		msg.files = append(msg.files, f)
		m.expectFileRowChange(f)
	}
	m.importActivities(e, v, c, got)
	return chat.OK
}

func (m *Model) writeImported(
	v *Conversation, author *Account, c chat.ImportMessage, replyTo uint64, got *chat.Outcome,
) *Message {
	m.stamp.Date = c.Date
	m.appendMessage(v, author, chat.Message{Body: c.Body, Notice: c.Notice, ReplyTo: replyTo, Placement: c.Placement})
	msg := m.expected.message
	m.expected.changedCounts = nil
	m.expected.silent = true
	m.compareImported(msg, got)
	if c.Body == "" {
		m.uncountReply(msg)
	}
	if author.Erased(Now) {
		m.observer.RecordMark(coverage.ImportedOfErased)
		msg.Edits = append(msg.Edits, Edit{Index: author.erasedAt, authorErased: true})
	} else if c.Edited || c.Body == "" {
		msg.Edited = m.stamp.Index
		v.firstEdit = cmp.Or(v.firstEdit, m.stamp.Index)
	}
	return msg
}

func (m *Model) importReactions(own *pendingActivity, list []chat.ImportedReaction) {
	for _, r := range list {
		// An emoji keeps the position of its first reaction, even if that is from an erased account.
		isListed := slices.ContainsFunc(own.emoji, func(e string) bool { return plainEmoji(e) == plainEmoji(r.Emoji) })
		if !isListed && len(r.By) > 0 {
			own.emoji = append(own.emoji, r.Emoji)
		}
		for _, uid := range r.By {
			if by := m.Account(uid); !by.Erased(Now) &&
				!slices.Contains(own.reactions, reaction{plainEmoji(r.Emoji), by}) {
				own.reactions = append(own.reactions, reaction{plainEmoji(r.Emoji), by})
			}
		}
	}
	own.emoji = slices.DeleteFunc(own.emoji, func(emoji string) bool { return len(own.reactors(emoji)) == 0 })
}

// compareImported checks the database row of an imported message against the model, because the outcome of an import
// command doesn't include the message.
func (m *Model) compareImported(msg *Message, got *chat.Outcome) {
	var stored chat.Message
	if rows := writtenRows(got, "message"); len(rows) == 1 {
		stored, _ = chat.MessageOf(rows[0])
		stored.Program = msg.Program // not stored in the row
	}
	if stored != msg.Message {
		m.mismatch(ofImports, "an imported message differs from the chat model",
			valueDifference(stored, msg.Message, m.messageText),
			"entry", m.entryText(m.stamp.Index))
	}
}

// importActivities adds the last message's reactions and pin, and adds it to its thread. At a thread's last reply, the
// authors of the root, of that reply and of the retained earlier replies start following it, unless their accounts are
// deleted.
func (m *Model) importActivities(e *Entry, v *Conversation, c chat.ImportMessage, got *chat.Outcome) {
	own := &pendingActivity{v, m.expected.message, activity{pinnedBy: m.Account(c.PinnedBy)}}
	m.importReactions(own, c.Reactions)
	subjects := []*pendingActivity{own}
	if c.Root != 0 {
		root := &pendingActivity{v, v.Messages[c.Root-1], *v.Messages[c.Root-1].activityAt(Now)}
		kept := root.replies[max(len(root.replies)-m.sizes.KeptNumbers, 0):]
		root.replies = append(slices.Clip(root.replies), own.msg)
		for _, msg := range valueIf(c.EndsThread, append([]*Message{root.msg, own.msg}, kept...)) {
			if a := m.Account(msg.Author); a != nil && a.Exists() {
				root.follow(a, c.Seq)
			}
		}
		subjects = append(subjects, root)
	}
	rows, _, _ := chat.ActivitiesOf(writtenRows(got, "activity", "activity_key"))
	for _, s := range subjects {
		m.saveActivity(s, false)
		m.compareImportedActivity(e, s.msg, rows)
	}
	m.expected.activityChangedOn = nil
}

// compareImportedActivity checks that each account will see the expected reactions, pin and thread summary on an
// imported message.
func (m *Model) compareImportedActivity(e *Entry, msg *Message, rows []chat.StoredActivity) {
	i := slices.IndexFunc(rows, func(a chat.StoredActivity) bool { return a.Message == msg.Index })
	if i >= 0 {
		msg.storedActivity = []string{rows[i].Bytes}
	}
	for _, a := range m.accounts {
		var is *chat.Activity
		if i >= 0 {
			is = e.Show(a.UID, &rows[i])
		}
		if want := m.shownActivity(a, msg, Now); !sameActivity(is, want) {
			m.reportActivityMismatch(ofImports, m.accountText(a.UID),
				knownDifference(is, want, activityText(is), activityText(want)))
			return
		}
	}
}

func (m *Model) finishImport(c chat.FinishImport) (r chat.Result) {
	v := m.Conversation(c.Conversation)
	var people []*Account
	for _, uid := range c.Members {
		people = append(people, m.Account(uid))
	}
	switch {
	case v == nil || v.Source == "" || v.Deleted(Now):
		return errorResult(chat.NoSuchRoom)
	case !v.Importing(Now):
		return r
	case slices.ContainsFunc(c.Members, m.isIntegrationLabel):
		return errorResult(chat.NoSuchUser)
	case c.Name != "" && !m.isValidRoomName(c.Name):
		return errorResult(chat.BadName)
	case c.Name != "":
		r = m.finishRoom(v, people, c)
	case v.Last() == 0:
		return errorResult(chat.Empty)
	case v.partners[0] != 0:
		r = m.finishDirect(v)
	default:
		r = m.finishGroup(v, people, c.Archived)
	}
	if r.Code == chat.OK {
		m.invalidateUpdate(v, nil)
		v.finishedAt = m.stamp.Index
		for _, member := range v.Members {
			m.expectUnreadPush(member.Account, v.ID)
		}
	}
	return r
}

func (m *Model) finishRoom(v *Conversation, people []*Account, c chat.FinishImport) chat.Result {
	old := m.findRoom(chat.Where{Name: c.Name}, Now)
	isEmptyGeneral := old != nil && old.IsGeneral() && old.Last() == 0
	replaces := isEmptyGeneral && !v.Private && !c.Archived
	members := filter(m.accounts, func(a *Account) bool {
		return a.Exists() && (slices.Contains(people, a) || (replaces && old.Member(a, Now) != nil))
	})
	archived := c.Archived || (v.Private && len(members) == 0)
	if r := cmp.Or(
		errorResult(valueIf(old != nil && !archived && !replaces, chat.NameTaken)), m.checkImportLimits(members),
	); r.Code != chat.OK {
		return r
	}
	if replaces {
		m.observer.RecordMark(coverage.GeneralReplaced)
		v.retention.set(m.stamp.Index, cmp.Or(v.retention.now(), old.retention.now()))
		for _, member := range old.Members {
			m.endMembership(member)
		}
		m.removeRoom(old, nil)
	}
	m.observer.RecordMark(coverage.RoomImported)
	v.topic.set(m.stamp.Index, c.Topic)
	m.publishImported(v, c.Name, archived, members)
	for _, member := range v.Members {
		member.owner.set(m.stamp.Index, slices.Contains(c.Owners, member.Account.UID))
	}
	return chat.Result{}
}

func (m *Model) finishGroup(v *Conversation, people []*Account, archived bool) chat.Result {
	slices.SortFunc(people, func(x, y *Account) int { return strings.Compare(x.lowerName, y.lowerName) })
	var names []string
	for _, a := range slices.CompactFunc(slices.Clone(people), func(x, y *Account) bool { return x.lowerName == y.lowerName }) {
		names = append(names, a.Name)
	}
	name := strings.Join(names, ",")
	members := filter(people, (*Account).Exists)
	archived = archived || len(members) < len(people)
	switch {
	case len(names) < len(people), len(people) < 3, len(people) > 9, !v.Private:
		return errorResult(chat.BadGroup)
	case !archived && m.findRoom(chat.Where{Name: name}, Now) != nil:
		return errorResult(chat.NameTaken)
	}
	r := m.checkImportLimits(members)
	if r.Code == chat.OK {
		m.observer.RecordMark(coverage.GroupImported)
		v.retention.set(m.stamp.Index, 0)
		m.publishImported(v, name, archived, members)
	}
	return r
}

// checkImportLimits checks max-members and the cluster-wide limits. No per-account limit applies, because an imported
// room counts against no account.
func (m *Model) checkImportLimits(members []*Account) chat.Result {
	s := &m.settings
	return cmp.Or(valueIf(s.limitReached("max-members", len(members)-1), s.limitError("max-members", chat.RoomFull)),
		valueIf(s.limitReached("cluster-rooms", m.LimitUsage("cluster-rooms", nil, nil, nil)),
			s.limitError("cluster-rooms", chat.TooManyRooms)),
		valueIf(s.limitReached("cluster-memberships", m.LimitUsage("cluster-memberships", nil, nil, nil)+len(members)-1),
			s.limitError("cluster-memberships", chat.TooManyRooms)))
}

func (m *Model) publishImported(v *Conversation, name string, archived bool, members []*Account) {
	m.setName(v, name)
	v.archived.set(m.stamp.Index, archived)
	v.sharedHistory.set(m.stamp.Index, v.Private)
	for _, a := range members {
		m.addMembership(v, a)
	}
}

func (m *Model) finishDirect(v *Conversation) chat.Result {
	a := m.Account(v.partners[0])
	b := m.Account(v.partners[1])
	if findDirectConversation(a, b, Now) != nil {
		return errorResult(chat.NameTaken)
	}
	m.observer.RecordMark(coverage.DirectImported)
	v.Private = false
	m.rooms = filter(m.rooms, func(other *Conversation) bool { return other != v })
	v.retention.set(m.stamp.Index, 0)
	m.publishImported(v, "", false, slices.Compact([]*Account{a, b}))
	for _, member := range v.Members {
		member.delivered = v.Last()
		slices.SortFunc(member.Account.directConversations, func(x, y *Conversation) int { return cmp.Compare(x.ID, y.ID) })
	}
	return chat.Result{}
}

// DescribeImportStateDifference describes how a server's report of earlier imports differs from the log at a position,
// or returns "".
func (m *Model) DescribeImportStateDifference(site *chat.ImportSite, pos uint64) string {
	var is, want []string
	for _, a := range site.Accounts {
		is = append(is, fmt.Sprintf("%q is account %d", a.Source, a.UID))
	}
	for _, t := range filter(m.sourceLinks, func(t *sourceLink) bool { return t.since <= pos }) {
		want = append(want, fmt.Sprintf("%q is account %d", t.source, t.account.at(pos).UID))
	}
	for _, c := range site.Conversations {
		is = append(is, formatFields(&c))
	}
	for _, v := range filter(m.conversations, func(v *Conversation) bool {
		return v.Source != "" && v.exists(pos) && !v.Deleted(pos)
	}) {
		o := v.importOriginAt(pos)
		c := chat.ImportedConversation{Source: o.Source, ID: v.ID, Name: v.name.at(pos), Done: !v.Importing(pos),
			Messages: o.Messages, Mark: o.Mark}
		c.Public = !v.IsDirect() && !v.privateAt(pos)
		want = append(want, formatFields(&c))
	}
	if diff := listsDiffer(is, want, func(text *string) string { return *text }); diff != nil {
		return fmt.Sprintf("  expected: %s\n  got:      %s", diff.want, diff.got)
	}
	return ""
}
