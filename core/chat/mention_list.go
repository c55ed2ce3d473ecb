package chat

import (
	"cmp"
	"fmt"
	"slices"

	"parley/core/chat/internal/chars"
	"parley/core/row"
)

// This file handles mentions other than plain names (@here, @channel and quotes), and each account's list of mentions.
// All of these were introduced at the feature level named Teams.

// MentionScope says which of a room's members a text mentions through @here, @channel or @everyone.
type MentionScope uint8

// The values of MentionScope, from narrowest to widest.
const (
	ScopeNamed    MentionScope = iota
	ScopeOnline                // @here: the members who are online, that is, hold a lease
	ScopeEveryone              // @channel, @everyone
)

// MentionScopeOf returns how much of a room a message body mentions through @here, @channel or @everyone, under the
// rules of the newest feature level.
func MentionScopeOf(body string) MentionScope { return mentionScopeAt(body, NewestLevel) }

func mentionScopeAt(body string, level uint8) (reach MentionScope) {
	if level < levelRoomMentions {
		return ScopeNamed
	}
	for name := range mentionedNames(body, level) {
		switch chars.Fold(name) {
		case "here":
			reach = ScopeOnline
		case "channel", "everyone":
			return ScopeEveryone
		}
	}
	return reach
}

// mentionedMembers returns the room members, except the sender, whom a message body mentions by name, by user group, by
// keyword or with @here or @channel. They are sorted by UID. groups are the user groups in the body.
func (s *State) mentionedMembers(at Stamp, r *room, from *account, body string, groups groupMentions) []*membership {
	named := groups.addReachedMembers(s.namedMembers(at, r, from, body), r)
	named = s.keywords.addMatchingMembers(named, at, r, from, keywordText(at, body))
	reach := mentionScopeAt(body, at.Level)
	if reach == ScopeNamed {
		return named
	}
	return slices.DeleteFunc(slices.Clone(r.members), func(m *membership) bool {
		absent := reach == ScopeOnline && m.account.holder() == nil
		return m.account == from || (absent && lookup(named, m.account.uid, compareMember) == nil)
	})
}

// broadcastMentionFanout returns the room's number of members if the log entry wrote a room message that contains
// @here, @channel or a user group's name, and otherwise 0.
func (s *State) broadcastMentionFanout(out *Outcome) int {
	msg := cmp.Or(out.Message, out.Edited)
	if msg == nil || msg.Notice || s.rooms.byID(msg.Conversation) == nil {
		return 0
	}
	if mentionScopeAt(msg.Body, max(s.level, levelRoomMentions)) == ScopeNamed && len(out.Mentions.userGroups()) == 0 {
		return 0
	}
	return len(s.rooms.byID(msg.Conversation).members)
}

// mentionQuoted records a quoting reply in a room as a mention of the quoted author.
func (s *State) mentionQuoted(x execution) {
	msg := x.out.Message
	quoted := x.evidence.Message
	if x.at.Level < levelMentionLists || msg == nil || quoted == nil {
		return
	}
	answersQuoted := quoted.Conversation == msg.Conversation && quoted.Seq == msg.ReplyTo
	if !answersQuoted || quoted.Notice {
		return
	}
	m := s.rooms.membership(rowKey{uint64(msg.Conversation), uint64(quoted.Author)})
	if m != nil && m.account != x.caller() && !m.account.blocks(x.caller()) && s.setMention(x.at, m, msg.Seq, true) {
		writeMention(x.at, m, msg, true, x.out)
		x.out.Mentions.add(m.account.uid, x.out)
	}
}

// editKeepsMentions reports whether an edit must keep all existing mentions, because the text does not determine them:
// the message quotes another or uses @here.
func editKeepsMentions(msg *Message, level uint8) bool {
	quotes := msg.ReplyTo != 0 && msg.Placement == InConversation
	return level >= levelMentionLists && !msg.Unsent() && (quotes || mentionScopeAt(msg.Body, level) == ScopeOnline)
}

// writeMention adds a message to a member's own mention list, or removes it.
func writeMention(at Stamp, m *membership, msg *Message, mentions bool, out *Outcome) {
	if at.Level < levelMentionLists {
		return
	}
	e := row.Effect{Op: row.Delete, Row: numberRow(mentionTable, uint64(m.account.uid), msg.Index)}
	if mentions {
		e.Op = row.Put
	}
	out.Effects = append(out.Effects, e)
}

