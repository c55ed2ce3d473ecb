package sim

import (
	"errors"
	"fmt"
	"slices"

	"parley/core/raft"
	"parley/core/row"
)

// Damage at rest. A scar says what is not as it was written, and keeps what was written beside it: a
// row's sum, which covers its table and key as well; for an entry its chain. The store compares what
// it reads with the sum, as a real one does for every row, and gives nothing out that differs. It
// does not look at the log's chain: whoever takes the log over does.

// scar is one piece of data that is damaged or gone.
type scar struct {
	index raft.Index // of an entry; 0: it is a row, or the head
	mark  raft.Mark  // … as it was
	row   row.Row    // as it stands now, or as it was when it went; no table: not a row
	sum   uint32     // … and the sum that stands beside it
	gone  bool
}

// damage is the word of a store that something is not as it was written. A person has to look.
type damage struct{ text string }

func (d damage) Error() string { return d.text }

func isDamage(err error) bool { return errors.As(err, new(damage)) }

// check looks at what there is before anything is opened.
func (d *disk) check() error {
	if d.wiped {
		return damage{"there is no store here; restore it, or give the replica a new name"}
	}
	if d.foreign != 0 {
		return damage{fmt.Sprintf("this is the store of n%d", d.foreign)}
	}
	return d.trouble.open()
}

// headIntact looks at term and vote.
func (d *disk) headIntact() error {
	if slices.ContainsFunc(d.scars, func(s scar) bool { return s.index == 0 && s.row.Table == nil }) {
		return damage{"the row of term and vote does not have the sum it was written with"}
	}
	return nil
}

// sums demands that damaged rows show.
func (d *disk) sums() error {
	for i := range d.scars {
		if s := &d.scars[i]; s.row.Table != nil {
			if err := s.shows(); err != nil {
				return err
			}
		}
	}
	return nil
}

// shows demands of a row's sum that it is another one when the row is.
func (s *scar) shows() error {
	if !s.gone && s.row.Sum() == s.sum {
		return fmt.Errorf("table %s: a row that is not as it was written passes for intact", s.row.Table.Name)
	}
	return nil
}

// spoilt says what is wrong with the rows, all of which a store reads when it is opened: nothing, if they
// are what was saved.
func (d *disk) spoilt() string {
	if d.useless {
		return "its rows were condemned"
	}
	for i := range d.scars {
		switch s := &d.scars[i]; {
		case s.row.Table == nil:
		case s.gone:
			return "the rows do not have the digest that was saved"
		default:
			return fmt.Sprintf("table %s: a row does not have the sum it was written with", s.row.Table.Name)
		}
	}
	return ""
}

// verify compares a row that is being read with the sum beside it.
func (d *disk) verify(r row.Row) error {
	for i := range d.scars {
		s := &d.scars[i]
		if s.row.Table != r.Table || s.gone || row.CompareKeys(r.Table, s.row.Values, r.Values) != 0 {
			continue
		}
		if err := s.shows(); err != nil {
			return err
		}
		return damage{fmt.Sprintf("table %s: a row does not have the sum it was written with", r.Table.Name)}
	}
	return nil
}

// intact says that the entry at an index can be read, if there is to be one.
func (d *disk) intact(at raft.Index) error {
	if s := d.scarAt(at); s != nil {
		return damage{fmt.Sprintf("entry %d does not have the sum it was written with", at)}
	}
	return nil
}

// scarAt finds the damage to an entry.
func (i *image) scarAt(at raft.Index) *scar {
	for k := range i.scars {
		if s := &i.scars[k]; s.index == at && at != 0 {
			return s
		}
	}
	return nil
}

// hole is the last entry that cannot be read; 0: all can.
func (i *image) hole() (at raft.Index) {
	for k := range i.scars {
		at = max(at, i.scars[k].index)
	}
	return at
}

// readable are the entries that are as they were written.
func (d *disk) readable() []raft.Entry {
	if !slices.ContainsFunc(d.scars, func(s scar) bool { return s.index != 0 }) {
		return slices.Clone(d.log)
	}
	var list []raft.Entry
	for i, e := range d.log {
		if d.scarAt(d.compact.Index+1+raft.Index(i)) == nil {
			list = append(list, e)
		}
	}
	return list
}

// forget drops the scars of what is not there any more.
func (d *disk) forget(which func(*scar) bool) {
	if !slices.ContainsFunc(d.scars, func(s scar) bool { return which(&s) }) {
		return
	}
	d.scars = slices.DeleteFunc(slices.Clone(d.scars), func(s scar) bool { return which(&s) })
}

// rewriteHead makes an old damage to the head good: each save writes all of it.
func (d *disk) rewriteHead() {
	d.forget(func(s *scar) bool { return s.index == 0 && s.row.Table == nil })
}

