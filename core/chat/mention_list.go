package chat

import (
	"cmp"
	"slices"

	"parley/core/chat/internal/chars"
	"parley/core/row"
)

// This file handles mentions other than plain names (@here, @channel and quotes), and each account's list of mentions.
// All of these were introduced at feature level Teams.

// MentionScope is how much of a room a text mentions through @here, @channel or @everyone.
type MentionScope uint8

// The values of MentionScope, from narrowest to widest.
const (
	ScopeNamed    MentionScope = iota
	ScopeOnline                // @here: the members who are online, that is, hold a lease
	ScopeEveryone              // @channel, @everyone
)

// MentionScopeOf returns how much of a room a message body mentions through @here, @channel or @everyone, under the rules of
// the newest feature level.
func MentionScopeOf(body string) MentionScope { return reachOf(body, NewestLevel) }

func reachOf(body string, level uint8) (reach MentionScope) {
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
	named := groups.addTo(s.namedMembers(at, r, from, body), r)
	named = s.keywords.addTo(named, at, r, from, body)
	reach := reachOf(body, at.Level)
	if reach == ScopeNamed {
		return named
	}
	return slices.DeleteFunc(slices.Clone(r.members), func(m *membership) bool {
		absent := reach == ScopeOnline && m.account.holder() == nil
		return m.account == from || (absent && lookup(named, m.account.uid, compareMember) == nil)
	})
}

// reachedMembers returns the room's size if the entry wrote @here, @channel or a user group's name in a room, and
// otherwise 0.
func (s *State) reachedMembers(out *Outcome) int {
	msg := cmp.Or(out.Message, out.Edited)
	if msg == nil || msg.Notice || s.rooms.byID(msg.Conversation) == nil {
		return 0
	}
	if reachOf(msg.Body, max(s.level, levelRoomMentions)) == ScopeNamed && len(out.Mentions.userGroups()) == 0 {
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

// keepsMentions reports whether an edit must keep all existing mentions, because the text does not determine them: the
// message quotes another or uses @here.
func keepsMentions(msg *Message, level uint8) bool {
	quotes := msg.ReplyTo != 0 && msg.Placement == InConversation
	return level >= levelMentionLists && !msg.Unsent() && (quotes || reachOf(msg.Body, level) == ScopeOnline)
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
		s.shareMention(msg, mentioned, out)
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
	mentionState = &table{Table: mentionTable, forget: outlivesAccounts, salvage: (*mender).mentions,
		restore: restoresAsInBackup}
)

// MentionList returns the database range of an account's own mention list, newest first. State.MentionLists also
// includes the lists that rooms share.
func MentionList(uid UID) row.Range { return listRange(mentionTable, uint64(uid), 0) }

func (m *mender) mentions(rows []row.Row) { m.keepRowsWithMessage(rows) }
