package chatmodel

import (
	"cmp"
	"encoding/binary"
	"slices"
	"strings"
	"unicode/utf8"

	"parley/core/chat"
	"parley/core/checksum"
	"parley/sim/internal/coverage"
)

// Conversation is a room, a group DM or a direct conversation.
type Conversation struct {
	ID      chat.ConversationID
	Name    string // current name; empty for a direct conversation
	Private bool
	// Creator is the account whose limits the room counts against. It is nil if the room belongs to the cluster or was
	// imported, or if its creator left before feature level Teams.
	Creator  *Account
	Messages []*Message
	// Members holds the current members, sorted by UID. A direct conversation keeps deleted accounts.
	Members []*Membership

	name, key     versioned[string] // key is the name in lower case
	oldNames      []*oldName
	archived      versioned[bool]
	sharedHistory versioned[bool] // members may read messages from before they joined
	// configuredAt is the index of the last entry that renamed or reopened the room, shared or hid its history, or
	// changed one of its properties with an AdjustImport.
	configuredAt uint64
	// firstActivity is the index of the first log entry that gave one of the messages a reaction, pin, reply or
	// follower.
	firstActivity uint64
	firstEdit     uint64 // index of the first entry that edited a message
	topic         versioned[string]
	memberships   []*Membership // including former members

	ownersOnly, autoJoin versioned[bool]

	retention    versioned[int64]  // the room's own setting, as in chat.SetRetention
	erased       versioned[uint64] // sequence number of the last erased message
	sweptThrough uint64            // sequence number of the last message whose rows are deleted
	deletedAt    uint64            // index of the entry that deleted the room

	importState

	// sharedMentionAccounts holds the accounts that a message here has ever mentioned among so many others that the
	// mentions share one database row.
	sharedMentionAccounts []*Account
}

// Membership is an account's membership of a conversation, from joining to leaving.
type Membership struct {
	Account      *Account
	Conversation *Conversation
	// Joined is the sequence number of the conversation's last message when the account joined.
	Joined uint64

	// firstReadableSeq is the first readable sequence number, if a room restore gave the member only part of the
	// history.
	firstReadableSeq uint64

	logRange
	owner versioned[bool]
	level versioned[chat.NotifyLevel]
	// addedBy is the account that added the member, or the member's own account if they joined unaided. It is nil if
	// that was not recorded, as before feature level Teams.
	addedBy *Account
	// staysMarkedNew is true while the room still counts as new for an added member, although notices have moved the
	// read marker.
	staysMarkedNew versioned[bool]

	// hasJoinEvent is true once the account's event feed has the event for joining, or if it needs none.
	hasJoinEvent bool
	// lastSeqInFeed is the last sequence number that was added to the member's feed or permanently skipped.
	lastSeqInFeed uint64
	// delivered is the last sequence number that the member's devices have received, in a direct conversation.
	delivered uint64
	readMark
}

// Message is a message with its original text and all its edits.
type Message struct {
	chat.Message
	Edits []Edit

	files []*File
	// scheduledItem is the scheduled message or reminder that was delivered as this message, or nil.
	scheduledItem *ScheduledItem
	layout        versioned[attachmentLayout]
	activity      versioned[*activity]
	// storedActivity holds the real state machine's encoding of the message's latest reactions, pin and thread,
	// followed by the versions that erasure sweeps rewrote it to. The leader must attach one of these to the next entry
	// that changes them.
	storedActivity []string
	// activityBeforeErasure is the encoding of the message's reactions and pin from just before erasing an account
	// removed some of them. The erasure sweep must replace it.
	activityBeforeErasure string
	sweptAt               uint64 // index of the sweep entry that removed all its texts
	uncountedAt           uint64 // index from which it no longer counts as a reply, because it was deleted; otherwise 0
	threadOnlyCount       uint64 // number of thread-only messages up to and including this one

	mentioned []*mentionedText
	// mentionsLost is set if a fault has removed the message's mentions row from some server's disk.
	mentionsLost bool

	// groupMentionCopyLost is set if a fault has removed the second copy of the message's user group mentions.
	groupMentionCopyLost bool
}

