package chat

import (
	"fmt"
	"maps"
	"slices"

	"parley/core/row"
)

// This file is the part of HistoryDiff that finds the text that was erased after a backup.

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

// compareErasures finds the deleted accounts and rooms. index is that of the later state.
func (c *historyComparison) compareErasures(index uint64) {
	old := c.backup.State
	for _, a := range old.accounts {
		b := c.laterSelf(a)
		if b == nil {
			continue
		}
		deletion := RestrictRestore{Op: restrictDeletion, Account: a.uid, Value: uint64(b.extras().endedDate)}
		if c.later.erasure.IsErased(a.uid) && !old.erasure.IsErased(a.uid) {
			c.note(PostBackupChange{Kind: PostBackupErasure, Name: a.name}, deletion, EraseUser{a.name, a.uid})
		} else if a.isLiving() && !b.isLiving() {
			c.note(PostBackupChange{Kind: PostBackupDeletion, Name: a.name}, deletion)
		}
	}
	forRooms(func(c *historyComparison, r, after *room) {
		if id := r.thread.id; !after.isDeleted() && (c.only == 0 || c.only == id) {
			c.roomSeenAt[id] = max(c.roomSeenAt[id], index)
		} else if _, isKnown := c.later.restores.accessTo(after, 0); after.isDeleted() && isKnown {
			c.hasLastAccess[id] = true
		}
	})(c)
	c.compareConversations()
}

// compareConversations finds the deleted rooms, and the messages that a changed retention period has erased. A period
// that the backup already has needs no choice, because it applies again when the cluster starts.
func (c *historyComparison) compareConversations() {
	old := c.backup.State
	expiry := PostBackupChange{Kind: PostBackupExpiry, Room: c.only}
	var commands []Command
	for _, after := range c.later.erasure.conversations {
		before := old.threadOf(after.id)
		if before == nil || uint64(after.id) > c.shared || (c.only != 0 && c.only != after.id) {
			continue
		}
		r := old.rooms.byID(after.id)
		through := min(after.erasedPart().through, before.last)
		isSamePeriod := old.erasure.effectiveRetention(r) == c.later.erasure.effectiveRetention(c.later.rooms.byID(after.id))
		if after.erasedPart().isDeletedRoom {
			if r != nil && !r.isDeleted() {
				c.note(PostBackupChange{Kind: PostBackupRoomDeletion, Name: r.name, Room: after.id, Count: int(before.kept()),
					Index: after.erasedPart().changedIndex}, DeleteRoom{after.id, r.name})
			}
		} else if !isSamePeriod && !c.hasDiverged && before.keeps(through) && !r.isBeingImported() {
			expiry.Count += int(through - before.erasedPart().through)
			commands = append(commands, AmendRestore{Op: amendExpiry, Conversation: after.id, Number: through})
		}
	}
	c.note(expiry, commands...)
}

// Unseen describes what may have happened in a room between the last state that shows it and its deletion, which is
// the change. It returns "" if nothing can have.
func (d *HistoryDiff) Unseen(change PostBackupChange) string {
	seen := max(d.roomSeenAt[change.Room], d.backup.Index)
	if seen+1 >= change.Index {
		return ""
	}
	text := fmt.Sprintf("Messages and files that were deleted or edited in %s after log entry %d may reappear", change.Name, seen)
	if !d.hasLastAccess[change.Room] {
		text += ", and so may members who were removed since then"
	}
	return text
}

// postBackupRevision is an edit or a deletion of a message that the backup has.
type postBackupRevision struct {
	index     uint64 // log index of the edit
	body      string // empty for a deletion
	moderator UID
	restored  Evidence // the message as the backup has it
	// isKnown is true if the message already has this text in the backup.
	isKnown bool
}

// compareMessages finds the messages that were edited or deleted, and counts the new ones.
func (c *historyComparison) compareMessages(later RowScan) (added int, err error) {
	revisions := map[uint64]*postBackupRevision{} // by the message's log index
	err = later(func(r row.Row) error {
		added += int(bit(isMessageAfter(r, c.shared)))
		c.takeLaterRow(r, revisions)
		return nil
	})
	if err != nil || len(revisions) == 0 {
		return added, err
	}
	if err := c.backup.Rows(func(r row.Row) error { return takeRestoredRow(r, revisions) }); err != nil {
		return added, err
	}
	for _, index := range slices.Sorted(maps.Keys(revisions)) {
		rev := revisions[index]
		msg := rev.restored.Message
		if msg == nil || rev.restored.Unsent || (c.only != 0 && c.only != msg.Conversation) {
			continue
		}
		// An account's erasure is a separate choice.
		if c.later.erasure.IsErased(msg.Author) || !c.backup.State.threadOf(msg.Conversation).keeps(msg.Seq) {
			continue
		}
		// A deletion wins over any edit.
		if known := c.revisions[index]; known == nil || (known.body != "" && (rev.body == "" || rev.index > known.index)) {
			c.revisions[index] = rev
		}
	}
	return added, nil
}

func (d *HistoryDiff) revisionCommands() (commands []Command) {
	for _, index := range slices.Sorted(maps.Keys(d.revisions)) {
		if rev := d.revisions[index]; !rev.isKnown {
			msg := rev.restored.Message
			commands = append(commands, AmendRestore{Op: amendMessage, Account: rev.moderator, Conversation: msg.Conversation,
				Number: msg.Seq, Body: rev.body, Evidence: string(AppendEvidence(nil, rev.restored))})
		}
	}
	return commands
}

func (c *historyComparison) takeLaterRow(r row.Row, revisions map[uint64]*postBackupRevision) {
	revisionOf := func(index uint64) *postBackupRevision {
		if revisions[index] == nil {
			revisions[index] = new(postBackupRevision)
		}
		return revisions[index]
	}
	switch r.Table {
	case editTable:
		var edit Revision
		readRow(r.Values, &edit)
		if edit.Index > c.shared && edit.Message <= c.shared {
			revisionOf(edit.Message).index = edit.Index
			revisionOf(edit.Message).body = edit.Body
		}
	case removalTable:
		if stored := removalOf(r); stored.message <= c.shared {
			rev := revisionOf(stored.message)
			if uint64(stored.moderator) <= c.shared {
				rev.moderator = stored.moderator
			}
		}
	}
}

func takeRestoredRow(r row.Row, revisions map[uint64]*postBackupRevision) error {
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
		var edit Revision
		readRow(r.Values, &edit)
		if rev := revisions[edit.Message]; rev != nil {
			rev.isKnown = edit.Body == rev.body
		}
	case activityTable:
		var stored StoredActivity
		readRow(r.Values, &stored)
		if rev := revisions[stored.Message]; rev != nil {
			rev.restored.Activity = stored.Bytes
		}
	}
	return nil
}
