package disk

import (
	"errors"
	"fmt"
	"slices"

	"parley/core/raft"
	"parley/core/row"
	"parley/sim/plan"
)

// This file models the corruption of stored data. A Scar records each corrupt item, together with evidence of what was
// originally written: a row's checksum, which also covers its table and key, or an entry's chain checksum. Like a real
// store, the disk verifies the checksum of every row that it reads, and never returns a row that fails. It doesn't
// verify the log's chain, which is the job of the replica that loads the log.

// Scar records one piece of data that is corrupt or missing.
type Scar struct {
	Index            raft.Index // index of the corrupt entry; 0 for a row or for the term and vote
	Mark             raft.Mark  // the entry's original index, term and checksum
	Row              row.Row    // the row as it is now, or as it was when it vanished; no Table if not a row
	originalChecksum uint32     // the row's original checksum
	Gone             bool
}

// corruptionError is a store's report that data differs from what was written.
type corruptionError struct{ text string }

func (d corruptionError) Error() string { return d.text }

// IsCorruption reports whether an error is about corrupt data.
func IsCorruption(err error) bool { return errors.As(err, new(corruptionError)) }

// check returns the errors that prevent the store from being opened at all.
func (d *Disk) check() error {
	if d.Wiped {
		return corruptionError{"there is no store here; restore it, or give the replica a new name"}
	}
	if d.Foreign != 0 {
		return corruptionError{fmt.Sprintf("this is the store of n%d", d.Foreign)}
	}
	return d.Trouble.open()
}

// HeadIntact returns an error if the stored term and vote are corrupt.
func (d *Disk) HeadIntact() error {
	if slices.ContainsFunc(d.Scars, func(s Scar) bool { return s.Index == 0 && s.Row.Table == nil }) {
		return corruptionError{"the row of term and vote does not match its checksum"}
	}
	return nil
}

// checkRowChecksums returns an error if any corrupt row would pass its checksum.
func (d *Disk) checkRowChecksums() error {
	for i := range d.Scars {
		if s := &d.Scars[i]; s.Row.Table != nil {
			if err := s.checkDetectable(); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkDetectable returns an error if the corrupt row still has its original checksum.
func (s *Scar) checkDetectable() error {
	if !s.Gone && s.Row.Sum() == s.originalChecksum {
		return fmt.Errorf("table %s: a corrupt row passed its integrity check", s.Row.Table.Name)
	}
	return nil
}

// RowDamage describes what is wrong with the rows, or returns "" if they are as they were saved. A store reads all rows
// when it is opened.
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
			return fmt.Sprintf("table %s: a row does not match its checksum", s.Row.Table.Name)
		}
	}
	return ""
}

// verify checks a row that is being read against its stored checksum.
func (d *Disk) verify(r row.Row) error {
	for i := range d.Scars {
		s := &d.Scars[i]
		if s.Row.Table != r.Table || s.Gone || row.CompareKeys(r.Table, s.Row.Values, r.Values) != 0 {
			continue
		}
		if err := s.checkDetectable(); err != nil {
			return err
		}
		return corruptionError{fmt.Sprintf("table %s: a row does not match its checksum", r.Table.Name)}
	}
	return nil
}

// intact returns an error if the entry at an index is corrupt.
func (d *Disk) intact(at raft.Index) error {
	if s := d.ScarAt(at); s != nil {
		return corruptionError{fmt.Sprintf("entry %d does not match its checksum", at)}
	}
	return nil
}

// ScarAt returns the corruption of the entry at an index, or nil.
func (i *Image) ScarAt(at raft.Index) *Scar {
	for k := range i.Scars {
		if s := &i.Scars[k]; s.Index == at && at != 0 {
			return s
		}
	}
	return nil
}

// Hole returns the index of the last unreadable entry, or 0 if all entries are readable.
func (i *Image) Hole() (at raft.Index) {
	for k := range i.Scars {
		at = max(at, i.Scars[k].Index)
	}
	return at
}

