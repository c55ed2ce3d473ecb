// Package disk is an in-memory store for a replica. It follows the same contract as the real store, and can fail, fill
// up and be corrupted.
package disk

import (
	"errors"
	"fmt"
	"slices"

	"parley/core/raft"
	"parley/core/replica"
	"parley/core/row"
	"parley/sim/plan"
)

// The fault model of the disk. A Save is begun, takes its time, and is finished: from then on it is
// durable. A crash in between leaves it whole or not at all, by the dice, or half written, which
// recovery drops; nothing else is possible, because the store it stands for commits each Save in one
// transaction (rule D1). Saves that were finished survive every crash and power cut (D2).
//
// A save may fail. If its sync did, it may be visible afterwards, because the operating system still
// shows it, and yet not be durable: the next power cut takes it, and whatever was saved on top of it.
// Opening a store therefore ends with a sync (D5). Any failure poisons the store until it is opened
// again (D4).
//
// What is at rest may rot, or be gone (damage.go). Reading finds what a real store's sums would find, and while the
// system cannot read, what SQLite says then (trouble.go).

// Disk is one replica's store. It is a replica.Store whose Save may also be taken in two steps.
type Disk struct {
	Tables []*row.Table
	Boot   uint64         // how often it was opened …
	Lives  []replica.Life // … and what was drawn each time
	Image                 // what is visible

	InFlight *replica.Save
	poison   error        // after a failure nothing more is taken
	Unsynced *Unsynced    // not nil: not all that is visible is durable
	Torn     bool         // the last save is half there
	Wiped    bool         // the directory is empty
	Foreign  raft.ID      // … or a copy of that server's; 0: it is not
	Staged   replica.Held // the snapshot that is arriving
	Trouble  Troubles
	Freed    Freed // what it has deleted, and not purged

	// Lies makes the disk report saves that it does not keep, Hasty makes it open without a sync, Tidy makes it write
	// when it is closed. No seed draws that; it is there to show that the checkers would notice.
	Lies, Hasty, Tidy bool
}

// Unsynced is what was durable before a sync failed, and how to get back there.
type Unsynced struct {
	durable Image
	undo    undo
}

// Image is what a store holds.
type Image struct {
	Seq       uint64
	Hard      raft.Hard
	Compact   raft.Mark
	Log       []raft.Entry // from compact.Index+1
	Applied   raft.Index
	members   *raft.Members        // as of applied; nil: the founders
	rows      map[*row.Table]*rows // looked up only
	Digest    row.Digest
	Scars     []Scar // what of it is not as it was written; never changed in place
	Condemned bool   // the rows were condemned
	Copied    bool   // they came in a snapshot, and nobody is known to hold the same
	Aside     *Image // what was set aside before a repair; nil: nothing. It is never changed
}

// Durable is what a power cut would leave.
func (d *Disk) Durable() *Image {
	if d.Unsynced != nil {
		return &d.Unsynced.durable
	}
	return &d.Image
}

// New returns the disk of a server that has never run, with the rows of the cluster's birth.
func New(chain raft.Chain, genesis []row.Row) *Disk {
	d := &Disk{Tables: replica.Catalogue()}
	d.rows = map[*row.Table]*rows{}
	d.Compact.Chain = chain
	for _, r := range genesis {
		d.Put(r, nil)
	}
	return d
}

// FromBackup returns the disk of a server whose cluster begins with a backup.
func FromBackup(backup *replica.Held, chain raft.Chain) (*Disk, error) {
	d := New(chain, nil)
	begin := replica.Restored(backup.Of, chain)
	d.Hard = begin.Hard
	d.Compact = begin.Compact
	d.Applied = begin.Applied
	return d, replica.ReadSnapshot(backup.Of, backup.Load, d.Tables, func(r row.Row) error {
		d.Put(r, nil)
		return nil
	})
}

// Clone returns another disk that holds what is visible on d, and has none of its troubles.
func (d *Disk) Clone() *Disk { return &Disk{Tables: d.Tables, Boot: d.Boot, Image: d.Copy()} }

func (d *Disk) table(t *row.Table) *rows { return tableIn(d.rows, t) }

func tableIn(in map[*row.Table]*rows, t *row.Table) *rows {
	if in[t] == nil {
		in[t] = &rows{table: t}
	}
	return in[t]
}

// Reopen begins a new life of the store, in the order of a real one: look, make sure that what was
// read is on the disk, and only then write, which is the boot number.
func (d *Disk) Reopen() error {
	d.InFlight = nil
	d.poison = nil
	if err := d.check(); err != nil {
		return err
	}
	found, err := replica.LookTwice(func() replica.Look { return d.Trouble.look(d.look()) })
	if err != nil {
		return err
	}
	if err := errors.Join(d.sums(), d.HeadIntact()); err != nil {
		return err
	}
	if found.Verdict != replica.Clean {
		d.setAside()
		d.Condemned = d.Condemned || (found.Verdict == replica.StateDamaged && d.RowDamage() == "")
	}
	d.Torn = false
	if !d.Hasty {
		d.Unsynced = nil
	}
	d.Boot++
	return nil
}

