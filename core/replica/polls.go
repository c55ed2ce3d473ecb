package replica

import "parley/core/chat"

// Apply rejects an edit that would change the meaning of a vote (core/chat/poll.go). It needs the message's current
// reactions and text for that. An edit reserves its message as a reaction does (evidence.go), so no vote or other edit
// can come between the proposal and the entry. This file keeps the text current while the edit waits to be proposed.

// restartEditLookups makes the queued edits of a message read it again, because its text has just changed.
func (m *Machine) restartEditLookups(edited *chat.Message) {
	for i := 0; edited != nil && i < len(m.door.batch); i++ {
		w := &m.door.batch[i]
		if _, isEdit := w.call.Command.(chat.Edit); isEdit && w.hasLookedUp(edited) {
			w.evidence = chat.Evidence{}
			w.lookup = m.lookupFor(&w.call)
		}
	}
}

// hasLookedUp reports whether the leader has read a message for this command, or is reading it.
func (w *waiting) hasLookedUp(msg *chat.Message) bool {
	return w.changes() == msg.Index || (w.lookup.conversation == msg.Conversation && w.lookup.seq == msg.Seq)
}