// Edit is a new version of a message's text. An empty Body means that the text was deleted.
type Edit struct {
	Index uint64
	Body  string

	blocks       chat.EncodedBlocks
	removedBy    *Account
	authorErased bool
	imported     bool
}

// At returns the message with the text that it has at a log position.
func (msg *Message) At(pos uint64) chat.Message {
	shown := msg.Message
	for _, e := range msg.Edits {
		if e.Index <= pos {
			shown.Body = e.Body
			shown.Blocks = e.blocks
			shown.Edited = e.Index
			shown.AuthorErased = e.authorErased
			shown.RemovedBy = ""
			if e.removedBy != nil {
				shown.RemovedBy = e.removedBy.displayedName(pos)
			}
		}
	}
	return shown
}

// removedBy returns the name, at a log position, of the moderator who removed the message, or "".
func (msg *Message) removedBy(pos uint64) string {
	for _, e := range msg.Edits {
		if e.removedBy != nil {
			return e.removedBy.displayedName(pos)
		}
	}
	return ""
}

// Conversations returns all conversations, including deleted ones, sorted by ID.
func (m *Model) Conversations() []*Conversation { return m.conversations }

// Conversation returns the conversation with an ID, or nil.
func (m *Model) Conversation(id chat.ConversationID) *Conversation {
	if i, found := slices.BinarySearchFunc(m.conversations, id, func(v *Conversation, id chat.ConversationID) int {
		return cmp.Compare(v.ID, id)
	}); found {
		return m.conversations[i]
	}
	return nil
}

// IsDirect reports whether this is a direct conversation.
func (v *Conversation) IsDirect() bool { return v.Name == "" }

func (v *Conversation) exists(pos uint64) bool { return v != nil && uint64(v.ID) <= pos }

// Last returns the sequence number of the last message.
func (v *Conversation) Last() uint64 { return uint64(len(v.Messages)) }

func (v *Conversation) lastAt(pos uint64) uint64 {
	n := v.Last()
	for n > 0 && v.Messages[n-1].Index > pos {
		n--
	}
	return n
}

// Member returns an account's membership at a log position, or nil.
func (v *Conversation) Member(a *Account, pos uint64) *Membership {
	return firstMatch(v.memberships, func(member *Membership) bool { return member.Account == a && member.has(pos) })
}

// WasMember reports whether an account is or ever was a member.
func (v *Conversation) WasMember(a *Account) bool {
	return firstMatch(v.memberships, func(member *Membership) bool { return member.Account == a }) != nil
}

// Owner reports whether the member is an owner.
func (member *Membership) Owner() bool { return member.owner.now() }

// Partner returns the other account in a direct conversation, or a if it is a's conversation with itself.
func (v *Conversation) Partner(a *Account) *Account {
	if v.Members[0].Account == a {
		return v.Members[len(v.Members)-1].Account
	}
	return v.Members[0].Account
}

// memberUIDs returns the UIDs of the two members of a direct conversation.
func (v *Conversation) memberUIDs() [2]chat.UID {
	return [2]chat.UID{v.Members[0].Account.UID, v.Members[len(v.Members)-1].Account.UID}
}

// readableBy reports whether an account may see the conversation at all. A nil account stands for a non-member who is
// not a guest.
func (v *Conversation) readableBy(a *Account, pos uint64) bool {
	if !v.exists(pos) || v.Deleted(pos) || v.Importing(pos) {
		return false
	}
	needsNoMembership := !v.IsDirect() && !v.privateAt(pos) && (a == nil || !a.guest.at(pos))
	return needsNoMembership || v.Member(a, pos) != nil
}

// showsMessagesTo reports whether an account may query the conversation's messages and members. A bot can find a public
// room, but must join it to read it.
func (v *Conversation) showsMessagesTo(a *Account, pos uint64) bool {
	return v.readableBy(a, pos) && (!a.IsIntegration() || v.Member(a, pos) != nil)
}