// scarred notes damage. What is damaged is at rest, so all that was visible is on the disk by then: the next
// power cut must not take the scar and leave the damage.
func (d *disk) scarred(s scar) {
	d.unsynced = nil
	d.scars = append(slices.Clip(d.scars), s)
}

// rot is one way for data to go bad while nobody looks.
type rot struct {
	name    string
	spoil   func(d *disk, r *roll) bool // false: there is nothing of the kind
	says    string                      // what is said when it is read
	outcome string
}

// heals is what comes of damaged rows.
const heals = "stops when it is read; else the scrubber finds it, or the next start. A snapshot replaces all rows"

// refetched is what comes of damaged entries.
const refetched = "found at the next start; the log begins behind it if all before is applied, else the others are asked"

// restored is what comes of both together.
const restored = "found at the next start; the log is mended first, and then a snapshot replaces all rows"

// rots are all ways.
func rots() []rot {
	const stays = "refuses to start, and stays down"
	return []rot{
		{"entry changed", spoilEntry(func(d *disk, at int, _ *roll) {
			e := &d.log[at]
			e.Data = append(slices.Clone(e.Data), 'x')
		}), "", refetched},
		{"entry under another index", spoilEntry(func(d *disk, at int, r *roll) {
			other := (at + 1 + r.upTo(max(1, len(d.log)-1))) % len(d.log)
			if other == at { // there is only one: it came from further on
				d.log[at].Index++
				return
			}
			d.log[at] = d.log[other]
		}), "", refetched},
		{"entry gone", spoilEntry(func(d *disk, _ int, _ *roll) { d.scars[len(d.scars)-1].gone = true }), "", refetched},
		{"row changed", spoilRow(changeRow), "", heals},
		{"row under another key", spoilRow(func(d *disk, r row.Row) scar {
			was, moved := r.Sum(), bumped(r, 0)
			if _, taken := d.find(moved); taken {
				moved = r
				moved = bumped(moved, len(r.Table.Columns)-1)
			}
			d.table(r.Table).remove(r)
			d.table(r.Table).insert(moved)
			return scar{row: moved, sum: was}
		}), "", heals},
		{"block gone, with a row and an entry", func(d *disk, r *roll) bool {
			return spoilEntry(func(d *disk, _ int, _ *roll) { d.scars[len(d.scars)-1].gone = true })(d, r) && loseRow(d, r)
		}, "", restored},
		// A store that is open knows its vote by heart, and writes it again with every save.
		{"vote changed", func(d *disk, _ *roll) bool {
			d.scarred(scar{})
			return true
		}, "term and vote", stays},
	}
}

// loseRow takes a row away, as if it had never been.
func loseRow(d *disk, r *roll) bool { return spoilRow(removeRow)(d, r) }

func removeRow(d *disk, r row.Row) scar {
	d.table(r.Table).remove(r)
	return scar{row: r, gone: true}
}

func changeRow(d *disk, r row.Row) scar {
	was := r.Sum()
	d.table(r.Table).remove(r)
	r = bumped(r, len(r.Table.Columns)-1)
	d.table(r.Table).insert(r)
	return scar{row: r, sum: was}
}

// spoilEntry does something to an entry, in a copy of the log.
func spoilEntry(how func(d *disk, at int, r *roll)) func(*disk, *roll) bool {
	return func(d *disk, r *roll) bool {
		if len(d.log) == 0 {
			return false
		}
		at := r.upTo(len(d.log))
		e := d.log[at]
		if d.scarAt(e.Index) != nil || e.Index != d.compact.Index+1+raft.Index(at) {
			return false
		}
		d.log = slices.Clone(d.log)
		d.scarred(scar{index: e.Index, mark: markOf(e)})
		d.scars = slices.Clone(d.scars)
		how(d, at, r)
		return true
	}
}

// spoilRow does something to a row, of any table that has some.
func spoilRow(how func(d *disk, r row.Row) scar) func(*disk, *roll) bool {
	return func(d *disk, r *roll) bool {
		first := r.upTo(len(d.tables))
		for i := range d.tables {
			t := d.tables[(first+i)%len(d.tables)]
			if victim, ok := d.table(t).any(r); ok && d.verify(victim) == nil {
				d.scarred(how(d, victim))
				return true
			}
		}
		return false
	}
}

// any is some row.
func (l *rows) any(r *roll) (row.Row, bool) {
	if len(l.runs) == 0 {
		return row.Row{}, false
	}
	run := l.runs[r.upTo(len(l.runs))]
	return run[r.upTo(len(run))], true
}

// bumped is a row with another value in a column.
func bumped(r row.Row, col int) row.Row {
	r.Values = slices.Clone(r.Values)
	if r.Table.Columns[col].Kind == row.Int {
		r.Values[col].Int += 1 << 40
	} else {
		r.Values[col].Str += "~"
	}
	return r
}
