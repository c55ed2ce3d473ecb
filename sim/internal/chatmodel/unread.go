package chatmodel

import (
	"slices"
	"strings"

	"parley/core/chat"
	"parley/sim/internal/coverage"
)

// readMark is how far a member has read.
type readMark struct {
	read     uint64
	own      []uint64 // the last own messages of this membership
	older    uint64   // own messages behind the mark that are not among those
	mentions []uint64
	counts   past[counts]
}

// counts are the mark, and what stands behind it.
type counts struct {
	read, own, mentions uint64
	ownReplies          *[]uint64 // those of the kept own messages that are shown only in threads; nil: none
}

func (member *Membership) hasWritten() bool { return len(member.own) > 0 }

// CountsOlder says that own messages stand behind the mark whose numbers it does not keep.
func (member *Membership) CountsOlder() bool { return member.older > 0 }

// KeepsOwn says that the read mark has the number of an own message.
func (member *Membership) KeepsOwn(seq uint64) bool { return slices.Contains(member.own, seq) }

// unread counts the messages of others behind the mark.
func (member *Membership) unread(pos uint64) uint64 {
	c := member.counts.at(pos)
	return member.In.lastAt(pos) - c.read - c.own
}

// unreadReplies counts those of them that are shown only in threads. Own replies whose numbers the mark
// does not keep count too.
func (m *Model) unreadReplies(member *Membership, pos uint64) uint64 {
	v := member.In
	c := member.counts.at(pos)
	last := v.lastAt(pos)
	from := v.beforeLastRuns(c.read, last, m.sizes.KeptRuns)
	n := v.hiddenUpTo(last) - v.hiddenUpTo(from)
	if c.ownReplies != nil {
		n -= uint64(count(*c.ownReplies, func(seq uint64) bool { return seq > from }))
	}
	return min(n, member.unread(pos))
}

// beforeLastRuns returns the number before the last so many runs of replies among the messages
// after+1…last, or else after.
func (v *Conversation) beforeLastRuns(after, last uint64, runs int) uint64 {
	if v.hiddenUpTo(last)-v.hiddenUpTo(after) <= uint64(runs) {
		return after
	}
	for seq := last - 1; seq > after; seq-- {
		if v.Messages[seq].Placement == chat.InThread && v.Messages[seq-1].Placement != chat.InThread {
			runs--
		}
		if runs == 0 {
			return seq
		}
	}
	return after
}

// recount follows each change of a readMark.
func (m *Model) recount(member *Membership) {
	behind := func(list []uint64) uint64 {
		i, _ := slices.BinarySearch(list, member.read+1)
		return uint64(len(list) - i)
	}
	var replies []uint64
	for _, seq := range member.own {
		if seq > member.read && member.In.Messages[seq-1].Placement == chat.InThread {
			replies = append(replies, seq)
		}
	}
	kept := member.counts.now().ownReplies // the same list must not count as a change
	if kept == nil || !slices.Equal(*kept, replies) {
		kept = when(replies != nil, &replies)
	}
	member.counts.set(m.at.Index, counts{member.read, behind(member.own) + member.older, behind(member.mentions), kept})
}

// countChanged notes that devices which ask for it are to be told a count anew.
func (m *Model) countChanged(a *Account, id chat.ConversationID) {
	if c := (counter{a, id}); m.Level() >= chat.Rooms && !slices.Contains(m.want.changed, c) {
		m.want.changed = append(m.want.changed, c)
	}
}

// wrote notes that the last message is the member's own.
func (m *Model) wrote(member *Membership) {
	if member.own = append(member.own, member.In.Last()); len(member.own) > m.sizes.KeptNumbers {
		switch dropped := member.own[0]; {
		case member.older > 0:
			member.older++
		case dropped > member.read:
			m.observer.Met(coverage.MarkPushedOn)
			member.read = dropped
		}
		member.own = member.own[1:]
	}
	m.recount(member)
}

// passMark moves a mark up to a number, and past the older own messages.
func (m *Model) passMark(member *Membership, seq uint64) {
	if member.read >= seq {
		return
	}
	member.read = seq
	if member.older > 0 {
		member.read = max(seq, append(slices.Clip(member.own), member.In.Last()+1)[0]-1)
		member.older = 0
	}
	m.recount(member)
}