// look is what a store finds that reads all it holds.
func (d *Disk) look() replica.Look {
	switch why := d.RowDamage(); {
	case !d.LogIsReadable():
		return replica.Look{Verdict: replica.EntryDamaged,
			Why: "entries do not have the sums that they were written with"}
	case why != "":
		return replica.Look{Verdict: replica.StateDamaged, Why: why}
	}
	return replica.Look{}
}

// setAside keeps all that is there, unless something is kept already.
func (d *Disk) setAside() {
	if d.Aside == nil {
		was := d.Copy()
		d.Aside = &was
	}
}

// Recover gives what is on the disk, and what a real store finds when it reads all of it. Whether the log
// chains is for whoever takes it over to see.
func (d *Disk) Recover() (replica.Recovered, error) {
	rec := replica.Recovered{
		Raft: raft.Recovered{Hard: d.Hard, Compact: d.Compact, Entries: d.Readable(), Applied: d.Applied,
			Members: d.members},
		Seq: d.Seq, Boot: d.Boot, End: d.MarkAt(d.Last()), Aside: d.Aside != nil,
	}
	found := d.look()
	rec.Verdict = found.Verdict
	rec.Why = found.Why
	rec.Condemned = d.RowDamage() != ""
	if rec.Condemned {
		return rec, nil
	}
	rec.Digest = d.Digest
	rec.Copy = d.Copied
	var err error
	rec.Hot, err = d.hot()
	return rec, err
}

// MarkAt is what is known of an entry: of a damaged one what its scar says.
func (i *Image) MarkAt(at raft.Index) raft.Mark {
	if s := i.ScarAt(at); s != nil {
		return s.Mark
	}
	if e, ok := i.Entry(at); ok {
		return markOf(e)
	}
	return i.Compact
}

func (d *Disk) hot() ([]row.Row, error) {
	var hot []row.Row
	for _, t := range d.Tables {
		if !t.Hot {
			continue
		}
		for r := range d.table(t).all() {
			if err := d.verify(r); err != nil {
				return nil, err
			}
			r.Values = slices.Clone(r.Values)
			hot = append(hot, r)
		}
	}
	return hot, nil
}

// Save is begin and finish at once, for the contract suite.
func (d *Disk) Save(s replica.Save) (replica.Saved, error) {
	if err := d.Begin(&s); err != nil {
		return replica.Saved{}, err
	}
	return d.Finish()
}

// Begin puts a save in flight.
func (d *Disk) Begin(s *replica.Save) error {
	switch {
	case d.poison != nil:
		return d.poison
	case d.InFlight != nil:
		return fmt.Errorf("save %d begun while %d is in flight", s.Seq, d.InFlight.Seq)
	}
	d.InFlight = s
	return nil
}

// Finish makes the save in flight durable, whole or not at all.
func (d *Disk) Finish() (replica.Saved, error) {
	s := d.InFlight
	d.InFlight = nil
	if d.Lies {
		d.Seq = s.Seq
		return replica.Saved{Seq: s.Seq, Digest: d.Digest}, nil
	}
	err := d.Trouble.save(s)
	if err == nil {
		err = d.take(s, false)
	}
	saved := replica.Saved{Seq: s.Seq, Digest: d.Digest}
	if err == nil && s.Install != nil {
		d.Staged = replica.Held{}
		saved.Hot, err = d.hot()
	}
	if err != nil {
		d.poison = fmt.Errorf("save %d: %w", s.Seq, err)
		return replica.Saved{}, d.poison
	}
	return saved, nil
}

// take carries out a save, whole or not at all. Without a sync it is visible and no more, and so is
// all that follows.
func (d *Disk) take(s *replica.Save, visible bool) error {
	was := d.Image
	var undo undo
	if err := d.Apply(s, &undo); err != nil {
		undo.run()
		d.Image = was
		return err
	}
	if visible && d.Unsynced == nil {
		d.Unsynced = &Unsynced{durable: was}
	}
	if d.Unsynced != nil {
		d.Unsynced.undo = append(d.Unsynced.undo, undo...)
	}
	return nil
}

// FailSync ends the save in flight with an error: its outcome is unknown, though it may be visible.
func (d *Disk) FailSync(visible bool) error {
	s := d.InFlight
	d.InFlight = nil
	err := Trouble{plan.FsyncError, "fsync: input/output error"}.failure()
	if visible {
		if refused := d.take(s, true); refused != nil {
			err = refused
		}
	}
	d.poison = fmt.Errorf("save %d: %w", s.Seq, err)
	return d.poison
}

// LosePower takes away what is not durable, and says whether there was such.
func (d *Disk) LosePower() bool {
	u := d.Unsynced
	if u == nil {
		return false
	}
	u.undo.run()
	d.Image = u.durable
	d.Unsynced = nil
	return true
}

// Tear ends a life in the middle of a save: half of it is there, and recovery sees that.
func (d *Disk) Tear() {
	d.InFlight = nil
	d.Torn = true
}

