package disk

import (
	"errors"
	"fmt"

	"parley/core/store"
	"parley/sim/plan"
)

// This file exports snapshots and stages incoming ones. A staged snapshot is not synced, so a crash can leave any
// prefix of it. A disk error during staging loses only the snapshot.

// Export creates a snapshot of the stored rows. It verifies them against the digest, so a missing or stale row causes
// an error.
func (d *Disk) Export() (store.Spool, error) {
	held, err := d.Snapshot()
	if err != nil {
		return nil, err
	}
	return held, nil
}

// Snapshot is like Export, but returns the in-memory snapshot.
func (d *Disk) Snapshot() (*store.Held, error) {
	if err := d.readError(); err != nil {
		return nil, err
	}
	if d.Condemned {
		return nil, &store.BadStage{Err: errors.New("the rows were discarded as corrupt")}
	}
	if err := d.intact(d.Applied); err != nil {
		return nil, err
	}
	mark := d.Compact
	if e, ok := d.Entry(d.Applied); ok {
		mark = markOf(e)
	}
	held, err := store.Hold(func(put func([]byte) error) (store.Snapshot, error) {
		w := store.NewSnapshotWriter(mark, put)
		for _, t := range d.Tables {
			w.Table(t)
			for r := range d.table(t).all() {
				err := d.verify(r)
				if err == nil {
					err = w.Row(r)
				}
				if err != nil {
					return store.Snapshot{}, fmt.Errorf("export at %d: %w", mark.Index, err)
				}
			}
		}
		return w.Finish()
	})
	switch {
	case err != nil:
		return nil, err
	case held.Of.Digest != d.Digest:
		return nil, corruptionError{fmt.Sprintf("the rows have digest %v, %v was saved", held.Of.Digest, d.Digest)}
	}
	if err := d.Trouble.write(len(held.Data)); err != nil {
		return nil, &store.BadStage{Err: err}
	}
	d.Trouble.spoil(held.Data)
	return held, nil
}

// Stage implements store.Store.
func (d *Disk) Stage(s store.Snapshot, offset uint64, piece []byte) (uint64, error) {
	if d.fatalErr != nil {
		return 0, d.fatalErr
	}
	err := d.Trouble.Read()
	if err == nil {
		err = d.Trouble.write(len(piece))
	}
	if err != nil {
		d.Staged = store.Held{}
		return 0, &store.BadStage{Err: err}
	}
	return d.Staged.Stage(s, offset, piece, d.Tables)
}

// TruncateStaged simulates a crash, which may truncate the staged snapshot at a random offset.
func (d *Disk) TruncateStaged(r *plan.Roll) {
	if n := len(d.Staged.Data); n > 0 && r.Ppm(500_000) {
		d.Staged.Data = d.Staged.Data[:r.UpTo(n)]
	}
}
