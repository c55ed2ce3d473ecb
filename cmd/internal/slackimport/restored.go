package slackimport

import (
	"encoding/json"
	"fmt"
	"slices"

	"parley/core/chat"
)

// A room that comes back from a backup is a copy, in which all looks as if an import had made it. So the restore notes
// what people and retention had done there. Otherwise a later export would undo that.

// restoreNote belongs to such a room.
type restoreNote struct {
	Trimmed bool       `json:"trimmed,omitempty"` // retention had erased its first imported messages
	Added   []chat.UID `json:"added,omitempty"`   // members that no import had added
}

func (t *target) restoreKey() string { return fmt.Sprint("restored ", t.id) }

// wasAdded reports whether somebody has become a member in Parley.
func (t *target) wasAdded(m chat.ImportedMember) bool {
	return m.Added || slices.Contains(t.restored.Added, m.UID)
}

// NotesOfCopy returns the notes for the copy of an imported room. backup is the site that has the room. The copy has
// these members, and lacks so many of the first imported messages.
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
		imported[m.UID] = !old.wasAdded(m)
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
	text, _ := json.Marshal(note) // texts, numbers and lists cannot fail
	return chat.NoteImport{Key: key, Note: string(text)}
}

// earlierChanges is what people had done to a message before it was copied. If they had done anything, its note begins
// with a zero byte and this one. No other note does, because no ts is 0.
type earlierChanges byte

const (
	wasRevised earlierChanges = 1 << iota
	wasTouched
)

func (c earlierChanges) prefix() string {
	if c == 0 {
		return ""
	}
	return string([]byte{0, byte(c)})
}

func splitNote(note string) (c earlierChanges, rest string) {
	if len(note) < 2 || note[0] != 0 {
		return 0, note
	}
	return earlierChanges(note[1]), note[2:]
}

// NoteOfCopy returns the note for the copy of an imported message.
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

// newStored decodes a message that was read back. A copy looks as its original would.
func newStored(read *chat.ImportedMessage) *stored {
	m := &stored{ImportedMessage: *read}
	m.earlier, m.Note = splitNote(m.Note)
	m.note = decodeNote(m.Note)
	m.Touched = m.Touched || m.earlier&wasTouched != 0
	if m.earlier&wasRevised != 0 {
		m.Basis.Revised = true
		m.Body = ""
	}
	return m
}
