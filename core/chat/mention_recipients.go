package chat

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"parley/core/row"
)

// From feature level 10 on, the server tells each reader whether a message mentions them. The text alone does not
// show who was in a user group or the room, who was online, or whom the message quotes. Every text that may mention
// someone therefore gets a row that lists the mentioned accounts, even if there are none. Without a row, clients fall
// back to parsing the text.

// Mention indicates whether a message mentions its reader.
type Mention uint8

// The values of Message.Mention.
const (
	// MentionUntold means that the server has no information. It is used for messages that cannot mention anyone, were
	// imported or were written below feature level 10, and by older servers for all messages.
	MentionUntold Mention = iota
	NotMentioned
	Mentioned
)

// MayMention reports whether a message contains an @name or quotes another message. Any other message can mention
// someone only through a keyword.
func (m *Message) MayMention() bool {
	if m.Notice || m.Unsent() {
		return false
	}
	return m.quotes() || containsAtName(m.Body)
}

func (m *Message) quotes() bool { return m.ReplyTo != 0 && m.Placement == InConversation }

// containsAtName reports whether a text contains an @name.
func containsAtName(body string) bool {
	if strings.IndexByte(body, '@') < 0 { // much faster than parsing the text
		return false
	}
	for range mentionedNames(body, NewestLevel) {
		return true
	}
	return false
}

// MentionsReader reports whether a message mentions the account that received it. If the server did not say, it parses
// the text, ignoring user groups and quotes. hasMembers must be true for a room or group DM, where @here and @channel
// count.
func (m *Message) MentionsReader(reader UID, name string, hasMembers bool) bool {
	if m.Mention != MentionUntold {
		return m.Mention == Mentioned
	}
	if m.Notice || m.Author == reader {
		return false
	}
	return Mentions(m.Body, name) || (hasMembers && MentionScopeOf(m.Body) != ScopeNamed)
}

// StoredMentions is the row that lists the accounts that a message's current text mentions. An edit replaces it.
type StoredMentions struct {
	Message uint64 // log index of the message

	conversation   ConversationID
	seq            uint64
	textWriteIndex uint64   // log index of the entry that wrote this text
	accounts       []uint64 // ascending
	groups         groupMentions
}

// For reports whether a message mentions the reader, and through which user groups (comma-separated). The results are
// the values for Message.Mention and Message.MentionedAs. The receiver may be nil.
func (t *StoredMentions) For(reader UID, msg *Message) (Mention, string) {
	if t == nil || t.textWriteIndex != max(msg.Index, msg.Edited) {
		return MentionUntold, ""
	}
	switch {
	case t.has(reader):
	case msg.MayMention():
		return NotMentioned, ""
	default: // the row exists only because of another user's keyword, which must stay private
		return MentionUntold, ""
	}
	var names []string
	for _, g := range t.groups {
		if inSorted(g.notifiedUIDs, uint64(reader)) {
			names = append(names, g.name)
		}
	}
	return Mentioned, strings.Join(names, ",")
}

func (t *StoredMentions) has(uid UID) bool { return t != nil && inSorted(t.accounts, uint64(uid)) }

// userGroups returns the user groups in the text. t may be nil.
func (t *StoredMentions) userGroups() groupMentions {
	if t == nil {
		return nil
	}
	return t.groups
}

// UserGroups encodes the user groups that the message mentions, and the accounts mentioned through them, so that the
// leader can attach them to a log entry (Evidence.UserGroups).
func (t *StoredMentions) UserGroups() string { return t.userGroups().encode() }

// saveMentions writes the row that lists the accounts and user groups that a new or edited message mentions. The
// accounts must be sorted.
func saveMentions(at Stamp, msg *Message, accounts []uint64, groups groupMentions, out *Outcome) {
	t := &StoredMentions{Message: msg.Index, conversation: msg.Conversation, seq: msg.Seq, textWriteIndex: at.Index,
		accounts: accounts}
	for _, g := range groups {
		g.notifiedUIDs = slices.DeleteFunc(slices.Clone(g.notifiedUIDs), func(uid uint64) bool {
			return !inSorted(accounts, uid)
		})
		t.groups = append(t.groups, g)
	}
	out.Mentions = t
	out.Effects = append(out.Effects, row.Effect{Op: row.Put, Row: t.row()})
	if len(groups) > 0 {
		groupMentionKeys.put(at, msg, out)
	}
}

// saveRoomMentions writes the row that lists whom a room message mentions, unless the message cannot mention anyone.
// changes must be sorted by UID.
func saveRoomMentions(at Stamp, msg *Message, changes []mentionChange, groups groupMentions, out *Outcome) {
	var accounts []uint64
	for _, c := range changes {
		if c.mentioned {
			accounts = append(accounts, uint64(c.account.uid))
		}
	}
	isByKeyword := at.Level >= levelKeywords && len(accounts) > 0
	if at.Level >= levelStoredMentions && (isByKeyword || msg.MayMention()) {
		saveMentions(at, msg, accounts, groups, out)
	}
}

