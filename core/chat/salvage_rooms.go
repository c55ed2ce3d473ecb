package chat

import (
	"fmt"
	"maps"
	"slices"

	"parley/core/row"
)

// This file salvages rooms and activities. See Salvage.

func (m *mender) learnFromRoomRow(stored row.Row) {
	r := roomOf(stored.Values)
	t := m.findOrAddConversation(r.thread.id)
	t.isRoom = true
	if r.check() != nil {
		return
	}
	t.room = r
	places, _ := r.thread.decodePlaces() // already validated by check
	for i, index := range places {
		m.recordMessageIndex(t, placesStart(r.thread.last)+uint64(i)+1, index)
	}
}

func (m *mender) learnFromMembershipRow(r row.Row) {
	var stored storedMembership
	readRow(r.Values, &stored)
	t := m.findOrAddConversation(stored.room)
	t.isRoom = true
	t.members = append(t.members, stored.account)
	// If the member's join event is still held back, the deferred column names a message that may not exist yet, so
	// subtract one.
	m.recordMessageIndex(t, uint64(max(int64(stored.joinedAtSeq), int64(stored.firstDeferredSeq-bit(stored.joinEventPending)))), 0)
}

// isRoom reports whether a conversation is known to be a room, or cannot be a valid direct conversation.
func (m *mender) isRoom(id ConversationID, t *salvagedConversation) bool {
	switch n := len(t.members); {
	case t.row != nil || t.isRoom:
		return t.row == nil
	case n == 0:
		return t.edited // keep it, because an edit may be the only copy of a text
	case n > 2 || uint64(t.members[n-1]) > uint64(id):
		return true
	}
	return m.hasRowFor(t.members)
}

// salvageRoom rebuilds a room. If its row is lost, it becomes private, because it may have been private.
func (m *mender) salvageRoom(id ConversationID, t *salvagedConversation) {
	r := t.room
	if r == nil {
		name := fmt.Sprintf("#lost-%d", id)
		r = &room{name: name, key: name, private: true}
		m.reportLoss(LostData{Kind: LostRoom, Conversation: id, Members: [2]string{name}})
	}
	nobody := &account{name: r.name} // placeholder author for lost messages
	c := conversation{id: id, last: t.last, members: [2]*account{nobody, nobody}}
	m.rebuildMessages(&c, t)
	if r.thread.last == c.last { // prefer the stored chain, which also covers the lost messages
		c.chain = r.thread.chain
	}
	r.thread = conversation{id: id, last: c.last, chain: c.chain, places: c.places, edited: r.thread.edited}
	if earlier := m.s.rooms.find(Where{Name: r.name}); earlier != nil && !r.archived {
		m.s.rooms.archive(earlier)
	}
	m.s.rooms.add(r)
	m.s.level = max(m.s.level, Rooms)
}

// addRoomCatchUpEvents adds catch-up events for an account's unread room messages after its feed was restarted.
func (m *mender) addRoomCatchUpEvents(a *account, out *Outcome) {
	for _, member := range a.rooms {
		if !member.joinEventPending {
			member.deferEventsFrom(max(member.lastReadSeq, member.joinedAtSeq) + 1)
		}
		m.s.emitDeferred(Stamp{Index: m.surviving.Applied}, member, out)
	}
}

// Of an activity, only reactions, pins and followers are taken from the stored rows. Reply
// counts and reply indexes are rebuilt from the messages, so they are consistent with them.

func (m *mender) learnFromActivityRow(r row.Row) {
	if a, err := activityOf(r); err == nil {
		m.recordMessageIndex(m.findOrAddConversation(a.Conversation), a.Seq, a.Message)
	}
}

func (m *mender) salvageActivities(rows []row.Row) {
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
		m.diskRows = append(append(m.diskRows, stored.row(), stored.keyRow()), a.indexRows(msg)...)
		m.s.ensureThreadRuns(m.s.threadOf(msg.Conversation))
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
		places := m.salvagedByID[id].messageIndexes
		runs := map[uint64]threadOnlyRun{}
		// orphans holds the thread summaries of root messages whose rows have been erased, by sequence number.
		orphans := map[uint64]*activity{}
		for seq := m.salvagedByID[id].erased.swept + 1; c != nil && seq <= c.last; seq++ {
			msg := m.messages[places[seq]]
			if msg.Placement == InConversation {
				continue
			}
			roots := byMessage
			root := places[msg.ReplyTo]
			if m.wereRowsDeleted(id, msg.ReplyTo) {
				roots = orphans
				root = msg.ReplyTo
			}
			if roots[root] == nil {
				roots[root] = &activity{}
			}
			a := roots[root]
			a.recordReply(msg, MaxRememberedSeqs)
			a.changed = max(a.changed, msg.Index)
			m.diskRows = append(m.diskRows, replyRow(msg, a.replies))
			m.s.ensureThreadRuns(c)
			if msg.Placement == InThread {
				r := c.active.add(seq, keptRuns)
				runs[r.first] = r
			}
		}
		for _, first := range slices.Sorted(maps.Keys(runs)) {
			m.diskRows = append(m.diskRows, runs[first].row(id))
		}
	}
}
