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

// compareErasures finds the accounts and rooms that were deleted after the backup. index is the log index of the newer
// state.
func (c *historyComparison) compareErasures(index uint64) {
	old := c.backup.State
	for _, a := range old.accounts {
		b := c.newerVersionOf(a)
		if b == nil {
			continue
		}
		deletion := RestrictRestore{Op: restrictDeletion, Account: a.uid, Value: uint64(b.extras().endedDate)}
		if c.newer.erasure.IsErased(a.uid) && !old.erasure.IsErased(a.uid) {
			c.recordChange(PostBackupChange{Kind: PostBackupErasure, Name: a.name}, deletion, EraseUser{a.name, a.uid})
		} else if a.isLiving() && !b.isLiving() {
			c.recordChange(PostBackupChange{Kind: PostBackupDeletion, Name: a.name}, deletion)
		}
	}
	forRooms(func(c *historyComparison, r, after *room) {
		if id := r.thread.id; !after.isDeleted() && (c.onlyRoom == 0 || c.onlyRoom == id) {
			c.roomSeenAt[id] = max(c.roomSeenAt[id], index)
		} else if _, isKnown := c.newer.restores.accessTo(after, 0); after.isDeleted() && isKnown {
			c.knowsLastMembers[id] = true
		}
	})(c)
	c.compareConversations()
}

// compareConversations finds the deleted rooms, and the messages that a changed retention period has erased. It ignores
// a period that the backup already has, because that period applies again when the cluster starts.
func (c *historyComparison) compareConversations() {
	old := c.backup.State
	expiry := PostBackupChange{Kind: PostBackupExpiry, Room: c.onlyRoom}
	var commands []Command
	for _, after := range c.newer.erasure.conversations {
		before := old.threadOf(after.id)
		if before == nil || uint64(after.id) > c.lastCommonIndex || (c.onlyRoom != 0 && c.onlyRoom != after.id) {
			continue
		}
		r := old.rooms.byID(after.id)
		through := min(after.erasedPart().through, before.last)
		isSamePeriod := old.erasure.effectiveRetention(r) == c.newer.erasure.effectiveRetention(c.newer.rooms.byID(after.id))
		if after.erasedPart().isDeletedRoom {
			if r != nil && !r.isDeleted() {
				c.recordChange(PostBackupChange{Kind: PostBackupRoomDeletion, Name: r.name, Room: after.id, Count: int(before.unerasedCount()),
					Index: after.erasedPart().changedIndex}, DeleteRoom{after.id, r.name})
			}
		} else if !isSamePeriod && !c.hasDiverged && before.hasUnerasedMessage(through) && !r.isBeingImported() {
			expiry.Count += int(through - before.erasedPart().through)
			commands = append(commands, AmendRestore{Op: amendExpiry, Conversation: after.id, Number: through})
		}
	}
	c.recordChange(expiry, commands...)
}

// DescribeUnknownChanges describes the changes that may have been missed in a deleted room, between the last state that
// contains the room and its deletion (change). It returns "" if no change can have been missed.
func (d *HistoryDiff) DescribeUnknownChanges(change PostBackupChange) string {
	seen := max(d.roomSeenAt[change.Room], d.backup.Index)
	if seen+1 >= change.Index {
		return ""
	}
	text := fmt.Sprintf("Messages and files that were deleted or edited in %s after log entry %d may reappear", change.Name, seen)
	if !d.knowsLastMembers[change.Room] {
		text += ", and so may members who were removed since then"
	}
	return text
}

// postBackupEdit is an edit or deletion, made after the backup, of a message in the backup.
type postBackupEdit struct {
	index         uint64 // log index of the edit
	body          string // empty for a deletion
	moderator     UID
	backupMessage Evidence // the message as it is in the backup
	// isAlreadyInBackup is true if the message already has this text in the backup.
	isAlreadyInBackup bool
}

// compareMessages finds the messages that were edited or deleted, and counts the new ones.
func (c *historyComparison) compareMessages(later RowScan) (added int, err error) {
	revisions := map[uint64]*postBackupEdit{} // by the message's log index
	err = later(func(r row.Row) error {
		added += int(bit(isMessageAfter(r, c.lastCommonIndex)))
		c.scanNewerRow(r, revisions)
		return nil
	})
	if err != nil || len(revisions) == 0 {
		return added, err
	}
	if err := c.backup.Rows(func(r row.Row) error { return scanBackupRow(r, revisions) }); err != nil {
		return added, err
	}
	for _, index := range slices.Sorted(maps.Keys(revisions)) {
		rev := revisions[index]
		msg := rev.backupMessage.Message
		if msg == nil || rev.backupMessage.Unsent || (c.onlyRoom != 0 && c.onlyRoom != msg.Conversation) {
			continue
		}
		// Skip the messages of erased accounts, because the operator decides separately whether to reapply an account's
		// erasure.
		if c.newer.erasure.IsErased(msg.Author) || !c.backup.State.threadOf(msg.Conversation).hasUnerasedMessage(msg.Seq) {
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
		if rev := d.revisions[index]; !rev.isAlreadyInBackup {
			msg := rev.backupMessage.Message
			commands = append(commands, AmendRestore{Op: amendMessage, Account: rev.moderator, Conversation: msg.Conversation,
				Number: msg.Seq, Body: rev.body, Evidence: string(AppendEvidence(nil, rev.backupMessage))})
		}
	}
	return commands
}

func (c *historyComparison) scanNewerRow(r row.Row, revisions map[uint64]*postBackupEdit) {
	revisionOf := func(index uint64) *postBackupEdit {
		if revisions[index] == nil {
			revisions[index] = new(postBackupEdit)
		}
		return revisions[index]
	}
	switch r.Table {
	case editTable:
		var edit Revision
		readRow(r.Values, &edit)
		if edit.Index > c.lastCommonIndex && edit.Message <= c.lastCommonIndex {
			revisionOf(edit.Message).index = edit.Index
			revisionOf(edit.Message).body = edit.Body
		}
	case removalTable:
		if stored := removalOf(r); stored.message <= c.lastCommonIndex {
			rev := revisionOf(stored.message)
			if uint64(stored.moderator) <= c.lastCommonIndex {
				rev.moderator = stored.moderator
			}
		}
	}
}

func scanBackupRow(r row.Row, revisions map[uint64]*postBackupEdit) error {
	switch r.Table {
	case messageTable:
		msg, err := MessageOf(r)
		if rev := revisions[msg.Index]; rev != nil && err == nil {
			rev.backupMessage.Unsent = msg.Unsent()
			rev.backupMessage.Message = new(msg)
			rev.backupMessage.Message.Body = ""
		}
		return err
	case editTable:
		var edit Revision
		readRow(r.Values, &edit)
		if rev := revisions[edit.Message]; rev != nil {
			rev.isAlreadyInBackup = edit.Body == rev.body
		}
	case activityTable:
		var stored StoredActivity
		readRow(r.Values, &stored)
		if rev := revisions[stored.Message]; rev != nil {
			rev.backupMessage.Activity = stored.Bytes
		}
	}
	return nil
}