// mentionPartner records whether a message that the viewer writes in a direct conversation mentions the other user.
// Such a mention is reported and notifies, but is not counted or added to a mention list. For an edit, earlier holds
// the user groups in the previous text.
func mentionPartner(s *State, at Stamp, v view, msg *Message, earlier groupMentions, out *Outcome) {
	if at.Level < levelStoredMentions || !containsAtName(msg.Body) {
		return
	}
	groups := s.userGroups.mentionedIn(at, v, msg.Body, earlier, &out.Result)
	p := v.thread.partner(v.viewer)
	isMeant := mentionsAt(at.Level, msg.Body, p.name) || inSorted(groups.notifiedUIDs(), uint64(p.uid))
	var accounts []uint64
	if isMeant && p != v.viewer && p.isLiving() && !p.blocks(v.viewer) {
		accounts = []uint64{uint64(p.uid)}
	}
	saveMentions(at, msg, accounts, groups, out)
}

// add adds an account to the list of mentioned accounts that the current log entry has written. It does nothing on a
// nil receiver, which means that the entry wrote no such row.
func (t *StoredMentions) add(uid UID, out *Outcome) {
	if t != nil {
		t.accounts = sortedSet(append(t.accounts, uint64(uid)))
		i := slices.IndexFunc(out.Effects, func(e row.Effect) bool { return e.Row.Table == mentionedTable })
		out.Effects[i].Row = t.row()
	}
}

// dropMentions deletes the row that lists whom an edited or deleted message mentioned, unless the log entry has written
// a replacement.
func dropMentions(s *State, msg *Message, out *Outcome) {
	if s.level >= levelStoredMentions && out.Mentions == nil {
		s.erasure.deleteRow(mentionedTable, rowKey{uint64(msg.Conversation), msg.Seq}, out)
		groupMentionKeys.drop(s, msg, out)
	}
}

// mentionedRow is the stored form of StoredMentions.
type mentionedRow struct {
	StoredMentions
	encodedAccounts, encodedGroups string
}

func (r *mentionedRow) columns(c *columnVisitor) {
	c.number("conversation", &r.conversation)
	c.number("seq", &r.seq)
	c.number("message", &r.Message)
	c.number("written", &r.textWriteIndex)
	c.blob("accounts", &r.encodedAccounts)
	c.blob("user_groups", &r.encodedGroups)
}

var mentionedTable = &row.Table{Name: "mentioned", Key: 2, Later: true, Columns: columnsOf(new(mentionedRow))}

var mentionedState = &table{
	Table: mentionedTable, forget: outlivesAccounts,
	salvage: func(m *mender, rows []row.Row) {
		m.keepRowsWithMessage(slices.DeleteFunc(slices.Clone(rows), func(r row.Row) bool {
			_, err := storedMentionsOf(r)
			return err != nil
		}))
		if len(rows) > 0 {
			m.s.level = max(m.s.level, Level10)
		}
	},
	restore: restoresAsInBackup,
}

func (t *StoredMentions) row() row.Row {
	return rowOf(mentionedTable, &mentionedRow{*t, string(encodeNumberSet(t.accounts, len(t.accounts))), t.groups.encode()})
}

func storedMentionsOf(r row.Row) (StoredMentions, error) {
	if err := fits(r, mentionedTable); err != nil {
		return StoredMentions{}, err
	}
	var stored mentionedRow
	var err error
	readRow(r.Values, &stored)
	stored.accounts = numberSet(stored.encodedAccounts).appendTo(nil)
	if stored.groups, err = decodeGroupMentions(stored.encodedGroups); err != nil {
		err = fmt.Errorf("the user groups of message %d of conversation %d: %w", stored.seq, stored.conversation, err)
	}
	return stored.StoredMentions, err
}

// MentionRange returns the database range that lists whom the messages from…to of a conversation mention.
func MentionRange(id ConversationID, from, to uint64) row.Range {
	return row.Range{Table: mentionedTable, Eq: int64(id), From: int64(from), To: int64(to)}
}

// MentionsOf extracts the rows of MentionRanges from a list, decodes them and sorts them by message.
func MentionsOf(rows []row.Row) (list []StoredMentions, others []row.Row, err error) {
	for _, r := range rows {
		if r.Table != mentionedTable {
			others = append(others, r)
			continue
		}
		t, err := storedMentionsOf(r)
		if err != nil {
			return nil, nil, err
		}
		list = append(list, t)
	}
	slices.SortFunc(list, func(a, b StoredMentions) int { return cmp.Compare(a.Message, b.Message) })
	return list, others, nil
}
