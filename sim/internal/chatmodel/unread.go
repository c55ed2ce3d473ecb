package chatmodel

import (
	"slices"
	"strings"

	"parley/core/chat"
	"parley/sim/internal/coverage"
)

// readMark is a member's read position, with the data needed to count unread messages.
type readMark struct {
	read    uint64
	ownSeqs []uint64 // sequence numbers of the member's latest own messages
	// untrackedOwnCount counts the member's own messages after the read marker whose sequence numbers have been dropped
	// from ownSeqs.
	untrackedOwnCount uint64
	mentions          []uint64
	counts            versioned[unreadCounts]
}

// unreadCounts holds the read marker and the numbers of own messages and mentions after it.
type unreadCounts struct {
	read, own, mentions uint64
	ownReplies          *[]uint64 // the retained own messages that are thread-only, or nil
}

func (member *Membership) hasWritten() bool { return len(member.ownSeqs) > 0 }

// HasUntrackedOwnMessages reports whether any own message after the read marker is only counted, because its sequence
// number is no longer retained.
func (member *Membership) HasUntrackedOwnMessages() bool { return member.untrackedOwnCount > 0 }

// TracksOwnMessage reports whether the read marker retains the sequence number of an own message.
func (member *Membership) TracksOwnMessage(seq uint64) bool {
	return slices.Contains(member.ownSeqs, seq)
}

// unread counts other users' messages after the read marker.
func (member *Membership) unread(pos uint64) uint64 {
	c := member.counts.at(pos)
	return member.Conversation.lastAt(pos) - c.read - c.own
}

// unreadReplies counts the unread messages that are shown only in threads. Own replies whose sequence numbers are no
// longer retained count too.
func (m *Model) unreadReplies(member *Membership, pos uint64) uint64 {
	v := member.Conversation
	c := member.counts.at(pos)
	last := v.lastAt(pos)
	from := v.seqBeforeLastReplyRuns(c.read, last, m.sizes.KeptRuns)
	n := v.countThreadOnly(last) - v.countThreadOnly(from)
	if c.ownReplies != nil {
		n -= uint64(count(*c.ownReplies, func(seq uint64) bool { return seq > from }))
	}
	return min(n, member.unread(pos))
}

