package chat

import (
	"maps"
	"slices"

	"parley/core/row"
)

// This file is the part of CompareHistories that finds the text that was erased after a backup.

// RowScan calls visit with every row of a state, in the order of Tables. visit must not keep a row's Values.
type RowScan func(visit func(row.Row) error) error

// MessagesAfter counts the messages that users and bots have written after a log index, and have not deleted.
func (scan RowScan) MessagesAfter(index uint64) (n int, err error) {
	err = scan(func(r row.Row) error {
		n += int(bit(isMessageAfter(r, index)))
		return nil
	})
	return n, err
}

func isMessageAfter(r row.Row, index uint64) bool {
	if r.Table != messageTable {
		return false
	}
	msg, _ := MessageOf(r) // an invalid row has no author
	return msg.Index > index && !msg.Notice && msg.Author != 0 && !msg.Unsent()
}

// ConfirmsRestoreAfter reports whether the audit log has a ConfirmRestore after a log index.
func (scan RowScan) ConfirmsRestoreAfter(index uint64) (isConfirmed bool, err error) {
	err = scan(func(r row.Row) error {
		if r.Table == actionTable {
			a := ActionOf(r)
			isConfirmed = isConfirmed || (a.Index > index && a.Kind == ConfirmRestore{}.info().Name)
		}
		return nil
	})
	return isConfirmed, err
}

// compareConversations finds the deleted rooms, and the messages that a changed retention period has erased. A period
// that the backup already has needs no choice, because it applies again when the cluster starts.
func (c *historyComparison) compareConversations() {
	expiry := PostBackupChange{Kind: PostBackupExpiry}
	var commands []Command
	for _, after := range c.later.erasure.conversations {
		before := c.old.threadOf(after.id)
		if before == nil || uint64(after.id) > c.shared {
			continue
		}
		r := c.old.roomByID(after.id)
		through := min(after.erasedPart().through, before.last)
		isSamePeriod := c.old.effectiveRetention(r) == c.later.effectiveRetention(c.later.roomByID(after.id))
		if after.erasedPart().deleted {
			if r != nil && !r.isDeleted() {
				c.note(PostBackupChange{Kind: PostBackupRoomDeletion, Name: r.name, Count: int(before.kept())},
					DeleteRoom{after.id, r.name})
			}
		} else if !isSamePeriod && !c.hasDiverged && before.keeps(through) && !r.isBeingImported() {
			expiry.Count += int(through - before.erasedPart().through)
			commands = append(commands, AmendRestore{Op: amendExpiry, Conversation: after.id, Number: through})
		}
	}
	c.note(expiry, commands...)
}

// postBackupRevision is an edit or a deletion of a message that the backup has.
type postBackupRevision struct {
	body      string // empty for a deletion
	moderator UID
	restored  Evidence // the message as the backup has it
	// isKnown is true if the message already has this text in the backup.
	isKnown bool
}

// compareMessages finds the messages that were edited or deleted, and counts the new ones.
func (c *historyComparison) compareMessages(restored, later RowScan) error {
	revisions := map[uint64]*postBackupRevision{} // by the message's log index
	err := later(func(r row.Row) error {
		c.takeLaterRow(r, revisions)
		return nil
	})
	if err != nil || len(revisions) == 0 {
		return err
	}
	if err := restored(func(r row.Row) error { return takeRestoredRow(r, revisions) }); err != nil {
		return err
	}
	var commands []Command
	for _, index := range slices.Sorted(maps.Keys(revisions)) {
		rev := revisions[index]
		msg := rev.restored.Message
		if msg == nil || rev.isKnown || rev.restored.Unsent {
			continue
		}
		// An account's erasure is a separate choice.
		if !c.later.IsErased(msg.Author) && c.old.threadOf(msg.Conversation).keeps(msg.Seq) {
			commands = append(commands, AmendRestore{Op: amendMessage, Account: rev.moderator,
				Conversation: msg.Conversation, Number: msg.Seq, Body: rev.body,
				Evidence: string(AppendEvidence(nil, rev.restored))})
		}
	}
	c.note(PostBackupChange{Kind: PostBackupRevisions, Count: len(commands)}, commands...)
	return nil
}

func (c *historyComparison) takeLaterRow(r row.Row, revisions map[uint64]*postBackupRevision) {
	revisionOf := func(message row.Value) *postBackupRevision {
		index := uint64(message.Int)
		if revisions[index] == nil {
			revisions[index] = new(postBackupRevision)
		}
		return revisions[index]
	}
	v := r.Values
	switch r.Table {
	case messageTable:
		c.Messages += int(bit(isMessageAfter(r, c.shared)))
	case editTable:
		if uint64(v[2].Int) > c.shared && uint64(v[3].Int) <= c.shared {
			revisionOf(v[3]).body = v[4].Str
		}
	case removalTable:
		if uint64(v[2].Int) <= c.shared {
			rev := revisionOf(v[2])
			if uint64(v[3].Int) <= c.shared {
				rev.moderator = UID(v[3].Int)
			}
		}
	}
}

func takeRestoredRow(r row.Row, revisions map[uint64]*postBackupRevision) error {
	v := r.Values
	switch r.Table {
	case messageTable:
		msg, err := MessageOf(r)
		if rev := revisions[msg.Index]; rev != nil && err == nil {
			rev.restored.Unsent = msg.Unsent()
			rev.restored.Message = new(msg)
			rev.restored.Message.Body = ""
		}
		return err
	case editTable:
		if rev := revisions[uint64(v[3].Int)]; rev != nil {
			rev.isKnown = v[4].Str == rev.body
		}
	case activityTable:
		if rev := revisions[uint64(v[2].Int)]; rev != nil {
			rev.restored.Activity = v[3].Str
		}
	}
	return nil
}
