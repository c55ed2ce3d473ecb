package sqlite

import (
	"fmt"

	"parley/core/raft"
	"parley/core/row"
	"parley/core/store"
)

// Save implements store.Store: one transaction, one sync. Whatever goes wrong, the store is
// poisoned; what was written may or may not be there after a restart.
func (s *Store) Save(v store.Save) (store.Saved, error) {
	s.writing.Lock()
	defer s.writing.Unlock()
	if err := s.ready(); err != nil {
		return store.Saved{}, err
	}
	if err := s.settle(); err != nil {
		return store.Saved{}, err
	}
	save := s.save
	if v.Install != nil {
		save = s.saveSteadily
	}
	saved, err := s.zeroingIfRoom(v, save)
	if err != nil {
		return store.Saved{}, s.poison(fmt.Errorf("save %d: %w", v.Seq, err))
	}
	if s.changes != nil {
		s.changes.note(v.Effects, v.ReplacesFrom(), v.Install != nil)
	}
	s.saves.Add(1)
	s.checkpointIfDue(v)
	if v.Install != nil {
		return saved, s.settleInstall()
	}
	return saved, nil
}

// saveSteadily is for a save that may write the whole database to the WAL.
func (s *Store) saveSteadily(v store.Save) (saved store.Saved, err error) {
	s.installing = s.tasks.Start("installing the snapshot", 0, int64(v.Install.Size))
	defer s.installing.End()
	syncWAL := func() error { return s.disk.Sync(s.path + walSuffix) }
	err = steadily(syncWAL, func() (err error) {
		saved, err = s.save(v)
		return err
	})
	return saved, err
}

func (s *Store) save(v store.Save) (store.Saved, error) {
	if err := s.keepDamaged(&v); err != nil {
		return store.Saved{}, err
	}
	if err := s.w.run("BEGIN IMMEDIATE"); err != nil {
		return store.Saved{}, err
	}
	h, err := s.carryOut(v)
	if err == nil {
		err = s.w.update(s.w.summed(h.row()))
	}
	if err == nil && v.Members != nil {
		err = s.w.update(s.w.summed(s.id.WithMembers(v.Members).row(s.boot)))
	}
	saved := h.saved()
	if err == nil && v.Install != nil {
		saved.Hot, err = s.w.hot(s.tables)
	}
	if err != nil {
		s.w.exec("ROLLBACK") // to let go of the file, if that did not happen; there is nobody left to tell if it fails
		return store.Saved{}, err
	}
	if err := s.w.commit(); err != nil {
		return store.Saved{}, err
	}
	s.head = h
	s.outdated(v.Install != nil)
	if v.Release {
		if err := s.releaseAside(); err != nil {
			return store.Saved{}, err
		}
	}
	return saved, s.marker.write(s.mark())
}

// carryOut does the parts of v in their order, within the transaction that is open.
func (s *Store) carryOut(v store.Save) (head, error) {
	h := s.head
	if h.seq++; v.Seq != h.seq {
		return h, fmt.Errorf("want seq %d", h.seq)
	}
	if err := h.setHard(v.Hard); err != nil {
		return h, err
	}
	if v.Condemn {
		h.digest = condemned
	}
	h.copied = h.copied && !v.Proven
	if v.Install != nil {
		err := s.staged(v.Install, func(from store.Pieces) error {
			return s.w.install(s.tables, &h, v.Install, from, v.ReplacesFrom())
		})
		if err != nil {
			return h, err
		}
	}
	if err := s.w.cut(&h, v.CutFrom, s.head.hard.Commit); err != nil {
		return h, err
	}
	if err := s.w.append(&h, v.Append); err != nil {
		return h, err
	}
	if err := s.w.mend(&h, v.Mend); err != nil {
		return h, err
	}
	if to := v.Applied; to != 0 && to < h.applied || to <= h.applied && len(v.Effects) > 0 {
		return h, fmt.Errorf("%d effects up to %d, but %d is applied", len(v.Effects), to, h.applied)
	}
	h.applied = max(h.applied, v.Applied)
	if err := s.w.compactTo(&h, v.Compact); err != nil { // before the rows, which then take the pages that it frees
		return h, err
	}
	if err := s.w.apply(s.tables, v.Effects, &h.digest); err != nil {
		return h, err
	}
	return h, h.check()
}

// install replaces the rows by those of a snapshot. Entries behind it are kept if they continue it
// or are about to be cut.
func (c *conn) install(tables []*row.Table, h *head, s *store.Snapshot, from store.Pieces, cutFrom raft.Index) error {
	at := s.Mark.Index
	if at < h.applied {
		return fmt.Errorf("snapshot at %d is older than what is applied, %d", at, h.applied)
	}
	switch {
	case at >= h.last.Index:
		h.last = s.Mark
	case cutFrom == 0 || cutFrom > at+1: // else nothing of the log stays, however damaged
		here, err := c.mark(h, at)
		if err != nil {
			return err
		}
		if here.Chain != s.Mark.Chain {
			return fmt.Errorf("entries kept behind snapshot at %d do not continue it", at)
		}
	}
	for _, t := range tables {
		if err := c.clear(t); err != nil {
			return err
		}
	}
	if err := c.run(compactSQL, int64(at)); err != nil {
		return err
	}
	h.compact, h.applied, h.digest, h.copied = s.Mark, at, s.Digest, true
	c.known.clear()
	return c.joiningWrites(func() error { return c.fill(tables, *s, from) })
}

// hot gives all rows of hot tables, table by table, by key.
func (c *conn) hot(tables []*row.Table) ([]row.Row, error) {
	var hot []row.Row
	for _, t := range tables {
		if !t.Hot {
			continue
		}
		if err := c.rows(t, allSQL(t), func(r row.Row) error { hot = append(hot, r); return nil }); err != nil {
			return nil, err
		}
	}
	return hot, nil
}