// markRead moves a mark. gaveUp says that core has answered E_RETRY, which it may if the leader's count is of no use.
func (m *Model) markRead(by *Account, c chat.MarkRead, evidence chat.OwnCount, gaveUp bool) chat.Result {
	member, code := m.membership(by, c.In)
	if code != chat.OK {
		return refusal(code)
	}
	v := member.In
	seq := min(max(c.Seq, v.firstUnshared(by, Now)-1), v.Last())
	if seq != member.read && c.Back == (seq < member.read) {
		if m.at.Level >= chat.Teams && (c.Back || member.older > 0) {
			if gaveUp && !m.suffices(member, evidence, seq) {
				m.want.knowable = max(v.Messages[v.Last()-1].Index, member.since, member.counts.changed(), v.configured,
					v.erased.changed(), m.level.changed())
				return refusal(chat.Retry)
			}
			if !m.keepsAllOwn(member, seq) {
				seq = m.countedFrom(evidence, seq)
			}
			if c.Back && seq > member.read { // the count has not even reached the mark
				m.countChanged(by, v.ID)
				return chat.Result{Conversation: v.ID, Seq: member.read}
			}
			member.older = uint64(count(v.Messages[seq:], func(msg *Message) bool {
				return msg.Author == by.UID && !member.KeepsOwn(msg.Seq)
			}))
			if member.older > 0 {
				m.observer.Met(coverage.OlderOwnCounted)
			}
		}
		member.read = seq
		m.recount(member)
	}
	m.countChanged(by, v.ID)
	return chat.Result{Conversation: v.ID, Seq: member.read}
}

// countedFrom is where the leader's count for a mark at seq begins: it reads only so many messages.
func (m *Model) countedFrom(counted chat.OwnCount, seq uint64) uint64 {
	return max(seq, counted.To-min(counted.To, uint64(m.sizes.Counted)))
}

// keepsAllOwn says that the mark alone shows that it has all own messages behind seq, so that no count is needed.
func (m *Model) keepsAllOwn(member *Membership, seq uint64) bool {
	sinceJoin := !member.In.IsDirect() && seq >= member.Joined && len(member.own) < m.sizes.KeptNumbers
	return sinceJoin || (len(member.own) > 0 && member.own[0] <= seq+1)
}

// suffices says that the leader has counted from seq on, and that the mark keeps all own messages that came later.
func (m *Model) suffices(member *Membership, counted chat.OwnCount, seq uint64) bool {
	overtaken := len(member.own) == m.sizes.KeptNumbers && member.own[0] > counted.To
	return counted.Conversation == member.In.ID && counted.After == m.countedFrom(counted, seq) &&
		counted.To >= member.Joined && !overtaken
}

// countMentions counts a message for the members whom its present text addresses. quoted is whom it answers, or nil.
// The others lose the mention, unless the text cannot tell whom it has mentioned.
func (m *Model) countMentions(v *Conversation, by *Account, msg *Message, quoted *Account) {
	seq := msg.Seq
	body := msg.At(Now).Body
	kept := m.sizes.KeptMentions
	names := mentioned(prose(body), m.at.Level)
	if m.at.Level < chat.Teams {
		kept = m.sizes.KeptNumbers
		names = mentioned(body, m.at.Level)
	}
	says := func(word string) bool { return m.at.Level >= chat.Teams && slices.Contains(names, word) }
	everybody := says("channel") || says("everyone")
	here := says("here") && !everybody
	keeps := body != "" && (here || (msg.ReplyTo != 0 && msg.Placement == chat.InConversation))
	groups := m.groupsIn(v, by, msg)
	var gained, stayed, lost, quotedOnly []*Account
	for _, member := range v.Members {
		a := member.Account
		byName := slices.Contains(names, a.key) || reaches(groups, a)
		byText := everybody || (here && a.leaseHolder() != nil) || byName
		named := a != by && (a == quoted || byText)
		if here && !named && a != by {
			m.observer.Met(coverage.AbsentSpared)
		}
		switch i, counted := slices.BinarySearch(member.mentions, seq); {
		case counted && !named && !keeps:
			member.mentions = slices.Delete(member.mentions, i, i+1)
			lost = append(lost, a)
		case !counted && named && seq > member.Joined && !a.Blocks(by, Now):
			member.mentions = slices.Insert(member.mentions, i, seq)
			member.mentions = member.mentions[max(0, len(member.mentions)-kept):]
			if byText {
				gained = append(gained, a)
			} else {
				m.listMention(a, msg, true, false)
				quotedOnly = append(quotedOnly, a)
			}
		case counted:
			stayed = append(stayed, a)
			continue
		default:
			continue
		}
		m.recount(member)
	}
	if len(gained)+len(lost) > 0 {
		m.relist(v, msg, gained, stayed, lost)
	}
	m.tellMentioned(v, msg, slices.Concat(gained, stayed, quotedOnly), groups)
}

// mentioned lists the names behind an '@' that is not inside a word. Punctuation at the end may belong to the name or
// to the sentence. From level Continuity on, a name does not end inside a Latin word.
func mentioned(body string, level uint8) (names []string) {
	for {
		before, after, found := strings.Cut(body, "@")
		if !found {
			return names
		}
		name := lower(strings.TrimSuffix(after, strings.TrimLeft(after, alphanumeric+punctuation)))
		goesOn := level >= chat.Continuity && strings.IndexFunc(after[len(name):], isLatin) == 0
		if strings.TrimRight(before, alphanumeric) == before && !goesOn {
			names = append(names, name, strings.TrimRight(name, punctuation))
		}
		body = after
	}
}