// findToRead is like Find, for a query of the conversation's messages.
func (m *Model) findToRead(reader *Account, w chat.Where, pos uint64) (*Conversation, chat.Code) {
	v, code := m.Find(reader, w, pos)
	if code == chat.OK && !v.showsMessagesTo(reader, pos) {
		m.observer.RecordMark(coverage.RoomHiddenFromBot)
		return nil, chat.NotMember
	}
	return v, code
}

// FirstReadableSeq returns the first sequence number that an account may read at a log position. A private room hides
// messages from before the member last joined, unless its history is shared.
func (v *Conversation) FirstReadableSeq(a *Account, pos uint64) uint64 {
	if v.sharedHistory.at(pos) && v.Member(a, pos) != nil {
		return v.ErasedThrough(pos) + 1
	}
	if member := v.Member(a, pos); member != nil && member.firstReadableSeq != 0 {
		return max(member.firstReadableSeq, v.ErasedThrough(pos)+1)
	}
	return v.firstReadableWithoutSharing(a, pos)
}

func (v *Conversation) firstReadableWithoutSharing(a *Account, pos uint64) uint64 {
	if !v.privateAt(pos) {
		return v.ErasedThrough(pos) + 1
	}
	if member := v.Member(a, pos); member != nil {
		return max(member.Joined, v.ErasedThrough(pos)) + 1
	}
	return v.lastAt(pos) + 1
}

// findDirectConversation returns the direct conversation between two accounts, or nil.
func findDirectConversation(a, b *Account, pos uint64) *Conversation {
	return firstMatch(a.directConversations, func(v *Conversation) bool {
		return v.exists(pos) && !v.Importing(pos) && v.Partner(a) == b
	})
}

// Find looks up a conversation for a user. A conversation that the user may not read gets the same error as one that
// doesn't exist.
func (m *Model) Find(reader *Account, w chat.Where, pos uint64) (*Conversation, chat.Code) {
	if w.ID == 0 && isGroupName(w.Name) && reader != nil {
		_, v, code := m.resolveGroupDM(reader, w.Name, pos)
		return v, cmp.Or(code, valueIf(v == nil, chat.NoSuchMessage))
	}
	if w.ID == 0 && !isRoomName(w.Name) {
		if reader == nil {
			return nil, chat.NoSuchUser
		}
		partner := m.findVisible(reader, w.Name, pos)
		if partner == nil {
			return nil, chat.NoSuchUser
		}
		v := findDirectConversation(reader, partner, pos)
		return v, valueIf(v == nil, chat.NoSuchMessage)
	}
	v := m.Conversation(w.ID)
	if w.ID == 0 {
		v = m.findRoom(w, pos)
	}
	if !v.readableBy(reader, pos) {
		if v.readableBy(nil, pos) {
			m.observer.RecordMark(coverage.RoomHidden)
		}
		m.markIf(v.exists(pos) && v.Importing(pos), coverage.ImportHidden)
		return nil, chat.NoSuchRoom
	}
	return v, chat.OK
}

// findOwnMembership looks up a conversation for a command that requires membership, and returns the account's
// membership or the error code.
func (m *Model) findOwnMembership(a *Account, w chat.Where) (*Membership, chat.Code) {
	v, code := m.Find(a, w, Now)
	if code != chat.OK {
		return nil, code
	}
	member := v.Member(a, Now)
	return member, valueIf(member == nil, chat.NotMember)
}

func (m *Model) addMembership(v *Conversation, a *Account) *Membership {
	member := &Membership{Account: a, Conversation: v, Joined: v.Last(), logRange: logRange{since: m.stamp.Index},
		hasJoinEvent: true, lastSeqInFeed: v.Last()}
	member.read = v.Last()
	m.updateUnreadCounts(member)
	v.Members = append(slices.Clip(v.Members), member)
	v.memberships = append(v.memberships, member)
	slices.SortFunc(v.Members, func(x, y *Membership) int { return cmp.Compare(x.Account.UID, y.Account.UID) })
	if v.IsDirect() {
		a.directConversations = append(a.directConversations, v)
	} else {
		a.rooms = append(a.rooms, member)
		slices.SortFunc(a.rooms, func(x, y *Membership) int { return cmp.Compare(x.Conversation.ID, y.Conversation.ID) })
	}
	return member
}

