package disk

import (
	"slices"

	"parley/core/row"
)

// AllRows returns the rows of all tables, including corrupt ones. The caller must not modify them.
func (d *Disk) AllRows() []row.Row {
	var runs [][]row.Row
	for _, t := range d.Tables {
		runs = append(runs, d.table(t).runs...)
	}
	return slices.Concat(runs...)
}

// EachRow iterates over the rows that AllRows returns, without copying them into a list.
func (d *Disk) EachRow(yield func(row.Row) bool) {
	for _, t := range d.Tables {
		for r := range d.table(t).all() {
			if !yield(r) {
				return
			}
		}
	}
}
