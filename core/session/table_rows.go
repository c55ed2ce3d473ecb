package session

import "parley/core/row"

// Rows returns a row for each session, in no particular order. Where two hashes differ, they show in what.
func (t *Table) Rows() (rows []row.Row) {
	for i := range t.sessions {
		if s := &t.sessions[i]; s.state != vacant {
			rows = append(rows, s.row())
		}
	}
	return rows
}
