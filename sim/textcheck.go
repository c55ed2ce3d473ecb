package sim

import (
	"fmt"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
)

// More of the checker "feed": which of a message's texts a feed may show. And more of "answers": what edits and marks do to the
// counts from level chat.Teams on.

// The marks of texts and counts.
const (
	BlockedEditHidden Mark = "feed shows a message without its edit from after a block"
	OlderOwnCounted   Mark = "read mark put before own messages that are not kept"
)

// keptMentions is what docs/room-rules.md promises from level chat.Teams on.
const keptMentions = 128

// subscriber is a subscription, as its client names it.
type subscriber struct {
	conn replica.Conn
	sub  uint64
}

// mayShowText demands that a pushed text is one that its reader may see.
func (k *checks) mayShowText(p *replica.Push) {
	m, uid := p.Message, p.Event.Account
	v := k.rooms.conversation(m.Conversation)
	if v == nil || m.Unsent() {
		return
	}
	k.looked(ofFeed)
	attached := k.feed.attached[subscriber{p.Conn, p.Sub}]
	for _, r := range k.rooms.edits[m.Index] {
		blocked := k.feed.blockedEdits[r.Index] == uid
		k.w.markIf(blocked && m.Edited < r.Index && r.Index <= uint64(attached), BlockedEditHidden, k.w.servers[0].name)
		switch member := v.memberAt(uid, raft.Index(r.Index)); {
		case r.Body == "" && r.Index <= uint64(attached):
			k.fail(ofFeed, "account %d attached at entry %d and is shown %q, which entry %d took back", uid, attached, m.Body, r.Index)
		case r.Index != m.Edited:
		case blocked:
			k.fail(ofFeed, "account %d is shown %q, which entry %d wrote after the block", uid, m.Body, r.Index)
		case v.private && (member == nil || m.Seq <= member.hidden):
			k.fail(ofFeed, "account %d is shown %q, which entry %d wrote after it had left conversation %d", uid, m.Body, r.Index, v.id)
		}
	}
}

// followTexts follows a command that has succeeded, after the ledger of rooms. v is its conversation.
func (k *checks) followTexts(at raft.Index, by chat.UID, cmd chat.Command, v *conversationRecord) {
	switch c := cmd.(type) {
	case chat.Unblock:
		for _, v := range k.rooms.conversations {
			if v.isDirect() && v.member(by) != nil && v.member(k.ledger.outcome.Result.UID) != nil {
				k.unblocked(by, v)
			}
		}
	case chat.Edit:
		for _, m := range v.present() {
			if v.isDirect() && m.blocks[by] {
				k.feed.blockedEdits[uint64(at)] = m.uid
			}
			if !v.isDirect() && k.atTeams(at) {
				m.mentionEdited(by, &c)
				v.count(at, m)
			}
		}
	}
}

// unblocked lets an account see the edits of a conversation again.
func (k *checks) unblocked(uid chat.UID, v *conversationRecord) {
	for _, said := range v.messages {
		for _, r := range k.rooms.edits[uint64(said.at)] {
			if k.feed.blockedEdits[r.Index] == uid {
				delete(k.feed.blockedEdits, r.Index)
			}
		}
	}
}

func (k *checks) mentionsKept(at raft.Index) int {
	if k.atTeams(at) {
		return keptMentions
	}
	return keptNumbers
}

func (m *memberRecord) mentionEdited(by chat.UID, c *chat.Edit) {
	named := m.uid != by && strings.HasSuffix(c.Body, "@"+m.name)
	switch i, found := slices.BinarySearch(m.mentions, c.Seq); {
	case found && !named:
		m.mentions = slices.Delete(m.mentions, i, i+1)
	case !found && named && c.Seq > m.joined && !m.blocks[by]:
		m.mentions = slices.Insert(m.mentions, i, c.Seq)
		m.mentions = m.mentions[max(0, len(m.mentions)-keptMentions):]
	}
}

// moveMark follows a MarkRead that puts the mark to seq. From level chat.Teams on no own message counts as unread.
func (k *checks) moveMark(at raft.Index, v *conversationRecord, m *memberRecord, seq uint64) {
	if k.atTeams(at) && (seq < m.mark || m.older > 0) {
		m.older = 0
		for i, said := range v.messages[seq:] {
			m.older += bit(said.author == m.uid && !slices.Contains(m.own, seq+uint64(i)+1))
		}
		k.w.markIf(m.older > 0, OlderOwnCounted, k.w.servers[0].name)
	}
	m.mark = seq
}

// aroundBlock takes the next step of a story that chance would rarely tell: somebody blocks a partner, the partner edits, and the
// first one reads the feed again. It says false if there is none to take.
func (c *client) aroundBlock(r *roll, op Op) bool {
	k, me := &c.w.checks, c.uid()
	for _, v := range k.rooms.conversations {
		if !v.isDirect() || v.member(me) == nil || len(v.present()) != 2 {
			continue
		}
		mine, other := v.member(me), firstOf(v.members, func(m *memberRecord) bool { return m.uid != me })
		said := func(uid chat.UID) int {
			return slices.IndexFunc(v.messages, func(m messageRecord) bool { return m.author == uid })
		}
		editedBehind := func(author, reader chat.UID) bool {
			return said(author) >= 0 && slices.ContainsFunc(k.rooms.edits[uint64(v.messages[said(author)].at)],
				func(r chat.Revision) bool { return r.Body == "" || k.feed.blockedEdits[r.Index] == reader })
		}
		switch {
		case other.blocks[me] && said(me) >= 0 && !editedBehind(me, other.uid):
			c.submit(chat.Edit{In: chat.Where{ID: v.id}, Seq: uint64(said(me)) + 1, Body: fmt.Sprintf("e%d.%d.0", c.n, op.ID)}, false, c.answeredOp)
			return true
		case mine.blocks[other.uid] && editedBehind(other.uid, me) && c.placed:
			c.endSecond()
			c.beginSecond(r.upTo(len(c.w.servers)), 0)
			return false
		case op.Kind == DoEdit && len(mine.blocks) == 0 && said(other.uid) >= 0 && r.upTo(6) == 0:
			c.submit(chat.Block{Name: other.name}, false, c.answeredOp)
			return true
		}
	}
	return false
}

// markBeforeOwn has somebody mark a conversation as unread before own messages that are not kept, if there is one.
func (c *client) markBeforeOwn(r *roll) bool {
	for _, v := range c.w.checks.rooms.conversations {
		m := v.member(c.uid())
		if m == nil || m.older > 0 {
			continue
		}
		first := slices.IndexFunc(v.messages, func(said messageRecord) bool { return said.author == m.uid })
		if first >= int(m.hidden) && !slices.Contains(m.own, uint64(first)+1) {
			c.submit(chat.MarkRead{In: chat.Where{ID: v.id}, Seq: uint64(r.upTo(first + 1)), Back: true}, false, c.answeredOp)
			return true
		}
	}
	return false
}
