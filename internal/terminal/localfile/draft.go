package localfile

import (
	"crypto/rand"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"parley/internal/text/safename"
)

// TempFile is a temporary file for a download. It gets its final name only when it is complete, so a partial file is never
// visible.
type TempFile struct {
	file *os.File
	dir  string
	temp string // hidden temporary path; empty for an unnamed file (O_TMPFILE)
}

// NewTempFile creates a TempFile in dir.
func NewTempFile(dir string) (*TempFile, error) { return newDraft(dir, 0o666) }

// NewPrivateTempFile creates a TempFile that only its owner may read.
func NewPrivateTempFile(dir string) (*TempFile, error) { return newDraft(dir, 0o600) }

func newDraft(dir string, mode fs.FileMode) (*TempFile, error) {
	if f := openUnnamed(dir, mode); f != nil {
		return &TempFile{file: f, dir: dir}, nil
	}
	return newHiddenDraft(dir, mode)
}

func newHiddenDraft(dir string, mode fs.FileMode) (*TempFile, error) {
	temp := filepath.Join(dir, ".parley-"+rand.Text()+".part")
	f, err := os.OpenFile(temp, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return nil, err
	}
	return &TempFile{f, dir, temp}, nil
}

// Write appends bytes.
func (d *TempFile) Write(b []byte) (int, error) { return d.file.Write(b) }

// Close discards the temporary file. A file created by Save or SaveAs is kept.
func (d *TempFile) Close() {
	_ = d.file.Close() // SaveAs has already reported write errors
	if d.temp != "" {
		_ = os.Remove(d.temp)
	}
}

// Save saves the file under a sanitised form of name, adding a number if the name is taken, and returns its path.
func (d *TempFile) Save(name string) (path string, err error) {
	name = safename.Sanitize(name)
	for n := 0; ; n++ {
		if err = d.SaveAs(safename.Numbered(name, n)); !errors.Is(err, fs.ErrExist) {
			return filepath.Join(d.dir, safename.Numbered(name, n)), err
		}
	}
}

// SaveAs saves the file under name in its directory. It returns fs.ErrExist if the name exists, even as a dangling
// symlink.
func (d *TempFile) SaveAs(name string) error {
	if err := d.file.Sync(); err != nil { // some file systems report a full disk only on sync
		return err
	}
	path := filepath.Join(d.dir, name)
	if d.temp == "" {
		return linkUnnamed(d.file, path)
	}
	if err := os.Link(d.temp, path); err == nil || errors.Is(err, fs.ErrExist) {
		return err
	}
	return d.rename(path)
}

// rename is the fallback for file systems without hard links. It first creates path exclusively, so that it replaces
// only its own empty file.
func (d *TempFile) rename(path string) error {
	taken, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o666)
	if err != nil {
		return err
	}
	if err = errors.Join(taken.Close(), d.file.Close()); err == nil {
		err = os.Rename(d.temp, path)
	}
	if err != nil {
		_ = os.Remove(path) // best effort; err is the error to report
	}
	return err
}