// LogIsReadable reports whether all entries are intact.
func (d *Disk) LogIsReadable() bool {
	return !slices.ContainsFunc(d.Scars, func(s Scar) bool {
		return d.Compact.Index < s.Index && s.Index <= d.Compact.Index+raft.Index(len(d.Log))
	})
}

// ReadableEntries returns the intact entries.
func (d *Disk) ReadableEntries() []raft.Entry {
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

// forget removes the corruption records that match a predicate, because their data no longer exists.
func (d *Disk) forget(which func(*Scar) bool) {
	if !slices.ContainsFunc(d.Scars, func(s Scar) bool { return which(&s) }) {
		return
	}
	d.Scars = slices.DeleteFunc(slices.Clone(d.Scars), func(s Scar) bool { return which(&s) })
}

// rewriteHead clears any corruption of the term and vote, because every save rewrites both.
func (d *Disk) rewriteHead() {
	d.forget(func(s *Scar) bool { return s.Index == 0 && s.Row.Table == nil })
}

// AddScar records corruption. Corruption affects data at rest, so everything that was visible becomes durable.
// Otherwise the next power cut could remove the record and leave the corrupt data.
func (d *Disk) AddScar(s Scar) {
	d.Unsynced = nil
	d.Scars = append(slices.Clip(d.Scars), s)
}

// Rot is one kind of silent data corruption.
type Rot struct {
	Name      string
	Spoil     func(d *Disk, r *plan.Roll) bool // corrupts the disk; returns false if it has no such data
	ErrorText string                           // text in the error when the data is read
	Outcome   string
}

// Heals describes the outcome for corrupt rows.
const Heals = "stops when it is read; else the scrubber finds it, or the next start. A snapshot replaces all rows"

// Refetched describes the outcome for corrupt entries.
const Refetched = "found at the next start; the log begins behind it if all before is applied, else the others are asked"

// Restored describes the outcome when both rows and entries are corrupt.
const Restored = "found at the next start; the log is mended first, and then a snapshot replaces all rows"

// Rots returns all kinds of corruption.
func Rots() []Rot {
	const stays = "refuses to start, and stays down"
	return []Rot{
		{"entry changed", corruptEntry(func(d *Disk, at int, _ *plan.Roll) {
			e := &d.Log[at]
			e.Data = append(slices.Clone(e.Data), 'x')
		}), "", Refetched},
		{"entry under another index", corruptEntry(func(d *Disk, at int, r *plan.Roll) {
			other := (at + 1 + r.UpTo(max(1, len(d.Log)-1))) % len(d.Log)
			if other == at { // with only one entry, pretend that it came from a later index
				d.Log[at].Index++
				return
			}
			d.Log[at] = d.Log[other]
		}), "", Refetched},
		{"entry gone", corruptEntry(func(d *Disk, _ int, _ *plan.Roll) { d.Scars[len(d.Scars)-1].Gone = true }),
			"", Refetched},
		{"row changed", corruptRow(ChangeRow), "", Heals},
		{"row under another key", corruptRow(func(d *Disk, r row.Row) Scar {
			was := r.Sum()
			moved := withAlteredColumn(r, 0)
			if _, taken := d.find(moved); taken {
				moved = r
				moved = withAlteredColumn(moved, len(r.Table.Columns)-1)
			}
			d.table(r.Table).remove(r)
			d.table(r.Table).insert(moved)
			return Scar{Row: moved, originalChecksum: was}
		}), "", Heals},
		{"block gone, with a row and an entry", func(d *Disk, r *plan.Roll) bool {
			return corruptEntry(func(d *Disk, _ int, _ *plan.Roll) { d.Scars[len(d.Scars)-1].Gone = true })(d, r) &&
				LoseRow(d, r)
		}, "", Restored},
		// An open store has its vote in memory, and rewrites it with every save.
		{"vote changed", func(d *Disk, _ *plan.Roll) bool {
			d.AddScar(Scar{})
			return true
		}, "term and vote", stays},
	}
}

// LoseRow silently removes a random row.
func LoseRow(d *Disk, r *plan.Roll) bool { return corruptRow(RemoveRow)(d, r) }

// RemoveRow removes a row without updating the store's digest, and returns a record of the corruption.
func RemoveRow(d *Disk, r row.Row) Scar {
	d.table(r.Table).remove(r)
	return Scar{Row: r, Gone: true}
}

// ChangeRow alters a row without updating its checksum, and returns a record of the corruption.
func ChangeRow(d *Disk, r row.Row) Scar {
	was := r.Sum()
	d.table(r.Table).remove(r)
	r = withAlteredColumn(r, len(r.Table.Columns)-1)
	d.table(r.Table).insert(r)
	return Scar{Row: r, originalChecksum: was}
}

// corruptEntry returns a function that applies how to a random entry, in a copy of the log.
func corruptEntry(how func(d *Disk, at int, r *plan.Roll)) func(*Disk, *plan.Roll) bool {
	return func(d *Disk, r *plan.Roll) bool {
		return len(d.Log) > 0 && corruptEntryAt(d, r.UpTo(len(d.Log)), r, how)
	}
}

// LoseEntry makes an entry of the log unreadable.
func LoseEntry(d *Disk, i raft.Index) {
	corruptEntryAt(d, int(i-d.Compact.Index-1), nil, func(d *Disk, _ int, _ *plan.Roll) {
		d.Scars[len(d.Scars)-1].Gone = true
	})
}

func corruptEntryAt(d *Disk, at int, r *plan.Roll, how func(d *Disk, at int, r *plan.Roll)) bool {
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

// corruptRow returns a function that applies how to a random intact row of any table.
func corruptRow(how func(d *Disk, r row.Row) Scar) func(*Disk, *plan.Roll) bool {
	return func(d *Disk, r *plan.Roll) bool {
		first := r.UpTo(len(d.Tables))
		for i := range d.Tables {
			t := d.Tables[(first+i)%len(d.Tables)]
			if victim, ok := d.AnyRow(t, r); ok && d.verify(victim) == nil && !d.IsRedundantRowCorrupt(victim) {
				d.AddScar(how(d, victim))
				return true
			}
		}
		return false
	}
}

// keysCopiedIn maps a table to another table that repeats its keys, which lets a reader detect a lost row.
var keysCopiedIn = map[string]string{"edit": "edited", "removal": "edited", "activity": "activity_key"}

// IsRedundantRowCorrupt reports whether a row's key is stored twice and the other row is corrupt. No reader could
// detect the loss of both, so faults skip such a row.
func (d *Disk) IsRedundantRowCorrupt(r row.Row) bool {
	return slices.ContainsFunc(d.Scars, func(s Scar) bool {
		other := s.Row
		if other.Table == nil ||
			(keysCopiedIn[r.Table.Name] != other.Table.Name && keysCopiedIn[other.Table.Name] != r.Table.Name) {
			return false
		}
		return r.Values[0].Int == other.Values[0].Int%alterationOffset && r.Values[1].Int == other.Values[1].Int
	})
}

// AnyRow returns a random row of a table, if it has any.
func (d *Disk) AnyRow(t *row.Table, r *plan.Roll) (row.Row, bool) {
	l := d.table(t)
	if len(l.runs) == 0 {
		return row.Row{}, false
	}
	run := l.runs[r.UpTo(len(l.runs))]
	return run[r.UpTo(len(run))], true
}

const alterationOffset = 1 << 40 // higher than any ID in a simulation run

// withAlteredColumn returns a copy of a row with a different value in one column.
func withAlteredColumn(r row.Row, col int) row.Row {
	r.Values = slices.Clone(r.Values)
	if r.Table.Columns[col].Kind == row.Int {
		r.Values[col].Int += alterationOffset
	} else {
		r.Values[col].Str += "~"
	}
	return r
}
