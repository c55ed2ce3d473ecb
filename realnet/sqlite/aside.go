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

	"parley/core/replica"
)

// Repair may delete what nobody else has: all servers can be damaged at once. So before anything is changed in a
// damaged store, or in rows that were condemned, database and WAL are copied as they are. The copy goes when a majority
// is known to hold everything. While there is one, no other takes its place: the first has most.

const (
	asideName  = "before-repair" // in the store's directory
	asideDraft = asideName + ".part"
	asideNote  = "README.txt"
)

// Aside is where in a store's directory the copy is.
const Aside = asideName

func (s *Store) hasAside() bool {
	_, err := s.disk.Names(filepath.Join(s.dir, asideName))
	return err == nil
}

// setAside makes the copy, unless there is one. Nobody may write to the files meanwhile.
func (s *Store) setAside(why string) error {
	if s.hasAside() {
		return nil
	}
	draft := filepath.Join(s.dir, asideDraft)
	err := s.disk.RemoveAll(draft) // an earlier attempt's
	if err == nil {
		err = s.roomAside()
	}
	if err == nil {
		if err = s.fillAside(draft, why); err == nil {
			err = errors.Join(s.disk.Rename(draft, filepath.Join(s.dir, asideName)), s.disk.Sync(s.dir))
		}
	}
	if err != nil { // for want of room, say: then it gives back what it took
		return fmt.Errorf("copy the database before it is repaired, into %s: %w",
			draft, errors.Join(err, s.disk.RemoveAll(draft)))
	}
	return nil
}

// asideSize is how much the copy takes.
func (s *Store) asideSize() (int64, error) {
	database, err := s.disk.Size(s.path)
	wal, walErr := s.walSize()
	return database + wal, errors.Join(err, walErr)
}

// roomAside refuses a copy for which there is no room: it would fill the disk first, on which others may write, too.
func (s *Store) roomAside() error {
	free, _, unknown := s.disk.Space(s.dir)
	if unknown != nil {
		return nil
	}
	size, err := s.asideSize()
	if need := size + size/8; err == nil && free < need {
		err = fmt.Errorf("that takes %d KiB, and %d are free: %w", need>>10, free>>10, syscall.ENOSPC)
	}
	return err
}

func (s *Store) fillAside(dir, why string) error {
	if err := errors.Join(s.disk.MkdirAll(dir), s.openPages()); err != nil {
		return err
	}
	if err := s.write(filepath.Join(dir, databaseName), s.pages); err != nil {
		return err
	}
	wal, err := s.disk.Open(s.path+walSuffix, os.O_RDONLY)
	if err == nil {
		err = errors.Join(s.write(filepath.Join(dir, databaseName+walSuffix), wal), wal.Close())
	}
	if err != nil && !missing(err) {
		return err
	}
	note := fmt.Sprintf("Found on %s: %s\n\n%s", time.Now().UTC().Format(time.RFC3339), why,
		"This is the server's database as it was before it was repaired. The server removes it by itself once a majority of the\n"+
			"servers is known to hold everything.\n")
	return errors.Join(s.write(filepath.Join(dir, asideNote), strings.NewReader(note)), s.disk.Sync(dir))
}

// write makes a file of what from has, and syncs it.
func (s *Store) write(path string, from io.ReaderAt) error {
	f, err := s.disk.Open(path, os.O_RDWR|os.O_CREATE)
	if err != nil {
		return err
	}
	err = each(from, func(b []byte, at int64) error {
		_, err := f.WriteAt(b, at)
		return err
	})
	return errors.Join(err, f.Close(), s.disk.Sync(path))
}

// each gives fn all bytes of a file, a piece at a time.
func each(f io.ReaderAt, fn func(b []byte, at int64) error) error {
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

// releaseAside removes the copy.
func (s *Store) releaseAside() error {
	if !s.hasAside() {
		return nil
	}
	draft := filepath.Join(s.dir, asideDraft) // half a copy must never pass for one
	return errors.Join(s.disk.Rename(filepath.Join(s.dir, asideName), draft), s.disk.RemoveAll(draft))
}

// keepDamaged sets the store aside before a snapshot takes the place of rows that are damaged or were condemned. What
// else a Save drops is not needed: entries go once sound rows hold what they led to.
func (s *Store) keepDamaged(v *replica.Save) error {
	if v.Condemn {
		why := "its rows were condemned: they were not those of the other servers"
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
