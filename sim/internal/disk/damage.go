package disk

import (
	"errors"
	"fmt"
	"slices"

	"parley/core/raft"
	"parley/core/row"
	"parley/sim/plan"
)

// Damage at rest. A scar says what is not as it was written, and keeps what was written beside it: a
// row's sum, which covers its table and key as well; for an entry its chain. The store compares what
// it reads with the sum, as a real one does for every row, and gives nothing out that differs. It
// does not look at the log's chain: whoever takes the log over does.

// Scar is one piece of data that is damaged or gone.
type Scar struct {
	Index raft.Index // of an entry; 0: it is a row, or the head
	Mark  raft.Mark  // … as it was
	Row   row.Row    // as it stands now, or as it was when it went; no table: not a row
	sum   uint32     // … and the sum that stands beside it
	Gone  bool
}

// damage is the word of a store that something is not as it was written. A person has to look.
type damage struct{ text string }

func (d damage) Error() string { return d.text }

// IsDamage says that an error is about data that is not as it was written.
func IsDamage(err error) bool { return errors.As(err, new(damage)) }

// check looks at what there is before anything is opened.
func (d *Disk) check() error {
	if d.Wiped {
		return damage{"there is no store here; restore it, or give the replica a new name"}
	}
	if d.Foreign != 0 {
		return damage{fmt.Sprintf("this is the store of n%d", d.Foreign)}
	}
	return d.Trouble.open()
}

// HeadIntact looks at term and vote.
func (d *Disk) HeadIntact() error {
	if slices.ContainsFunc(d.Scars, func(s Scar) bool { return s.Index == 0 && s.Row.Table == nil }) {
		return damage{"the row of term and vote does not have the sum it was written with"}
	}
	return nil
}

// sums demands that damaged rows show.
func (d *Disk) sums() error {
	for i := range d.Scars {
		if s := &d.Scars[i]; s.Row.Table != nil {
			if err := s.shows(); err != nil {
				return err
			}
		}
	}
	return nil
}

// shows demands of a row's sum that it is another one when the row is.
func (s *Scar) shows() error {
	if !s.Gone && s.Row.Sum() == s.sum {
		return fmt.Errorf("table %s: a row that is not as it was written passes for intact", s.Row.Table.Name)
	}
	return nil
}

// RowDamage says what is wrong with the rows, all of which a store reads when it is opened: nothing, if they
// are what was saved.
func (d *Disk) RowDamage() string {
	if d.Condemned {
		return "its rows were condemned"
	}
	for i := range d.Scars {
		switch s := &d.Scars[i]; {
		case s.Row.Table == nil:
		case s.Gone:
			return "the rows do not have the digest that was saved"
		default:
			return fmt.Sprintf("table %s: a row does not have the sum it was written with", s.Row.Table.Name)
		}
	}
	return ""
}

