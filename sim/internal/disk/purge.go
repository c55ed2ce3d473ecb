package disk

import (
	"fmt"
	"slices"

	"parley/core/raft"
	"parley/core/replica"
	"parley/core/row"
)

// Freed is what a store has deleted or overwritten. As in the free pages and the WAL of SQLite, it stays
// readable until a purge.
type Freed struct {
	Kept    bool // or it is forgotten at once, because nobody will look
	Rows    []row.Row
	Entries []raft.Entry
}

func (f *Freed) row(r row.Row) {
	if f.Kept {
		f.Rows = append(f.Rows, r)
	}
}

func (f *Freed) entries(list []raft.Entry) {
	if f.Kept {
		f.Entries = append(f.Entries, list...)
	}
}

// BeginPurge refuses what a correct machine never asks for. Otherwise it gives the function that ends the purge. That
// removes what was freed before the beginning, and a staged snapshot from before the position.
func (d *Disk) BeginPurge(through raft.Index) (end func() error, err error) {
	if d.Applied < through || d.Compact.Index < through {
		return nil, fmt.Errorf("purge up to %d, but the rows are saved up to %d, and the log is compacted up to %d",
			through, d.Applied, d.Compact.Index)
	}
	rows := len(d.Freed.Rows)
	entries := len(d.Freed.Entries)
	return func() error {
		if err := d.usable(); err != nil {
			return err
		}
		d.Freed.Rows = slices.Clone(d.Freed.Rows[rows:])
		d.Freed.Entries = slices.Clone(d.Freed.Entries[entries:])
		if d.Staged.Of.Mark.Index < through {
			d.Staged = replica.Held{}
		}
		return nil
	}, nil
}
