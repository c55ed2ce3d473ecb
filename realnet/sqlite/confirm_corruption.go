package sqlite

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"parley/core/store"
)

// lookTwice checks the whole store, and checks it again before acting on apparent corruption. SQLite reports a failing
// read with the same error as corruption, and cached pages may differ from the disk, so the second check uses new
// connections and rereads the bytes from disk. Corruption that both checks find is an error, unless mend permits a
// repair.
func (s *Store) lookTwice(want Identity, mend bool) (u usable, err error) {
	var damage error // the corruption that the previous check found
	seen, err := store.ConfirmCorruption(func() store.Look {
		if damage != nil {
			if err := errors.Join(s.leaveDatabase(), s.leaveMarker(), s.reread()); err != nil {
				return store.Look{Failed: ending(err)}
			}
		}
		found := s.inspect(want)
		if !isDamage(found) {
			return store.Look{Failed: ending(found)}
		}
		before := u
		again := damage != nil
		damage = found
		if mend {
			if u, err = s.assess(found); err != nil && !isDamage(err) {
				return store.Look{Failed: ending(err)}
			}
		}
		failed := s.confirmCorruption(found)
		if failed == nil && again && u != before {
			failed = fmt.Errorf("two reads of the store differ: %+v, then %+v", before, u)
		}
		return store.Look{Verdict: verdictOf(found), Why: found.Error(), Failed: failed}
	})
	if err == nil && seen.Verdict != Clean && (!mend || seen.Verdict == LostTail) {
		err = damage
	}
	return u, err
}

// confirmCorruption returns nil if the corruption in found is credible, and otherwise an error that blames the disk.
// The operating system must read both files completely without an error. If only SQLite reported the corruption, a
// direct check of the pages must confirm it, where such a check is possible.
func (s *Store) confirmCorruption(found error) error {
	err := s.readable()
	if err == nil && isSQLiteCorruption(found) {
		err = s.checkPagesDirectly()
	}
	switch {
	case err == nil:
		return nil
	case errors.Is(err, errNotCorrupt):
		return fmt.Errorf("the disk is not responding (%v): %w", found, err)
	}
	// Omit SQLite's error, which would wrongly suggest corruption.
	return fmt.Errorf("the disk is not responding: %w", err)
}

// readable reads the whole database and WAL, bypassing SQLite, and returns the operating system's error, if any.
func (s *Store) readable() error {
	if err := s.openPages(); err != nil {
		return err
	}
	if err := readToEnd(s.pages); err != nil {
		return err
	}
	wal, err := s.disk.Open(s.path+walSuffix, os.O_RDONLY)
	if missing(err) {
		return nil
	}
	if err != nil {
		return err
	}
	return errors.Join(readToEnd(wal), wal.Close())
}

func readToEnd(f io.ReaderAt) error {
	return forEachChunk(f, func([]byte, int64) error { return nil })
}

// errNotCorrupt means that SQLite reported corruption, but a direct check of the pages found none.
var errNotCorrupt = errors.New("all rows and pages are intact")

// checkPagesDirectly checks the pages and rows without SQLite. It returns errNotCorrupt if they are intact, and nil if they are
// corrupt or too broken to be checked.
func (s *Store) checkPagesDirectly() error {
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
		return errNotCorrupt
	case errors.Is(err, errUnsound), errors.Is(err, io.EOF): // io.EOF: the file is truncated
		return nil
	}
	return err
}
