package check

import (
	"slices"
	"strings"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/sim/internal/coverage"
)

// More of the checker "feed": which of a message's texts a feed may show. And more of "answers": what edits and marks do to the
// counts from level chat.Teams on.

// keptMentions is what docs/room-rules.md promises from level chat.Teams on.
const keptMentions = 128

// subscriber is a subscription, as its client names it.
type subscriber struct {
	conn replica.Conn
	sub  uint64
}

// mayShowText demands that a pushed text is one that its reader may see.
func (k *Checks) mayShowText(p *replica.Push) {
	m, uid := p.Message, p.Event.Account
	v := k.Rooms.conversation(m.Conversation)
	if v == nil || m.Unsent() {
		return
	}
	k.Looked(ofFeed)
	attached := k.feed.attached[subscriber{p.Conn, p.Sub}]
	for _, r := range k.Rooms.Edits[m.Index] {
		blocked := k.feed.blockedEdits[r.Index] == uid
		k.markIf(blocked && m.Edited < r.Index && r.Index <= uint64(attached), coverage.BlockedEditHidden)
		switch member := v.memberAt(uid, raft.Index(r.Index)); {
		case r.Body == "" && r.Index <= uint64(attached):
			k.fail(ofFeed, "account %d attached at entry %d and is shown %q, which entry %d took back", uid, attached, m.Body, r.Index)
		case r.Index != m.Edited:
		case blocked:
			k.fail(ofFeed, "account %d is shown %q, which entry %d wrote after the block", uid, m.Body, r.Index)
		case v.private && (member == nil || m.Seq <= member.Hidden):
			k.fail(ofFeed, "account %d is shown %q, which entry %d wrote after it had left conversation %d", uid, m.Body, r.Index, v.ID)
		}
	}
}

// followTexts follows a command that has succeeded, after the ledger of rooms. v is its conversation.
func (k *Checks) followTexts(at raft.Index, by chat.UID, cmd chat.Command, v *Conversation) {
	switch c := cmd.(type) {
	case chat.Unblock:
		for _, v := range k.Rooms.Conversations {
			if v.IsDirect() && v.Member(by) != nil && v.Member(k.Ledger.outcome.Result.UID) != nil {
				k.unblocked(by, v)
			}
		}
	case chat.Edit:
		for _, m := range v.Present() {
			if v.IsDirect() && m.Blocks[by] {
				k.feed.blockedEdits[uint64(at)] = m.UID
			}
			if !v.IsDirect() && k.atTeams(at) {
				m.mentionEdited(by, &c)
				v.count(at, m)
			}
		}
	}
}

// unblocked lets an account see the edits of a conversation again.
func (k *Checks) unblocked(uid chat.UID, v *Conversation) {
	for _, said := range v.Messages {
		for _, r := range k.Rooms.Edits[uint64(said.At)] {
			if k.feed.blockedEdits[r.Index] == uid {
				delete(k.feed.blockedEdits, r.Index)
			}
		}
	}
}

func (k *Checks) mentionsKept(at raft.Index) int {
	if k.atTeams(at) {
		return keptMentions
	}
	return keptNumbers
}

func (m *Member) mentionEdited(by chat.UID, c *chat.Edit) {
	named := m.UID != by && strings.HasSuffix(c.Body, "@"+m.Name)
	switch i, found := slices.BinarySearch(m.mentions, c.Seq); {
	case found && !named:
		m.mentions = slices.Delete(m.mentions, i, i+1)
	case !found && named && c.Seq > m.joined && !m.Blocks[by]:
		m.mentions = slices.Insert(m.mentions, i, c.Seq)
		m.mentions = m.mentions[max(0, len(m.mentions)-keptMentions):]
	}
}

// moveMark follows a MarkRead that puts the mark to seq. From level chat.Teams on no own message counts as unread.
func (k *Checks) moveMark(at raft.Index, v *Conversation, m *Member, seq uint64) {
	if k.atTeams(at) && (seq < m.mark || m.Older > 0) {
		m.Older = 0
		for i, said := range v.Messages[seq:] {
			m.Older += bit(said.Author == m.UID && !slices.Contains(m.Own, seq+uint64(i)+1))
		}
		k.markIf(m.Older > 0, coverage.OlderOwnCounted)
	}
	m.mark = seq
}

// HiddenByBlock says that an account has blocked the author of the edit of that entry ever since.
func (k *Checks) HiddenByBlock(edit uint64, reader chat.UID) bool {
	return k.feed.blockedEdits[edit] == reader
}
