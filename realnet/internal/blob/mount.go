package blob

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"parley/realnet/internal/datadir"
)

// The mount point of a disk that is not mounted looks like a directory without copies. So a directory on another disk
// gets a mark, and a note beside it says that the mark must be there.

const markName = "mounted"

// ErrAway says that the directory is on a disk that is not there.
var ErrAway = errors.New("the disk for files is not mounted")

// NotePath is where the note is. An operator deletes it to go on with an empty disk.
func (s *Store) NotePath() string { return s.dir + "-disk" }

// Mounted fails with ErrAway if the directory is a link that leads nowhere, or lacks its mark.
func (s *Store) Mounted() error {
	defer s.BeginRead()()
	if _, err := s.disk.Lstat(s.dir); errors.Is(err, fs.ErrNotExist) { // there is no link and no mount point
		return nil
	}
	_, err := s.disk.Stat(s.dir)
	if err == nil && s.exists(s.NotePath()) {
		_, err = s.disk.Stat(filepath.Join(s.dir, markName))
	}
	if err != nil {
		return fmt.Errorf("%w (%v)", ErrAway, err) // it must not pass for a copy that does not exist
	}
	return nil
}

// Mark records that the directory is on another disk. The mark is durable before the note.
func (s *Store) Mark() error {
	if s.exists(s.NotePath()) {
		return nil
	}
	if err := datadir.ReplaceFileOn(s.disk, filepath.Join(s.dir, markName), nil); err != nil {
		return err
	}
	return datadir.ReplaceFileOn(s.disk, s.NotePath(),
		[]byte("The files are on another disk. The server uses it only while files/"+markName+" exists.\n"))
}

// Unmark undoes Mark, for a directory that has come back from another disk.
func (s *Store) Unmark() {
	if s.exists(s.NotePath()) && s.disk.Remove(s.NotePath()) == nil && s.syncDir(filepath.Dir(s.dir)) == nil {
		_ = s.disk.Remove(filepath.Join(s.dir, markName)) // it means nothing without the note
	}
}