// appendMessage appends a message and returns the result of the send.
func (m *Model) appendMessage(v *Conversation, by *Account, msg chat.Message) chat.Result {
	if v.Last() > 0 {
		msg.Chain = v.Messages[v.Last()-1].Chain
	}
	msg.Index = m.stamp.Index
	msg.Time = m.stamp.Time
	msg.Date = m.stamp.Date
	msg.Conversation = v.ID
	msg.Seq = v.Last() + 1
	msg.Author = by.UID
	msg.Program = by.IsIntegration()
	link := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(msg.Chain[:], msg.Seq), uint64(by.UID))
	msg.Chain = checksum.Of(append(link, msg.Body...)).Bytes()
	m.expected.message = &Message{Message: msg,
		threadOnlyCount: v.countThreadOnly(v.Last()) + valueIf(msg.Placement == chat.InThread, uint64(1))}
	m.expected.message.scheduledItem = m.expected.deliveredItem
	v.Messages = append(v.Messages, m.expected.message)
	if member := v.Member(by, Now); member != nil {
		m.recordOwnMessage(member)
	}
	m.expectUnreadPush(by, v.ID)
	return chat.Result{Conversation: v.ID, Seq: msg.Seq, Date: msg.Date, Chain: msg.Chain, Sent: true}
}

// countThreadOnly counts the messages up to seq that are shown only in threads.
func (v *Conversation) countThreadOnly(seq uint64) uint64 {
	if seq == 0 {
		return 0
	}
	return v.Messages[seq-1].threadOnlyCount
}

func isValidText(text string) bool { return utf8.ValidString(text) && !strings.Contains(text, "\x00") }

func (m *Model) validateBody(body string) chat.Code {
	return cmp.Or(valueIf(body == "", chat.Empty), valueIf(!isValidText(body), chat.BadText),
		valueIf(len(body) > m.settings.maxBody, chat.TooLarge))
}

func (m *Model) send(e *Entry, by *Account, c chat.Send) chat.Result {
	switch {
	case isRoomName(c.To):
		return m.sendToRoom(e, by, m.findRoom(chat.Where{Name: c.To}, Now), c)
	case isGroupName(c.To):
		return m.sendToGroup(e, by, c)
	}
	return m.sendDirect(by, c)
}

// validateDirectMessage checks a direct message for every error except a full queue. to is nil if the sender can't see
// the recipient.
func (m *Model) validateDirectMessage(by, to *Account, c chat.Send) chat.Result {
	switch {
	case to == nil:
		return errorResult(chat.NoSuchUser)
	case c.ToUID != 0 && c.ToUID != to.UID:
		return chat.Result{Code: chat.Recreated, Recreated: to.previousHolderDeletedOn}
	case by.Blocks(to, Now):
		return errorResult(chat.Blocked)
	case m.validateBody(c.Body) != chat.OK:
		return errorResult(m.validateBody(c.Body))
	}
	v := findDirectConversation(by, to, Now)
	quotesMissing := c.ReplyTo != 0 && (v == nil || c.ReplyTo > v.Last() || c.ReplyTo <= v.ErasedThrough(Now))
	return errorResult(valueIf(quotesMissing, chat.NoSuchMessage))
}

func (m *Model) sendDirect(by *Account, c chat.Send) chat.Result {
	to := m.findVisible(by, c.To, Now)
	if r := m.validateDirectMessage(by, to, c); r.Code != chat.OK {
		return r
	}
	v := findDirectConversation(by, to, Now)
	switch {
	case to.Waiting() >= m.queueLimit(v, to):
		return errorResult(chat.QueueFull)
	case v == nil:
		v = &Conversation{ID: chat.ConversationID(m.stamp.Index)}
		m.conversations = append(m.conversations, v)
		for _, a := range slices.Compact([]*Account{by, to}) {
			m.addMembership(v, a)
		}
	}
	r := m.appendMessage(v, by, chat.Message{Body: c.Body, ReplyTo: c.ReplyTo, Placement: c.Placement})
	m.addDirectEvents(v, by, to)
	r.Members = v.memberUIDs()
	r.Sent = to.leaseHolder() != nil
	r.Recreated = valueIf(r.Seq == 1, cmp.Or(to.previousHolderDeletedOn, by.previousHolderDeletedOn))
	m.mentionPartner(v, by, m.expected.message)
	return m.withUnreachedMembers(r)
}

