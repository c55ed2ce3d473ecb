package sqlite

import (
	"parley/core/row"
	"parley/core/store"
	"parley/internal/testing/platter"
)

// BothWays reads all rows once more, from the pages and by way of SQLite.
func (s *Store) BothWays() (fromPages bool, bySQLite error) {
	roots, err := s.w.roots()
	if err != nil {
		return false, err
	}
	_, unsound := s.readPages(roots)
	return unsound == nil, s.verifyRows(&store.Recovered{})
}

// RemainsOn is ReadRemains on a platter.
func RemainsOn(p *platter.Platter, tables []*row.Table) (*Remains, error) {
	return readRemains(p.Process(PlatterDir), PlatterDir, tables)
}
