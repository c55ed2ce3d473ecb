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