// editMessage edits a message, or deletes it if unsend is set. The leader must have attached the message to the log
// entry.
func (m *Model) editMessage(e *Entry, by *Account, c chat.Edit, unsend bool) chat.Result {
	c.Body = m.withoutStalePreview(e, c.Body)
	member, code := m.findOwnMembership(by, c.In)
	if code != chat.OK {
		return errorResult(code)
	}
	v := member.Conversation
	switch {
	case !unsend && v.archived.now():
		return errorResult(chat.NoSuchRoom)
	case !unsend && v.IsDirect() && by.Blocks(v.Partner(by), Now):
		return errorResult(chat.Blocked)
	case !unsend && m.validateBody(c.Body) != chat.OK:
		return errorResult(m.validateBody(c.Body))
	case validateBlocks(by, c.Blocks) != chat.OK:
		return errorResult(validateBlocks(by, c.Blocks))
	case c.Seq < v.FirstReadableSeq(by, Now) || c.Seq > v.Last():
		return errorResult(chat.NoSuchMessage)
	}
	msg := v.Messages[c.Seq-1]
	allowedBySetting := (unsend && m.mayAlwaysDelete(Now)) || (!unsend && m.Setting("edit") == "always")
	allowedAtAnyAge := allowedBySetting || by.IsIntegration()
	switch {
	case !m.hasAttachedMessage(e.Evidence.Message, member, msg):
		return errorResult(chat.Retry)
	case msg.Author != by.UID || msg.Notice:
		return errorResult(chat.NotAllowed)
	case m.stamp.Time-msg.Time >= day && !allowedAtAnyAge:
		m.observer.RecordMark(coverage.EditTooLate)
		return errorResult(chat.TooLate)
	case msg.At(Now).Body == "":
		m.observer.RecordMark(coverage.EditOfUnsent)
		return errorResult(chat.Unsent)
	}
	if !unsend {
		if code := m.validatePollEdit(e, msg, c.Body); code != chat.OK {
			return errorResult(code)
		}
		m.dropStalePreviewImage(msg, c.Body)
	}
	m.markIf(m.stamp.Time-msg.Time >= day, coverage.MessageDeletedLate)
	return m.replaceText(e, msg, Edit{Body: c.Body, blocks: c.Blocks})
}

// replaceText replaces or deletes a message's text. From feature level Teams on, deleting the text also removes the
// reactions and the pin.
func (m *Model) replaceText(e *Entry, msg *Message, edit Edit) chat.Result {
	v := m.Conversation(msg.Conversation)
	by := m.expected.actor
	unsend := edit.Body == ""
	edit.Index = m.stamp.Index
	m.invalidateUpdate(v, msg)
	m.markIf(v.HasImported(msg.Seq, Now), coverage.ImportedChanged)
	msg.Edits = append(msg.Edits, edit)
	v.firstEdit = cmp.Or(v.firstEdit, m.stamp.Index)
	if unsend {
		s := m.copyActivity(e, msg)
		s.reactions = nil
		s.emoji = nil
		s.pinnedBy = nil
		m.saveActivity(s, false)
		m.uncountReply(msg)
	}
	if !v.IsDirect() {
		m.countMentions(v, by, msg, nil)
	} else if !unsend {
		m.mentionPartner(v, by, msg)
	}
	if unsend && m.removeFiles(func(f *File) bool { return f.Message == msg }) > 0 {
		m.observer.RecordMark(coverage.FileDeletedWithMessage)
	}
	m.addEditEvents(v, by, msg)
	return m.withUnreachedMembers(chat.Result{Conversation: v.ID, Seq: msg.Seq, Date: m.stamp.Date})
}
