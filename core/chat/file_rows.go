package chat

import (
	"fmt"
	"slices"
	"strings"

	"parley/core/row"
)

var (
	fileTable = &row.Table{
		Name: "file", Key: 1, Hot: true, Later: true,
		Columns: slices.Concat(
			numberColumns("id", "size", "width", "height", "state", "changed", "bucket", "owner", "use", "upload", "until", "conversation", "seq", "message", "place", "given_up"),
			blobColumns("sha256"), []row.Column{{Name: "name", Kind: row.Text}, {Name: "type", Kind: row.Text}}),
	}
	// sharedFileTable lists the messages of a conversation that have files.
	sharedFileTable = &row.Table{Name: "shared_file", Key: 2, Later: true, Columns: numberColumns("conversation", "seq", "message")}

	sharedFileState = &table{Table: sharedFileTable, forget: outlivesAccounts, salvage: salvagedElsewhere} // with the files
)

var fileState = &table{
	Table: fileTable, check: (*State).checkFiles, forget: (*State).forgetFiles,
	loadRow: (*State).loadFile, learn: (*mender).learnFile, salvage: (*mender).files,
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
}

func (f *file) row() row.Row {
	r := numberRow(fileTable, uint64(f.ID), uint64(f.Size), uint64(f.Width), uint64(f.Height), uint64(f.State), f.Changed, f.Bucket,
		uint64(f.owner), uint64(f.use), f.upload, uint64(f.until), uint64(f.conversation), f.seq, f.message, f.place, bit(f.givenUp))
	r.Values[16].Str = string(f.Sum[:])
	r.Values[17].Str = f.Name
	r.Values[18].Str = f.Type
	return r
}

func (f *file) listRow() row.Row {
	return numberRow(sharedFileTable, uint64(f.conversation), f.seq, f.message)
}

func fileOf(v []row.Value) (*file, error) {
	n := func(i int) uint64 { return uint64(v[i].Int) }
	f := &file{owner: UID(n(7)), use: fileUse(n(8)), upload: n(9), until: v[10].Int, conversation: ConversationID(n(11)), seq: n(12), message: n(13), place: n(14)}
	f.File = File{ID: FileID(n(0)), Size: v[1].Int, Width: uint32(n(2)), Height: uint32(n(3)), State: FileState(n(4))}
	f.Changed, f.Bucket, f.Name, f.Type = n(5), n(6), strings.Clone(v[17].Str), strings.Clone(v[18].Str)
	f.givenUp = n(15) != 0
	copy(f.Sum[:], v[16].Str)
	if len(v[16].Str) != len(f.Sum) || !f.wellFormed() || f.State < FileReserved || f.State > FileLost || f.use > isPhoto || (f.use != waits && f.State == FileReserved) {
		return nil, fmt.Errorf("file %d has a bad size, name, sum or state", f.ID)
	}
	return f, nil
}

func (s *State) loadFile(v []row.Value) error {
	f, err := fileOf(v)
	if err != nil {
		return err
	}
	if s.files.byID(f.ID) != nil || (f.use == isPhoto && s.files.photos[f.owner] != nil) || !s.keeps(f) {
		return fmt.Errorf("file %d is there twice, or belongs to no message or living account", f.ID)
	}
	s.files.add(f)
	return nil
}

// keeps says whether the message or the account is there that a file belongs to.
func (s *State) keeps(f *file) bool {
	if f.use == inMessage {
		t := s.threadOf(f.conversation)
		return t != nil && f.seq >= 1 && f.seq <= t.last
	}
	a := s.byUID(f.owner)
	return (a != nil && a.ended == 0) || (f.owner == 0 && f.use == waits)
}

func (s *State) checkFiles() error {
	var all FileCount
	waiting := 0
	for _, f := range s.files.all {
		if !s.keeps(f) {
			return fmt.Errorf("file %d belongs to no message or living account", f.ID)
		}
		all.add(1, f.Size)
		waiting += int(bit(f.use == waits))
	}
	if all != s.files.totals.All || waiting != len(s.files.waiting) {
		return fmt.Errorf("files come to %v with %d waiting, counted were %v with %d", all, waiting, s.files.totals.All, len(s.files.waiting))
	}
	return nil
}

// forgetFiles removes an account's photo, and its uploads that wait. The files of its messages stay, as the messages do.
func (s *State) forgetFiles(d deletion) {
	for _, f := range append(slices.Clone(s.files.waiting), s.files.photos[d.account.uid]) {
		if f != nil && f.owner == d.account.uid {
			s.removeFile(f, d.out)
		}
	}
}

// FilesOf reads the files from among rows of any tables.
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

func (m *mender) learnFile(r row.Row) {
	f, err := fileOf(r.Values)
	if err == nil && f.use == inMessage {
		m.note(m.thread(f.conversation), f.seq, f.message)
	}
	if err == nil {
		m.lastFile = max(m.lastFile, f.Changed)
	}
}

// files keeps those whose message or account stands, and makes the lists anew.
func (m *mender) files(rows []row.Row) {
	salvagedAtTeams((*State).loadFile)(m, slices.DeleteFunc(slices.Clone(rows), func(r row.Row) bool {
		f, err := fileOf(r.Values)
		return err == nil && f.use == inMessage && m.isSwept(f.conversation, f.seq)
	}))
	for _, f := range m.s.files.all {
		if f.use == inMessage && m.s.files.byMessage[f.message][0] == f {
			m.cold = append(m.cold, f.listRow())
		}
	}
}