// seqBeforeLastReplyRuns finds the given number of most recent runs of consecutive thread replies in (after, last]. It
// returns the sequence number that precedes the earliest of them, or after if there are fewer runs.
func (v *Conversation) seqBeforeLastReplyRuns(after, last uint64, runs int) uint64 {
	if v.countThreadOnly(last)-v.countThreadOnly(after) <= uint64(runs) {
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

// updateUnreadCounts updates a member's counts. Call it after each change to the readMark.
func (m *Model) updateUnreadCounts(member *Membership) {
	behind := func(list []uint64) uint64 {
		i, _ := slices.BinarySearch(list, member.read+1)
		return uint64(len(list) - i)
	}
	var replies []uint64
	for _, seq := range member.ownSeqs {
		if seq > member.read && member.Conversation.Messages[seq-1].Placement == chat.InThread {
			replies = append(replies, seq)
		}
	}
	kept := member.counts.now().ownReplies // reuse the pointer, so that an equal list is not a change
	if kept == nil || !slices.Equal(*kept, replies) {
		kept = valueIf(replies != nil, &replies)
	}
	member.counts.set(m.stamp.Index,
		unreadCounts{member.read, behind(member.ownSeqs) + member.untrackedOwnCount, behind(member.mentions), kept})
}

// expectUnreadPush records that the account's subscribed devices must be sent a new unread count.
func (m *Model) expectUnreadPush(a *Account, id chat.ConversationID) {
	if c := (unreadKey{a, id}); !slices.Contains(m.expected.changedCounts, c) {
		m.expected.changedCounts = append(m.expected.changedCounts, c)
	}
}

// recordOwnMessage records that the member wrote the conversation's last message.
func (m *Model) recordOwnMessage(member *Membership) {
	if member.ownSeqs = append(member.ownSeqs, member.Conversation.Last()); len(member.ownSeqs) > m.sizes.KeptNumbers {
		switch dropped := member.ownSeqs[0]; {
		case member.untrackedOwnCount > 0:
			member.untrackedOwnCount++
		case dropped > member.read:
			m.observer.RecordMark(coverage.ReadMarkForcedForward)
			member.read = dropped
		}
		member.ownSeqs = member.ownSeqs[1:]
	}
	m.updateUnreadCounts(member)
}

// advanceReadMark moves a read marker forward to seq, and past any own messages that are no longer retained.
func (m *Model) advanceReadMark(member *Membership, seq uint64) {
	if member.read >= seq {
		return
	}
	member.read = seq
	if member.untrackedOwnCount > 0 {
		member.read = max(seq, append(slices.Clip(member.ownSeqs), member.Conversation.Last()+1)[0]-1)
		member.untrackedOwnCount = 0
	}
	m.updateUnreadCounts(member)
}

// markRead moves a read marker. gaveUp means that core returned E_RETRY, which it may do if the leader's count of own
// messages is unusable.
func (m *Model) markRead(by *Account, c chat.MarkRead, evidence chat.OwnCount, gaveUp bool) chat.Result {
	member, code := m.findOwnMembership(by, c.In)
	if code != chat.OK {
		return errorResult(code)
	}
	v := member.Conversation
	seq := min(max(c.Seq, v.firstReadableWithoutSharing(by, Now)-1), v.Last())
	if seq != member.read && c.Back == (seq < member.read) {
		if c.Back || member.untrackedOwnCount > 0 {
			if gaveUp && !m.isCountUsable(member, evidence, seq) {
				m.expected.evidenceAvailableAt = max(v.Messages[v.Last()-1].Index, member.since,
					member.counts.changed(), v.configuredAt,
					v.erased.changed(), m.level.changed())
				return errorResult(chat.Retry)
			}
			if !m.tracksAllOwnMessages(member, seq) {
				seq = m.ownCountStart(evidence, seq)
			}
			// The leader's count of the member's own messages doesn't reach back to the current read marker, so the
			// marker stays.
			if c.Back && seq > member.read {
				member.staysMarkedNew.set(m.stamp.Index, false)
				m.expectUnreadPush(by, v.ID)
				return chat.Result{Conversation: v.ID, Seq: member.read}
			}
			member.untrackedOwnCount = uint64(count(v.Messages[seq:], func(msg *Message) bool {
				return msg.Author == by.UID && !member.TracksOwnMessage(msg.Seq)
			}))
			if member.untrackedOwnCount > 0 {
				m.observer.RecordMark(coverage.OlderOwnCounted)
			}
		}
		member.read = seq
		m.updateUnreadCounts(member)
	}
	member.staysMarkedNew.set(m.stamp.Index, false)
	m.expectUnreadPush(by, v.ID)
	return chat.Result{Conversation: v.ID, Seq: member.read}
}

// ownCountStart returns the sequence number after which the leader starts counting a member's own messages for a read
// marker at seq, given that it reads a limited number of messages.
func (m *Model) ownCountStart(counted chat.OwnCount, seq uint64) uint64 {
	return max(seq, counted.To-min(counted.To, uint64(m.sizes.Counted)))
}

// tracksAllOwnMessages reports whether the read marker is known to retain all own messages after seq, so that no count
// is needed.
func (m *Model) tracksAllOwnMessages(member *Membership, seq uint64) bool {
	sinceJoin := !member.Conversation.IsDirect() && seq >= member.Joined && len(member.ownSeqs) < m.sizes.KeptNumbers
	return sinceJoin || (len(member.ownSeqs) > 0 && member.ownSeqs[0] <= seq+1)
}

// isCountUsable reports whether the leader counted from seq on, and the read marker retains all own messages written
// since.
func (m *Model) isCountUsable(member *Membership, counted chat.OwnCount, seq uint64) bool {
	overtaken := len(member.ownSeqs) == m.sizes.KeptNumbers && member.ownSeqs[0] > counted.To
	return counted.Conversation == member.Conversation.ID && counted.After == m.ownCountStart(counted, seq) &&
		counted.To >= member.Joined && !overtaken
}

// countMentions updates the members' mention counts for a message's current text. quoted is the author of the quoted
// message, or nil. Members who are no longer mentioned lose the mention, unless the text alone can't show whom it
// mentioned (@here or a quote).
func (m *Model) countMentions(v *Conversation, by *Account, msg *Message, quoted *Account) {
	seq := msg.Seq
	body := msg.At(Now).Body
	kept := m.sizes.KeptMentions
	names := mentionedNames(stripCodeAndLinks(body))
	says := func(word string) bool { return slices.Contains(names, word) }
	everybody := says("channel") || says("everyone")
	here := says("here") && !everybody
	keeps := body != "" && (here || (msg.ReplyTo != 0 && msg.Placement == chat.InConversation))
	groups := m.groupsIn(v, by, msg)
	var gained, stayed, lost, quotedOnly []*Account
	for _, member := range v.Members {
		a := member.Account
		byName := slices.Contains(names, a.lowerName) || groupsReach(groups, a)
		byText := everybody || (here && a.leaseHolder() != nil) || byName
		if !byText && a != by && m.hasKeywordIn(a, m.keywordText(body)) {
			m.observer.RecordMark(coverage.KeywordMentioned)
			byText = true
		}
		named := a != by && (a == quoted || byText)
		if here && !named && a != by {
			m.observer.RecordMark(coverage.HereSkipsOffline)
		}
		switch i, counted := slices.BinarySearch(member.mentions, seq); {
		case counted && !named && !keeps:
			member.mentions = slices.Delete(member.mentions, i, i+1)
			lost = append(lost, a)
		case !counted && named && seq > member.Joined && !a.Blocks(by, Now):
			member.mentions = slices.Insert(member.mentions, i, seq)
			member.mentions = member.mentions[max(0, len(member.mentions)-kept):]
			if slices.Contains(member.mentions, seq) { // otherwise it is unknown whether the mention is new
				m.expected.newlyMentioned = append(m.expected.newlyMentioned, a)
			}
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
		m.updateUnreadCounts(member)
	}
	if len(gained)+len(lost) > 0 {
		m.updateMentionLists(v, msg, gained, stayed, lost)
	}
	m.recordMentions(v, msg, slices.Concat(gained, stayed, quotedOnly), groups)
}

// mentionedNames returns the names that follow an '@' that is not inside a word. Trailing punctuation may belong to the
// name or the sentence, so it returns both forms. From level 9 on, a name can't end inside a Latin word.
func mentionedNames(body string) (names []string) {
	for {
		before, after, found := strings.Cut(body, "@")
		if !found {
			return names
		}
		name := lowerASCII(strings.TrimSuffix(after, strings.TrimLeft(after, alphanumeric+punctuation)))
		continues := strings.IndexFunc(after[len(name):], isLatin) == 0
		if strings.TrimRight(before, alphanumeric) == before && !continues {
			names = append(names, name, strings.TrimRight(name, punctuation))
		}
		body = after
	}
}
