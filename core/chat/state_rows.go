package chat

import (
	"slices"

	"parley/core/row"
)

// HotRows returns the state as rows: those that Hash covers. Where two hashes differ, they show in what.
func (s *State) HotRows() (rows []row.Row) {
	s.hotRows(func(r row.Row) { rows = append(rows, row.Row{Table: r.Table, Values: slices.Clone(r.Values)}) })
	return rows
}