// Crash ends a life: the save in flight is there, whole, or it is not.
func (d *Disk) Crash(there bool) error {
	if d.InFlight == nil {
		return nil
	}
	if there {
		_, err := d.Finish()
		if IsTrouble(err) || IsDamage(err) {
			return nil // then it is not there
		}
		return err
	}
	d.InFlight = nil
	return nil
}

// Last is the index of the last entry.
func (i *Image) Last() raft.Index { return i.Compact.Index + raft.Index(len(i.Log)) }

// LastTerm is the term of the last entry.
func (i *Image) LastTerm() raft.Term { return i.MarkAt(i.Last()).Term }

func markOf(e raft.Entry) raft.Mark {
	return raft.Mark{Index: e.Index, Term: e.Term, Chain: e.Chain, Time: e.Time}
}

// Entry gives what is held at an index.
func (i *Image) Entry(at raft.Index) (raft.Entry, bool) {
	if at <= i.Compact.Index || at > i.Last() {
		return raft.Entry{}, false
	}
	return i.Log[at-i.Compact.Index-1], true
}

// Rows answers ranges from the rows as they are durable now.
func (d *Disk) Rows(ranges []row.Range) (replica.Rows, error) {
	if err := d.usable(); err != nil {
		return replica.Rows{}, err
	}
	out := replica.Rows{Index: d.Applied, Sets: make([][]row.Row, len(ranges))}
	for i, r := range ranges {
		err := rangeable(r.Table)
		if err == nil && !slices.Contains(d.Tables, r.Table) {
			err = fmt.Errorf("range over %s, which is no table of this store", r.Table.Name)
		}
		if err != nil {
			return replica.Rows{}, err
		}
		if out.Sets[i], err = d.Scan(r); err != nil {
			return replica.Rows{}, err
		}
	}
	return out, nil
}

// rangeable refuses a table whose key is not one or two integers.
func rangeable(t *row.Table) error {
	bad := t.Key > 2
	for _, c := range t.Columns[:t.Key] {
		bad = bad || c.Kind != row.Int
	}
	if bad {
		return fmt.Errorf("range over %s, whose key is none for that", t.Name)
	}
	return nil
}

// Scan reads the rows of a range.
func (d *Disk) Scan(r row.Range) ([]row.Row, error) {
	list := d.table(r.Table)
	from, to := []row.Value{{Int: r.Eq}, {Int: r.From}}, []row.Value{{Int: r.Eq}, {Int: r.To}}
	if r.Table.Key != 2 {
		from, to = from[1:], to[1:]
	}
	var found []row.Row
	var err error
	take := func(v row.Row) bool {
		if list.compare(v, from) < 0 || list.compare(v, to) > 0 || (r.Limit > 0 && len(found) == r.Limit) {
			return false
		}
		err = d.verify(v)
		v.Values = slices.Clone(v.Values)
		found = append(found, v)
		return err == nil
	}
	if r.Desc { // called directly, so that nothing goes to the heap
		list.back(to)(take)
	} else {
		list.from(from)(take)
	}
	if err != nil {
		return nil, err
	}
	return found, nil
}

// Copy is a copy of what is on the disk that later changes do not touch.
func (d *Disk) Copy() Image {
	was := d.Image
	was.Log = slices.Clone(d.Log)
	was.rows = map[*row.Table]*rows{}
	for _, t := range d.Tables {
		for r := range d.table(t).all() {
			tableIn(was.rows, t).insert(r)
		}
	}
	return was
}

// usable says why nothing can be read.
func (d *Disk) usable() error {
	if d.poison != nil {
		return d.poison
	}
	return d.Trouble.Read()
}

// Scrub reads everything at once: it is small. Damage is looked at twice here, too.
func (d *Disk) Scrub(int) (found replica.Scrubbed, err error) {
	if d.poison != nil {
		return found, d.poison
	}
	seen, err := replica.LookTwice(func() replica.Look { return d.Trouble.look(d.look()) })
	if err = errors.Join(err, d.sums()); err != nil || seen.Verdict == replica.Clean {
		return found, err
	}
	if d.RowDamage() != "" {
		seen.Verdict = replica.StateDamaged
		seen.Why = d.RowDamage()
	}
	return replica.Scrubbed{Verdict: seen.Verdict, Why: seen.Why, Entry: d.Hole()}, nil
}

// Close has nothing to do: what was saved is saved, and an orderly end leaves what a crash would.
func (d *Disk) Close() error {
	if d.Tidy {
		d.Unsynced = nil
	}
	return d.poison
}

// Holds says whether a disk holds just this row.
func (d *Disk) Holds(r row.Row) bool {
	_, ok := d.find(r)
	return ok
}

// LifeAt is what was drawn when the store was opened for the boot-th time.
func (d *Disk) LifeAt(boot uint64) *replica.Life {
	if boot >= uint64(len(d.Lives)) {
		return new(replica.Life)
	}
	return &d.Lives[boot]
}
