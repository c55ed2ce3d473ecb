package localfile

import (
	"crypto/rand"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"parley/cmd/internal/safename"
)

// Draft is a download that has no name yet. It gets one only when it is whole, so nobody sees a part of it.
type Draft struct {
	file *os.File
	dir  string
	temp string // its hidden path; empty: it has none, and goes with the process
}

// NewDraft begins a file in a folder.
func NewDraft(dir string) (*Draft, error) { return newDraft(dir, 0o666) }

// NewPrivateDraft begins a file that only its owner may read.
func NewPrivateDraft(dir string) (*Draft, error) { return newDraft(dir, 0o600) }

func newDraft(dir string, mode fs.FileMode) (*Draft, error) {
	if f := openUnnamed(dir, mode); f != nil {
		return &Draft{file: f, dir: dir}, nil
	}
	return newHiddenDraft(dir, mode)
}

func newHiddenDraft(dir string, mode fs.FileMode) (*Draft, error) {
	temp := filepath.Join(dir, ".parley-"+rand.Text()+".part")
	f, err := os.OpenFile(temp, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return nil, err
	}
	return &Draft{f, dir, temp}, nil
}

// Write appends bytes.
func (d *Draft) Write(b []byte) (int, error) { return d.file.Write(b) }

// Close removes the draft. What was saved stays.
func (d *Draft) Close() {
	_ = d.file.Close() // SaveAs has reported what matters
	if d.temp != "" {
		_ = os.Remove(d.temp)
	}
}

// Save gives the file the safe form of name, with a number if that is taken, and returns its path.
func (d *Draft) Save(name string) (path string, err error) {
	name = safename.Of(name)
	for n := 0; ; n++ {
		if err = d.SaveAs(safename.Numbered(name, n)); !errors.Is(err, fs.ErrExist) {
			return filepath.Join(d.dir, safename.Numbered(name, n)), err
		}
	}
}

// SaveAs gives the file this name in its folder. If anything has the name, even a link to nowhere, the
// error is fs.ErrExist.
func (d *Draft) SaveAs(name string) error {
	if err := d.file.Sync(); err != nil { // some disks say only now that they are full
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

// rename is for file systems without hard links. It takes the name first, so it replaces only its own empty file.
func (d *Draft) rename(path string) error {
	taken, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o666)
	if err != nil {
		return err
	}
	if err = errors.Join(taken.Close(), d.file.Close()); err == nil {
		err = os.Rename(d.temp, path)
	}
	if err != nil {
		_ = os.Remove(path) // err says more
	}
	return err
}
