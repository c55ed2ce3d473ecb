package disk

import (
	"slices"

	"parley/core/row"
)

// AllRows returns the rows of all tables as they stand, damaged or not. They are not to be changed.
func (d *Disk) AllRows() (all []row.Row) {
	for _, t := range d.Tables {
		all = slices.AppendSeq(all, d.table(t).all())
	}
	return all
}
