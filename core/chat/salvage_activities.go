package chat

import (
	"maps"
	"slices"

	"parley/core/row"
)

// This file salvages activities (see Salvage). Only reactions, pins and followers are taken from the stored rows. Reply
// counts and reply indexes are rebuilt from the messages, so they are consistent with them.

func (m *mender) learnActivity(r row.Row) {
	if a, err := activityOf(r); err == nil {
		m.noteMessage(m.thread(a.Conversation), a.Seq, a.Message)
	}
}

func (m *mender) activities(rows []row.Row) {
	byMessage := map[uint64]*activity{}
	for _, r := range rows {
		if a, err := activityOf(r); err == nil && m.salvagedMessage(a.Message) != nil {
			a.activity.threadOfReplies = threadOfReplies{followers: a.activity.followers}
			byMessage[a.Message] = &a.activity
		}
	}
	m.countReplies(byMessage)
	for _, index := range slices.Sorted(maps.Keys(byMessage)) {
		a := byMessage[index]
		msg := m.messages[index]
		stored := StoredActivity{Conversation: msg.Conversation, Seq: msg.Seq, Message: index,
			Bytes: string(a.appendTo(nil))}
		m.cold = append(append(m.cold, stored.row(), stored.keyRow()), a.indexRows(msg)...)
		m.s.markActive(m.s.threadOf(msg.Conversation))
		m.s.level = max(m.s.level, Teams)
	}
}

// salvagedMessage returns the message at a log index, or nil if the message or its conversation was not salvaged. It
// ignores guessed indexes, because a row that refers to such an entry may belong to a message in another conversation.
func (m *mender) salvagedMessage(index uint64) *Message {
	if msg := m.messages[index]; msg != nil && !m.guessedIndexes[index] && m.s.threadOf(msg.Conversation) != nil {
		return msg
	}
	return nil
}

// countReplies rebuilds the thread data from the recovered messages: each thread's reply count, the reply index, and
// the runs of thread-only replies.
func (m *mender) countReplies(byMessage map[uint64]*activity) {
	for _, id := range m.conversationIDs {
		c := m.s.threadOf(id)
		places := m.threads[id].places
		runs := map[uint64]threadOnlyRun{}
		// orphans holds the thread summaries of root messages whose rows have been erased, by sequence number.
		orphans := map[uint64]*activity{}
		for seq := m.threads[id].erased.swept + 1; c != nil && seq <= c.last; seq++ {
			msg := m.messages[places[seq]]
			if msg.Placement == InConversation {
				continue
			}
			roots := byMessage
			root := places[msg.ReplyTo]
			if m.isSwept(id, msg.ReplyTo) {
				roots = orphans
				root = msg.ReplyTo
			}
			if roots[root] == nil {
				roots[root] = &activity{}
			}
			a := roots[root]
			a.recordReply(msg, MaxRememberedSeqs)
			a.changed = max(a.changed, msg.Index)
			m.cold = append(m.cold, replyRow(msg, a.replies))
			m.s.markActive(c)
			if msg.Placement == InThread {
				r := c.active.add(seq, keptRuns)
				runs[r.first] = r
			}
		}
		for _, first := range slices.Sorted(maps.Keys(runs)) {
			m.cold = append(m.cold, runs[first].row(id))
		}
	}
}
