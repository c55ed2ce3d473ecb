package disk

import (
	"fmt"
	"slices"

	"parley/core/raft"
	"parley/core/row"
	"parley/core/store"
)

// FreedData holds the data that a store has deleted or overwritten. Like data in SQLite's free pages and WAL, it remains
// readable until a purge.
type FreedData struct {
	Kept    bool // if false, freed data is discarded, because no checker will search it
	Rows    []row.Row
	Entries []raft.Entry
}

func (f *FreedData) row(r row.Row) {
	if f.Kept {
		f.Rows = append(f.Rows, r)
	}
}

func (f *FreedData) entries(list []raft.Entry) {
	if f.Kept {
		f.Entries = append(f.Entries, list...)
	}
}

// BeginPurge starts a purge, and returns the function that completes it. The purge removes the data that was freed
// before it started, and a staged snapshot that is older than through. BeginPurge returns an error for a request that a
// correct replica never makes.
func (d *Disk) BeginPurge(through raft.Index) (end func() error, err error) {
	if d.Applied < through || d.Compact.Index < through {
		return nil, fmt.Errorf("cannot purge up to entry %d: the rows are saved up to %d, and the log is compacted up to %d",
			through, d.Applied, d.Compact.Index)
	}
	rows := len(d.Freed.Rows)
	entries := len(d.Freed.Entries)
	return func() error {
		if err := d.readError(); err != nil {
			return err
		}
		d.Freed.Rows = slices.Clone(d.Freed.Rows[rows:])
		d.Freed.Entries = slices.Clone(d.Freed.Entries[entries:])
		if d.Staged.Of.Mark.Index < through {
			d.Staged = store.Held{}
		}
		return nil
	}, nil
}
