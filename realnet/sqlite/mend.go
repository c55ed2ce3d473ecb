package sqlite

import (
	"errors"
	"fmt"
	"path/filepath"

	"parley/core/raft"
	"parley/core/row"
	"parley/internal/sys/disk"
)

// Mend opens the store in dir like Open, and also one whose log entries or replicated rows are damaged:
// term, vote and where the log ends are intact then, and the others have what is missing. Recover says what
// was found, and gives the entries that are intact. A store that may have forgotten promises stays closed.
func Mend(dir string, want Identity, tables []*row.Table) (*Store, error) {
	return MendOn(disk.System{}, dir, want, tables)
}

// MendOn is Mend for a store on the disk d. Like OpenOn, it is for Parley's own server.
func MendOn(d disk.Disk, dir string, want Identity, tables []*row.Table) (*Store, error) {
	return OpenTracked(d, dir, want, tables, true, nil)
}

// mendedName is the new database while it is made.
const mendedName = "node.db.mended"

// usable says what of a damaged store is still good.
type usable struct {
	entries int  // that are intact
	rows    bool // all of them are
	pages   bool // they hang together
}

// assess fills in what a store that is damaged, as found says, recovers. It changes nothing. The error is found, if the store
// cannot be mended, or says what could not be read just now.
func (s *Store) assess(found error) (u usable, err error) {
	var refused *Refused
	if !errors.As(found, &refused) || refused.Verdict == LostTail {
		return u, found
	}
	rec := &s.found
	rec.Verdict, rec.Why, rec.End = refused.Verdict, refused.Error(), s.head.last
	if refused.Verdict == EntryDamaged {
		if rec.Raft.Entries, err = s.w.intactEntries(&s.head); err != nil {
			return u, err
		}
		damaged, err := spoilt(s.verifyRows(rec))
		if err != nil {
			return u, err
		}
		u.rows = !damaged
	}
	torn, err := spoilt(s.w.checkPages())
	u.entries, u.pages, rec.Condemned = len(rec.Raft.Entries), !torn, !u.rows
	return u, err
}

// salvage makes a store that was assessed one that can be mended: what is damaged is missing, or condemned, and the pages
// hang together. As it was it is set aside.
func (s *Store) salvage(u usable) error {
	rec := &s.found
	if u.pages && s.head.digest == condemned && rec.Verdict == StateDamaged {
		rec.Hot, rec.Digest = nil, row.Digest{}
		return nil // an earlier life condemned them, and nothing else is wrong
	}
	if err := s.setAside(rec.Why); err != nil {
		return err
	}
	if !u.rows {
		rec.Hot, rec.Digest, s.head.digest = nil, row.Digest{}, condemned
	}
	if !u.pages {
		return s.rebuild()
	}
	return errors.Join(s.w.run(cutSQL, int64(s.head.last.Index)+1), s.w.run(compactSQL, int64(s.head.compact.Index)), // strays
		s.w.update(s.w.summed(s.head.row())))
}

// spoilt tells damage from a failure to read.
func spoilt(err error) (damaged bool, failed error) {
	var refused *Refused
	if errors.As(judged(StateDamaged, err), &refused) && refused.Reason == Damaged {
		return true, nil
	}
	return false, err
}

// intactEntries are those entries that have the sum they were written with.
func (c *conn) intactEntries(h *head) ([]raft.Entry, error) {
	var list []raft.Entry
	for i := h.compact.Index + 1; i <= h.last.Index; i++ {
		err := c.entries(i, i, func(e raft.Entry) error {
			list = append(list, e)
			return nil
		})
		if _, failed := spoilt(err); failed != nil {
			return nil, failed
		}
	}
	return list, nil
}

// rebuild puts a new database in the place of one whose pages do not hang together. It holds what is intact, condemned or not.
func (s *Store) rebuild() error {
	fresh := filepath.Join(s.dir, mendedName)
	for _, name := range []string{fresh, fresh + walSuffix} { // an earlier attempt's
		if err := s.disk.Remove(name); err != nil && !missing(err) {
			return err
		}
	}
	if err := s.copyIntact(fresh); err != nil { // for want of room, say: then it gives back what it took
		_, _ = s.disk.Remove(fresh), s.disk.Remove(fresh+walSuffix)
		return fmt.Errorf("make a new database of what is intact: %w", err)
	}
	if err := s.empty(); err != nil {
		return err
	}
	return s.replaceDatabase(fresh)
}

// replaceDatabase puts a synced file in the place of the database, whose WAL is empty. The old one has no WAL any more when it
// goes: that would be taken for one of the new.
func (s *Store) replaceDatabase(fresh string) error {
	if err := s.leaveDatabase(); err != nil {
		return err
	}
	if err := errors.Join(s.disk.RemoveAll(s.path+walSuffix), s.disk.RemoveAll(s.path+"-shm"), s.disk.Sync(s.dir)); err != nil {
		return err
	}
	if err := errors.Join(s.disk.Rename(fresh, s.path), s.disk.Sync(s.dir)); err != nil {
		return err
	}
	var err error
	s.w, err = connect(s.disk, s.path, writing)
	return err
}

func (s *Store) copyIntact(path string) error {
	c, err := create0600(s.disk, path)
	if err != nil {
		return err
	}
	err = c.begin(s.tables)
	for _, e := range s.found.Raft.Entries {
		if err == nil {
			err = c.insertOne(entryRow(&e, nil))
		}
	}
	if err == nil {
		err = s.eachIntact(c.insertOne)
	}
	if err == nil {
		err = errors.Join(c.insertOne(s.id.row(s.boot)), c.insertOne(s.head.row()))
	}
	if err == nil {
		err = c.exec("COMMIT")
	}
	if err == nil {
		err = c.empty()
	}
	return errors.Join(err, c.close(), s.disk.Sync(path))
}

// eachIntact gives all replicated rows that are intact.
func (s *Store) eachIntact(fn func(row.Row) error) error {
	if s.found.Condemned { // not all can be reached by way of SQLite
		left, err := glean(s.disk, s.dir, s.tables)
		if err != nil {
			return err
		}
		for _, r := range left.Rows {
			if err := fn(r); err != nil {
				return err
			}
		}
		return nil
	}
	for _, t := range s.tables {
		if err := s.w.rows(t, allSQL(t), fn); err != nil {
			return err
		}
	}
	return nil
}

// mend replaces the log from the first of entries on.
func (c *conn) mend(h *head, entries []raft.Entry) error {
	if len(entries) == 0 {
		return nil
	}
	first := entries[0].Index
	if first <= h.compact.Index || first > h.last.Index+1 {
		return fmt.Errorf("mend the log from %d on, which is not in (%d, %d]", first, h.compact.Index, h.last.Index+1)
	}
	if err := c.run(cutSQL, int64(first)); err != nil {
		return err
	}
	h.last = raft.Mark{Index: first - 1}
	return c.append(h, entries)
}