// verify compares a row that is being read with the sum beside it.
func (d *Disk) verify(r row.Row) error {
	for i := range d.Scars {
		s := &d.Scars[i]
		if s.Row.Table != r.Table || s.Gone || row.CompareKeys(r.Table, s.Row.Values, r.Values) != 0 {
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
func (d *Disk) intact(at raft.Index) error {
	if s := d.ScarAt(at); s != nil {
		return damage{fmt.Sprintf("entry %d does not have the sum it was written with", at)}
	}
	return nil
}

// ScarAt finds the damage to an entry.
func (i *Image) ScarAt(at raft.Index) *Scar {
	for k := range i.Scars {
		if s := &i.Scars[k]; s.Index == at && at != 0 {
			return s
		}
	}
	return nil
}

// Hole is the last entry that cannot be read; 0: all can.
func (i *Image) Hole() (at raft.Index) {
	for k := range i.Scars {
		at = max(at, i.Scars[k].Index)
	}
	return at
}

// LogIsReadable says that all entries are as they were written.
func (d *Disk) LogIsReadable() bool {
	return !slices.ContainsFunc(d.Scars, func(s Scar) bool {
		return d.Compact.Index < s.Index && s.Index <= d.Compact.Index+raft.Index(len(d.Log))
	})
}

// Readable are the entries that are as they were written.
func (d *Disk) Readable() []raft.Entry {
	if d.LogIsReadable() {
		return slices.Clone(d.Log)
	}
	var list []raft.Entry
	for i, e := range d.Log {
		if d.ScarAt(d.Compact.Index+1+raft.Index(i)) == nil {
			list = append(list, e)
		}
	}
	return list
}

// forget drops the scars of what is not there any more.
func (d *Disk) forget(which func(*Scar) bool) {
	if !slices.ContainsFunc(d.Scars, func(s Scar) bool { return which(&s) }) {
		return
	}
	d.Scars = slices.DeleteFunc(slices.Clone(d.Scars), func(s Scar) bool { return which(&s) })
}

// rewriteHead makes an old damage to the head good: each save writes all of it.
func (d *Disk) rewriteHead() {
	d.forget(func(s *Scar) bool { return s.Index == 0 && s.Row.Table == nil })
}

// AddScar notes damage. What is damaged is at rest, so all that was visible is on the disk by then: the next
// power cut must not take the scar and leave the damage.
func (d *Disk) AddScar(s Scar) {
	d.Unsynced = nil
	d.Scars = append(slices.Clip(d.Scars), s)
}

// Rot is one way for data to go bad while nobody looks.
type Rot struct {
	Name    string
	Spoil   func(d *Disk, r *plan.Roll) bool // false: there is nothing of the kind
	Says    string                           // what is said when it is read
	Outcome string
}

// Heals is what comes of damaged rows.
const Heals = "stops when it is read; else the scrubber finds it, or the next start. A snapshot replaces all rows"

// Refetched is what comes of damaged entries.
const Refetched = "found at the next start; the log begins behind it if all before is applied, else the others are asked"

// Restored is what comes of both together.
const Restored = "found at the next start; the log is mended first, and then a snapshot replaces all rows"

// Rots are all ways.
func Rots() []Rot {
	const stays = "refuses to start, and stays down"
	return []Rot{
		{"entry changed", spoilEntry(func(d *Disk, at int, _ *plan.Roll) {
			e := &d.Log[at]
			e.Data = append(slices.Clone(e.Data), 'x')
		}), "", Refetched},
		{"entry under another index", spoilEntry(func(d *Disk, at int, r *plan.Roll) {
			other := (at + 1 + r.UpTo(max(1, len(d.Log)-1))) % len(d.Log)
			if other == at { // there is only one: it came from further on
				d.Log[at].Index++
				return
			}
			d.Log[at] = d.Log[other]
		}), "", Refetched},
		{"entry gone", spoilEntry(func(d *Disk, _ int, _ *plan.Roll) { d.Scars[len(d.Scars)-1].Gone = true }),
			"", Refetched},
		{"row changed", spoilRow(ChangeRow), "", Heals},
		{"row under another key", spoilRow(func(d *Disk, r row.Row) Scar {
			was := r.Sum()
			moved := bumped(r, 0)
			if _, taken := d.find(moved); taken {
				moved = r
				moved = bumped(moved, len(r.Table.Columns)-1)
			}
			d.table(r.Table).remove(r)
			d.table(r.Table).insert(moved)
			return Scar{Row: moved, sum: was}
		}), "", Heals},
		{"block gone, with a row and an entry", func(d *Disk, r *plan.Roll) bool {
			return spoilEntry(func(d *Disk, _ int, _ *plan.Roll) { d.Scars[len(d.Scars)-1].Gone = true })(d, r) &&
				LoseRow(d, r)
		}, "", Restored},
		// A store that is open knows its vote by heart, and writes it again with every save.
		{"vote changed", func(d *Disk, _ *plan.Roll) bool {
			d.AddScar(Scar{})
			return true
		}, "term and vote", stays},
	}
}

// LoseRow takes a row away, as if it had never been.
func LoseRow(d *Disk, r *plan.Roll) bool { return spoilRow(RemoveRow)(d, r) }

// RemoveRow takes a row away behind the store's back, and returns the scar.
func RemoveRow(d *Disk, r row.Row) Scar {
	d.table(r.Table).remove(r)
	return Scar{Row: r, Gone: true}
}

// ChangeRow changes a row behind the store's back, and returns the scar.
func ChangeRow(d *Disk, r row.Row) Scar {
	was := r.Sum()
	d.table(r.Table).remove(r)
	r = bumped(r, len(r.Table.Columns)-1)
	d.table(r.Table).insert(r)
	return Scar{Row: r, sum: was}
}

// spoilEntry does something to an entry, in a copy of the log.
func spoilEntry(how func(d *Disk, at int, r *plan.Roll)) func(*Disk, *plan.Roll) bool {
	return func(d *Disk, r *plan.Roll) bool {
		return len(d.Log) > 0 && spoilEntryAt(d, r.UpTo(len(d.Log)), r, how)
	}
}

// LoseEntry makes an entry of the log unreadable.
func LoseEntry(d *Disk, i raft.Index) {
	spoilEntryAt(d, int(i-d.Compact.Index-1), nil, func(d *Disk, _ int, _ *plan.Roll) {
		d.Scars[len(d.Scars)-1].Gone = true
	})
}

func spoilEntryAt(d *Disk, at int, r *plan.Roll, how func(d *Disk, at int, r *plan.Roll)) bool {
	e := d.Log[at]
	if d.ScarAt(e.Index) != nil || e.Index != d.Compact.Index+1+raft.Index(at) {
		return false
	}
	d.Log = slices.Clone(d.Log)
	d.AddScar(Scar{Index: e.Index, Mark: markOf(e)})
	d.Scars = slices.Clone(d.Scars)
	how(d, at, r)
	return true
}

// spoilRow does something to a row, of any table that has some.
func spoilRow(how func(d *Disk, r row.Row) Scar) func(*Disk, *plan.Roll) bool {
	return func(d *Disk, r *plan.Roll) bool {
		first := r.UpTo(len(d.Tables))
		for i := range d.Tables {
			t := d.Tables[(first+i)%len(d.Tables)]
			if victim, ok := d.AnyRow(t, r); ok && d.verify(victim) == nil && !d.CopyIsDamaged(victim) {
				d.AddScar(how(d, victim))
				return true
			}
		}
		return false
	}
}

// keysCopiedIn names the tables whose keys another table repeats, so that a reader notices a lost row.
var keysCopiedIn = map[string]string{"edit": "edited", "removal": "edited", "activity": "activity_key"}

// CopyIsDamaged says that a row's key is stored twice, and that the other row is damaged. No reader could notice the
// loss of both, so faults spare such a row.
func (d *Disk) CopyIsDamaged(r row.Row) bool {
	return slices.ContainsFunc(d.Scars, func(s Scar) bool {
		other := s.Row
		if other.Table == nil ||
			(keysCopiedIn[r.Table.Name] != other.Table.Name && keysCopiedIn[other.Table.Name] != r.Table.Name) {
			return false
		}
		return r.Values[0].Int == other.Values[0].Int%bump && r.Values[1].Int == other.Values[1].Int
	})
}

// AnyRow draws a row of a table, if it has one.
func (d *Disk) AnyRow(t *row.Table, r *plan.Roll) (row.Row, bool) {
	l := d.table(t)
	if len(l.runs) == 0 {
		return row.Row{}, false
	}
	run := l.runs[r.UpTo(len(l.runs))]
	return run[r.UpTo(len(run))], true
}

const bump = 1 << 40 // above all ids of a world

// bumped is a row with another value in a column.
func bumped(r row.Row, col int) row.Row {
	r.Values = slices.Clone(r.Values)
	if r.Table.Columns[col].Kind == row.Int {
		r.Values[col].Int += bump
	} else {
		r.Values[col].Str += "~"
	}
	return r
}
