package sqlite

import (
	"errors"

	"parley/core/replica"
	"parley/core/row"
)

// A Save overwrites the pages that it frees with zeros, and these go through the WAL. But deleting must not need much
// room: it is how a full disk gets some. So in two cases a Save leaves the old bytes, and the next purge rewrites the
// database.

// largeRow is how many bytes a deleted row is taken to have on a disk that fills up.
const largeRow = 16 << 10

// zeroingIfRoom calls save, without secure_delete if the zeros would take too much room.
func (s *Store) zeroingIfRoom(v replica.Save, save func(replica.Save) (replica.Saved, error)) (replica.Saved, error) {
	skip, err := s.tooManyZeros(&v)
	if err != nil {
		return replica.Saved{}, err
	}
	if !skip {
		return save(v)
	}
	s.wiped = false
	if err := s.w.exec("PRAGMA secure_delete=0"); err != nil {
		return replica.Saved{}, err
	}
	saved, err := save(v)
	return saved, errors.Join(err, s.w.exec("PRAGMA secure_delete=1"))
}

func (s *Store) tooManyZeros(v *replica.Save) (bool, error) {
	if v.Install != nil {
		has, _ := s.disk.Size(s.path) // not known: nothing
		return s.dwarfs(has, v.Install), nil
	}
	left := s.room.Load().left
	if left > 8*walLimit { // more than a Save deletes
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
		if e.Op == row.Delete && e.Row.Table.Sequential { // rows with bodies
			zeros += largeRow
		}
	}
	return zeros > max(left/2, 0), nil
}

// dwarfs says whether a database of so many bytes is far larger than the snapshot that replaces its rows. Then a
// rewrite is also less work than to zero its pages and give them back.
func (s *Store) dwarfs(has int64, snap *replica.Snapshot) bool {
	return has > 2*int64(snap.Size)+8*s.walLimit
}
