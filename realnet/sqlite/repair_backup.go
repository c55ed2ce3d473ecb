package sqlite

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"parley/core/store"
)

// A repair can delete the only copy of some data, because all servers may be corrupt at the same time. The database and
// WAL are therefore copied unchanged ("set aside") before a corrupt store or its condemned rows are modified. The copy
// is removed once a majority is known to hold all the data. An existing copy is never replaced, because the earliest
// one contains the most data.

const (
	repairBackupDir  = "before-repair" // a subdirectory of the store
	asideDraft       = repairBackupDir + ".part"
	repairBackupNote = "README.txt"
)

// Aside is the name of the subdirectory in which a store keeps the copy of its database from before a repair.
const Aside = repairBackupDir

func (s *Store) hasAside() bool {
	_, err := s.disk.Names(filepath.Join(s.dir, repairBackupDir))
	return err == nil
}

// setAside makes the pre-repair copy of the database and WAL, unless one exists. Neither file may be written meanwhile.
func (s *Store) setAside(why string) error {
	if s.hasAside() {
		return nil
	}
	draft := filepath.Join(s.dir, asideDraft)
	err := s.disk.RemoveAll(draft) // left over from an earlier attempt
	if err == nil {
		err = s.checkRepairBackupSpace()
	}
	if err == nil {
		if err = s.writeRepairBackup(draft, why); err == nil {
			err = errors.Join(s.disk.Rename(draft, filepath.Join(s.dir, repairBackupDir)), s.disk.Sync(s.dir))
		}
	}
	if err != nil { // remove the partial copy, since the disk may be full
		return fmt.Errorf("copy the database before it is repaired, into %s: %w",
			draft, errors.Join(err, s.disk.RemoveAll(draft)))
	}
	return nil
}

// asideSize returns the number of bytes that the pre-repair copy needs.
func (s *Store) asideSize() (int64, error) {
	database, err := s.disk.Size(s.path)
	wal, walErr := s.walSize()
	return database + wal, errors.Join(err, walErr)
}

// checkRepairBackupSpace returns an error if the copy would not fit. Attempting it would fill a disk that other programs may
// also be using.
func (s *Store) checkRepairBackupSpace() error {
	free, _, unknown := s.disk.Space(s.dir)
	if unknown != nil {
		return nil
	}
	size, err := s.asideSize()
	if need := size + size/8; err == nil && free < need {
		err = fmt.Errorf("the copy needs %d KiB, but only %d KiB are free: %w", need>>10, free>>10, syscall.ENOSPC)
	}
	return err
}

func (s *Store) writeRepairBackup(dir, why string) error {
	if err := errors.Join(s.disk.MkdirAll(dir), s.openPages()); err != nil {
		return err
	}
	if err := s.writeSyncedFile(filepath.Join(dir, databaseName), s.pages); err != nil {
		return err
	}
	wal, err := s.disk.Open(s.path+walSuffix, os.O_RDONLY)
	if err == nil {
		err = errors.Join(s.writeSyncedFile(filepath.Join(dir, databaseName+walSuffix), wal), wal.Close())
	}
	if err != nil && !missing(err) {
		return err
	}
	note := fmt.Sprintf("Found on %s: %s\n\n%s", time.Now().UTC().Format(time.RFC3339), why,
		"This is the server's database as it was before it was repaired. The server removes it by itself once a majority of the\n"+
			"servers is known to hold everything.\n")
	return errors.Join(s.writeSyncedFile(filepath.Join(dir, repairBackupNote), strings.NewReader(note)), s.disk.Sync(dir))
}

// writeSyncedFile creates the file at path with the contents of from, and syncs it.
func (s *Store) writeSyncedFile(path string, from io.ReaderAt) error {
	f, err := s.disk.Open(path, os.O_RDWR|os.O_CREATE)
	if err != nil {
		return err
	}
	err = forEachChunk(from, func(b []byte, at int64) error {
		_, err := f.WriteAt(b, at)
		return err
	})
	return errors.Join(err, f.Close(), s.disk.Sync(path))
}

// forEachChunk reads f in chunks and calls fn with each chunk and its offset.
func forEachChunk(f io.ReaderAt, fn func(b []byte, at int64) error) error {
	b := make([]byte, 64<<10)
	for at := int64(0); ; {
		n, err := f.ReadAt(b, at)
		if err != nil && err != io.EOF {
			return err
		}
		if n > 0 {
			if err := fn(b[:n], at); err != nil {
				return err
			}
		}
		at += int64(n)
		if err == io.EOF {
			return nil
		}
	}
}

// releaseAside removes the pre-repair copy, if there is one.
func (s *Store) releaseAside() error {
	if !s.hasAside() {
		return nil
	}
	// Rename the copy first, so that a partly deleted one is never mistaken for a complete one.
	draft := filepath.Join(s.dir, asideDraft)
	return errors.Join(s.disk.Rename(filepath.Join(s.dir, repairBackupDir), draft), s.disk.RemoveAll(draft))
}

// keepDamaged copies the database before a snapshot replaces rows that are corrupt or were condemned (found to
// differ from the other servers'). Nothing else that a Save deletes needs a copy: log entries are deleted only once
// intact rows contain their effects.
func (s *Store) keepDamaged(v *store.Save) error {
	if v.Condemn {
		why := "its data was marked for replacement, because it differs from the other servers'"
		s.rotten.CompareAndSwap(nil, &why)
	}
	why := s.rotten.Load()
	if v.Install == nil || why == nil {
		return nil
	}
	if err := s.setAside(*why); err != nil {
		return err
	}
	s.rotten.Store(nil)
	return nil
}
