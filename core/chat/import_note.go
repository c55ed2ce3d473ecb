package chat

import (
	"cmp"
	"fmt"
	"strings"

	"parley/core/chat/internal/codec"
	"parley/core/row"
)

// The importer keeps no state of its own. It stores notes about what an export contained, so that it can later tell
// changes in the other system from changes made in Parley. Apply does not interpret notes. They survive erasure, so
// they must not contain message text.

const (
	maxMessageNote = 32 << 10
	maxImportNote  = 512 << 10

	// deletedRoomNote is the key prefix of the importer note that Apply writes when an imported room is deleted. The
	// room's ID in the export follows it.
	deletedRoomNote = "deleted "
)

// UserGroupNote is the key prefix of the importer note for an imported user group. The group's ID in the export follows
// it. The note contains the group's UserGroupID in decimal, which IDsBySource reads.
const UserGroupNote = "usergroup "

// NoteImport stores an opaque note for the importer under a key, replacing any previous note.
type NoteImport struct{ Key, Note string }

type importNote struct {
	logIndex uint64 // log index of the entry that first used the key
	NoteImport
}

func (c NoteImport) info() Info {
	return Info{Kind: 191, Name: "noteimport", Level: Upkeep, From: FromOperators, Rate: Unlimited, Bytes: len(c.Note)}
}

func (c NoteImport) fields(v *codec.Visitor) Command {
	v.Text(&c.Key, &c.Note)
	return c
}

func (c NoteImport) apply(s *State, x execution) {
	validKey := c.Key != "" && len(c.Key) <= 2*maxSourceIDBytes && validText(c.Key)
	validNote := len(c.Note) <= maxImportNote && validText(c.Note)
	if !validKey || !validNote {
		x.out.Result.Code = BadImport
		return
	}
	s.touchRow(importNoteTable, rowKey{s.imports.putNote(x.at.Index, c).logIndex})
}

func (im *Imports) putNote(entry uint64, c NoteImport) *importNote {
	if im.noteByKey == nil {
		im.noteByKey = map[string]*importNote{}
	}
	n := im.noteByKey[c.Key]
	if n == nil {
		n = &importNote{entry, NoteImport{Key: strings.Clone(c.Key)}}
		im.notes = append(im.notes, n)
		im.noteByKey[n.Key] = n
	}
	n.Note = strings.Clone(c.Note)
	return n
}

// recordDeletedRoomNote stores a note that tells importers that a room was deleted. Deleting an unfinished import only
// abandons it, and leaves no note.
func (im *Imports) recordDeletedRoomNote(at Stamp, r *room) {
	if c := im.find(r.thread.id); c != nil && c.done && at.Level >= levelDeletedRoomNotes {
		im.s.touchRow(importNoteTable,
			rowKey{im.putNote(at.Index, NoteImport{Key: deletedRoomNote + c.sourceID}).logIndex})
	}
}

var importNoteTable = &row.Table{
	Name: "import_note", Key: 1, Hot: true, Later: true,
	Columns: columnsOf(new(importNote)),
}

func (n *importNote) columns(c *columnVisitor) {
	c.number("entry", &n.logIndex)
	c.text("name", &n.Key)
	c.text("note", &n.Note)
}

var importNoteState = &table{
	// Rows are validated on load, so the consistency check skips this table.
	Table: importNoteTable, forget: outlivesAccounts, check: checkedElsewhere,
	loadRow: func(s *State, v []row.Value) error { return s.imports.loadNote(v) }, level: Upkeep,
	rowAt: func(s *State, key rowKey) (row.Row, bool) {
		return lookup(s.imports.notes, key[0], func(n *importNote, entry uint64) int {
			return cmp.Compare(n.logIndex, entry)
		}).row(), true
	},
	rows: func(s *State, each func(row.Row)) {
		for _, n := range s.imports.notes {
			each(n.row())
		}
	},
	restore: restoresAsInBackup,
}

func (n *importNote) row() row.Row { return rowOf(importNoteTable, n) }

func (im *Imports) loadNote(v []row.Value) error {
	var n importNote
	readRow(v, &n)
	if im.noteByKey[n.Key] != nil {
		return fmt.Errorf("two notes have the key %q", n.Key)
	}
	im.putNote(n.logIndex, n.NoteImport)
	return nil
}

// messageNoteTable stores the importer's note for an imported message, and the log index at which an import last set
// its text. Most messages need no row.
var messageNoteTable = &row.Table{
	Name: "imported_message", Key: 2, Later: true,
	Columns: columnsOf(new(messageNote)),
}

// messageNote is a row of messageNoteTable.
type messageNote struct {
	messageRef
	textWriteIndex uint64
	note           string
}

func (v *messageNote) columns(c *columnVisitor) {
	v.messageRef.columns(c)
	c.number("written", &v.textWriteIndex)
	c.blob("note", &v.note)
}

var messageNoteState = &table{
	Table: messageNoteTable, forget: outlivesAccounts,
	salvage: func(m *mender, rows []row.Row) {
		m.keepRowsWithMessage(rows)
		if len(rows) > 0 {
			m.s.level = max(m.s.level, Upkeep)
		}
	},
	restore: restoresAsInBackup,
}

func saveMessageNote(msg *Message, written uint64, note string, out *Outcome) {
	r := rowOf(messageNoteTable, &messageNote{msg.ref(), written, note})
	out.Effects = append(out.Effects, row.Effect{Op: row.Put, Row: r})
}

func messageNoteRange(id ConversationID, from, to uint64) row.Range {
	return row.Range{Table: messageNoteTable, Eq: int64(id), From: int64(from), To: int64(to)}
}
