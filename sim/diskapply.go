package sim

import (
	"cmp"
	"fmt"
	"slices"

	"parley/core/raft"
	"parley/core/replica"
	"parley/core/row"
)

// undo takes back changes to rows, the last one first.
type undo []func()

func (u undo) run() {
	for i := len(u) - 1; i >= 0; i-- {
		u[i]()
	}
}

// apply carries out the parts of a Save in their order. What a correct machine never asks for is
// refused: storagetest lists it.
func (d *disk) apply(s *replica.Save, u *undo) error {
	if s.Seq != d.seq+1 {
		return fmt.Errorf("the one before was %d", d.seq)
	}
	d.seq, d.members = s.Seq, cmp.Or(s.Members, d.members)
	committed := d.hard.Commit
	d.rewriteHead()
	d.useless, d.copied = d.useless || s.Condemn, d.copied && !s.Proven
	if s.Release {
		d.aside = nil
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

func (d *disk) setHard(h *raft.Hard) error {
	switch {
	case h == nil:
		return nil
	case h.Term < d.hard.Term || h.Commit < d.hard.Commit:
		return fmt.Errorf("hard state goes back: %+v after %+v", *h, d.hard)
	case h.Term == d.hard.Term && d.hard.Vote != 0 && h.Vote != d.hard.Vote:
		return fmt.Errorf("second vote in a term: %+v after %+v", *h, d.hard)
	}
	d.hard = *h
	return nil
}

func (d *disk) cut(from, committed raft.Index) error {
	if from == 0 || from > d.last() {
		return nil
	}
	if from <= committed {
		return fmt.Errorf("cut from %d, but %d is committed", from, committed)
	}
	from = max(from, d.compact.Index+1)
	if err := d.intact(from - 1); err != nil {
		return err
	}
	d.log = slices.Clone(d.log[:from-d.compact.Index-1])
	d.forget(func(s *scar) bool { return s.index >= from })
	return nil
}

func (d *disk) append(entries []raft.Entry) error {
	for _, e := range entries {
		if e.Index != d.last()+1 || e.Term < d.lastTerm() {
			return fmt.Errorf("append %d of term %d after %d of term %d", e.Index, e.Term, d.last(), d.lastTerm())
		}
		d.log = append(d.log, e)
	}
	if d.hard.Term < d.lastTerm() {
		return fmt.Errorf("term %d with a log up to term %d", d.hard.Term, d.lastTerm())
	}
	return nil
}

// mend replaces the log from the first of entries on.
func (d *disk) mend(entries []raft.Entry) error {
	if len(entries) == 0 {
		return nil
	}
	first := entries[0].Index
	if first <= d.compact.Index || first > d.last()+1 {
		return fmt.Errorf("mend the log from %d on, which is not in (%d, %d]", first, d.compact.Index, d.last()+1)
	}
	if end := entries[len(entries)-1].Index; end < d.applied {
		return fmt.Errorf("mend the log up to %d, but %d is applied", end, d.applied)
	}
	d.log = slices.Clone(d.log[:first-d.compact.Index-1])
	d.forget(func(s *scar) bool { return s.index >= first })
	return d.append(entries)
}

func (d *disk) effects(s *replica.Save, u *undo) error {
	if s.Applied == 0 || s.Applied == d.applied {
		if len(s.Effects) > 0 {
			return fmt.Errorf("%d effects, but applied stays at %d", len(s.Effects), d.applied)
		}
		return nil
	}
	if s.Applied < d.applied || s.Applied > d.hard.Commit || s.Applied > d.last() {
		return fmt.Errorf("applied %d after %d, commit %d, last %d", s.Applied, d.applied, d.hard.Commit, d.last())
	}
	d.applied = s.Applied
	for _, e := range s.Effects {
		t := e.Row.Table
		want := len(t.Columns)
		if e.Op == row.Delete {
			want = t.Key
		}
		if !slices.Contains(d.tables, t) || len(e.Row.Values) < want {
			return fmt.Errorf("effect on %s with %d of %d columns", t.Name, len(e.Row.Values), want)
		}
		old, there := d.find(e.Row)
		if there {
			if err := d.verify(old); err != nil {
				return err
			}
		}
		if there && e.Op == row.Insert {
			return fmt.Errorf("insert into %s of a key that is there", e.Row.Table.Name)
		}
		d.effect(e, u)
	}
	return nil
}

func (d *disk) compactTo(to raft.Index) error {
	if to <= d.compact.Index {
		return nil
	}
	if to > d.applied {
		return fmt.Errorf("compact to %d, applied %d", to, d.applied)
	}
	if to != d.last() { // of which the head knows
		if err := d.intact(to); err != nil {
			return err
		}
	}
	n := to - d.compact.Index
	d.compact = d.markAt(to)
	d.log = d.log[n:]
	d.forget(func(s *scar) bool { return s.index != 0 && s.index <= to })
	return nil
}

// install replaces the rows. Entries behind the snapshot are kept, so they must continue it or be
// cut in the same step.
func (d *disk) install(s *replica.Snapshot, cutFrom raft.Index, u *undo) error {
	at := s.Mark.Index
	if at < d.applied || at > d.hard.Commit {
		return fmt.Errorf("install a snapshot at %d, applied %d, commit %d", at, d.applied, d.hard.Commit)
	}
	var kept []raft.Entry
	if at < d.last() {
		kept = slices.Clone(d.log[at-d.compact.Index:])
	}
	if at < d.last() && (cutFrom == 0 || cutFrom > at+1) { // else nothing of the log stays, however damaged
		if err := d.intact(at); err != nil {
			return err
		}
		if d.markAt(at).Chain != s.Mark.Chain {
			return fmt.Errorf("entries behind the snapshot at %d do not continue it", at)
		}
	}
	rows := map[*row.Table]*rows{}
	if !d.stage.Whole(*s) {
		return fmt.Errorf("install a snapshot at %d that is not staged", at)
	}
	err := replica.ReadSnapshot(*s, d.stage.Load, d.tables, func(r row.Row) error {
		tableIn(rows, r.Table).insert(r)
		return nil
	})
	if err != nil {
		return fmt.Errorf("install: %w", err)
	}
	if d.spoilt() != "" {
		d.setAside()
	}
	old := d.rows
	u.add(func() { d.rows = old })
	d.rows, d.digest, d.compact, d.log, d.applied, d.useless, d.copied = rows, s.Digest, s.Mark, kept, at, false, true
	d.forget(func(s *scar) bool { return s.index <= at })
	return nil
}

func (d *disk) effect(e row.Effect, u *undo) {
	if e.Op == row.Delete {
		d.remove(e.Row, u)
		return
	}
	d.put(e.Row, u)
}

func (d *disk) find(r row.Row) (row.Row, bool) {
	return d.table(r.Table).find(r.Values[:r.Table.Key])
}

func (d *disk) put(r row.Row, u *undo) {
	r.Values = slices.Clone(r.Values)
	if old, ok := d.find(r); ok {
		d.digest.Remove(old)
		d.table(r.Table).remove(old)
		u.add(func() { d.put(old, nil) })
	} else {
		u.add(func() { d.remove(r, nil) })
	}
	d.digest.Add(r)
	d.table(r.Table).insert(r)
}

func (d *disk) remove(r row.Row, u *undo) {
	if old, ok := d.find(r); ok {
		d.digest.Remove(old)
		d.table(r.Table).remove(old)
		u.add(func() { d.put(old, nil) })
	}
}

func (u *undo) add(f func()) {
	if u != nil {
		*u = append(*u, f)
	}
}
