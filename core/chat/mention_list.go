package chat

import (
	"cmp"
	"slices"

	"parley/core/row"
)

// Who a message mentions beyond the names in its text, and the list of each account's mentions. All of it
// came with level Teams.

// Reach is how much of a room a text mentions at once.
type Reach uint8

// The reaches, from the narrowest.
const (
	ReachesNamed    Reach = iota
	ReachesOnline         // @here: the members who hold a lease
	ReachesEveryone       // @channel, @everyone
)

// ReachOf gives the reach of a body, by the rule of the newest feature level.
func ReachOf(body string) Reach { return reachOf(body, NewestLevel) }

func reachOf(body string, level uint8) (reach Reach) {
	if level < Teams {
		return ReachesNamed
	}
	for name := range mentioned(body, level) {
		switch fold(name) {
		case "here":
			reach = ReachesOnline
		case "channel", "everyone":
			return ReachesEveryone
		}
	}
	return reach
}

// addressed gives the other members that a body names or reaches, by uid. groups are the user groups in it.
func (s *State) addressed(at Stamp, r *room, from *account, body string, groups groupMentions) []*membership {
	named := groups.addTo(s.named(at, r, from, body), r)
	reach := reachOf(body, at.Level)
	if reach == ReachesNamed {
		return named
	}
	return slices.DeleteFunc(slices.Clone(r.members), func(m *membership) bool {
		absent := reach == ReachesOnline && m.account.holder() == nil
		return m.account == from || (absent && lookup(named, m.account.uid, compareMember) == nil)
	})
}

// reachedMembers is the size of the room in which an entry has written @here, @channel or the name of a
// user group, or 0.
func (s *State) reachedMembers(out *Outcome) int {
	msg := cmp.Or(out.Message, out.Edited)
	if msg == nil || msg.Notice || s.roomByID(msg.Conversation) == nil {
		return 0
	}
	if reachOf(msg.Body, max(s.level, Teams)) == ReachesNamed && len(out.Mentions.userGroups()) == 0 {
		return 0
	}
	return len(s.roomByID(msg.Conversation).members)
}

// mentionQuoted counts a quoted reply in a room as a mention of whom it answers.
func (s *State) mentionQuoted(x execution) {
	msg := x.out.Message
	quoted := x.evidence.Message
	if x.at.Level < Teams || msg == nil || quoted == nil {
		return
	}
	answersQuoted := quoted.Conversation == msg.Conversation && quoted.Seq == msg.ReplyTo
	if !answersQuoted || quoted.Notice {
		return
	}
	m := s.membership(rowKey{uint64(msg.Conversation), uint64(quoted.Author)})
	if m != nil && m.account != x.caller() && !m.account.blocks(x.caller()) && s.setMention(x.at, m, msg.Seq, true) {
		writeMention(x.at, m, msg, true, x.out)
		x.out.Mentions.add(m.account.uid, x.out)
	}
}

// keepsMentions says that the text of an edited message does not tell whom it has mentioned. Then the
// edit removes no mention.
func keepsMentions(msg *Message, level uint8) bool {
	quotes := msg.ReplyTo != 0 && msg.Placement == InConversation
	return level >= Teams && !msg.Unsent() && (quotes || reachOf(msg.Body, level) == ReachesOnline)
}

// writeMention puts a message on a member's own list, or takes it off.
func writeMention(at Stamp, m *membership, msg *Message, mentions bool, out *Outcome) {
	if at.Level < Teams {
		return
	}
	e := row.Effect{Op: row.Delete, Row: numberRow(mentionTable, uint64(m.account.uid), msg.Index)}
	if mentions {
		e.Op = row.Put
	}
	out.Effects = append(out.Effects, e)
}

// mentionChange is what a new text means for one member.
type mentionChange struct {
	*membership
	mentioned, isNews bool
}

// listMentions writes the rows for a new text. It takes all members whom the message mentions now, or has mentioned
// until now, by uid. Apply cannot read in which kind of list the message stands. So if anybody loses the mention, it is
// taken out of both kinds.
func (s *State) listMentions(at Stamp, msg *Message, changes []mentionChange, out *Outcome) {
	if !slices.ContainsFunc(changes, func(c mentionChange) bool { return c.isNews }) {
		return
	}
	var mentioned []*membership
	for _, c := range changes {
		if c.mentioned {
			mentioned = append(mentioned, c.membership)
		}
	}
	shares := at.Level >= Upkeep && len(mentioned) >= s.sizes.ManyMentioned
	unshares := !shares && slices.ContainsFunc(changes, func(c mentionChange) bool {
		return !c.mentioned && c.account.mentionSource(msg.Conversation) != nil
	})
	if shares {
		s.shareMention(msg, mentioned, out)
	} else if unshares {
		s.deleteRow(sharedMentionTable, rowKey{uint64(msg.Conversation), msg.Index}, out)
	}
	for _, c := range changes {
		if !c.mentioned || (!shares && (c.isNews || unshares)) {
			writeMention(at, c.membership, msg, c.mentioned, out)
		}
	}
}

var (
	mentionTable = &row.Table{Name: "mention", Key: 2, Later: true, Columns: numberColumns("account", "message")}
	mentionState = &table{Table: mentionTable, forget: outlivesAccounts, salvage: (*mender).mentions}
)

// MentionList asks for the messages on an account's own list of mentions, the newest first.
// State.MentionLists has all lists.
func MentionList(uid UID) row.Range { return listRange(mentionTable, uint64(uid), 0) }

func (m *mender) mentions(rows []row.Row) { m.keepStanding(rows, 1) }
