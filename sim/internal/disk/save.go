package disk

import (
	"cmp"
	"fmt"
	"slices"

	"parley/core/raft"
	"parley/core/row"
	"parley/core/store"
	"parley/sim/internal/describe"
)

// undo takes back changes to rows, the last one first.
type undo []undoStep

// undoStep reverts the installation of a snapshot if tables is set, and otherwise the change of one row.
type undoStep struct {
	row     row.Row
	existed bool // the row is put back instead of removed
	tables  map[*row.Table]*rows
}

func (u undo) run(d *Disk) {
	for _, step := range slices.Backward(u) {
		switch {
		case step.tables != nil:
			d.rows = step.tables
		case step.existed:
			d.Put(step.row, nil)
		default:
			d.Remove(step.row, nil)
		}
	}
}

// Apply carries out the parts of a Save in their order. What a correct machine never asks for is
// refused: storagetest lists it.
func (d *Disk) Apply(s *store.Save, u *undo) error {
	if s.Seq != d.Seq+1 {
		return fmt.Errorf("out of sequence: the previous save was %d", d.Seq)
	}
	d.Seq, d.members = s.Seq, cmp.Or(s.Members, d.members)
	committed := d.Hard.Commit
	d.rewriteHead()
	d.Condemned, d.Copied = d.Condemned || s.Condemn, d.Copied && !s.Proven
	if s.Release {
		d.Aside = nil
	}
	if err := d.setHard(s.Hard); err != nil {
		return err
	}
	if s.Install != nil {
		if err := d.install(s.Install, s.ReplacesFrom(), u); err != nil {
			return err
		}
	}
	if err := d.cut(s.CutFrom, committed); err != nil {
		return err
	}
	if err := d.append(s.Append); err != nil {
		return err
	}
	if err := d.mend(s.Mend); err != nil {
		return err
	}
	if err := d.effects(s, u); err != nil {
		return err
	}
	return d.compactTo(s.Compact)
}

func (d *Disk) setHard(h *raft.Hard) error {
	switch {
	case h == nil:
		return nil
	case h.Term < d.Hard.Term || h.Commit < d.Hard.Commit:
		return fmt.Errorf("the hard state moved backwards: %s after %s", describe.Value(h), describe.Value(d.Hard))
	case h.Term == d.Hard.Term && d.Hard.Vote != 0 && h.Vote != d.Hard.Vote:
		return fmt.Errorf("second vote in one term: %s after %s", describe.Value(h), describe.Value(d.Hard))
	}
	d.Hard = *h
	return nil
}

func (d *Disk) cut(from, committed raft.Index) error {
	if from == 0 || from > d.Last() {
		return nil
	}
	if from <= committed {
		return fmt.Errorf("truncates the log from entry %d, but entry %d is committed", from, committed)
	}
	from = max(from, d.Compact.Index+1)
	if err := d.intact(from - 1); err != nil {
		return err
	}
	d.Freed.entries(d.Log[from-d.Compact.Index-1:])
	d.Log = slices.Clone(d.Log[:from-d.Compact.Index-1])
	d.forget(func(s *Scar) bool { return s.Index >= from })
	return nil
}

func (d *Disk) append(entries []raft.Entry) error {
	for _, e := range entries {
		if e.Index != d.Last()+1 || e.Term < d.LastTerm() {
			return fmt.Errorf("appends entry %d (term %d), which cannot follow the last entry %d (term %d)",
				e.Index, e.Term, d.Last(), d.LastTerm())
		}
		d.Log = append(d.Log, e)
	}
	if d.Hard.Term < d.LastTerm() {
		return fmt.Errorf("the current term %d is lower than the last entry's term %d", d.Hard.Term, d.LastTerm())
	}
	return nil
}

// mend replaces the log from the first of entries on.
func (d *Disk) mend(entries []raft.Entry) error {
	if len(entries) == 0 {
		return nil
	}
	first := entries[0].Index
	if first <= d.Compact.Index || first > d.Last()+1 {
		return fmt.Errorf("repairs the log from entry %d, expected an index in (%d, %d]",
			first, d.Compact.Index, d.Last()+1)
	}
	if end := entries[len(entries)-1].Index; end < d.Applied {
		return fmt.Errorf("repairs the log only up to entry %d, but entry %d is applied", end, d.Applied)
	}
	d.Freed.entries(d.Log[first-d.Compact.Index-1:])
	d.Log = slices.Clone(d.Log[:first-d.Compact.Index-1])
	d.forget(func(s *Scar) bool { return s.Index >= first })
	return d.append(entries)
}

