package backup_test

import (
	"bytes"
	"crypto/sha256"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/row"
	"parley/core/store"
	"parley/realnet/backup"
	"parley/realnet/serverdir"
)

// contents are those of the files 1 to 4. File 2 is lost, and file 4 is only reserved.
var contents = []string{1: "first", "second", "third", "fourth"}

// fileRow makes the row of a file by the names of its columns.
func fileRow(t *row.Table, id int) row.Row {
	sum := sha256.Sum256([]byte(contents[id]))
	state := []chat.FileState{1: chat.FileStored, chat.FileLost, chat.FileStored, chat.FileReserved}[id]
	r := row.Row{Table: t}
	for _, c := range t.Columns {
		r.Values = append(r.Values, map[string]row.Value{
			"id": {Int: int64(id)}, "size": {Int: int64(len(contents[id]))}, "state": {Int: int64(state)},
			"sha256": {Str: string(sum[:])}, "name": {Str: "a.txt"}, "type": {Str: "text/plain"},
		}[c.Name])
	}
	return r
}

// rowsWithFiles is a backup of rows that name files.
func rowsWithFiles(t testing.TB) *backup.Backup {
	t.Helper()
	h, _ := newborn(t)
	held, err := store.Hold(func(put func([]byte) error) (store.Snapshot, error) {
		w := store.NewSnapshotWriter(raft.Mark{Index: 7, Term: 3}, put)
		rows := store.Genesis(h.Settings)
		for _, table := range store.Catalogue() {
			for id := 1; table.Name == "file" && id < len(contents); id++ {
				rows = append(rows, fileRow(table, id))
			}
			w.Table(table)
			for _, r := range rows {
				if r.Table == table {
					if err := w.Row(r); err != nil {
						return store.Snapshot{}, err
					}
				}
			}
		}
		return w.Finish()
	})
	if err != nil {
		t.Fatal(err)
	}
	b, err := read(file(t, h, held))
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// withFiles is that backup with the bytes of all files but the lost one.
func withFiles(t testing.TB) []byte {
	t.Helper()
	var out bytes.Buffer
	_, err := rowsWithFiles(t).WriteWithFiles(&out, func(f chat.File) (io.ReadCloser, error) {
		if f.State == chat.FileLost {
			return nil, nil
		}
		return io.NopCloser(strings.NewReader(contents[f.ID])), nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

// held gives the bytes of each file, or "-".
func held(b *backup.Backup) (list []string) {
	for _, f := range b.Files {
		text := []byte("-")
		if r, err := b.OpenFile(f); err == nil {
			text, _ = io.ReadAll(r)
		}
		list = append(list, string(text))
	}
	return list
}

// A backup with files that was written once can be read for ever, and today's has the same contents.
func TestBackupWithFilesIsRead(t *testing.T) {
	golden, err := os.ReadFile("testdata/files.backup")
	if err != nil {
		t.Fatal(err)
	}
	for _, text := range [][]byte{golden, withFiles(t)} {
		b, err := read(text)
		if err != nil || b.Contents != backup.FilesEmbedded || !slices.Equal(held(b), []string{"first", "-", "third"}) {
			t.Fatalf("%+v, %v", b, err)
		}
		list, err := backup.ReadFileList(bytes.NewReader(text))
		if err != nil || !slices.EqualFunc(list, b.Files, func(a, b chat.File) bool {
			return a.Key() == b.Key() && a.Size == b.Size && a.State == b.State
		}) {
			t.Errorf("the list is %v, %v", list, err)
		}
	}
}

// Restore gives the server its files. If one is damaged, it leaves nothing behind.
func TestRestoreTakesTheFiles(t *testing.T) {
	for text, sound := range map[string]bool{
		string(withFiles(t)): true, strings.Replace(string(withFiles(t)), "third", "THIRD", 1): false,
	} {
		b, err := read([]byte(text))
		if err != nil {
			t.Fatal(err)
		}
		birth, _ := b.Birth("next", []serverdir.Member{{ID: 1, Address: "127.0.0.1:1"}})
		dir := filepath.Join(t.TempDir(), "n1")
		err = b.Restore(dir, serverdir.Home{Birth: birth, ID: 1})
		copies, _ := filepath.Glob(filepath.Join(dir, "files", "0?", "*"))
		if _, gone := os.Stat(dir); (err == nil) != sound || (gone == nil) != sound || (sound && len(copies) != 2) {
			t.Errorf("sound: %v; restored %q, %v", sound, copies, err)
		}
	}
}

// Each changed byte and each cut is noticed. Behind the rows it costs one file at most, and never the rows.
func TestDamageToABackupWithFiles(t *testing.T) {
	text := withFiles(t)
	files := bytes.Index(text, []byte("firstthird"))
	for i := range text {
		text[i] ^= 1
		b, err := read(text)
		if (err == nil) != (i >= files) ||
			(err == nil && (b.Contents == backup.FilesEmbedded) == slices.Equal(held(b), []string{"first", "-", "third"})) {
			t.Errorf("byte %d is another; files begin at %d: %v", i, files, err)
		}
		text[i] ^= 1
		b, err = read(text[:i])
		misreadsCut := err == nil && (b.Contents != backup.CutShort || (i >= files+5 && held(b)[0] != "first"))
		if (err == nil) != (i >= files) || misreadsCut {
			t.Errorf("cut to %d bytes; files begin at %d: %v", i, files, err)
		}
	}
}

// A scheduled backup lists its files, and ends with its rows.
func TestBackupWithFilesBesideIt(t *testing.T) {
	var out bytes.Buffer
	sum, err := rowsWithFiles(t).WriteWithFiles(&out, nil)
	if err != nil {
		t.Fatal(err)
	}
	if b, err := read(out.Bytes()); err != nil || b.Sum != sum || b.Contents != backup.FilesExternal ||
		!slices.Equal(held(b), []string{"-", "-", "-"}) {
		t.Errorf("%+v, %v", b, err)
	}
	if _, err := read(append(out.Bytes(), 0)); err == nil {
		t.Error("a longer file is taken")
	}
}
