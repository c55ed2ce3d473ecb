package importer

import (
	"encoding/json"
	"fmt"
	"slices"

	"parley/core/chat"
)

// This file supports rooms restored from a backup. A restored room is a copy in which everything appears to have come
// from an import. The restore therefore writes notes about the changes that users and retention had made, so that a
// later export doesn't undo them.

// restoreNote is the note of a restored room.
type restoreNote struct {
	Trimmed bool       `json:"trimmed,omitempty"` // retention had erased the oldest imported messages
	Added   []chat.UID `json:"added,omitempty"`   // members who weren't added by an import
}

func (t *target) restoreKey() string { return fmt.Sprint("restored ", t.id) }

// addedInParley reports whether m became a member in Parley rather than through an import.
func (t *target) addedInParley(m chat.ImportedMember) bool {
	return m.Added || slices.Contains(t.restored.Added, m.UID)
}

// NotesOfCopy returns the notes for the restored copy of an imported room. backup is the site that contains the
// original, members are the copy's members, and lacking is the number of oldest imported messages that the copy omits.
func NotesOfCopy(
	backup chat.ImportSite, from, to chat.ConversationID, members []chat.UID, lacking uint64,
) []chat.NoteImport {
	p := &plan{notes: map[string]string{}}
	for _, n := range backup.Notes {
		p.notes[n.Key] = n.Note
	}
	i := slices.IndexFunc(backup.Conversations, func(c chat.ImportedConversation) bool { return c.ID == from })
	old := &target{id: from}
	copied := &target{id: to}
	p.readNote(old.restoreKey(), &old.restored)
	imported := map[chat.UID]bool{}
	for _, m := range backup.States[i].Members {
		imported[m.UID] = !old.addedInParley(m)
	}
	added := slices.DeleteFunc(slices.Clone(members), func(uid chat.UID) bool { return imported[uid] })
	notes := []chat.NoteImport{encodeNote(copied.restoreKey(), restoreNote{old.restored.Trimmed || lacking > 0, added})}
	if p.readNote(old.key(), &copied.note) {
		copied.note.Unnoted -= min(copied.note.Unnoted, lacking)
		notes = append(notes, encodeNote(copied.key(), copied.note))
	}
	return notes
}

func encodeNote(key string, note any) chat.NoteImport {
	text, _ := json.Marshal(note) // plain data can't fail to marshal
	return chat.NoteImport{Key: key, Note: string(text)}
}

// restoredChanges records what users had done to a message before it was restored. If it is non-zero, the message's
// note is prefixed with a zero byte and this value. No other note starts with zero, because a ts is never 0.
type restoredChanges byte

const (
	wasRevised restoredChanges = 1 << iota
	wasTouched
)

func (c restoredChanges) prefix() string {
	if c == 0 {
		return ""
	}
	return string([]byte{0, byte(c)})
}

func splitNote(note string) (c restoredChanges, rest string) {
	if len(note) < 2 || note[0] != 0 {
		return 0, note
	}
	return restoredChanges(note[1]), note[2:]
}

// NoteOfCopy returns the note for the restored copy of an imported message.
func NoteOfCopy(m *chat.ImportedMessage) string {
	changes, note := splitNote(m.Note)
	if m.Basis.Revised {
		changes |= wasRevised
	}
	if m.Touched {
		changes |= wasTouched
	}
	return changes.prefix() + note
}

// newStoredMessage decodes a message that was read back. A restored copy is made to look like its original.
func newStoredMessage(read *chat.ImportedMessage) *storedMessage {
	m := &storedMessage{ImportedMessage: *read}
	m.preRestoreChanges, m.Note = splitNote(m.Note)
	m.note = decodeNote(m.Note)
	m.Touched = m.Touched || m.preRestoreChanges&wasTouched != 0
	if m.preRestoreChanges&wasRevised != 0 {
		m.Basis.Revised = true
		m.Body = ""
	}
	return m
}