func (d *Disk) effects(s *store.Save, u *undo) error {
	if s.Applied == 0 || s.Applied == d.Applied {
		if len(s.Effects) > 0 {
			return fmt.Errorf("has %d row changes, but the applied index stays at %d", len(s.Effects), d.Applied)
		}
		return nil
	}
	if s.Applied < d.Applied || s.Applied > d.Hard.Commit || s.Applied > d.Last() {
		return fmt.Errorf("invalid applied index %d (previously %d, commit %d, last entry %d)",
			s.Applied, d.Applied, d.Hard.Commit, d.Last())
	}
	d.Applied = s.Applied
	for _, e := range s.Effects {
		t := e.Row.Table
		want := len(t.Columns)
		if e.Op == row.Delete {
			want = t.Key
		}
		if !slices.Contains(d.Tables, t) || len(e.Row.Values) < want {
			return fmt.Errorf("a row change in %s has %d columns, expected %d", t.Name, len(e.Row.Values), want)
		}
		old, there := d.find(e.Row)
		if there {
			if err := d.verify(old); err != nil {
				return err
			}
		}
		if there && e.Op == row.Insert {
			return fmt.Errorf("inserts a duplicate key into %s\nthe key is %s", t.Name, describe.Key(e.Row))
		}
		if d.effect(e, u); there {
			d.Freed.row(old)
		}
	}
	return nil
}

func (d *Disk) compactTo(to raft.Index) error {
	if to <= d.Compact.Index {
		return nil
	}
	if to > d.Applied {
		return fmt.Errorf("compacts the log up to entry %d, but only %d are applied", to, d.Applied)
	}
	if to != d.Last() { // of which the head knows
		if err := d.intact(to); err != nil {
			return err
		}
	}
	n := to - d.Compact.Index
	d.Compact = d.MarkAt(to)
	d.Freed.entries(d.Log[:n])
	d.Log = d.Log[n:]
	d.forget(func(s *Scar) bool { return s.Index != 0 && s.Index <= to })
	return nil
}

// install replaces the rows. Entries behind the snapshot are kept, so they must continue it or be
// cut in the same step.
func (d *Disk) install(s *store.Snapshot, cutFrom raft.Index, u *undo) error {
	at := s.Mark.Index
	if at < d.Applied || at > d.Hard.Commit {
		return fmt.Errorf("installs a snapshot at entry %d, which does not fit applied %d and commit %d",
			at, d.Applied, d.Hard.Commit)
	}
	var kept []raft.Entry
	if at < d.Last() {
		kept = slices.Clone(d.Log[at-d.Compact.Index:])
	}
	if at < d.Last() && (cutFrom == 0 || cutFrom > at+1) { // else nothing of the log stays, however damaged
		if err := d.intact(at); err != nil {
			return err
		}
		if d.MarkAt(at).Chain != s.Mark.Chain {
			return fmt.Errorf("the entries after the snapshot at entry %d do not continue it", at)
		}
	}
	rows := map[*row.Table]*rows{}
	if !d.Staged.Whole(*s) {
		return fmt.Errorf("installs a snapshot at entry %d that is not staged", at)
	}
	err := store.ReadSnapshot(*s, d.Staged.Load, d.Tables, func(r row.Row) error {
		tableIn(rows, r.Table).insert(r)
		return nil
	})
	if err != nil {
		return fmt.Errorf("install: %w", err)
	}
	if d.RowDamage() != "" {
		d.setAside()
	}
	d.Freed.entries(d.Log[:len(d.Log)-len(kept)])
	if d.Freed.Kept {
		d.Freed.Rows = append(d.Freed.Rows, d.AllRows()...)
	}
	u.add(undoStep{tables: d.rows})
	d.rows, d.Digest, d.Compact, d.Log, d.Applied, d.Condemned, d.Copied = rows, s.Digest, s.Mark, kept, at, false, true
	d.forget(func(s *Scar) bool { return s.Index <= at })
	return nil
}

func (d *Disk) effect(e row.Effect, u *undo) {
	if e.Op == row.Delete {
		d.Remove(e.Row, u)
		return
	}
	d.Put(e.Row, u)
}

func (d *Disk) find(r row.Row) (row.Row, bool) {
	return d.table(r.Table).find(r.Values[:r.Table.Key])
}

// Put writes a row, and its share of the digest. The undo may be nil.
func (d *Disk) Put(r row.Row, u *undo) {
	r.Values = slices.Clone(r.Values)
	if old, replaced := d.table(r.Table).put(r); replaced {
		d.Digest.Remove(old)
		u.add(undoStep{row: old, existed: true})
	} else {
		u.add(undoStep{row: r})
	}
	d.Digest.Add(r)
}

// Remove takes a row away, and its share of the digest. The undo may be nil.
func (d *Disk) Remove(r row.Row, u *undo) {
	if old, ok := d.find(r); ok {
		d.Digest.Remove(old)
		d.table(r.Table).remove(old)
		u.add(undoStep{row: old, existed: true})
	}
}

func (u *undo) add(step undoStep) {
	if u != nil {
		*u = append(*u, step)
	}
}
