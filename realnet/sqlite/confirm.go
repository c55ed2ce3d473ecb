package sqlite

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"parley/core/replica"
)

// lookTwice reads the whole store, and once more if it seems damaged, before anything follows from that: for a disk
// that does not answer SQLite says the same as for a damaged one, and memory may differ from the disk. The second look
// has connections of its own, and bytes from the disk. What is damaged both times is an error, unless it may be mended.
func (s *Store) lookTwice(want Identity, mend bool) (u usable, err error) {
	var damage error // of the look before
	seen, err := replica.LookTwice(func() replica.Look {
		if damage != nil {
			if err := errors.Join(s.leaveDatabase(), s.leaveMarker(), s.reread()); err != nil {
				return replica.Look{Failed: ending(err)}
			}
		}
		found := s.inspect(want)
		if !isDamage(found) {
			return replica.Look{Failed: ending(found)}
		}
		before := u
		again := damage != nil
		damage = found
		if mend {
			if u, err = s.assess(found); err != nil && !isDamage(err) {
				return replica.Look{Failed: ending(err)}
			}
		}
		failed := s.doubt(found)
		if failed == nil && again && u != before {
			failed = fmt.Errorf("two readings of the store differ: %+v, then %+v", before, u)
		}
		return replica.Look{Verdict: verdictOf(found), Why: found.Error(), Failed: failed}
	})
	if err == nil && seen.Verdict != Clean && (!mend || seen.Verdict == LostTail) {
		err = damage
	}
	return u, err
}

// doubt says what speaks against damage that was found; nil: nothing. The system must give all bytes of the files
// without an error. If only SQLite saw the damage, the pages must bear it out, as far as they can be told without
// SQLite.
func (s *Store) doubt(found error) error {
	err := s.readable()
	if err == nil && bySQLite(found) {
		err = s.unsound()
	}
	switch {
	case err == nil:
		return nil
	case errors.Is(err, errSound):
		return fmt.Errorf("the disk does not answer (%v): %w", found, err)
	}
	return fmt.Errorf("the disk does not answer: %w", err) // what SQLite makes of that would mislead
}

// readable reads all bytes of database and WAL. Its errors are the system's own.
func (s *Store) readable() error {
	if err := s.openPages(); err != nil {
		return err
	}
	if err := readThrough(s.pages); err != nil {
		return err
	}
	wal, err := s.disk.Open(s.path+walSuffix, os.O_RDONLY)
	if missing(err) {
		return nil
	}
	if err != nil {
		return err
	}
	return errors.Join(readThrough(wal), wal.Close())
}

func readThrough(f io.ReaderAt) error { return each(f, func([]byte, int64) error { return nil }) }

// errSound is the error of a database in which nothing is wrong though SQLite says so.
var errSound = errors.New("all rows and pages are sound")

// unsound returns nil if pages or rows bear out that something is damaged, as far as they can be told without SQLite.
func (s *Store) unsound() error {
	if s.w == nil {
		return nil
	}
	roots, err := s.w.roots()
	if err != nil {
		return nil
	}
	size, err := s.disk.Size(s.path)
	if err != nil {
		return err
	}
	p, err := pagesOf(s.pages, size)
	if err == nil {
		_, _, err = p.rows(slices.Concat(localTables, s.tables), roots)
	}
	switch {
	case err == nil:
		return errSound
	case errors.Is(err, errUnsound), errors.Is(err, io.EOF): // it is cut short
		return nil
	}
	return err
}
