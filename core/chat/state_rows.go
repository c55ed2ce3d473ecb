package chat

import (
	"slices"

	"parley/core/row"
)

// HotRows returns the rows that Hash covers. Comparing them shows why two hashes differ.
func (s *State) HotRows() (rows []row.Row) {
	s.hotRows(func(r row.Row) { rows = append(rows, row.Row{Table: r.Table, Values: slices.Clone(r.Values)}) })
	return rows
}