// mentionChange records whether a new text mentions a member, and whether that is a change.
type mentionChange struct {
	*membership
	mentioned, changed bool
}

// updateMentionLists updates the members' mention lists after a message is sent or edited. changes contains all members
// whom the message mentions now or mentioned before, sorted by UID. Apply cannot read whether the message is in the
// individual lists or the room's shared list, so a removed mention is deleted from both.
func (s *State) updateMentionLists(at Stamp, msg *Message, changes []mentionChange, out *Outcome) {
	if !slices.ContainsFunc(changes, func(c mentionChange) bool { return c.changed }) {
		return
	}
	var mentioned []*membership
	for _, c := range changes {
		if c.mentioned {
			mentioned = append(mentioned, c.membership)
		}
	}
	shares := at.Level >= levelSharedMentions && len(mentioned) >= s.sizes.ManyMentioned
	unshares := !shares && slices.ContainsFunc(changes, func(c mentionChange) bool {
		return !c.mentioned && c.account.mentionSource(msg.Conversation) != nil
	})
	if shares {
		s.addSharedMention(msg, mentioned, out)
	} else if unshares {
		s.erasure.deleteRow(sharedMentionTable, rowKey{uint64(msg.Conversation), msg.Index}, out)
	}
	for _, c := range changes {
		if !c.mentioned || (!shares && (c.changed || unshares)) {
			writeMention(at, c.membership, msg, c.mentioned, out)
		}
	}
}

var (
	mentionTable = &row.Table{Name: "mention", Key: 2, Later: true, Columns: numberColumns("account", "message")}
	mentionState = &table{Table: mentionTable, forget: outlivesAccounts, salvage: (*mender).salvageMentions,
		restore: restoresAsInBackup}
)

// MentionList returns the database range of an account's own mention list, newest first. State.MentionLists also
// includes the lists that rooms share.
func MentionList(uid UID) row.Range { return messageListRange(mentionTable, uint64(uid), 0) }

func (m *mender) salvageMentions(rows []row.Row) { m.keepRowsWithMessage(rows) }

// Adding a row to each member's mention list writes one disk page per member. From feature level Upkeep on, a message
// that mentions many members therefore gets a single row, which lists them, in the room's shared list. Each account
// records which shared lists it appears in, and reads them along with its own.

// manyMentioned is the number of mentioned members from which a message is recorded once in the room's shared mention
// list, instead of in each member's own list.
const manyMentioned = 64

// mentionSource is the part of a room's shared mention list in which an account may appear. Like the account's own
// mention list, it outlives the membership.
type mentionSource struct {
	room     ConversationID
	from, to uint64 // log indexes; to is maxKey until the account leaves
}

func compareSource(src *mentionSource, id ConversationID) int { return cmp.Compare(src.room, id) }

func (a *account) mentionSource(id ConversationID) *mentionSource {
	return lookup(a.extras().mentionSources, id, compareSource)
}

func (a *account) addMentionSource(src mentionSource) {
	e := a.editExtras()
	e.mentionSources = insert(e.mentionSources, &src, src.room, compareSource)
}

func (s *State) touchMentionSource(a *account, id ConversationID) {
	s.touchRow(mentionSourceTable, rowKey{uint64(a.uid), uint64(id)})
}

// addSharedMention adds a message that mentions many members to the room's shared mention list, as a single row. The
// members must be sorted by UID.
func (s *State) addSharedMention(msg *Message, members []*membership, out *Outcome) {
	uids := make([]uint64, len(members))
	for i, m := range members {
		uids[i] = uint64(m.account.uid)
		switch src := m.account.mentionSource(msg.Conversation); {
		case src == nil:
			m.account.addMentionSource(mentionSource{msg.Conversation, msg.Index, maxKey})
		case msg.Index < src.from || src.to != maxKey:
			src.from, src.to = min(src.from, msg.Index), maxKey
		default:
			continue
		}
		s.touchMentionSource(m.account, msg.Conversation)
	}
	r := rowOf(sharedMentionTable, &sharedMention{msg.Conversation, msg.Index, string(encodeNumberSet(uids, len(uids)))})
	out.Effects = append(out.Effects, row.Effect{Op: row.Put, Row: r})
}

