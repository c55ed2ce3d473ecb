package chatmodel

import (
	"slices"

	"parley/core/chat"
)

// This file models restoring a room from a backup, as specified in docs/internals/rules/imports.md. It doesn't model origins
// with overlapping ranges of messages.

func (m *Model) finishRestore(c chat.FinishRestore) chat.Result {
	v := m.Conversation(c.Finish.Conversation)
	if v == nil || !v.Importing(Now) {
		return m.finishImport(c.Finish)
	}
	if code := m.validateRestore(v, c); code != chat.OK {
		return errorResult(code)
	}
	r := m.finishImport(c.Finish)
	if r.Code != chat.OK {
		return r
	}
	if len(c.First) > 0 {
		m.limitHistory(v, c.Finish.Members, c.First)
	}
	if c.OwnersOnly {
		v.ownersOnly.set(m.stamp.Index, true)
	}
	if holder := m.ImportedConversation(c.Origin.Source); c.Origin.Source != "" && (holder == nil || holder.Deleted(Now)) {
		v.restoredOrigin = c.Origin
		for run := range slices.Chunk(c.Origin.Late, 2) {
			v.lateMessages = append(v.lateMessages, v.Messages[run[0]-1:run[1]]...)
		}
	}
	return r
}

func (m *Model) finishLimitedImport(c chat.FinishLimitedImport) chat.Result {
	v := m.Conversation(c.Finish.Conversation)
	if v == nil || !v.Importing(Now) {
		return m.finishImport(c.Finish)
	}
	if c.Finish.Name == "" || !v.canLimitHistory(c.Finish.Members, c.First) {
		return errorResult(chat.BadImport)
	}
	r := m.finishImport(c.Finish)
	if r.Code == chat.OK {
		m.limitHistory(v, c.Finish.Members, c.First)
	}
	return r
}

func (v *Conversation) canLimitHistory(members []chat.UID, first []uint64) bool {
	isOutside := func(seq uint64) bool { return seq == 0 || seq > v.Last()+1 }
	return v.Private && len(first) == len(members) && !slices.ContainsFunc(first, isOutside)
}

// limitHistory lets each member of an imported room read it from their own first message.
func (m *Model) limitHistory(v *Conversation, members []chat.UID, first []uint64) {
	v.sharedHistory.set(m.stamp.Index, false)
	for i, uid := range members {
		if member := v.Member(m.Account(uid), Now); member != nil {
			member.firstReadableSeq = first[i]
		}
	}
}

func (m *Model) validateRestore(v *Conversation, c chat.FinishRestore) chat.Code {
	former := m.Conversation(c.Former)
	members := c.Finish.Members
	switch {
	case former == nil || !former.Deleted(Now) || former.ID > v.ID:
		return chat.NoSuchRoom
	case c.Finish.Name == "", slices.Max(append([]uint64{c.Origin.Messages}, c.Origin.Late...)) > v.Last(),
		c.First != nil && !v.canLimitHistory(members, c.First):
		return chat.BadImport
	case former.Private && !v.Private:
		return chat.NotAllowed
	case slices.ContainsFunc(members, m.isIntegrationLabel):
		return chat.NoSuchUser
	case slices.ContainsFunc(members, func(uid chat.UID) bool {
		return m.Account(uid).Exists() && m.Account(uid).Suspended
	}):
		return chat.Suspended
	}
	return chat.OK
}

// importOriginAt returns the import state that importers see for a conversation at a log position, without the messages
// that updates added.
func (v *Conversation) importOriginAt(pos uint64) chat.ImportOrigin {
	if v.restoredOrigin.Source != "" && pos >= v.finishedAt {
		return v.restoredOrigin
	}
	o := chat.ImportOrigin{Source: v.Source, Messages: min(uint64(len(v.progressMarkers)), v.lastAt(pos))}
	if o.Messages > 0 {
		o.Mark = v.progressMarkers[o.Messages-1]
	}
	return o
}
