package session

import "parley/core/row"

// Rows returns a row for each session, in no particular order. The rows help to find the cause when the hashes of two
// tables differ.
func (t *Table) Rows() (rows []row.Row) {
	for i := range t.sessions {
		if s := &t.sessions[i]; s.state != vacant {
			rows = append(rows, s.row())
		}
	}
	return rows
}
