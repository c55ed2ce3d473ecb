package sim

import (
	"errors"
	"fmt"

	"parley/core/replica"
)

// The stage of a simulated disk, and what a server does with it. What is staged is not synced: a crash
// leaves any part of its beginning. Trouble with the disk costs the snapshot and nothing else.

// Export makes a snapshot of the rows as they are durable now. It checks them against the digest: a
// row that is missing or stale is an error, not a snapshot.
func (d *disk) Export() (replica.Spool, error) {
	held, err := d.export()
	if err != nil {
		return nil, err
	}
	return held, nil
}

func (d *disk) export() (*replica.Held, error) {
	if err := d.usable(); err != nil {
		return nil, err
	}
	if d.useless {
		return nil, &replica.BadStage{Err: errors.New("the rows are condemned")}
	}
	if err := d.intact(d.applied); err != nil {
		return nil, err
	}
	mark := d.compact
	if e, ok := d.entry(d.applied); ok {
		mark = markOf(e)
	}
	held, err := replica.Hold(func(put func([]byte) error) (replica.Snapshot, error) {
		w := replica.NewSnapshotWriter(mark, put)
		for _, t := range d.tables {
			w.Table(t)
			for r := range d.table(t).all() {
				err := d.verify(r)
				if err == nil {
					err = w.Row(r)
				}
				if err != nil {
					return replica.Snapshot{}, fmt.Errorf("export at %d: %w", mark.Index, err)
				}
			}
		}
		return w.Finish()
	})
	switch {
	case err != nil:
		return nil, err
	case held.Of.Digest != d.digest:
		return nil, damage{fmt.Sprintf("the rows have digest %v, %v was saved", held.Of.Digest, d.digest)}
	}
	if err := d.trouble.write(len(held.Data)); err != nil {
		return nil, &replica.BadStage{Err: err}
	}
	d.trouble.spoil(held.Data)
	return held, nil
}

// Stage implements replica.Store.
func (d *disk) Stage(s replica.Snapshot, offset uint64, piece []byte) (uint64, error) {
	if d.poison != nil {
		return 0, d.poison
	}
	err := d.trouble.read()
	if err == nil {
		err = d.trouble.write(len(piece))
	}
	if err != nil {
		d.stage = replica.Held{}
		return 0, &replica.BadStage{Err: err}
	}
	return d.stage.Stage(s, offset, piece, d.tables)
}

// forgetStaged is what a crash does to the stage: some of the beginning stays, by the dice.
func (d *disk) forgetStaged(r *roll) {
	if n := len(d.stage.Data); n > 0 && r.ppm(500_000) {
		d.stage.Data = d.stage.Data[:r.upTo(n)]
	}
}

// snapshots does what a step asks of the stage.
func (s *server) snapshots(out *replica.Output) {
	for _, id := range out.Exports {
		s.later(s.readDelay(), "export", func() { s.export(id) })
	}
	for _, l := range out.Loads {
		s.later(s.readDelay(), "load", func() { s.load(l) })
	}
	for _, id := range out.Drops {
		delete(s.spools, id)
	}
	for _, st := range out.Stages {
		s.later(s.readDelay(), "stage", func() { s.stage(&st) })
	}
}

func (s *server) export(id uint64) {
	s.unstalled(func() {
		spoiled := s.disk.trouble.spoiled
		held, err := s.disk.export()
		s.w.markIf(spoiled && err == nil, SnapshotSpoiled, s.name)
		s.w.stats.Snapshots++
		if isDamage(err) && !s.w.atlas.broken(s) && !s.disk.useless {
			s.w.checks.unlike(s, err)
			return
		}
		if err == nil && !spoiled {
			s.w.checks.exported(s, held)
		}
		s.spools[id] = held
		in, stop := replica.ExportAnswer(id, held, err)
		if stop != nil {
			s.die(stop)
			return
		}
		s.w.markIf(err == nil, SnapshotWritten, s.name)
		s.later(s.readDelay(), "exported", func() { s.afterScrub(func() { s.take(in) }) })
	})
}

func (s *server) load(l replica.Load) {
	s.unstalled(func() {
		held := s.spools[l.Spool]
		if held == nil {
			s.w.fail("disk", "n%d: reads snapshot %d, which it does not have", s.id, l.Spool)
			return
		}
		var data []byte
		err := s.disk.trouble.read()
		if err != nil {
			err = &replica.BadStage{Err: err}
		} else {
			data, err = held.Load(l.Offset, l.Size)
		}
		in, stop := replica.LoadAnswer(l, data, err)
		s.answered(in, stop, s.readDelay(), "loaded")
	})
}

func (s *server) stage(st *replica.Stage) {
	s.unstalled(func() {
		had := len(s.disk.stage.Data)
		before := s.disk.stage.Of == st.Snapshot && had > 0
		next, err := s.disk.Stage(st.Snapshot, st.Offset, st.Data)
		s.w.markIf(before && s.staged != s.life && err == nil, SnapshotContinued, s.name)
		s.w.markIf(err != nil, StageLost, s.name)
		s.w.markIf(err == nil, SnapshotStaged, s.name)
		s.staged = s.life
		in, stop := replica.StageAnswer(st, next, err)
		s.answered(in, stop, s.readDelay(), "staged")
	})
}