// closeMentionSource records that an account has left a room, so that it does not read later rows of the room's shared
// mention list.
func (s *State) closeMentionSource(at Stamp, a *account, id ConversationID) {
	if src := a.mentionSource(id); src != nil && src.to == maxKey {
		src.to = at.Index
		s.touchMentionSource(a, id)
	}
}

// MentionLists selects all rows that may contain an account's mentions: its MentionList and ranges of shared lists.
// DecodeMentionListRow decodes them.
func (s *State) MentionLists(uid UID) []row.Range {
	lists := []row.Range{MentionList(uid)}
	for _, src := range s.byUID(uid).extras().mentionSources {
		list := messageListRange(sharedMentionTable, uint64(src.room), src.from)
		list.To = int64(src.to)
		lists = append(lists, list)
	}
	return lists
}

// DecodeMentionListRow decodes a row of MentionLists into its position in the list and its message's log index. For a
// shared row that mentions only other accounts, message is 0.
func DecodeMentionListRow(uid UID, r row.Row) (place, message uint64) {
	if r.Table != sharedMentionTable {
		return DecodeListRow(r)
	}
	var stored sharedMention
	readRow(r.Values, &stored)
	place = stored.message
	if numberSet(stored.mentioned).has(uint64(uid)) {
		message = place
	}
	return place, message
}

var sharedMentionTable = &row.Table{
	Name: "shared_mention", Key: 2, Later: true,
	Columns: columnsOf(new(sharedMention)),
}

// sharedMention is a row of sharedMentionTable.
type sharedMention struct {
	room      ConversationID
	message   uint64
	mentioned string // a numberSet of UIDs
}

func (v *sharedMention) columns(c *columnVisitor) {
	c.number("room", &v.room)
	c.number("message", &v.message)
	c.blob("mentioned", &v.mentioned)
}

var sharedMentionState = &table{
	Table: sharedMentionTable, forget: outlivesAccounts,
	salvage: func(m *mender, rows []row.Row) {
		m.keepRowsWithMessage(rows)
		if len(rows) > 0 {
			m.s.level = max(m.s.level, Upkeep)
		}
	},
	restore: restoresAsInBackup,
}

var mentionSourceTable = &row.Table{Name: "mention_source", Key: 2, Hot: true, Later: true,
	Columns: columnsOf(new(storedMentionSource))}

// storedMentionSource is a row of mentionSourceTable.
type storedMentionSource struct {
	account UID
	mentionSource
}

func (v *storedMentionSource) columns(c *columnVisitor) {
	c.number("account", &v.account)
	c.number("room", &v.room)
	c.number("since", &v.from)
	c.number("until", &v.to)
}

var mentionSourceState = &table{
	// Rows are validated on load, so the consistency check skips this table.
	Table: mentionSourceTable, check: checkedElsewhere,
	loadRow: (*State).loadMentionSource, level: Upkeep,
	forget: func(s *State, d deletion) {
		for _, src := range d.account.extras().mentionSources {
			s.touchMentionSource(d.account, src.room)
		}
		d.account.editExtras().mentionSources = nil
	},
	rowAt: func(s *State, key rowKey) (row.Row, bool) {
		if src := s.byUID(UID(key[0])).mentionSource(ConversationID(key[1])); src != nil {
			return src.row(UID(key[0])), true
		}
		return row.Row{}, false
	},
	rows: func(s *State, each func(row.Row)) {
		for _, a := range s.accounts {
			for _, src := range a.extras().mentionSources {
				each(src.row(a.uid))
			}
		}
	},
	restore: restoresAsInBackup,
}

func (src *mentionSource) row(uid UID) row.Row {
	return rowOf(mentionSourceTable, &storedMentionSource{uid, *src})
}

func (s *State) loadMentionSource(v []row.Value) error {
	var stored storedMentionSource
	readRow(v, &stored)
	a := s.byUID(stored.account)
	src := stored.mentionSource
	validEntries := 1 <= src.from && src.from <= src.to && src.to <= maxKey
	if !a.isLiving() || s.rooms.byID(src.room) == nil || a.mentionSource(src.room) != nil || !validEntries {
		return fmt.Errorf("room %d cannot have mentioned account %d in entries %d to %d",
			src.room, stored.account, src.from, src.to)
	}
	a.addMentionSource(src)
	return nil
}
