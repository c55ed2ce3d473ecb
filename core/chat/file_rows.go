package chat

import (
	"fmt"
	"slices"

	"parley/core/row"
)

var (
	fileTable = &row.Table{Name: "file", Key: 1, Hot: true, Later: true, Columns: columnsOf(new(file))}
	// sharedFileTable lists each conversation's messages that have attachments.
	sharedFileTable = &row.Table{Name: "shared_file", Key: 2, Later: true,
		Columns: columnsOf(new(messageRef))}

	// Recovery from a corrupt store rebuilds these rows from those of fileTable.
	sharedFileState = &table{Table: sharedFileTable, forget: outlivesAccounts, salvage: salvagedElsewhere,
		restore: restoresAsInBackup}
)

var fileState = &table{
	Table: fileTable, check: func(s *State) error { return s.files.check() },
	forget:  func(s *State, d deletion) { s.files.forgetAccount(d) },
	loadRow: func(s *State, v []row.Value) error { return s.files.load(v) }, learn: (*mender).learnFromFileRow,
	salvage: (*mender).salvageFiles,
	rowAt: func(s *State, key rowKey) (row.Row, bool) {
		if f := s.files.byID(FileID(key[0])); f != nil {
			return f.row(), true
		}
		return row.Row{}, false
	},
	rows: func(s *State, each func(row.Row)) {
		for _, f := range s.files.all {
			each(f.row())
		}
	},
	restore: restoresAsInBackup,
}

func (f *file) columns(c *columnVisitor) {
	c.number("id", &f.ID)
	c.number("size", &f.Size)
	c.number("width", &f.Width)
	c.number("height", &f.Height)
	c.number("state", &f.State)
	c.number("changed", &f.Changed)
	c.number("bucket", &f.Bucket)
	c.number("owner", &f.owner)
	c.number("use", &f.attachedTo)
	c.number("upload", &f.uploadKey)
	c.number("until", &f.expiresAt)
	c.number("conversation", &f.conversation)
	c.number("seq", &f.seq)
	c.number("message", &f.message)
	c.number("place", &f.position)
	c.flag("given_up", &f.declaredLost)
	c.array("sha256", f.Sum[:])
	c.text("name", &f.Name)
	c.text("type", &f.Type)
}

func (f *file) row() row.Row { return rowOf(fileTable, f) }

func (f *file) sharedFileRow() row.Row {
	return rowOf(sharedFileTable, &messageRef{f.conversation, f.seq, f.message})
}

func fileOf(v []row.Value) (*file, error) {
	f := new(file)
	sumFits := readRow(v, f)
	validState := FileReserved <= f.State && f.State <= FileLost
	validUse := f.attachedTo <= isScheduled && (f.attachedTo == unattached || f.State != FileReserved)
	validFile := f.wellFormed() && (f.attachedTo != isEmoji || f.isValidEmoji())
	if !sumFits || !validFile || !validState || !validUse {
		return nil, fmt.Errorf("file %d has a bad size, name, sum or state", f.ID)
	}
	return f, nil
}

func (fs *Files) load(v []row.Value) error {
	f, err := fileOf(v)
	if err != nil {
		return err
	}
	hasTwin := (f.attachedTo == isPhoto && fs.photos[f.owner] != nil) ||
		(f.attachedTo == isEmoji && fs.emoji.findByName(f.Name) != nil)
	if fs.byID(f.ID) != nil || hasTwin || !fs.hasOwner(f) {
		return fmt.Errorf("file %d is there twice, or belongs to no message or living account", f.ID)
	}
	fs.add(f)
	return nil
}

// hasOwner reports whether the message or account that a file belongs to exists. Emoji and the pending uploads
// of operators and webhooks need neither.
func (fs *Files) hasOwner(f *file) bool {
	if f.attachedTo == inMessage {
		t := fs.s.threadOf(f.conversation)
		return t != nil && f.seq >= 1 && f.seq <= t.last
	}
	a := fs.s.byUID(f.owner)
	isOfOperatorOrHook := f.owner == 0 || (a != nil && a.neverLived())
	return a.isLiving() || (isOfOperatorOrHook && f.attachedTo == unattached) || f.attachedTo == isEmoji
}

func (fs *Files) check() error {
	var all FileCount
	waiting := 0
	for _, f := range fs.all {
		if !fs.hasOwner(f) {
			return fmt.Errorf("file %d belongs to no message or living account", f.ID)
		}
		all.add(1, f.Size)
		waiting += int(bit(f.attachedTo == unattached))
	}
	if all != fs.totals.All || waiting != len(fs.unattached) {
		return fmt.Errorf("files come to %v with %d waiting, counted were %v with %d",
			all, waiting, fs.totals.All, len(fs.unattached))
	}
	return nil
}

// forgetAccount removes a deleted account's photo and unattached uploads. Its emoji and attachments remain.
func (fs *Files) forgetAccount(d deletion) {
	for _, f := range append(slices.Clone(fs.unattached), fs.photos[d.account.uid]) {
		if f != nil && f.owner == d.account.uid {
			fs.remove(f, d.out)
		}
	}
}

// FilesOf decodes the file rows in a list, ignoring rows of other tables.
func FilesOf(rows []row.Row) (list []FileRow, err error) {
	for _, r := range rows {
		if r.Table != fileTable {
			continue
		}
		if err := fits(r, fileTable); err != nil {
			return nil, err
		}
		f, err := fileOf(r.Values)
		if err != nil {
			return nil, err
		}
		list = append(list, f.FileRow)
	}
	return list, nil
}

func (m *mender) learnFromFileRow(r row.Row) {
	f, err := fileOf(r.Values)
	if err == nil && f.attachedTo == inMessage {
		m.recordMessageIndex(m.findOrAddConversation(f.conversation), f.seq, f.message)
	}
	if err == nil {
		m.lastFileChange = max(m.lastFileChange, f.Changed)
	}
}

// salvageFiles recovers from a corrupt store the files whose message or account survived, and rebuilds the
// per-conversation file lists.
func (m *mender) salvageFiles(rows []row.Row) {
	m.loadValidRows(Teams, m.s.files.load, slices.DeleteFunc(slices.Clone(rows), func(r row.Row) bool {
		f, err := fileOf(r.Values)
		return err == nil && f.attachedTo == inMessage && m.wereRowsDeleted(f.conversation, f.seq)
	}))
	for _, f := range m.s.files.all {
		if f.attachedTo == inMessage && m.s.files.byMessage[f.message][0] == f {
			m.diskRows = append(m.diskRows, f.sharedFileRow())
		}
	}
	if len(m.s.files.emoji.byName) > 0 {
		m.s.level = max(m.s.level, Level10)
	}
}
