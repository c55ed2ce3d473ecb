package sqlite

import (
	"errors"

	"parley/core/row"
	"parley/core/store"
)

// A Save overwrites the pages that it frees with zeros, which pass through the WAL. But deleting data is how a full
// disk is freed, so it must not need much space. A Save therefore skips the zeroing in two cases: when the disk is
// nearly full, and when a snapshot replaces a much larger database. The next purge then rewrites the database.

// deletedRowEstimate is the assumed size in bytes of a deleted row, for estimating the zeros written on a nearly full
// disk.
const deletedRowEstimate = 16 << 10

// zeroingIfRoom calls save, disabling secure_delete if zeroing the freed pages would need too much disk space.
func (s *Store) zeroingIfRoom(v store.Save, save func(store.Save) (store.Saved, error)) (store.Saved, error) {
	skip, err := s.shouldSkipZeroing(&v)
	if err != nil {
		return store.Saved{}, err
	}
	if !skip {
		return save(v)
	}
	s.wiped = false
	if err := s.w.exec("PRAGMA secure_delete=0"); err != nil {
		return store.Saved{}, err
	}
	saved, err := save(v)
	return saved, errors.Join(err, s.w.exec("PRAGMA secure_delete=1"))
}

func (s *Store) shouldSkipZeroing(v *store.Save) (bool, error) {
	if v.Install != nil {
		has, _ := s.disk.Size(s.path) // an unknown size counts as 0
		return s.dwarfs(has, v.Install), nil
	}
	left := s.room.Load().left
	if left > 8*walLimit { // more free space than any Save deletes
		return false, nil
	}
	var zeros int64
	if v.Compact > s.head.compact.Index {
		data, err := s.w.number("SELECT sum(length(data) + ?) FROM log WHERE idx <= ?", perEntry, int64(v.Compact))
		if err != nil {
			return false, err
		}
		zeros = 2 * data // pages are at least half full
	}
	for _, e := range v.Effects {
		if e.Op == row.Delete && e.Row.Table.Sequential { // sequential tables hold the rows with large bodies
			zeros += deletedRowEstimate
		}
	}
	return zeros > max(left/2, 0), nil
}

// dwarfs reports whether the database, whose size in bytes is the first argument, is far larger than the
// snapshot that replaces its rows. In that case, a rewrite is also cheaper than zeroing and releasing its pages.
func (s *Store) dwarfs(has int64, snap *store.Snapshot) bool {
	return has > 2*int64(snap.Size)+8*s.walLimit
}
